#include "smr/owner.h"

#include "base/coding.h"

namespace vlog::smr {

std::string EncodeOwner(const OwnerRecord& owner) {
  std::string body;
  PutString(&body, owner.name);
  PutFixed(&body, owner.log_id);
  PutFixed(&body, static_cast<uint8_t>(owner.adopts));
  return body;
}

std::optional<OwnerRecord> DecodeOwner(std::string_view body) {
  Decoder in(body);
  OwnerRecord owner;
  owner.name = std::string(in.String());
  owner.log_id = in.Fixed<uint64_t>();
  owner.adopts = in.Fixed<uint8_t>() != 0;
  bool valid = in.done() && owner.log_id != 0 && owner.name.size() <= kMaxNameBytes;
  return valid ? std::optional(owner) : std::nullopt;
}

void Owner::Take(Lsn at, const OwnerRecord& record) {
  if (!record.adopts && at != Lsn()) return;
  name = record.name;
  if (log_id != 0) return;
  log_id = record.log_id;
  since = at;
}

std::string DescribeMachine(std::string_view name) {
  return name.empty() ? "an unnamed state machine"
                      : "the state machine '" + std::string(name) + "'";
}

}  // namespace vlog::smr
