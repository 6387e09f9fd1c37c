#include "loglets/sequencer/rehome_run.h"
#include "base/rare.h"
#include "env/inspector.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::sequencer {
namespace {

// A trim that comes in between ends an attempt. This many in a row may copy nothing.
constexpr int kAttempts = 3;
constexpr size_t kNoServer = SIZE_MAX;

Status Interrupted() {
  return absl::UnavailableError("a replica did not store or return the records of the repair");
}

Status OutcomeOfWrite(const StatusOr<ServerAnswer>& answer) {
  const bool full = answer.ok() && answer->word.code == ServerCode::kFull;
  return full ? absl::ResourceExhaustedError("the disk is full") : answer.status();
}

}  // namespace

RehomeRun::RehomeRun(std::shared_ptr<LogletClient> client, Home home, Offset end,
                     RehomeTiming timing, std::shared_ptr<MoveSession> session)
    : client_(std::move(client)),
      home_(std::move(home)),
      end_(end),
      timing_(timing),
      session_(std::move(session)),
      watch_(client_->env.scheduler()),
      words_(client_->params.replica_count()),
      moved_(client_->env.scheduler()) {
  timing_.repair = timing.repair.With(env::LimitsOf(client_->env));
  result_.holds.resize(home_.params.replica_count());
  for (size_t server = 0; server < home_.comes.size(); ++server) {
    if (home_.comes[server]) session_->Hold(home_.params.replicas[server].node);
  }
}

Params RehomeRun::Union(const Home& home) {
  Params params = home.params;
  for (const Replica& replica : home.leaving) params.replicas.push_back(replica);
  return params;
}

Task<StatusOr<RehomeResult>> RehomeRun::Run(std::shared_ptr<RehomeRun> self) {
  for (int attempt = 1, setbacks = 0;; ++attempt) {
    const uint64_t before = self->result_.bytes;
    StatusOr<Outcome> outcome = co_await self->Attempt();
    const bool done = outcome.ok() && *outcome == Outcome::kDone;
    if (done && !self->LeftIncomplete()) co_return self->result_;
    bool again =
        self->session_->may_retry() && (outcome.ok() || absl::IsUnavailable(outcome.status()));
    if (again) again = co_await self->watch_.Retry();
    if (self->result_.bytes > before) attempt = 0;
    if (again) continue;
    if (done) co_return self->result_;
    Status wanted = self->session_->Check();
    VLOG_CO_RETURN_IF_ERROR(wanted);
    if (outcome.ok() && attempt < kAttempts) continue;
    // A target that found corruption in its new replica gets patches in the next attempt.
    const bool setback = attempt == 0 && absl::IsUnavailable(outcome.status());
    if (setback && self->session_->may_retry() && ++setbacks < kAttempts) continue;
    VLOG_CO_RETURN_IF_ERROR(outcome);
    if (!self->repair_)
      co_return absl::UnavailableError(
          "concurrent trims kept interrupting re-replication; try again");
    const RepairCore& repair = *self->repair_;
    std::string message =
        absl::StrCat("no reachable log server has the records [", repair.lost_from().value(), ", ",
                     self->end_.value(), ") of this loglet");
    if (repair.nobody_silent()) co_return absl::DataLossError(message);
    co_return absl::UnavailableError(message);
  }
}

// The records above the known tail go first and in order, so that no server takes one of them for
// committed before enough have it. Older ones then go into the holes that this leaves.
Task<StatusOr<RehomeResult>> RehomeRun::RunAroundLoss(std::shared_ptr<RehomeRun> self) {
  const StatusOr<Offset> skipped_to = co_await self->CopyUncommitted();
  VLOG_CO_RETURN_IF_ERROR(skipped_to);
  const Status sealed = co_await self->SealAll();
  VLOG_CO_RETURN_IF_ERROR(sealed);
  for (size_t server = 0; self->member(server); ++server) {
    // Only a known tail makes a server skip to a position, so that it takes patches below it.
    if (self->words_[server] && self->words_[server]->durable_tail < *skipped_to)
      self->Ask(server, kSealMethod, SealRequest{self->DiskOf(server), std::string(), *skipped_to});
  }
  const Status told = co_await self->AwaitAnswers();
  VLOG_CO_RETURN_IF_ERROR(told);
  const Offset trim = std::min(self->client_->trims().highest(), self->end_);
  for (size_t server = 0; self->member(server); ++server) {
    StatusOr<bool> holds = self->words_[server] && self->words_[server]->durable_tail >= self->end_;
    if (*holds) holds = co_await self->PatchHoles(server, trim);
    VLOG_CO_RETURN_IF_ERROR(holds);
    if (!self->all_read_ || (self->home_.comes[server] && !*holds)) co_return Interrupted();
    self->result_.holds[server] = *holds;
  }
  co_return self->result_;
}

Task<StatusOr<Offset>> RehomeRun::CopyUncommitted() {
  Offset begin;
  for (std::optional<Offset> lost;; lost = repair_->lost_from()) {
    ++attempt_;
    const Status sealed = co_await SealAll();
    VLOG_CO_RETURN_IF_ERROR(sealed);
    if (lost) {
      if (std::ranges::count(home_.lives, false) > 0)
        co_return absl::DataLossError(absl::StrCat(
            "no reachable log server has the record at offset ", lost->value(), " of this loglet"));
      const auto has_reached = [&lost](const auto& word) { return word->durable_tail >= *lost; };
      if (!std::ranges::all_of(words_, &std::optional<ServerWord>::has_value) ||
          std::cmp_less(std::ranges::count_if(words_, has_reached), client_->trims().quorum()))
        co_return Interrupted();
      const RepairRequest next = co_await ReadPatch(kNoServer, *lost);
      if (!next.batches.empty() || !all_read_) co_return Interrupted();
      RareBranch("rehome-passes-loss");
      begin = next.known_tail;
    }
    begin = std::min(std::max(begin, client_->reported_tail()), end_);
    const StatusOr<Outcome> outcome = co_await Copy(begin, begin);
    VLOG_CO_RETURN_IF_ERROR(outcome);
    if (*outcome == Outcome::kDone) co_return begin;
  }
}

bool RehomeRun::LeftHoles() const {
  const auto has_holes = [this](const std::optional<ServerWord>& word) {
    return word && word->holds_from > client_->trims().highest();
  };
  return std::cmp_less(std::ranges::count(result_.holds, true), client_->trims().quorum()) &&
         std::ranges::any_of(words_, has_holes);
}

bool RehomeRun::LeftIncomplete() const {
  for (size_t server = 0; member(server); ++server) {
    if (home_.lives[server] && !result_.holds[server]) return true;
  }
  return false;
}

Task<StatusOr<RehomeRun::Outcome>> RehomeRun::Attempt() {
  ++attempt_;
  Status sealed = co_await SealAll();
  VLOG_CO_RETURN_IF_ERROR(sealed);
  Offset trim = std::min(client_->trims().highest(), end_);
  StatusOr<Offset> begin = end_;
  if (trim < end_) begin = co_await FindBegin(trim);
  if (client_->trims().highest() > trim && trim < end_) co_return Outcome::kAgain;
  VLOG_CO_RETURN_IF_ERROR(begin);
  Status behind = co_await TrimBehind(*begin);
  VLOG_CO_RETURN_IF_ERROR(behind);
  for (size_t server = 0; member(server); ++server) {
    const StatusOr<bool> patched = co_await PatchHoles(server, trim);
    VLOG_CO_RETURN_IF_ERROR(patched);
  }
  StatusOr<Outcome> copied = co_await Copy(*begin, trim);
  VLOG_CO_RETURN_IF_ERROR(copied);
  if (*copied == Outcome::kAgain) co_return Outcome::kAgain;
  Status trimmed = co_await TrimHolders(end_);
  VLOG_CO_RETURN_IF_ERROR(trimmed);
  for (size_t server = 0; server < home_.comes.size(); ++server) {
    bool needed = home_.comes[server] || home_.resized;
    if (!needed || result_.holds[server]) continue;
    co_return absl::UnavailableError(
        absl::StrCat("node ", home_.params.replicas[server].node.value(),
                     " did not store a complete replica of the segment", watch_.Cause()));
  }
  co_return Outcome::kDone;
}

// ---- progress ----

Task<StatusOr<ReadReply>> RehomeRun::Read(size_t server, ReadRequest request) {
  StatusOr<ReadReply> reply = co_await client_->Read(server, request, timeout());
  NoteRead(server, reply);
  co_return reply;
}

void RehomeRun::NoteRead(size_t server, const StatusOr<ReadReply>& reply) {
  watch_.Note(reply.status());
  if (reply.ok())
    session_->Count(client_->params.replicas[server].node, BodyBytesOf(reply->batches));
}

void RehomeRun::NoteStored(size_t server, uint64_t bytes) {
  session_->Count(client_->params.replicas[server].node, bytes);
  result_.bytes += bytes;
  stored_ = stored_ || bytes > 0;
}

Task<Status> RehomeRun::Pace(double share) {
  Status paced = co_await session_->PaceCopy(share);
  if (std::exchange(stored_, false)) watch_.Advanced();
  co_return paced;
}

// ---- one question to many servers ----

template <typename Request>
void RehomeRun::Ask(size_t server, rpc::Method method, const Request& request) {
  ++waiting_;
  words_[server].reset();
  auto answered = [self = shared_from_this(), server](StatusOr<ServerAnswer> answer) {
    --self->waiting_;
    if (self->member(server)) self->watch_.Note(OutcomeOfWrite(answer));
    if (answer.ok()) {
      const ServerWord& word = answer->word;
      self->gone_ = self->gone_ || word.code == ServerCode::kGone;
      bool counts = word.code == ServerCode::kOk && word.sealed;
      if (counts) self->words_[server] = word;
    }
    self->moved_.NotifyAll();
  };
  client_->Ask(server, method, request, timeout(), std::move(answered));
}

Task<Status> RehomeRun::AwaitAnswers() {
  while (waiting_ > 0) {
    Status waited = co_await moved_.Wait();  // each answer has its deadline
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (gone_) co_return absl::FailedPreconditionError("the loglet was sealed and deleted");
  co_return absl::OkStatus();
}

Task<Status> RehomeRun::SealAll() {
  for (size_t server = 0; server < words_.size(); ++server) {
    if (member(server) && !home_.lives[server]) continue;
    SealRequest request;
    request.disk = DiskOf(server);
    Ask(server, kSealMethod, request);
  }
  co_return co_await AwaitAnswers();
}

Task<StatusOr<Offset>> RehomeRun::FindBegin(Offset trim) {
  if (trim == Offset()) co_return trim;
  ReadRequest request;
  request.from = trim;
  request.to = end_;
  request.max_bytes = 1;
  Status silent;
  for (size_t server = 0; server < words_.size(); ++server) {
    if (!words_[server]) silent.Update(absl::UnavailableError("a log server is unreachable"));
    if (!words_[server] || words_[server]->durable_tail <= trim) continue;
    StatusOr<ReadReply> reply = co_await Read(server, request);
    if (!reply.ok()) {
      silent = reply.status();
    } else if (reply->code == ReadCode::kBatches && !reply->batches.empty()) {
      co_return reply->batches[0].first;
    }
  }
  const std::string lack =
      absl::StrCat("no reachable log server has the record at offset ", trim.value());
  co_return silent.ok() ? absl::DataLossError(lack)
                        : absl::UnavailableError(lack + ": " + Message(silent));
}

// A server that begins below `begin` would have a hole there. That is a batch's begin, and all
// below it is committed, so that it may be the known tail.
Task<Status> RehomeRun::TrimBehind(Offset begin) {
  for (size_t server = 0; member(server); ++server) {
    if (!words_[server] || words_[server]->durable_tail >= begin) continue;
    Ask(server, kTrimMethod, TrimRequest{DiskOf(server), begin, begin});
  }
  co_return co_await AwaitAnswers();
}

Task<Status> RehomeRun::TrimHolders(Offset end) {
  for (size_t server = 0; member(server); ++server) {
    bool holds = words_[server].has_value() && repair_->holds(server);
    result_.holds[server] = holds;
    Offset trim = std::min(client_->trims().highest(), end);
    if (!holds || words_[server]->trim >= trim) continue;
    // The end must not count as committed before the chain says that it has its copies.
    Ask(server, kTrimMethod, TrimRequest{DiskOf(server), trim, client_->reported_tail()});
  }
  Status asked = co_await AwaitAnswers();
  VLOG_CO_RETURN_IF_ERROR(asked);
  for (size_t server = 0; member(server); ++server) {
    result_.holds[server] = result_.holds[server] && words_[server].has_value();
  }
  co_return absl::OkStatus();
}

// ---- the copy ----

Task<StatusOr<RehomeRun::Outcome>> RehomeRun::Copy(Offset begin, Offset trim) {
  repair_.emplace(client_->params, timing_.repair, begin, end_, std::string(), client_->Now(),
                  Rehoming{trim});
  for (size_t server = 0; server < words_.size(); ++server) {
    if (words_[server]) repair_->AddServer(server, *words_[server], {}, !member(server));
  }
  repair_->Advance(client_->Now());
  Pump();
  while (repair_->state() == RepairCore::State::kWorking) {
    Status wanted = session_->Check();
    if (read_) wanted = co_await Pace(ShareOf(trim, read_->request.from, end_));
    VLOG_CO_RETURN_IF_ERROR(wanted);
    if (read_) {
      repair_->Prolong(client_->Now());
      Send(*std::exchange(read_, std::nullopt));
      continue;
    }
    Status waited = co_await moved_.Wait(repair_->next_tick());
    if (waited.ok() || read_) continue;
    if (!absl::IsDeadlineExceeded(waited)) co_return waited;
    if (transfers_ > 0) repair_->Prolong(client_->Now());
    repair_->Tick(client_->Now());
    Pump();
  }
  bool done = repair_->state() == RepairCore::State::kDone;
  const double share = done ? 1 : ShareOf(trim, repair_->lost_from(), end_);
  Status paced = co_await Pace(share);
  VLOG_CO_RETURN_IF_ERROR(paced);
  co_return done ? Outcome::kDone : Outcome::kAgain;
}

void RehomeRun::Moved() {
  Pump();
  moved_.NotifyAll();
}

void RehomeRun::Pump() {
  RepairCore::Output output = repair_->TakeOutput();
  for (RepairCore::Write& write : output.writes) Send(std::move(write));
  if (!output.reads.empty()) read_ = output.reads.back();  // The core has one at a time.
}

void RehomeRun::Send(RepairCore::Read read) {
  auto answered = [self = shared_from_this(), id = read.id, server = read.server,
                   attempt = attempt_](StatusOr<ReadReply> answer) {
    --self->transfers_;
    self->NoteRead(server, answer);
    if (!answer.ok() || attempt != self->attempt_) return;  // silence is noticed
    self->repair_->OnRead(id, *answer, self->client_->Now());
    self->Moved();
  };
  ++transfers_;
  client_->AskRead(read.server, read.request, std::move(answered), timeout());
}

void RehomeRun::Send(RepairCore::Write write) {
  auto answered = [self = shared_from_this(), id = write.id, server = write.server,
                   bytes = BodyBytesOf(write.request.batches),
                   attempt = attempt_](StatusOr<ServerAnswer> answer) {
    --self->transfers_;
    self->watch_.Note(OutcomeOfWrite(answer));
    if (!answer.ok() || attempt != self->attempt_) return;  // silence is noticed
    if (answer->word.code == ServerCode::kOk) self->NoteStored(server, bytes);
    self->repair_->OnWritten(id, answer->word, self->client_->Now());
    self->Moved();
  };
  ++transfers_;
  // A writer may wait for what the seal could not bring to the segment's own replicas.
  write.request.moved = !session_->urgent() || home_.comes[write.server];
  client_->Ask(write.server, kRepairMethod, write.request, timeout(), std::move(answered));
}

}  // namespace vlog::loglets::sequencer
