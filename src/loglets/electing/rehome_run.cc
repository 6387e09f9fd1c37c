#include "loglets/electing/rehome_run.h"
#include "env/inspector.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::electing {
namespace {

// A trim that comes in between ends an attempt. This many in a row may copy nothing.
constexpr int kAttempts = 3;
constexpr Duration kLaggardPoll = std::chrono::milliseconds(20);

struct RehomePoll {
  explicit RehomePoll(async::Scheduler& scheduler) : heard(scheduler) {}
  async::Event heard;
  size_t waiting = 0;
};

}  // namespace

RehomeRun::RehomeRun(Order order, RehomeTiming timing)
    : order_(std::move(order)),
      timing_(timing),
      scheduler_(order_.before->env.scheduler()),
      watch_(scheduler_) {
  timing_.chunk_bytes = env::LimitsOf(order_.before->env).RequestBytes(timing.chunk_bytes);
}

void RehomeRun::TakeSeats() {
  const on_nodes::Home& home = order_.home;
  seats_.clear();
  for (size_t place = 0; place < home.replicas.size(); ++place) {
    bool comes = home.comes[place];
    if (comes) order_.session->Hold(home.replicas[place].node);
    seats_.push_back(
        {comes ? order_.after : order_.before, comes ? place : home.was[place], place, {}, false});
  }
  for (const Replica& replica : home.leaving) {
    seats_.push_back({order_.before, *order_.before->params.Find(replica), {}, {}, false});
  }
  result_.holds.resize(home.replicas.size());
}

// Whoever comes has the roles of who leaves. It is no replica, however much its node lost.
Params RehomeRun::ParamsOf(const Params& before, const on_nodes::Home& home) {
  Params params = before;
  params.members.clear();
  for (size_t place = 0; place < home.replicas.size(); ++place) {
    Member member = place < home.was.size() ? before.members[home.was[place]] : Member();
    if (home.comes[place]) {
      if (member.replica.node == params.first_leader) {
        params.first_leader = home.replicas[place].node;
      }
      member.replica = home.replicas[place];
      member.born = Incarnation();
    }
    params.members.push_back(member);
  }
  if (!home.resized) return params;
  // Every member holds all records now, so roles are no longer needed.
  for (Member& member : params.members) member.votes = member.serves = true;
  params.write_quorum = static_cast<uint32_t>(params.members.size() / 2 + 1);
  if (!params.Find(params.first_leader)) params.first_leader = home.replicas.front().node;
  return params;
}

Task<StatusOr<RehomeResult>> RehomeRun::Run(std::shared_ptr<RehomeRun> self) {
  for (int attempt = 1; attempt <= kAttempts; ++attempt) {
    const uint64_t before = self->result_.bytes;
    StatusOr<Outcome> outcome = co_await self->Attempt();
    bool again = outcome.ok() ? *outcome == Outcome::kDone && self->LeftIncomplete()
                              : absl::IsUnavailable(outcome.status());
    again = again && self->order_.session->may_retry();
    if (again) again = co_await self->watch_.Retry();
    if (again || self->result_.bytes > before) attempt = 0;
    if (again) continue;
    VLOG_CO_RETURN_IF_ERROR(outcome);
    if (*outcome == Outcome::kDone) co_return self->result_;
  }
  co_return absl::UnavailableError("concurrent trims kept interrupting re-replication; try again");
}

Task<StatusOr<RehomeRun::Outcome>> RehomeRun::Attempt() {
  TakeSeats();
  unpatched_ = false;
  Status asked = co_await Survey();
  VLOG_CO_RETURN_IF_ERROR(asked);
  Status woken = co_await WakeLaggards();
  VLOG_CO_RETURN_IF_ERROR(woken);
  for (const Seat& seat : seats_) {
    Status patched = co_await Patch(seat);
    if (absl::IsOutOfRange(patched)) co_return Outcome::kAgain;
    VLOG_CO_RETURN_IF_ERROR(patched);
  }
  Offset trim = trimmed();
  StatusOr<Offset> begin = co_await FindBegin(trim);
  if (absl::IsOutOfRange(begin.status())) co_return Outcome::kAgain;
  VLOG_CO_RETURN_IF_ERROR(begin);
  StatusOr<Outcome> copied = co_await Copy(*begin);
  VLOG_CO_RETURN_IF_ERROR(copied);
  if (*copied == Outcome::kAgain) co_return Outcome::kAgain;
  Status settled = co_await SettleHome();
  VLOG_CO_RETURN_IF_ERROR(settled);
  co_return Outcome::kDone;
}

// ---- who has what ----

bool RehomeRun::Lives(const Seat& seat) const {
  return !seat.place || order_.home.lives[*seat.place];
}

bool RehomeRun::IsWhole(const Seat& seat) const {
  return seat.word && seat.word->code == Code::kOk && seat.word->sealed &&
         seat.word->applied_end >= order_.end;
}

bool RehomeRun::IsBehind(const Seat& seat) const {
  bool member = seat.place && !order_.home.comes[*seat.place];
  return member && seat.word && seat.word->code == Code::kOk && !IsWhole(seat);
}

bool RehomeRun::LeftIncomplete() const {
  return unpatched_ || std::ranges::any_of(seats_, [this](const Seat& seat) {
           return seat.place && Lives(seat) && !IsWhole(seat);
         });
}

Offset RehomeRun::trimmed() const {
  Offset highest = std::max(order_.before->highest_trim(), order_.after->highest_trim());
  return std::min(highest, order_.end);
}

Task<Status> RehomeRun::Ask(Verb verb, ReplicaRequest request, Duration patience, Whom whom) {
  auto poll = std::make_shared<RehomePoll>(scheduler_);
  for (size_t i = 0; i < seats_.size(); ++i) {
    if (!whom(seats_[i])) continue;
    ++poll->waiting;
    auto answered = [self = shared_from_this(), poll, i](StatusOr<ReplicaReply> reply) {
      --poll->waiting;
      std::optional<Word>& word = self->seats_[i].word;
      word.reset();
      if (reply.ok()) word = reply->word;
      if (word && word->code == Code::kUnavailable) reply = absl::UnavailableError("it is busy");
      if (word && word->code == Code::kFull)
        reply = absl::ResourceExhaustedError("the disk is full");
      if (self->seats_[i].place) self->watch_.Note(reply.status());
      self->gone_ = self->gone_ || (word && word->code == Code::kGone);
      poll->heard.NotifyAll();
    };
    seats_[i].client->Ask(seats_[i].member, verb, request, patience, std::move(answered));
  }
  while (poll->waiting > 0) {
    Status waited = co_await poll->heard.Wait();  // each question has its deadline
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (gone_) co_return absl::FailedPreconditionError("the loglet was sealed and deleted");
  co_return absl::OkStatus();
}

Task<Status> RehomeRun::Survey() {
  ReplicaRequest request;
  auto lives = [this](const Seat& seat) { return Lives(seat); };
  return Ask(kStatusVerb, std::move(request), watch_.Timeout(order_.before->timing().answer),
             lives);
}

// Who was away when the loglet was sealed hears the end from the others, as long as a quorum of
// them lives: that is less than a copy.
Task<Status> RehomeRun::WakeLaggards() {
  Whom behind = [this](const Seat& seat) { return IsBehind(seat); };
  Instant deadline = scheduler_.Now() + timing_.catch_up;
  if (std::none_of(seats_.begin(), seats_.end(), behind)) co_return absl::OkStatus();
  uint64_t applied = 0;
  while (std::any_of(seats_.begin(), seats_.end(), behind) && scheduler_.Now() < deadline) {
    ReplicaRequest request;
    request.wait = order_.before->timing().campaign;
    Status woken = co_await Ask(kCampaignVerb, std::move(request), timing_.answer, behind);
    VLOG_CO_RETURN_IF_ERROR(woken);
    Status slept = co_await scheduler_.Sleep(kLaggardPoll);
    slept.Update(order_.session->Check());
    VLOG_CO_RETURN_IF_ERROR(slept);
    // A copy beside a replica that is catching up would store the records twice.
    uint64_t now = 0;
    for (const Seat& seat : seats_) now += seat.word ? seat.word->applied_end.value() : 0;
    if (now > applied) deadline = scheduler_.Now() + timing_.catch_up;
    applied = std::max(applied, now);
  }
  // One that refused to be woken still tells how it stands.
  Task<Status> again = Survey();
  co_return co_await std::move(again);
}

// ---- the copy ----

Task<StatusOr<Offset>> RehomeRun::FindBegin(Offset trim) {
  if (trim == Offset() || trim == order_.end) co_return trim;
  StatusOr<std::vector<StoredBatch>> batches = co_await ReadAt(trim, 1);
  VLOG_CO_RETURN_IF_ERROR(batches);
  co_return batches->front().first;
}

Task<StatusOr<RehomeRun::Outcome>> RehomeRun::Copy(Offset begin) {
  for (Seat& seat : seats_) seat.fills = seat.place && seat.word && !IsWhole(seat);
  // How far an earlier one came.
  std::vector<StoredBatch> nothing;
  Status begun = co_await Fill(begin, begin, std::move(nothing));
  VLOG_CO_RETURN_IF_ERROR(begun);
  for (;;) {
    Offset at = order_.end;
    for (Seat& seat : seats_) {
      seat.fills = seat.fills && seat.word && seat.word->code == Code::kOk;
      if (seat.fills) at = std::min(at, seat.word->applied_end);
    }
    if (at == order_.end) co_return Outcome::kDone;
    StatusOr<std::vector<StoredBatch>> batches = co_await ReadAt(at, timing_.chunk_bytes);
    if (absl::IsOutOfRange(batches.status())) co_return Outcome::kAgain;
    VLOG_CO_RETURN_IF_ERROR(batches);
    if (batches->front().first != at) co_return Outcome::kAgain;  // trimmed beyond that
    Status filled = co_await Fill(begin, at, *std::move(batches));
    VLOG_CO_RETURN_IF_ERROR(filled);
  }
}

Task<Status> RehomeRun::Fill(Offset begin, Offset at, std::vector<StoredBatch> batches) {
  ReplicaRequest request;
  request.begin = begin;
  request.from = at;
  request.to = order_.end;
  const uint64_t bytes = BodyBytesOf(batches);
  for (StoredBatch& stored : batches) request.batches.push_back(std::move(stored.batch));
  std::vector<const Seat*> takers;
  for (const Seat& seat : seats_) {
    if (seat.fills && (batches.empty() || seat.word->applied_end == at)) takers.push_back(&seat);
  }
  Whom takes = [&takers](const Seat& seat) { return std::ranges::count(takers, &seat) > 0; };
  Status done = co_await Ask(kFillVerb, std::move(request), timeout(), takes);
  VLOG_CO_RETURN_IF_ERROR(done);
  const uint64_t before = result_.bytes;
  for (const Seat& seat : seats_) {
    if (!takes(seat) || !seat.word || seat.word->applied_end <= at) continue;
    Count(seat, bytes);
    result_.bytes += bytes;
  }
  done = co_await order_.session->PaceCopy(ShareOf(begin, at, order_.end));
  if (result_.bytes > before) watch_.Advanced();
  co_return done;
}

Task<StatusOr<std::vector<StoredBatch>>> RehomeRun::ReadAt(Offset at, size_t max_bytes) {
  ReplicaRequest request;
  // The batch that covers the trim point begins below it.
  request.from = std::max(at, trimmed());
  request.to = order_.end;
  request.max_bytes = max_bytes;
  bool silent = order_.somebody_silent;
  readable_from_ = order_.end;
  for (size_t tried = 0; tried < seats_.size(); ++tried) {
    size_t number = (reads_from_ + tried) % seats_.size();
    const Seat& seat = seats_[number];
    silent = silent || (!seat.word && Lives(seat));
    if (!seat.word) continue;
    Status wanted = order_.session->Check();
    VLOG_CO_RETURN_IF_ERROR(wanted);
    StatusOr<ReplicaReply> reply =
        co_await seat.client->Run(seat.member, kReadVerb, request, timeout());
    watch_.Note(reply.status());
    silent = silent || !reply.ok();
    if (!reply.ok()) continue;
    if (reply->word.code == Code::kTrimmed)
      co_return absl::OutOfRangeError("the records were trimmed");
    if (reply->word.code == Code::kLacks) readable_from_ = std::min(readable_from_, reply->next);
    if (reply->word.code != Code::kOk) continue;
    reads_from_ = number;
    Count(seat, BodyBytesOf(reply->batches));
    co_return std::move(reply->batches);
  }
  std::string message = absl::StrCat("no reachable node has the records [", at.value(), ", ",
                                     order_.end.value(), ") of this loglet");
  if (silent) co_return absl::UnavailableError(message);
  co_return absl::DataLossError(message);
}

Task<Status> RehomeRun::Patch(Seat seat) {
  if (!seat.place || !seat.word) co_return absl::OkStatus();
  for (Offset at = seat.word->corrupt_at.value_or(kMaxOffset);
       std::max(at, trimmed()) < order_.end;) {
    StatusOr<std::vector<StoredBatch>> batches = co_await ReadAt(at, timing_.chunk_bytes);
    if (absl::IsOutOfRange(batches.status())) co_return batches.status();
    ReplicaRequest request;
    request.begin = std::max(batches.ok() ? batches->back().end() : readable_from_, at + 1);
    uint64_t bytes = 0;
    for (size_t i = 0; batches.ok() && i < batches->size(); ++i) {
      request.from = batches->front().first;
      bytes += request.batches.emplace_back((*batches)[i].batch).body.size();
    }
    StatusOr<ReplicaReply> reply =
        co_await seat.client->Run(seat.member, kPatchVerb, request, timeout());
    watch_.Note(reply.status());
    unpatched_ = unpatched_ || !batches.ok() || !reply.ok();
    // A replica with a full disk stays corrupt, and the next survey says so.
    if (!reply.ok() || reply->word.code != Code::kOk) break;
    result_.bytes += bytes;
    at = std::max(reply->next, request.begin);
    Count(seat, bytes);
    Status paced = co_await order_.session->PaceCopy(ShareOf(trimmed(), at, order_.end));
    VLOG_CO_RETURN_IF_ERROR(paced);
    if (bytes > 0) watch_.Advanced();
  }
  co_return absl::OkStatus();
}

// What is trimmed anywhere is trimmed on all that hold it. They are asked as clients will ask them,
// which proves that each serves the new members.
Task<Status> RehomeRun::SettleHome() {
  ReplicaRequest request;
  Offset trim = request.to = trimmed();
  std::vector<bool> whole;
  for (size_t place = 0; place < result_.holds.size(); ++place) {
    Seat& seat = seats_[place];
    seat.client = order_.after;
    seat.member = place;
    whole.push_back(IsWhole(seat));
  }
  Whom holds = [this](const Seat& seat) { return seat.place && IsWhole(seat); };
  Status asked = co_await Ask(kTrimVerb, std::move(request), timeout(), holds);
  VLOG_CO_RETURN_IF_ERROR(asked);
  for (size_t place = 0; place < whole.size(); ++place) {
    result_.holds[place] = IsWhole(seats_[place]) && seats_[place].word->trim >= trim;
    bool needed = whole[place] || order_.home.comes[place] || order_.home.resized;
    if (!needed || result_.holds[place]) continue;
    const char* why = whole[place] ? " stored the segment but did not confirm that it serves it"
                                   : " did not store a complete replica of the segment";
    co_return absl::UnavailableError(
        absl::StrCat("node ", order_.home.replicas[place].node.value(), why, watch_.Cause()));
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::loglets::electing
