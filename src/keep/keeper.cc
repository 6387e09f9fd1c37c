#include "keep/keeper.h"

#include <algorithm>
#include <vector>

#include "base/backoff.h"

namespace vlog::keep {
namespace {

using virtuallog::Chain;
using virtuallog::Keeping;
using virtuallog::SharedLog;

constexpr Duration kSampleEvery = std::chrono::seconds(1);
constexpr Duration kShortestTurn = std::chrono::milliseconds(20);
constexpr Duration kTakeOverAfter = std::chrono::seconds(3);
constexpr Duration kExpiryRetry = std::chrono::seconds(5);
constexpr Duration kLongestBackoff = std::chrono::seconds(10);
constexpr Duration kCheckEvery = std::chrono::hours(1);
// A failover or an election is no fault of a keeper.
constexpr Duration kTransient = std::chrono::seconds(30);
// Once every node has failed, a node tries this long before it hands over; it doubles four times.
constexpr Duration kHandOverAfter = std::chrono::seconds(30);
constexpr uint32_t kMostDoublings = 4;
// A longer chain is cut to its newest segments.
constexpr size_t kMostLocalSegments = 1000;
constexpr size_t kKeptSegments = 100;

// REQUIRES: the log has an archive.
auto SavedSettings(const Chain& chain, const Context& context) {
  return std::tuple(chain.archive()->table, chain.archive()->options, chain.keeping()->retention,
                    chain.policy(), context.options.access_changes());
}

NodeId NextAfter(NodeId node, const std::vector<NodeId>& live) {
  auto next = std::upper_bound(live.begin(), live.end(), node);
  return next == live.end() ? live.front() : *next;
}

// Ends with the log, which may outlive the keeper.
Task<void> TellChanges(SharedLog* log, std::weak_ptr<async::Event> news) {
  Status changed;
  while (!absl::IsCancelled(changed) && !news.expired()) {
    changed = co_await log->AwaitChainChange(log->chain_version(), Instant::Max());
    if (std::shared_ptr<async::Event> event = news.lock()) event->NotifyAll();
  }
}

}  // namespace

Keeper::Keeper(Context& context, std::shared_ptr<SharedLog> log)
    : context_(context),
      log_(std::move(log)),
      news_(std::make_shared<async::Event>(context.env.scheduler())),
      marker_(context, *log_),
      // A process that appends and exits does not begin an upload.
      upload_at_(Now() + kSampleEvery),
      uploading_(context.env.scheduler()) {}

Keeping Keeper::Known() const {
  const Keeping* keeping = log_->known_chain()->keeping();
  return keeping == nullptr ? Keeping() : *keeping;
}

void Keeper::Stop() {
  stopping_ = true;
  news_->NotifyAll();
}

Task<void> Keeper::Run() {
  log_->Spawn(TellChanges(log_.get(), news_));
  async::Scheduler& scheduler = context_.env.scheduler();
  while (!stopping_ && !scheduler.stopping() && log_->known_chain()->keeping() != nullptr) {
    Version seen = log_->chain_version();
    Instant began = Now();
    bool leads = log_->known_chain()->keeping()->keeper == context_.options.self;
    Task<void> turn = leads ? Lead() : StandBy();
    co_await std::move(turn);
    if (!stopping_ && log_->chain_version() == seen) {
      bool samples = leads && sample_at_ > began;
      Instant next = samples ? sample_at_ : began + kSampleEvery;
      (void)co_await news_->Wait(next);
    }
    if (!stopping_) (void)co_await scheduler.SleepUntil(began + kShortestTurn);
  }
  co_await uploading_.Join();
}

Task<void> Keeper::StandBy() {
  leads_since_.reset();
  Keeping known = Known();
  std::vector<NodeId> live = context_.Live();
  if (std::ranges::count(live, known.keeper) > 0) {
    leaderless_since_.reset();
  } else if (!leaderless_since_) {
    leaderless_since_ = Now();
  }
  // Each node waits for those before it, which may see the keeper or be unable to write.
  Duration turn = kTakeOverAfter;
  for (NodeId node = NextAfter(known.keeper, live); node != context_.options.self;) {
    turn += kTakeOverAfter;
    node = NextAfter(node, live);
  }
  bool takes = leaderless_since_ && Now() - *leaderless_since_ >= turn;
  bool full = known.archive && context_.options.disk_full();
  // The keeper's own disk may have room, and its last mark may be seconds old.
  Lsn marked = known.times.last().lsn;
  if (full && !takes && !known.archive->due && known.archive->end >= marked) {
    StatusOr<Lsn> tail = co_await log_->CheckTail();
    marked = std::max(marked, tail.value_or(marked));
  }
  if (full && !takes && Now() >= relieve_at_) {
    Status evicted = co_await Evict(/*all=*/false);
    if (!evicted.ok()) relieve_at_ = Now() + kLongestBackoff;
  }
  bool relieves = full && !known.archive->due && known.archive->end < marked;
  if (!takes && !relieves) co_return;
  SharedLog::KeepingChange change = [&](const Chain&, Keeping& keeping) {
    if (keeping == Keeping()) return absl::OkStatus();
    if (takes && keeping.keeper == known.keeper) keeping.keeper = context_.options.self;
    if (!relieves || !keeping.archive) return absl::OkStatus();

    if (!keeping.archive->due && keeping.archive->end < marked) keeping.archive->due = marked;
    return absl::OkStatus();
  };
  (void)co_await log_->ChangeKeeping(std::move(change));  // the next turn tries again
}

Task<void> Keeper::Lead() {
  if (!leads_since_) {
    leads_since_ = Now();
    leaderless_since_.reset();
    failing_since_.reset();
    ForgetUpload();
    marker_.ForgetSizes();
    sample_at_ = expire_at_ = Instant();
  }
  Status tended = co_await Tend(/*finish=*/false);
  if (stopping_ || log_->deleted()) co_return;
  if (tended.ok()) failing_since_.reset();
  if (!tended.ok() && !failing_since_) failing_since_ = Now();
  bool lasting = absl::IsInvalidArgument(tended) || absl::IsFailedPrecondition(tended) ||
                 (failing_since_ && Now() - *failing_since_ >= kTransient);
  Keeping known = Known();
  if (!known.archive) uploaded_ = absl::OkStatus();
  bool idle = uploading_.active() == 0;
  // An operator has cleared the fault to have the upload tried again.
  if (idle && known.archive && known.fault.count < faults_at_upload_) ForgetUpload();
  faults_at_upload_ = known.fault.count;
  if (uploaded_ && !uploaded_->ok() && idle) {
    co_await TellFault(Annotate(*uploaded_, virtuallog::kArchiveFault));
  } else if (lasting) {
    co_await TellFault(tended);
  } else if (known.fault.count > 0 && tended.ok() && uploaded_ && uploaded_->ok()) {
    co_await TellFault(absl::OkStatus());
  }
  if (idle && UploadIsDue()) uploading_.Spawn(RunUpload());
}

void Keeper::ForgetUpload() {
  uploaded_.reset();
  check_at_ = Instant();
  backoff_ = Duration(0);
}

Task<void> Keeper::TellFault(Status why) {
  virtuallog::KeeperFault fault = Known().fault;
  std::vector<NodeId> live = context_.Live();
  if (!why.ok() && fault.everywhere) {
    uint32_t rounds = std::min(fault.count / static_cast<uint32_t>(live.size()), kMostDoublings);
    // On a full disk the little room that is left for chains is needed to evict.
    if (Now() - *leads_since_ < kHandOverAfter * (1 << rounds) / 2) co_return;
    if (context_.options.disk_full()) co_return;
  }
  if (context_.options.report) context_.options.report(log_->name(), why);
  SharedLog::KeepingChange change = [&](const Chain&, Keeping& keeping) {
    if (keeping == Keeping() || keeping.keeper != context_.options.self) return absl::OkStatus();
    uint32_t count = keeping.fault.count + 1;
    keeping.fault = {};
    if (why.ok()) return absl::OkStatus();
    constexpr size_t kMostErrorBytes = 1000;
    keeping.fault = {Message(why).substr(0, kMostErrorBytes), count, count >= live.size()};
    keeping.keeper = NextAfter(keeping.keeper, live);
    return absl::OkStatus();
  };
  Status told = co_await log_->ChangeKeeping(std::move(change));
  if (told.ok()) leads_since_ = Now();
  faults_at_upload_ = Known().fault.count;
}

Task<Status> Keeper::Tend(bool finish) {
  Keeping known = Known();
  bool awaited = known.archive && known.archive->due > std::optional(marker_.tail());
  if (finish || awaited || Now() >= sample_at_) {
    Instant began = Now();
    marked_ = co_await marker_.Sample();
    sample_at_ = marked_.ok() && marker_.counting() ? Now() : began + kSampleEvery;
    Status flushed = co_await marker_.Flush(finish);
    marked_.Update(flushed);
    if (known.archive) marked_ = Annotate(marked_, virtuallog::kArchiveFault);
  }
  Status done = marked_;
  Status expired = co_await Expire(finish);
  done.Update(Annotate(expired, "cannot apply the retention"));
  Status released = co_await Release();
  done.Update(Annotate(released, "cannot evict archived records from the nodes"));
  co_return done;
}

Task<Status> Keeper::Expire(bool finish) {
  Lsn to = marker_.With(Known()).Expired(marker_.time());
  if (to <= expired_) co_return absl::OkStatus();
  if (!finish && Now() < expire_at_) co_return expiry_;
  // The limit may have been raised since this node last heard of the chain.
  StatusOr<std::shared_ptr<const Chain>> chain = co_await log_->ReadChain();
  expiry_ = chain.status();
  if (expiry_.ok()) expiry_ = co_await CheckMayExpire(log_.get());
  to = std::min(to, marker_.With(Known()).Expired(marker_.time()));
  if (expiry_.ok()) {
    StatusOr<Lsn> trimmed = co_await log_->TrimToCursors(to);
    expiry_ = trimmed.status();
    if (trimmed.ok()) expired_ = *trimmed;
  }
  expire_at_ = Now() + (expired_ < to ? kExpiryRetry : kSampleEvery);
  co_return expiry_;
}

Lsn Keeper::EvictionTarget() const {
  if (context_.options.disk_full()) return kMaxLsn;
  Lsn target = marker_.With(Known()).Evictable(marker_.time());
  const std::vector<virtuallog::Segment>& segments = log_->known_chain()->segments();
  if (segments.size() <= kMostLocalSegments) return target;
  return std::max(target, segments[segments.size() - kKeptSegments].base);
}

Task<Status> Keeper::Evict(bool all) {
  for (;;) {
    const Keeping known = Known();
    Lsn to = known.archive ? std::min(EvictionTarget(), known.archive->end) : Lsn();
    if (to <= std::max(known.evicted, known.floor)) co_return absl::OkStatus();
    StatusOr<Archiver*> archiver = context_.archiver();
    VLOG_CO_RETURN_IF_ERROR(archiver);
    StatusOr<Lsn> intact = co_await (*archiver)->CheckRecords(log_.get(), to);
    if (!intact.ok())
      co_return Annotate(intact.status(),
                         "the archive could not be verified, so the records stay on the nodes");
    SharedLog::KeepingChange change = [&](const Chain&, Keeping& keeping) {
      if (!keeping.archive || keeping.archive->table != known.archive->table)
        return absl::OkStatus();
      keeping.evicted = std::max(keeping.evicted, std::min(*intact, EvictionTarget()));
      return absl::OkStatus();
    };
    Status evicted = co_await log_->ChangeKeeping(std::move(change));
    if (!evicted.ok()) co_return absl::AbortedError(Message(evicted));
    if (!all) co_return absl::OkStatus();
  }
}

Task<Status> Keeper::Release() {
  Keeping known = Known();
  if (known.archive && std::min(known.floor, known.archive->end) > known.evicted) {
    SharedLog::KeepingChange change = [](const Chain&, Keeping& keeping) {
      if (!keeping.archive) return absl::OkStatus();
      keeping.evicted = std::max(keeping.evicted, std::min(keeping.floor, keeping.archive->end));
      return absl::OkStatus();
    };
    Status evicted = co_await log_->ChangeKeeping(std::move(change));
    VLOG_CO_RETURN_IF_ERROR(evicted);
    known = Known();
  }
  // A recall lowers the eviction point.
  if (known.evicted != released_) {
    StatusOr<Lsn> released = co_await log_->Release(known.evicted);
    VLOG_CO_RETURN_IF_ERROR(released);
    released_ = known.evicted;
  }
  if (known.archive || known.retention.any()) co_return absl::OkStatus();
  SharedLog::KeepingChange leave = [this](const Chain&, Keeping& keeping) {
    if (!keeping.archive && !keeping.retention.any() && keeping.evicted == released_) keeping = {};
    return absl::OkStatus();
  };
  co_return co_await log_->ChangeKeeping(std::move(leave));
}

bool Keeper::UploadIsDue() const {
  Keeping known = Known();
  if (stopping_ || !known.archive || known.keeper != context_.options.self) return false;
  if (marker_.time() == WallTime()) return false;
  const virtuallog::Archive& archive = *known.archive;
  bool failing = backoff_ > Duration(0);
  if (Now() < upload_at_ && (failing || (!archive.due && known.fault.count == 0))) return false;
  if (!uploaded_ || failing || archive.due || !archive.pending.empty()) return true;
  if (marker_.time() >= maintain_at_ || CheckIsDue()) return true;
  if (std::min(EvictionTarget(), archive.end) > std::max(known.evicted, known.floor)) return true;
  int64_t age = marker_.time().unix_millis - archive.uploaded_at.unix_millis;
  return known.Unsaved(marker_.tail(), log_->known_chain()->ended()) &&
         (std::abs(age) >= virtuallog::Millis(archive.options.every) ||
          std::min(EvictionTarget(), marker_.tail()) > archive.end);
}

Task<void> Keeper::RunUpload() {
  Status done = co_await Upload(/*all=*/false);
  backoff_ = done.ok() ? Duration(0) : Backoff{kSampleEvery, kLongestBackoff}.Following(backoff_);
  upload_at_ = Now() + backoff_;
  // A lost race is no fault, but a chain that cannot be written for long is one.
  if (!absl::IsAborted(done) || backoff_ == kLongestBackoff) uploaded_ = std::move(done);
  news_->NotifyAll();
}

bool Keeper::CheckIsDue() const {
  std::shared_ptr<const Chain> chain = log_->known_chain();
  return chain->archive() != nullptr &&
         (Now() >= check_at_ || SavedSettings(*chain, context_) != checked_);
}

Task<Status> Keeper::CheckTable() {
  if (!CheckIsDue()) co_return absl::OkStatus();
  checked_ = SavedSettings(*log_->known_chain(), context_);
  StatusOr<virtuallog::KeepReply> table = co_await context_.ConfirmTable(log_.get());
  check_at_ = table.ok() ? Now() + kCheckEvery : Instant();
  co_return table.status();
}

// A table that has lost an object still takes uploads, but nothing is evicted.
Task<Status> Keeper::Upload(bool all) {
  Status checked = co_await CheckTable();
  if (absl::IsUnavailable(checked) && !context_.options.disk_full()) co_return checked;
  Status evicted = absl::IsDataLoss(checked) ? checked : absl::OkStatus();
  Status done = co_await UploadRecords(all, &evicted);
  checked.Update(evicted);
  checked.Update(done);
  co_return checked;
}

Task<Status> Keeper::UploadRecords(bool all, Status* evicted) {
  StatusOr<Archiver*> archiver = context_.archiver();
  VLOG_CO_RETURN_IF_ERROR(archiver);
  Keeping began = Known();
  Lsn tail = marker_.tail();
  bool sealed = log_->known_chain()->ended() && log_->known_chain()->last().base == tail;
  for (bool answered = false;;) {
    if (evicted->ok()) *evicted = co_await Evict(all);
    if (answered) break;
    Keeping known = Known();
    if (!known.archive) co_return absl::OkStatus();
    if (!all && (stopping_ || known.keeper != context_.options.self)) {
      co_return absl::AbortedError("this node is no longer the log's keeper");
    }
    // Later records and trims wait for the next upload.
    known.floor = std::min(known.floor, began.floor);
    bool awaited = known.archive->due && *known.archive->due <= tail;
    if (!known.Unsaved(tail, sealed) && known.archive->pending.empty() && !awaited) break;
    Status uploaded =
        co_await (*archiver)->Upload(log_.get(), marker_.Times(known), marker_.time());
    VLOG_CO_RETURN_IF_ERROR(uploaded);
    answered = awaited && Known().archive && Known().archive->end >= tail;
  }
  StatusOr<WallTime> next = co_await (*archiver)->Maintain(log_.get(), marker_.time());
  VLOG_CO_RETURN_IF_ERROR(next);
  maintain_at_ = *next;

  co_return absl::OkStatus();
}

Task<Status> Keeper::Finish(bool upload) {
  if (log_->known_chain()->keeping() == nullptr) co_return absl::OkStatus();
  Status done = co_await Tend(/*finish=*/true);
  if (!upload) co_return done;
  while (done.ok() && marker_.counting()) done = co_await Tend(/*finish=*/true);
  if (Known().archive) {
    Status uploaded = co_await Upload(/*all=*/true);
    Status released = co_await Release();
    done.Update(Annotate(uploaded, virtuallog::kArchiveFault));
    done.Update(released);
  }
  leads_since_ = Now();
  if (!done.ok() || Known().fault.count > 0) co_await TellFault(done);
  co_return done;
}

}  // namespace vlog::keep
