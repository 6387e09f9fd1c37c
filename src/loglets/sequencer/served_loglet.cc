#include "loglets/sequencer/served_loglet.h"

#include <algorithm>
#include <utility>

#include "env/inspector.h"
#include "loglets/on_nodes/feed.h"
#include "loglets/on_nodes/notice_window.h"

namespace vlog::loglets::sequencer {
namespace {

// Beside the body: the batch's header, and where it came from.
constexpr size_t kEntryOverhead = 256;
// An idle sequencer is heard every 30 s: one that is silent for so long has ended.
constexpr Duration kSequencerGone = std::chrono::minutes(2);

LogServerState StateOf(const storage::Journal& journal, const LogletId& id) {
  storage::Stream* stream = journal.streams().Find(LogServerStreamKey(id));
  if (stream == nullptr) return LogServerState();
  return static_cast<const LogServerState&>(*stream->state);
}

env::Promiser SealerOf(const ServingContext& context, const LogletId& id) {
  return {{context.node, context.disk}, env::SealSubject(id)};
}
env::Promise SealPromise(bool sealed) { return {{sealed ? 1U : 0U}}; }

// The batches of what was read, as long as they follow each other.
std::vector<PlacedBatch> ToBatches(const std::vector<storage::Entry>& entries, Offset from,
                                   Offset to) {
  std::vector<PlacedBatch> batches;
  for (const storage::Entry& entry : entries) {
    for (PlacedBatch& placed : LogServerState::ToBatches(entry, from, to)) {
      if (placed.first > from || batches.size() == kMaxBatches) return batches;
      from = batches.emplace_back(std::move(placed)).end();
    }
  }
  return batches;
}

}  // namespace

ServedLoglet::ServedLoglet(std::shared_ptr<ServingContext> context, LogletId id)
    : context_(std::move(context)),
      id_(std::move(id)),
      core_(context_->disk, StateOf(context_->journal, id_)),
      patched_(!context_->patches.KeysOf(id_).empty()) {}

void ServedLoglet::Recover(bool new_for_sure) {
  const storage::StreamTable& streams = context_->journal.streams();
  storage::Stream* stream = streams.Find(LogServerStreamKey(id_));
  if (stream != nullptr) {
    stream_ = stream->id;
    if (env::Inspector* inspector = context_->env.inspector())
      inspector->OnRecovered(SealerOf(*context_, id_), SealPromise(core_.durable().sealed()));
  } else if (streams.lost_bound() && !new_for_sure) {
    core_.SealAsLost(Offset(*streams.lost_bound()));
    Flush();
  }
}

bool ServedLoglet::forgettable() const {
  if (stream_ != storage::StreamId(0) || !asked_.empty() || !feed_.expired()) return false;
  std::optional<Instant> heard = core_.sequencer_heard_at();
  return !heard || context_->env.scheduler().Now() - *heard > kSequencerGone;
}

void ServedLoglet::Create(storage::EntryClass entry_class) {
  if (stream_ != storage::StreamId(0)) return;
  auto created = [self = shared_from_this()](const Status& status) {
    if (!status.ok()) self->stream_ = storage::StreamId(0);  // the next entry tries again
  };
  stream_ = context_->journal.CreateStream(kLogServerStreamKind, LogServerStreamKey(id_),
                                           std::move(created), entry_class);
}

// ---- requests ----

ReplyTo ServedLoglet::Expect(rpc::Responder respond, bool send_held) {
  ReplyTo to = next_reply_++;
  Asked& asked = asked_.Add(to);
  asked.respond = std::move(respond);
  asked.send_held = send_held;
  return to;
}

bool ServedLoglet::Fits(const std::vector<PlacedBatch>& batches) const {
  size_t most = context_->journal.MaxEntryBytes() - kEntryOverhead;
  return std::all_of(batches.begin(), batches.end(),
                     [&](const PlacedBatch& placed) { return placed.batch.body.size() <= most; });
}

void ServedLoglet::Store(StoreRequest request, rpc::Responder respond) {
  if (!Fits(request.batches)) return respond(Encode(Now(core_.Word(ServerCode::kMalformed))));
  TakeStore(std::move(request), Expect(std::move(respond)));
}

void ServedLoglet::StoreOwn(StoreRequest request, TellWord tell) {
  asked_.Add(next_reply_).tell = std::move(tell);
  TakeStore(std::move(request), next_reply_++);
}

void ServedLoglet::TakeStore(StoreRequest request, ReplyTo to) {
  core_.SetBacklogged(context_->journal.backlogged());
  core_.Step(std::move(request), to, context_->env.scheduler().Now());
  Flush();
}

// If the prompt is lost, the reader waits for the sequencer's next heartbeat.
void ServedLoglet::Prompt(NodeId sequencer) {
  rpc::Call call(kPromptMethod, Encode(id_, context_->disk).header, rpc::Payload(),
                 context_->env.scheduler().Now() + on_nodes::kUnwatchedNotice);
  context_->peers.Start(sequencer, rpc::Lane::kControl, std::move(call),
                        [](const StatusOr<rpc::Reply>&) {});
}

void ServedLoglet::Seal(SealRequest request, rpc::Responder respond) {
  core_.Step(std::move(request), Expect(std::move(respond), true));
  Flush();
}

void ServedLoglet::SealForClient(SealRequest request, rpc::Responder respond) {
  core_.Step(std::move(request), Expect(std::move(respond), true));
  Flush(storage::EntryClass::kRelief);
}

void ServedLoglet::Repair(RepairRequest request, rpc::Responder respond) {
  if (!Fits(request.batches)) return respond(Encode(Now(core_.Word(ServerCode::kMalformed))));
  core_.Step(std::move(request), Expect(std::move(respond)));
  Flush();
}

void ServedLoglet::Trim(TrimRequest request, rpc::Responder respond) {
  core_.Step(request, Expect(std::move(respond)));
  Flush(storage::EntryClass::kRelief);
}

void ServedLoglet::Tail(TimedTailRequest request, rpc::Responder respond) {
  ReplyTo to = Expect(std::move(respond));
  if (context_->closing) request.tail.wait = WaitFor::kNothing;
  core_.Step(request.tail, to);
  Flush();
  Asked* waiting = asked_.Find(to);
  if (waiting == nullptr) return;
  auto expire = [weak = weak_from_this(), to] {
    if (std::shared_ptr<ServedLoglet> self = weak.lock()) self->Expire(to);
  };
  async::Scheduler& scheduler = context_->env.scheduler();
  waiting->timer = scheduler.StartTimer(scheduler.Now() + request.wait, std::move(expire));
}

void ServedLoglet::Expire(ReplyTo to) {
  std::optional<Asked> asked = asked_.Take(to);
  if (!asked) return;
  core_.Forget(to);
  asked->respond(Encode(Now(core_.Word())));
  if (forgettable() && context_->forget) context_->forget(id_);
}

void ServedLoglet::Release() {
  std::vector<ReplyTo> waiting;
  for (const auto& [to, asked] : asked_.slots()) {
    if (!asked || asked->timer == 0) continue;
    context_->env.scheduler().CancelTimer(asked->timer);
    waiting.push_back(to);
  }
  for (const ReplyTo to : waiting) Expire(to);
}

void ServedLoglet::MarkGone(ServerCode code) {
  gone_ = true;
  if (const auto feed = feed_.lock())
    feed->EndAll(absl::UnavailableError("the replica was deleted"));
  core_.MarkGone(code);
  Flush();
}

// ---- effects: first persist, then send ----

void ServedLoglet::Flush(storage::EntryClass small) {
  LogServerCore::Output output = core_.TakeOutput();
  if (env::Inspector* inspector = context_->env.inspector()) inspector->Check(core_);
  for (LogServerCore::Persist& persist : output.persist) Persist(std::move(persist), small);
  for (const LogServerCore::Reply& reply : output.send) Answer(reply);
  if (output.prompt != NodeId()) Prompt(output.prompt);
  if (const auto feed = feed_.lock()) feed->Changed();
}

void ServedLoglet::Persist(LogServerCore::Persist persist, storage::EntryClass small) {
  storage::EntryClass entry_class = persist.control ? small : storage::EntryClass::kData;
  Create(small);
  persist.entry.stream = stream_;
  if (const auto feed = feed_.lock()) feed->Remember(persist.entry);
  bool trim = persist.entry.type == kTrimEntry;
  auto written = [self = shared_from_this(), ticket = persist.ticket, trim,
                  small](const Status& status) { self->Persisted(ticket, trim, small, status); };
  context_->journal.Append(std::move(persist.entry), entry_class, std::move(written));
}

void ServedLoglet::Persisted(Ticket ticket, bool trim, storage::EntryClass small,
                             const Status& status) {
  if (status.ok()) {
    core_.Persisted(ticket);
    if (trim) context_->journal.ReclaimSoon();
    if (trim && patched_ && !gone_) context_->patches.Trim(id_, core_.durable().trim_point());
  } else if (absl::IsResourceExhausted(status) || absl::IsUnavailable(status)) {
    core_.Refused(ticket);  // certainly not done, and the journal goes on
  } else {
    return;  // the journal has stopped, and with it this node
  }
  Flush(small);  // A seal that is written again keeps its class.
}

ServerAnswer ServedLoglet::Now(ServerWord word) const {
  ServerAnswer answer;
  answer.word = std::move(word);
  const storage::Stream* stream = context_->journal.streams().Find(stream_);
  if (stream != nullptr) answer.word.bytes = stream->StoredBytes();
  if (stream != nullptr && (patched_ || !stream->corrupt.empty())) {
    Holdings held = Held();
    storage::RangeSet missing = Missing(held);
    answer.word.holds_from =
        missing.empty() ? core_.durable().trim_point() : Offset(missing.ranges().rbegin()->second);
    if (!held.corrupt.empty()) answer.word.corrupt_at = Offset(missing.NextInside(0));
  }
  const Instant now = context_->env.scheduler().Now();
  if (core_.sequencer_heard_at()) {
    answer.silence = now - *core_.sequencer_heard_at();
  } else {
    answer.word.clean_start = !context_->journal.crashed();
  }
  const Duration pending = context_->journal.load().Stalled(now);
  if (pending > RoundTrip::kUsualLoad) answer.pending_write = pending;
  return answer;
}

void ServedLoglet::Answer(const LogServerCore::Reply& reply) {
  std::optional<Asked> taken = asked_.Take(reply.to);
  if (!taken) return;
  Asked& asked = *taken;
  if (asked.timer != 0) context_->env.scheduler().CancelTimer(asked.timer);
  const ServerWord& word = reply.word;
  if (env::Inspector* inspector = context_->env.inspector();
      inspector != nullptr && word.sealed && !gone_ && !std::exchange(seal_shown_, true)) {
    inspector->OnPromised(SealerOf(*context_, id_), SealPromise(true),
                          SealPromise(StateOf(context_->journal, id_).sealed()));
  }
  if (asked.tell) return asked.tell(word);
  bool has_more = asked.send_held && word.code == ServerCode::kOk && word.sealed &&
                  word.durable_tail > word.known_tail;
  if (has_more) {
    context_->tasks.Spawn(AnswerSeal(shared_from_this(), word, std::move(asked.respond)));
  } else {
    asked.respond(Encode(Now(word)));
  }
}

// ---- reads ----

Task<void> ServedLoglet::AnswerSeal(std::shared_ptr<ServedLoglet> self, ServerWord word,
                                    rpc::Responder respond) {
  ServerAnswer answer = self->Now(word);
  ReadRequest request;
  request.disk = self->context_->disk;
  request.from = std::max(word.known_tail, word.holds_from);
  request.to = word.durable_tail;
  request.max_bytes = kMaxHeldBytes;
  if (request.from < request.to) {
    // Only an advance: without it the sealer reads what it needs.
    StatusOr<ReadReply> read = co_await self->ReadJournal(request, request.to);
    if (read.ok()) answer.held = std::move(read->batches);
  }
  respond(Encode(answer));
}

void ServedLoglet::Read(ReadRequest request, rpc::Responder respond) {
  ReadReply reply = core_.Plan(request);
  bool patched = reply.code == ReadCode::kLacks && patched_;
  if (reply.code != ReadCode::kBatches && !patched) return respond(Encode(reply));
  context_->tasks.Spawn(AnswerRead(shared_from_this(), request, std::move(respond)));
}

Task<void> ServedLoglet::AnswerRead(std::shared_ptr<ServedLoglet> self, ReadRequest request,
                                    rpc::Responder respond) {
  // It may have been trimmed or dropped since it was asked.
  StatusOr<ReadReply> reply = self->core_.Plan(request);
  if (reply->code == ReadCode::kBatches) reply = co_await self->ReadJournal(request, reply->next);
  bool lacks = !reply.ok() || reply->code == ReadCode::kLacks;
  if (lacks && self->patched_) reply = co_await self->ReadPatches(request, std::move(reply));
  if (reply.ok()) {
    for (size_t i = 0; request.headers_only && i < reply->batches.size(); ++i)
      reply->batches[i].batch = {reply->batches[i].batch.header, Bytes(), 0};
    respond(Encode(*reply));
  } else {
    respond(reply.status());
  }
}

// REQUIRES: [request.from, until) is held, as the core says.
Task<StatusOr<ReadReply>> ServedLoglet::ReadJournal(ReadRequest request, Offset until) {
  std::shared_ptr<ServedLoglet> self = shared_from_this();
  StatusOr<storage::JournalRead> read =
      co_await context_->journal.ReadVia(on_nodes::SourceOf(request.uncached), stream_,
                                         request.from.value(), until.value(), request.max_bytes);
  // Trimmed or dropped meanwhile.
  ReadReply reply = core_.Plan(request);
  if (reply.code != ReadCode::kBatches) co_return reply;
  VLOG_CO_RETURN_IF_ERROR(read);
  reply.batches = ToBatches(read->entries, request.from, until);
  reply.word = Now(core_.Word()).word;
  if (reply.batches.empty()) {
    reply.code = ReadCode::kLacks;
    reply.next =
        core_.durable().NextHeld(std::clamp(Offset(read->lost_end), request.from + 1, until));
    co_return reply;
  }
  reply.next = reply.batches.back().end();
  co_return reply;
}

// ---- subscribers ----

ServedLoglet::Standing ServedLoglet::Stand() const {
  const LogServerState& state = core_.durable();
  return {stream_, state.known_tail(), state.trim_point(), state.sealed(), /*takes_proofs=*/true};
}

std::pair<uint64_t, uint64_t> ServedLoglet::Locate(Offset from, Offset to) const {
  const LogServerState& state = core_.durable();
  const Offset held = state.HeldUntil(from);
  const bool grows = std::max(from, held) >= state.journal_end() && !state.sealed();
  return {from.value(), (grows ? to : std::min(held, to)).value()};
}

std::vector<StoredBatch> ServedLoglet::BatchesOf(const storage::Entry& entry) const {
  return LogServerState::ToBatches(entry, Offset(), kMaxOffset);
}

void ServedLoglet::SetFeed(const std::shared_ptr<on_nodes::Feed>& feed) {
  feed_ = feed;
  core_.SetFollowed(feed != nullptr);
  if (feed != nullptr) Flush();
  if (!gone_ && forgettable() && context_->forget) context_->forget(id_);
}

}  // namespace vlog::loglets::sequencer
