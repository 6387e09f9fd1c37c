// What stands under a key.
#ifndef VLOG_KV_VALUE_H_
#define VLOG_KV_VALUE_H_

#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "base/coding.h"
#include "kv/dense_map.h"
#include "kv/list.h"
#include "kv/sorted_set.h"
#include "kv/stream.h"

namespace vlog::kv {

struct Nothing {};
using Hash = DenseMap<std::string>;
using Set = DenseMap<Nothing>;

using Value =
    std::variant<std::string, std::unique_ptr<List>, std::unique_ptr<Hash>, std::unique_ptr<Set>,
                 std::unique_ptr<SortedSet>, std::unique_ptr<Stream>>;

// As TYPE says it.
std::string_view TypeName(const Value& value);
// As OBJECT ENCODING says it: what Redis would have chosen for this size.
std::string_view EncodingName(const Value& value);
Value Clone(const Value& value);

// A copy that shares the elements, and is good only for saving.
Value FrozenCopy(const Value& value);

// What the value counts for `maxmemory`: a formula over lengths and counts, part of rules 2.
uint64_t MemoryOf(const Value& value);
// An upper bound of what one element counts besides its bytes.
inline constexpr uint64_t kMostElementBytes = 128;

// For images, which take a value in pieces.
uint64_t SavedBytes(const Value& value);
struct ValueCursor {
  bool begun = false;
  size_t done = 0;  // bytes of a string, or elements
  StreamId next;
};
// Goes on until `out` has about `limit` bytes. True: that was all.
bool PutSome(const Value& value, ValueCursor* cursor, size_t limit, std::string* out);
// False for bytes that PutSome() did not write.
bool ReadValue(Decoder* in, Value* value);

}  // namespace vlog::kv

#endif  // VLOG_KV_VALUE_H_
