#include "loglets/sequencer/rehome_run.h"
#include "env/inspector.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::sequencer {
namespace {

// A trim that comes in between ends an attempt. This many in a row may copy nothing.
constexpr int kAttempts = 3;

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
    Status patched = co_await PatchHoles(server, trim);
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
  Status silent = absl::UnavailableError("no log server is reachable");
  for (size_t server = 0; server < words_.size(); ++server) {
    if (!words_[server] || words_[server]->durable_tail <= trim) continue;
    StatusOr<ReadReply> reply = co_await Read(server, request);
    if (!reply.ok()) {
      silent = reply.status();
    } else if (reply->code == ReadCode::kBatches && !reply->batches.empty()) {
      co_return reply->batches[0].first;
    }
  }
  co_return absl::UnavailableError(absl::StrCat("no reachable log server has the record at offset ",
                                                trim.value(), ": ", Message(silent)));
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
    Ask(server, kTrimMethod, TrimRequest{DiskOf(server), trim, end});
  }
  Status asked = co_await AwaitAnswers();
  VLOG_CO_RETURN_IF_ERROR(asked);
  for (size_t server = 0; member(server); ++server) {
    result_.holds[server] = result_.holds[server] && words_[server].has_value();
  }
  co_return absl::OkStatus();
}

// ---- holes ----

Task<Status> RehomeRun::PatchHoles(size_t server, Offset trim) {
  if (!words_[server] || words_[server]->holds_from <= trim) co_return absl::OkStatus();
  RepairRequest request;
  request.known_tail = trim;
  for (;;) {
    Offset from = request.known_tail;
    StatusOr<ReadReply> reply = co_await client_->Patch(server, request, timeout());
    watch_.Note(reply.status());
    // A server of an older version or with a full disk keeps its holes, and counts as incomplete.
    if (!reply.ok() || reply->code != ReadCode::kLacks) co_return absl::OkStatus();
    NoteStored(server, BodyBytesOf(request.batches));
    words_[server] = reply->word;
    Offset at = std::max(reply->next, from);
    // Holes above the end of the segment do not matter.
    if (from == trim && at >= end_) words_[server]->holds_from = trim;
    Status paced = co_await Pace(ShareOf(trim, at, end_));
    if (!paced.ok() || at >= end_) co_return paced;
    request = co_await ReadPatch(server, at);
  }
}

Task<RepairRequest> RehomeRun::ReadPatch(size_t server, Offset at) {
  ReadRequest read;
  read.from = at;
  read.to = end_;
  read.max_bytes = timing_.repair.chunk_bytes;
  RepairRequest patch;
  patch.known_tail = end_;
  for (size_t source = 0; source < words_.size(); ++source) {
    if (source == server || !words_[source]) continue;
    StatusOr<ReadReply> reply = co_await Read(source, read);
    if (!reply.ok()) continue;
    std::vector<PlacedBatch>& batches = reply->batches;
    std::erase_if(batches, [this](const PlacedBatch& placed) { return placed.end() > end_; });
    if (!batches.empty() && batches.back().end() > at) {
      patch.known_tail = batches.back().end();
      patch.batches = std::move(batches);
      break;
    }
    Offset next = reply->code == ReadCode::kTrimmed ? reply->word.trim : reply->next;
    if (next > at) patch.known_tail = std::min(patch.known_tail, next);
  }
  co_return patch;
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
