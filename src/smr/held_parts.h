// A command that is too large for one record travels as consecutive `part` records, and is applied
// at the last one. The parts before it are replicated state, because a snapshot or a commit may
// fall between them. Pure.
#ifndef VLOG_SMR_HELD_PARTS_H_
#define VLOG_SMR_HELD_PARTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace vlog::smr {

struct Part {
  uint64_t id = 0;  // random, the same for all parts of a command
  uint32_t index = 0;
  uint32_t count = 0;
  std::string_view bytes;

  [[nodiscard]] bool last() const { return index + 1 == count; }
};
inline constexpr size_t kPartHeaderBytes = 16;
std::string EncodePart(const Part& part);
std::optional<Part> DecodePart(std::string_view body);

// Copies are cheap.
class HeldParts {
 public:
  // By a key that is also the name of the part's row in a store.
  using Pieces = std::map<std::string, std::shared_ptr<const std::string>>;
  static constexpr std::string_view kKeyPrefix = "part/";

  // `commands` is always the log's count of command bytes. Returns the command at its last part,
  // unless a part is missing.
  std::optional<std::string> Add(const Part& part, uint64_t commands);
  // Drops the parts of a proposer that has stopped. No clock decides that.
  void Expire(uint64_t commands);

  [[nodiscard]] const Pieces& pieces() const { return pieces_; }
  // False: malformed.
  bool Restore(std::string key, std::string_view piece);

  [[nodiscard]] std::string Encode() const;
  bool Decode(std::string_view encoded);

 private:
  Pieces pieces_;  // each begins with `commands` at its arrival
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_HELD_PARTS_H_
