#include "server/audit.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "env/trust.h"
#include "virtuallog/chain.h"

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

std::optional<Audit::Entry> DescribeKeep(const virtuallog::KeepRequest& keep) {
  using What = virtuallog::KeepRequest::What;
  switch (keep.what) {
    case What::kSetRetention:
      return Audit::Entry{"sets the retention", keep.log, ""};
    case What::kSetArchive:
      return Audit::Entry{"archives to " + keep.archive.store, keep.log, ""};
    case What::kRepair:
      return Audit::Entry{"repairs the archive", keep.log, ""};
    case What::kRecall:
    case What::kArchiveOff:
      return Audit::Entry{"turns the archive off", keep.log, ""};
    case What::kSkip:
      return Audit::Entry{"skips records that are not archived", keep.log, ""};
    case What::kPurge:
      return Audit::Entry{"purges " + keep.table, "cluster", ""};
    case What::kRestore:
    case What::kRestoreReadOnly:
      return Audit::Entry{"restores " + keep.table, keep.log, ""};
    default:
      return Audit::Entry{"uses an archive", keep.log, "", /*only_if_denied=*/true};
  }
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

std::optional<Audit::Entry> Audit::Describe(rpc::Method method, const ActRequest& act) {
  using What = ActRequest::What;
  auto of_log = [&act](std::string what) { return Entry{std::move(what), act.log, act.reason}; };
  // Only the values of `what` that a method knows make it read; others fall through to its change.
  switch (method) {
    case kHelpMethod:
      if (act.what == What::kCopies) return std::nullopt;
      return of_log(
          absl::StrCat("helps to replace segment ", act.segment.value_or(SegmentIndex()).value()));
    case kTrimMethod:
      if (act.what == What::kLook && act.only_plan)
        return Entry{"plans a trim", act.log, act.reason, /*only_if_denied=*/true};
      if (act.what == What::kLook) return std::nullopt;
      return of_log(absl::StrCat("trims to ", act.lsn.value()));
    case kReconfigureMethod:
      if (act.what == What::kPropose || (act.what == What::kRehome && act.only_plan)) {
        // A change begins by asking for a placement, and may be denied there.
        return Entry{"plans a change", act.log, act.reason, /*only_if_denied=*/true};
      }
      if (act.what == What::kRehome) return of_log("moves copies");
      if (act.what == What::kCreate) return of_log("creates");
      if (act.what == What::kDelete) return of_log("deletes");
      return of_log(act.kind == virtuallog::kMarkerKind ? "seals" : "reconfigures");
    case kMembersActMethod:
      if (act.what == What::kLook || act.what == What::kAcceptors) return std::nullopt;
      if (act.what == What::kChangeAcceptors) return of_log("moves the votes");
      if (act.what == What::kDelete)
        return Entry{"purges the names of deleted logs", "cluster", ""};
      return Entry{metastore::ToString(act.members), "cluster", act.reason};
    case kEngineMethod:
      if (act.what == What::kLook) return Entry{"checks the engine", "cluster", "", true};
      return Entry{act.what == What::kDelete ? "detaches the engine" : "attaches an engine",
                   "cluster", act.reason};
    case kKeepMethod:
      return act.keep ? DescribeKeep(*act.keep) : std::nullopt;
    case kAccessMethod:
      if (act.what == What::kLook) return std::nullopt;
      return Entry{metastore::ToString(act.access), "cluster", act.reason};
    default:
      return std::nullopt;
  }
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
