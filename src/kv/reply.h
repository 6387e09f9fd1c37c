// What a command answers, in one form for both protocols: RESP3, with three tokens of our own for
// what older clients are told otherwise.
//
//   +text  -error  :1  $5 bytes  *n array  %n map  ~n set  ,1.5 double  #t bool  _ null
//   !      no array: RESP2 tells it from a null string
//   @n &   n pairs, & before each: RESP2 has one flat array of 2n
//   ^n |   a map of n, | before each: RESP2 has an array of n pairs
#ifndef VLOG_KV_REPLY_H_
#define VLOG_KV_REPLY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace vlog::kv {

enum class Protocol { kResp2 = 2, kResp3 = 3 };

class Reply {
 public:
  void Ok() { Line('+', "OK"); }
  void Simple(std::string_view text) { OneLine('+', text); }
  // "CODE text", on one line.
  void Error(std::string_view text) { OneLine('-', text); }
  void Integer(int64_t value);
  void Double(double value);
  void Bool(bool value) { Line('#', value ? "t" : "f"); }
  void Bulk(std::string_view bytes);
  void Null() { Line('_', ""); }
  void NullArray() { Line('!', ""); }
  // So many elements follow; of a map and of pairs so many keys with their values.
  void Array(size_t count) { Header('*', count); }
  void Set(size_t count) { Header('~', count); }
  void Map(size_t count) { Header('%', count); }
  void Pairs(size_t count) { Header('@', count); }
  void Pair() { Line('&', ""); }
  void Table(size_t count) { Header('^', count); }
  void Row() { Line('|', ""); }
  // What the server says by itself, to subscribers.
  void Push(size_t count) { Header('>', count); }
  // Text for people.
  void Verbatim(std::string_view text);
  // What another Reply holds.
  void Append(std::string_view neutral);

  // Between these two it takes no more texts once it has `bytes`. False: some were left out, and
  // all from `begin` on is dropped.
  void BeginLimit(size_t bytes) { most_ = bytes; }
  bool EndLimit(size_t begin);

  // The work of all texts that it was given, whether or not it kept them; see budget.h.
  uint64_t units() const { return units_; }
  const std::string& text() const { return out_; }
  std::string Take() { return std::move(out_); }
  bool failed() const { return out_.starts_with('-'); }

 private:
  void Line(char type, std::string_view text);
  // Of a text that may have line ends.
  void OneLine(char type, std::string_view text);
  void Header(char type, size_t count);
  std::string out_;
  size_t most_ = SIZE_MAX;
  uint64_t units_ = 0;
};

// Appends to `out` what a client of this protocol reads.
void Render(std::string_view neutral, Protocol protocol, std::string* out);
// How many bytes the first element has with all that is in it. REQUIRES: written by Reply.
size_t FirstElement(std::string_view neutral);
// All texts and numbers in it, whatever they stand in.
std::vector<std::string> Leaves(std::string_view neutral);

}  // namespace vlog::kv

#endif  // VLOG_KV_REPLY_H_
