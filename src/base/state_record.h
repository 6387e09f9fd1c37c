// How lower layers recognize the state of a cursor or a lease (virtuallog/consumer_log.h), and the
// records of a state machine (smr/record.h). Pure.
#ifndef VLOG_BASE_STATE_RECORD_H_
#define VLOG_BASE_STATE_RECORD_H_

#include <optional>
#include <string_view>
#include <utility>

#include "base/coding.h"

namespace vlog {

inline constexpr std::string_view kStateMagic = "\xffVLCS";

inline constexpr std::string_view kMachineMagic = "\xC5smr";
inline constexpr size_t kMachineHeaderBytes = 13;

inline bool IsMachineRecord(std::string_view record) {
  return record.size() >= kMachineHeaderBytes && record.starts_with(kMachineMagic);
}

// The holder's ID and the cursor, both of which a renewal leaves as they are.
using StateProgress = std::pair<uint64_t, uint64_t>;

// None: it is some other record.
inline std::optional<StateProgress> ProgressOfState(std::string_view record) {
  if (!record.starts_with(kStateMagic)) return std::nullopt;
  Decoder in(record.substr(kStateMagic.size()));
  in.Fixed<uint8_t>();
  const auto holder = in.Fixed<uint64_t>();
  in.String();
  in.Raw(4 * sizeof(uint64_t));
  const auto cursor = in.Fixed<uint64_t>();
  return in.ok() ? std::optional(StateProgress(holder, cursor)) : std::nullopt;
}

// The same for a batch with one record, before which a loglet type puts only a few bytes.
inline std::optional<StateProgress> ProgressOfStateBatch(std::string_view batch) {
  const size_t at = batch.substr(0, 128).find(kStateMagic);
  return at == std::string_view::npos ? std::nullopt : ProgressOfState(batch.substr(at));
}

inline constexpr size_t kLargestSmallState = 2048;

inline std::optional<StateProgress> ProgressOfSmallState(std::string_view batch) {
  return batch.size() > kLargestSmallState ? std::nullopt : ProgressOfStateBatch(batch);
}

}  // namespace vlog

#endif  // VLOG_BASE_STATE_RECORD_H_
