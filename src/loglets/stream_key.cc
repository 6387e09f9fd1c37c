#include "loglets/stream_key.h"

#include "base/coding.h"

namespace vlog::loglets {

std::string StreamKey(std::string_view purpose, const LogletId& id) {
  std::string key;
  key.reserve(purpose.size() + 2 * sizeof(uint64_t) + id.log.size());
  key += purpose;
  PutFixed(&key, id.segment.value());
  PutFixed(&key, id.proposal.value());
  key += id.log;
  return key;
}

LogletId ParseStreamKey(std::string_view purpose, std::string_view key) {
  if (!key.starts_with(purpose)) return LogletId();
  Decoder in(key.substr(purpose.size()));
  LogletId id;
  id.segment = SegmentIndex(in.Fixed<uint64_t>());
  id.proposal = ProposalId(in.Fixed<uint64_t>());
  id.log = std::string(in.Raw(in.remaining()));
  return in.ok() ? id : LogletId();
}

}  // namespace vlog::loglets
