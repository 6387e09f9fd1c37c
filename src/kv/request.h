// Reads the requests of a client off its bytes: arrays of strings, or a line typed by hand.
#ifndef VLOG_KV_REQUEST_H_
#define VLOG_KV_REQUEST_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace vlog::kv {

using Words = std::vector<std::string>;

// Of a request or a transaction: 64 MiB, and room for names and framing.
inline constexpr size_t kMostRequestBytes = (64 << 20) + (64 << 10);

struct RequestLimits {
  size_t words = 1 << 20;
  size_t word_bytes = 512 << 20;     // of one word; more ends the connection
  size_t bytes = kMostRequestBytes;  // of a whole request; more is read and thrown away
  size_t line_bytes = 64 << 10;
};
// Before a client has said who it is.
inline constexpr RequestLimits kStrangerLimits = {10, 16384, 1 << 16, 64 << 10};

class RequestParser {
 public:
  enum class Found {
    kNothing,   // more bytes are needed
    kRequest,   // in words()
    kTooLarge,  // it was read to its end, and only its first word is kept
    kError,     // error() says why; the connection must end
  };

  // Reads on from where it stood; `input` loses what was read. An empty line is no request.
  Found Next(std::string_view* input, const RequestLimits& limits);
  Words& words() { return words_; }
  const std::string& error() const { return error_; }

 private:
  Found Fail(std::string why);
  // "" unless a whole line is there; without its end.
  bool TakeLine(std::string_view* input, size_t limit, std::string_view* line);
  Found Typed(std::string_view line);
  Found ReadWords(std::string_view* input, const RequestLimits& limits);
  void Keep(std::string_view bytes, size_t limit);

  Words words_;
  std::string error_;
  int64_t left_ = 0;        // words that are to come
  int64_t word_left_ = -1;  // bytes of the word that is being read, with its end; -1: none is
  size_t size_ = 0;         // of the request so far
  bool began_ = false;      // inside an array
  bool too_large_ = false;
};

// A line as people type it, with "quotes" and 'quotes'. False: they are not balanced.
bool SplitLine(std::string_view line, Words* words);

}  // namespace vlog::kv

#endif  // VLOG_KV_REQUEST_H_
