// BITFIELD: whole numbers of any width inside a string.
#include <algorithm>

#include "kv/commands/all.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

using Wide = __int128;
constexpr int64_t kMostBits = int64_t{512} << 23;

enum class Overflow { kWrap, kSaturate, kFail };

struct Step {
  char what = 'g';  // get, set, increment
  bool has_sign = false;
  int width = 0;
  int64_t offset = 0;
  int64_t value = 0;
  Overflow overflow = Overflow::kWrap;

  Wide lowest() const { return has_sign ? -(Wide{1} << (width - 1)) : 0; }
  Wide highest() const { return (Wide{1} << (has_sign ? width - 1 : width)) - 1; }
};

bool FailField(Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

bool ReadType(Call& call, std::string_view text, Step* step) {
  std::optional<int64_t> width = ParseInteger(text.substr(std::min<size_t>(1, text.size())));
  step->has_sign = text.starts_with('i');
  bool valid = (step->has_sign || text.starts_with('u')) && width && *width >= 1 &&
               *width <= (step->has_sign ? 64 : 63);
  if (!valid) {
    return FailField(call,
                     "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
                     "supported but i64 is.");
  }
  step->width = static_cast<int>(*width);
  return true;
}

// "#3": the third number of this width.
bool ReadOffset(Call& call, std::string_view text, Step* step) {
  constexpr std::string_view kError = "ERR bit offset is not an integer or out of range";
  bool counted = text.starts_with('#');
  if (!call.Integer(text.substr(counted ? 1 : 0), &step->offset, kError)) return false;
  bool valid = step->offset >= 0 && step->offset < kMostBits;
  if (counted) step->offset *= step->width;
  return (valid && step->offset + step->width <= kMostBits) || FailField(call, kError);
}

bool ReadSteps(Call& call, std::vector<Step>* steps) {
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 2; i < call.size(); ++i) {
    size_t more = call.size() - i - 1;
    Step step;
    if (call.Is(i, "overflow") && more >= 1) {
      ++i;
      bool saturates = call.Is(i, "sat"), fails = call.Is(i, "fail");
      if (!saturates && !fails && !call.Is(i, "wrap")) {
        return FailField(call, "ERR Invalid OVERFLOW type specified");
      }
      overflow = saturates ? Overflow::kSaturate : fails ? Overflow::kFail : Overflow::kWrap;
      continue;
    }
    if (call.Is(i, "set") && more >= 3)
      step.what = 's';
    else if (call.Is(i, "incrby") && more >= 3)
      step.what = 'i';
    else if (!call.Is(i, "get") || more < 2)
      return FailField(call, kSyntax);
    if (!ReadType(call, call.arg(i + 1), &step) || !ReadOffset(call, call.arg(i + 2), &step)) {
      return false;
    }
    i += 2;
    if (step.what != 'g' && !call.Integer(call.arg(++i), &step.value)) return false;
    step.overflow = overflow;
    steps->push_back(step);
  }
  return true;
}

Wide Get(const std::string& text, const Step& step) {
  Wide value = 0;
  for (int64_t bit = step.offset; bit < step.offset + step.width; ++bit) {
    auto byte = static_cast<size_t>(bit / 8);
    int on = byte < text.size() ? (text[byte] >> (7 - bit % 8)) & 1 : 0;
    value = value * 2 + on;
  }
  return value > step.highest() ? value - (Wide{1} << step.width) : value;
}

void SetBits(std::string* text, const Step& step, Wide value) {
  for (int64_t bit = step.offset + step.width - 1; bit >= step.offset; --bit, value >>= 1) {
    char mask = static_cast<char>(0x80 >> (bit % 8));
    char& byte = (*text)[static_cast<size_t>(bit / 8)];
    byte = static_cast<char>((value & 1) != 0 ? byte | mask : byte & ~mask);
  }
}

// False: it does not fit, and nothing is to be written.
bool Fit(const Step& step, Wide* value) {
  if (*value >= step.lowest() && *value <= step.highest()) return true;
  if (step.overflow == Overflow::kFail) return false;
  if (step.overflow == Overflow::kSaturate) {
    *value = *value < step.lowest() ? step.lowest() : step.highest();
    return true;
  }
  Wide range = Wide{1} << step.width;
  *value = ((*value - step.lowest()) % range + range) % range + step.lowest();
  return true;
}

void RunFields(Call& call, bool may_write) {
  std::vector<Step> steps;
  if (!ReadSteps(call, &steps)) return;
  int64_t end = 0;
  for (const Step& step : steps) {
    if (step.what != 'g') end = std::max(end, step.offset + step.width);
  }
  if (end > 0 && !may_write) {
    return call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  std::string* old = nullptr;
  if (!call.Look(call.arg(1), &old)) return;
  std::string made;
  std::string& text = old == nullptr ? made : *old;
  auto size = static_cast<size_t>((end + 7) / 8);
  if (!call.ReserveString(call.arg(1), text.size(), size)) return;
  call.Visited(steps.size());
  bool changed = size > text.size();
  if (changed) text.resize(size);
  // A key whose fields end up as they were does not count as changed.
  std::vector<Wide> first;
  for (const Step& step : steps) first.push_back(Get(text, step));
  call.reply.Array(steps.size());
  for (const Step& step : steps) {
    Wide before = Get(text, step);
    Wide after = step.what == 'i' ? before + step.value : Wide{step.value};
    if (step.what == 'g') {
      call.reply.Integer(static_cast<int64_t>(before));
    } else if (!Fit(step, &after)) {
      call.reply.Null();
    } else {
      SetBits(&text, step, after);
      call.reply.Integer(static_cast<int64_t>(step.what == 'i' ? after : before));
    }
  }
  for (size_t i = 0; i < steps.size(); ++i) changed = changed || first[i] != Get(text, steps[i]);
  if (!changed) return;
  if (old != nullptr) return call.data.Touch(call.database, call.arg(1));
  call.data.Put(call.database, call.arg(1), std::move(made));
}

}  // namespace

void BitField(Call& call) { RunFields(call, true); }
void BitFieldRo(Call& call) { RunFields(call, false); }

}  // namespace vlog::kv
