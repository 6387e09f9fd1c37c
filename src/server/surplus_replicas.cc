#include "server/surplus_replicas.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/backoff.h"
#include "loglets/placement.h"
#include "registry/lookup.h"
#include "server/move_table.h"
#include "virtuallog/reconciler_core.h"
#include "virtuallog/shared_log.h"

namespace vlog::server {
namespace {

// A complete replica stays this long, for readers with an older chain.
constexpr Duration kKeepComplete = std::chrono::seconds(5);
constexpr Duration kFirstVacatePause = std::chrono::seconds(1);
constexpr Duration kLongestVacatePause = std::chrono::minutes(1);
// Each deletion writes the chain, so this bounds the load on the metastore.
constexpr size_t kDeletionsPerSweep = 32;

}  // namespace

SurplusReplicas::SurplusReplicas(env::Env& env, metastore::Metastore& metastore,
                                 loglets::LogletFactory& factory, Options options, Logger log)
    : env_(env),
      metastore_(metastore),
      factory_(factory),
      options_(options),
      log_(std::move(log)) {}

std::optional<Offset> SurplusReplicas::EndIfSurplus(const loglets::HostedLoglet& loglet,
                                                    const virtuallog::Chain& chain) const {
  const virtuallog::Segment* segment = chain.Find(loglet.id.segment);
  if (segment == nullptr) return std::nullopt;
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment->made);
  if (!kind.ok()) return std::nullopt;
  virtuallog::SegmentState state;
  state.end = chain.EndOf(segment->index);
  loglets::Needs whole = (*kind)->NeedsOf(segment->made.params);
  const loglets::Needs* group = whole.FindGroup(segment->made.id, loglet.id.proposal);
  // Custom types may consist of several loglets with IDs of their own.
  if (group == nullptr) {
    if (whole.some_of.empty()) return std::nullopt;  // its parameters may be a later version's
    // A loser's records are early appends, unless a restore or a recall fills it for this index.
    const bool filled = segment->index == chain.born() || segment->is_recalled() ||
                        (segment == &chain.segments().front() && chain.archive() != nullptr);
    bool lost = registry::TraitsOf(segment->made.kind, segment->made.params).lists_parts &&
                (loglet.tail == Offset() || !filled);
    return lost ? std::optional(Offset()) : std::nullopt;
  }
  state.needs = *group;
  if (!virtuallog::IsSurplus(state, options_.self) || !state.end) return std::nullopt;
  // Parts move one after another, and a deletion would abort the move of the next one.
  if (!whole.parts.empty()) return kMaxOffset;
  return Offset(*state.end - segment->base);
}

Instant SurplusReplicas::DueAt(const Surplus& surplus) const {
  Duration keep = factory_.round_trip().Handover(kKeepComplete);
  if (surplus.tail < surplus.end) keep = std::max(keep, options_.keep_incomplete);
  return env_.scheduler().Now() + keep;
}

void SurplusReplicas::Note(const std::vector<HostedReplica>& hosted,
                           const virtuallog::Chain& chain) {
  for (const HostedReplica& each : hosted) {
    if (!each.loglet.stored) continue;
    std::optional<Offset> end = EndIfSurplus(each.loglet, chain);
    if (!end) {
      surplus_.erase(each.loglet.id);
      options_.moves->Release(each.loglet.id);
      continue;
    }
    Surplus surplus{*end, each.loglet.tail, Instant(), kFirstVacatePause};
    surplus.due = DueAt(surplus);
    surplus_.try_emplace(each.loglet.id, surplus);
  }
}

std::multimap<Instant, const HostedReplica*> SurplusReplicas::FindDue(const HostedLogs& logs) {
  std::multimap<Instant, const HostedReplica*> due;
  std::map<LogletId, Surplus> before = std::exchange(surplus_, {});
  for (const auto& [log, hosted] : logs) {
    for (const HostedReplica& each : hosted) {
      auto known = before.find(each.loglet.id);
      if (!each.loglet.stored || known == before.end()) continue;
      Surplus& surplus = surplus_.insert(*known).first->second;
      if (std::exchange(surplus.tail, each.loglet.tail) != each.loglet.tail) {
        surplus.due = DueAt(surplus);
      }
      if (surplus.due <= env_.scheduler().Now()) due.emplace(surplus.due, &each);
    }
  }
  return due;
}

Task<void> SurplusReplicas::DeleteSome(HostedLogs logs, const bool* stopping) {
  deleting_ = true;
  size_t deleted = 0;
  for (const auto& [when, each] : FindDue(logs)) {
    if (*stopping || deleted++ == kDeletionsPerSweep) break;
    const LogletId& id = each->loglet.id;
    // An earlier deletion may have taken hours.
    if (!surplus_.contains(id)) continue;
    Status vacated = co_await Delete(each, stopping);
    if (vacated.ok()) {
      log_.Info("deleted a surplus replica", {{"log", id.log}, {"segment", id.segment}});
      surplus_.erase(id);
      continue;
    }
    if (!surplus_.contains(id)) continue;
    Surplus& surplus = surplus_.at(id);
    if (absl::IsAlreadyExists(vacated)) {
      surplus.due = env_.scheduler().Now() + kKeepComplete;
      continue;
    }
    surplus.due = env_.scheduler().Now() + surplus.pause;
    surplus.pause = Backoff{surplus.pause, kLongestVacatePause}.After(2);
    // An attempt that fails may have waited for a timeout, so `logs` is out of date.
    if (!absl::IsAborted(vacated)) break;
  }
  deleting_ = false;
}

Task<Status> SurplusReplicas::Delete(const HostedReplica* replica, const bool* stopping) {
  const LogletId& id = replica->loglet.id;
  const std::set<uint64_t> holders = options_.moves->Holders(id);
  if (!holders.empty()) {
    StatusOr<metastore::Versioned> read = co_await metastore_.Read(id.log);
    VLOG_CO_RETURN_IF_ERROR(read);
    const StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(read->value);
    VLOG_CO_RETURN_IF_ERROR(chain);
    const virtuallog::Segment* segment = chain->Find(id.segment);
    if (segment != nullptr && holders.contains(loglets::StableHash(segment->made.params)))
      co_return absl::AlreadyExistsError("the replica is the target of a move");
  }
  // A move that begins meanwhile can use the replica.
  std::function<bool()> give_up = [this, id, holders, stopping] {
    return *stopping || !std::ranges::includes(holders, options_.moves->Holders(id));
  };
  // The replica may have become complete since the sweep began, and then needs more evidence.
  const std::vector<loglets::HostedLoglet> hosted = replica->host->Loglets();
  const auto now = std::ranges::find(hosted, id, &loglets::HostedLoglet::id);
  Task<Status> release = Release(now == hosted.end() ? replica->loglet : *now, std::move(give_up));
  co_return co_await replica->host->Vacate(id, std::move(release));
}

Task<Status> SurplusReplicas::Release(loglets::HostedLoglet replica,
                                      std::function<bool()> give_up) {
  StatusOr<std::unique_ptr<virtuallog::SharedLog>> log =
      co_await virtuallog::SharedLog::Open(env_, metastore_, factory_, replica.id.log);
  VLOG_CO_RETURN_IF_ERROR(log);
  Status released = co_await (*log)->VerifyAndRelease(replica.id, options_.self, replica.trim,
                                                      give_up, replica.tail);
  co_await (*log)->Close();
  co_return released;
}

}  // namespace vlog::server
