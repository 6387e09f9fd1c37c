// HRANDFIELD, ZRANDMEMBER and SRANDMEMBER: `key [count [WITH...]]`. A count below zero may give a
// member more than once.
#ifndef VLOG_KV_COMMANDS_DRAW_H_
#define VLOG_KV_COMMANDS_DRAW_H_

#include <optional>
#include <string_view>
#include <vector>

#include "kv/call.h"

namespace vlog::kv {

struct DrawOptions {
  std::optional<int64_t> count;
  bool with_values = false;
};

// `word`: what asks for the values too; "": nothing does. False: it answered with an error.
bool ReadDraw(Call& call, std::string_view word, DrawOptions* options);
// Places below `size`, different ones unless `count` is negative.
std::vector<size_t> Draw(Random& random, size_t size, int64_t count);

// `members` may be null; tell_value(item) writes its value.
template <typename Members, typename TellValue>
void TellDrawn(Call& call, const DrawOptions& options, const Members* members,
               TellValue tell_value) {
  size_t size = members == nullptr ? 0 : members->size();
  if (!options.count) {
    if (size == 0) return call.reply.Null();
    return call.reply.Bulk(members->at(call.random.Below(size)).name);
  }
  bool repeats = size > 0 && *options.count < 0;
  if (repeats && !call.Afford(static_cast<uint64_t>(-*options.count) * kElementUnits)) return;
  std::vector<size_t> places;
  if (size > 0) places = Draw(call.random, size, *options.count);
  options.with_values ? call.reply.Pairs(places.size()) : call.reply.Array(places.size());
  for (size_t place : places) {
    const auto& item = members->at(place);
    if (options.with_values) call.reply.Pair();
    call.reply.Bulk(item.name);
    if (options.with_values) tell_value(item);
  }
}

}  // namespace vlog::kv

#endif  // VLOG_KV_COMMANDS_DRAW_H_
