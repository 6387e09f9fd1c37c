#include "server/audit.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "env/trust.h"

namespace vlog::server {
namespace {

constexpr Duration kRefusals = std::chrono::minutes(1);
// Of names and methods; beyond that all are told anew.
constexpr size_t kMostRefusals = 1000;

std::string NameOf(const rpc::Peer& peer) {
  return peer.certificate == nullptr ? peer.process : env::NameOf(*peer.certificate);
}

std::string SerialOf(const rpc::Peer& peer) {
  return peer.certificate == nullptr ? "none" : peer.certificate->serial;
}

}  // namespace

void Audit::Connected(const env::Certificate& who, const std::string& address) {
  log_.Always(LogLevel::kInfo, "connects",
              {{"name", env::NameOf(who)}, {"serial", who.serial}, {"address", address}});
}

void Audit::Refused(const rpc::Peer& peer, const std::string& method, const Status& why) {
  Instant now = scheduler_.Now();
  std::string name = NameOf(peer);
  if (refusals_.size() > kMostRefusals) refusals_.clear();
  auto [entry, is_new] = refusals_.try_emplace({name, method});
  Told& told = entry->second;
  if (!is_new && now - told.at < kRefusals) {
    ++told.since;
    return;
  }
  log_.Always(LogLevel::kWarning, "refuses",
              {{"name", name},
               {"serial", SerialOf(peer)},
               {"address", peer.address},
               {"method", method},
               {"reason", why},
               {"more", told.since}});
  told = {now, 0};
}

std::optional<Audit::Entry> Audit::Describe(const ActRow& row, const ActRequest& act) {
  const Audited audited = row.audited;
  if (audited == Audited::kNever) return std::nullopt;
  const bool of_log = audited == Audited::kOfLog || audited == Audited::kOfLogIfDenied;
  return Entry{AuditTextOf(row, act), of_log ? LogOf(row, act) : "cluster", act.reason,
               audited == Audited::kOfLogIfDenied || audited == Audited::kOfClusterIfDenied};
}

void Audit::Acts(const rpc::Peer& peer, const Entry& entry, const Status& outcome) {
  if (entry.only_if_denied && !absl::IsPermissionDenied(outcome)) return;
  log_.Always(outcome.ok() ? LogLevel::kInfo : LogLevel::kWarning, "acts",
              {{"name", NameOf(peer)},
               {"serial", SerialOf(peer)},
               {"address", peer.address},
               {"what", entry.what},
               {"about", entry.about},
               {"why", entry.why},
               {"outcome", outcome},
               {"request", entry.request},
               {"result", entry.result}});
}

}  // namespace vlog::server
