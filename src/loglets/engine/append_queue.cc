#include "loglets/engine/append_queue.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "async/task_group.h"
#include "env/retry.h"

namespace vlog::loglets::on_engine {
namespace {

constexpr size_t kSlotWriters = 64;
constexpr size_t kSlotBatchBytes = 48;              // beside its body
constexpr uint64_t kMostSlots = uint64_t{1} << 30;  // versions of znodes have 32 bits
constexpr uint64_t kSlotOverhead = 550;             // of a znode in ZooKeeper's heap
constexpr uint64_t kMostWriters = 10'000;
constexpr int kConflictsBeforeTurn = 3;
constexpr Duration kTurnPatience = std::chrono::milliseconds(250);

}  // namespace

void AppendQueue::Add(Batch batch, AppendDone done) {
  queue_.push_back({{std::move(batch)}, std::move(done)});
  if (std::exchange(pumping_, true)) return;
  // Later, so that the batches of this turn of the loop share a slot.
  async::Scheduler& scheduler = state_->env.scheduler();
  scheduler.Post([self = shared_from_this(), &scheduler] {
    async::SpawnRoot(scheduler.executor(), Pump(self));
  });
}

Task<void> AppendQueue::Pump(std::shared_ptr<AppendQueue> self) {
  async::Scheduler& scheduler = self->state_->env.scheduler();
  Instant progress = scheduler.Now();
  env::Retry retry(self->state_->env);
  while (!self->queue_.empty()) {
    bool resends = self->undecided_.has_value();
    Status round = co_await self->Round();
    if (round.ok() && !resends) {
      progress = scheduler.Now();
      retry.Reset();
    }
    if (round.ok()) continue;
    const bool again =
        co_await retry.After(round, progress + self->state_->engine.location().patience());
    if (again) continue;
    if (absl::IsUnknown(round)) round = absl::UnavailableError(Message(round));
    std::vector<StatusOr<Offset>> answers;
    for (const Pending& each : self->queue_) {
      answers.emplace_back(self->UnlessSent(each.slot.batch.header, round));
    }
    self->Answer(std::move(answers));
    progress = scheduler.Now();
  }
  self->pumping_ = false;
}

Task<Status> AppendQueue::Round() {
  if (undecided_) co_return co_await Decide();
  size_t count = CountGroup();
  bool fresh = !view_ || !KnowsRows(count);
  Status done;
  if (fresh) done = co_await Refresh(count);
  if (done.ok() && !view_->sealed()) done = co_await TakeTurns();
  if (!done.ok() || !view_) co_return done;

  Plan plan = MakePlan(count);
  bool writes = !plan.slot.batches.empty();
  bool full = std::ranges::any_of(
      plan.answers, [](const auto& answer) { return absl::IsResourceExhausted(answer.status()); });
  // A commit proves that the head was current, but not the trim point.
  if (!fresh && (!writes || full)) {
    view_.reset();
    co_return absl::OkStatus();
  }
  if (plan.exhausted) {
    view_.reset();
    StatusOr<Sealed> sealed = co_await state_->Seal("");
    co_return absl::IsFailedPrecondition(sealed.status()) ? absl::OkStatus() : sealed.status();
  }
  if (writes) done = co_await state_->engine.CheckRoom(engine::Engine::Write::kRecords);
  if (!done.ok()) view_.reset();  // a seal must still be noticed
  VLOG_CO_RETURN_IF_ERROR(done);
  SlotBatch& first = queue_.front().slot;
  if (writes && first.batch.body.size() > kSlotBytes && first.parts == 0) {
    co_return co_await WriteParts(&first);
  }
  if (writes) {
    engine::Transaction transaction = TransactionOf(plan);
    done = co_await state_->engine.Commit(transaction);
    // The scheduler's stop also ends a call that was sent.
    bool undecided = absl::IsUnknown(done) || absl::IsCancelled(done);
    for (size_t i = 0; i < plan.slot.batches.size() && (done.ok() || undecided); ++i) {
      const BatchHeader& header = plan.slot.batches[i].batch.header;
      sent_[header.writer] = std::max(sent_[header.writer], header.last());
    }
    if (undecided) undecided_ = std::move(transaction);
    if (!done.ok()) view_.reset();
    if (absl::IsAborted(done)) ++conflicts_;
    if (!done.ok()) co_return absl::IsAborted(done) ? absl::OkStatus() : done;
    Adopt(&plan);
  }
  Answer(std::move(plan.answers));
  co_return absl::OkStatus();
}

Task<Status> AppendQueue::Decide() {
  Status done = co_await state_->engine.Commit(*undecided_);
  if (!done.ok() && !absl::IsAborted(done)) co_return done;
  undecided_.reset();  // the writers' rows tell which it was
  co_return absl::OkStatus();
}

size_t AppendQueue::CountGroup() const {
  std::set<WriterId> writers;
  size_t bytes = 0;
  size_t count = 0;
  for (const Pending& each : queue_) {
    writers.insert(each.slot.batch.header.writer);
    bytes += each.slot.batch.body.size() + kSlotBatchBytes;
    if (count > 0 && (bytes > kSlotBytes || writers.size() > kSlotWriters)) break;
    ++count;
  }
  return count;
}

bool AppendQueue::KnowsRows(size_t count) const {
  for (size_t i = 0; i < count; ++i) {
    if (!rows_.contains(queue_[i].slot.batch.header.writer)) return false;
  }
  return true;
}

Task<Status> AppendQueue::Refresh(size_t count) {
  std::set<WriterId> writers;
  for (size_t i = 0; i < count; ++i) writers.insert(queue_[i].slot.batch.header.writer);
  std::vector<std::string> keys;
  for (WriterId writer : writers) keys.push_back(state_->keys.WriterKey(writer));
  std::optional<View> before = std::exchange(view_, std::nullopt);
  StatusOr<View> view = co_await state_->ReadCreated(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(view);
  if (!before || before->head_version != view->head_version) rows_.clear();
  auto entry = view->extra.begin();
  for (WriterId writer : writers) {
    if (entry->version < committed_[writer] && !view->dead) co_return state_->NoteLoss();
    StatusOr<WritersTable> table = WritersTable::Decode(entry->value);
    VLOG_CO_RETURN_IF_ERROR(table);
    rows_[writer] = {(entry++)->version, *std::move(table)};
  }
  view_ = *std::move(view);
  co_return absl::OkStatus();
}

// Without this, a writer that is close to the engine would win every race against a distant one.
// Forgets the view if it has to be read again.
Task<Status> AppendQueue::TakeTurns() {
  std::string own = absl::StrCat(id_);
  if (view_->turn.value.empty() && conflicts_ >= kConflictsBeforeTurn) {
    engine::Transaction claim;
    claim.puts.push_back({state_->keys.turn, view_->turn.version, own});
    view_.reset();
    int errors = 0;
    co_return co_await state_->Attempt(std::move(claim), &errors);
  }
  if (view_->turn.value.empty() || view_->turn.value == own) co_return absl::OkStatus();
  Instant deadline = state_->env.scheduler().Now() + kTurnPatience;
  StatusOr<Tail> moved = co_await state_->AwaitTail(view_->head.tail, deadline);
  if (absl::IsDeadlineExceeded(moved.status())) co_return absl::OkStatus();
  view_.reset();
  co_return moved.status();
}

// Parts that no slot comes to name are deleted with the loglet.
Task<Status> AppendQueue::WriteParts(SlotBatch* large) {
  if (large->body_id == 0) large->body_id = state_->env.RandomId();
  std::string_view body = large->batch.body.view();
  uint32_t part = 0;
  for (; part * kSlotBytes < body.size(); ++part) {
    std::vector<std::string> key(1, state_->keys.PartKey(large->body_id, part));
    engine::Transaction write;
    write.checks.push_back({state_->keys.seal, kOpenVersion});
    write.puts.push_back({key[0], 0, std::string(body.substr(part * kSlotBytes, kSlotBytes))});
    Status written = co_await state_->engine.Commit(std::move(write));
    if (written.ok()) continue;
    if (!absl::IsAborted(written)) co_return written;
    // An earlier attempt has written it, or the loglet is sealed.
    StatusOr<std::vector<engine::Entry>> found = co_await state_->engine.Get(std::move(key));
    VLOG_CO_RETURN_IF_ERROR(found);
    if (found->front().version > 0) continue;
    view_.reset();
    co_return absl::OkStatus();
  }
  large->parts = part;
  co_return absl::OkStatus();
}

AppendQueue::Plan AppendQueue::MakePlan(size_t count) const {
  Plan plan;
  plan.head = view_->head;
  plan.slot = {plan.head.tail, plan.head.bytes, {}};
  for (size_t i = 0; i < count; ++i) plan.answers.push_back(Judge(queue_[i].slot, &plan));
  ++plan.head.next_slot;
  plan.exhausted = !plan.slot.batches.empty() &&
                   (plan.head.next_slot > kMostSlots || plan.head.writers > kMostWriters);
  return plan;
}

StatusOr<Offset> AppendQueue::Judge(const SlotBatch& each, Plan* plan) const {
  const Batch& batch = each.batch;
  Status sealed = absl::FailedPreconditionError("the loglet is sealed");
  // The rows of a dead loglet may be deleted already.
  if (view_->dead) return UnlessSent(batch.header, sealed);
  WriterId writer = batch.header.writer;
  const Row& row = plan->rows.contains(writer) ? plan->rows.at(writer) : rows_.at(writer);
  Verdict verdict = row.table.Judge(batch.header);
  bool taken = verdict.judgement == Judgement::kDuplicate;
  if (taken && !view_->sealed()) return verdict.offset;
  if (taken || verdict.judgement == Judgement::kTooOld) {
    return absl::UnknownError(
        "may be stored: an earlier attempt may have succeeded in appending this batch");
  }
  if (view_->sealed()) return sealed;
  if (verdict.judgement == Judgement::kOutOfOrder)
    return absl::InvalidArgumentError("out of order: an earlier batch is missing");
  Offset first = batch.expected.value_or(plan->head.tail);
  if (first != plan->head.tail) return first < plan->head.tail ? OffsetTaken() : OffsetAhead();
  uint64_t freed = std::min(state_->trim().bytes, plan->head.bytes);
  uint64_t most_bytes = state_->engine.location().max_segment_bytes;
  uint64_t slots = plan->head.next_slot - std::min(state_->trim().first_slot, plan->head.next_slot);
  uint64_t overhead =
      state_->engine.location().kind == vlog::engine::kZooKeeper ? slots * kSlotOverhead : 0;
  if (plan->head.bytes - freed + overhead + batch.body.size() > most_bytes) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the segment would exceed its limit of ", most_bytes,
                     " bytes on the engine (max_segment_bytes); trim the log"));
  }
  Row& changed = plan->rows.try_emplace(writer, row).first->second;
  if (changed.table.size() == 0) ++plan->head.writers;
  changed.table.Take(batch.header, first);
  plan->slot.batches.push_back(each);
  plan->head.tail += batch.header.count;
  plan->head.bytes += batch.body.size();
  return first;
}

engine::Transaction AppendQueue::TransactionOf(const Plan& plan) const {
  const Keys& keys = state_->keys;
  engine::Transaction commit;
  commit.checks.push_back({keys.seal, kOpenVersion});  // E1
  commit.puts.push_back({keys.head, view_->head_version, Encode(plan.head)});
  commit.puts.push_back({keys.SlotKey(view_->head.next_slot), 0, Encode(plan.slot)});
  for (const auto& [writer, row] : plan.rows) {
    commit.puts.push_back({keys.WriterKey(writer), row.version, ""});
    row.table.EncodeTo(&commit.puts.back().value);
  }
  if (view_->turn.value.empty()) {
    commit.checks.push_back({keys.turn, view_->turn.version});
  } else {
    commit.puts.push_back({keys.turn, view_->turn.version, ""});
  }
  return commit;
}

void AppendQueue::Adopt(Plan* plan) {
  conflicts_ = 0;
  view_->head = plan->head;
  state_->LearnHead(++view_->head_version, plan->head);
  if (!view_->turn.value.empty()) view_->turn = {view_->turn.version + 1, ""};
  for (auto& [writer, row] : plan->rows) {
    committed_[writer] = row.version + 1;
    rows_[writer] = {row.version + 1, std::move(row.table)};
  }
}

void AppendQueue::Answer(std::vector<StatusOr<Offset>> answers) {
  for (StatusOr<Offset>& answer : answers) {
    AppendDone done = std::move(queue_.front().done);
    queue_.pop_front();
    done(std::move(answer));
  }
}

Status AppendQueue::UnlessSent(const BatchHeader& header, const Status& refusal) const {
  auto sent = sent_.find(header.writer);
  if (sent == sent_.end() || header.first > sent->second) return refusal;
  return absl::UnknownError("may be stored: " + Message(refusal));
}

}  // namespace vlog::loglets::on_engine
