#include "loglets/engine/loglet_state.h"

#include <algorithm>

#include "loglets/dead_segments.h"

namespace vlog::loglets::on_engine {

constexpr int kMostCommitErrors = 3;

Status LogletState::Parse(std::vector<engine::Entry> entries, View* view) const {
  auto take = [&entries] {
    engine::Entry last = std::move(entries.back());
    entries.pop_back();
    return last;
  };
  StatusOr<engine::Root> root = engine::CheckRoot(take(), engine_id_);
  Status parsed = root.status();
  view->closed = root.ok() && root->closed;
  engine::Entry dead = take();
  engine::Entry trim = take();
  view->turn = take();
  view->seal = std::move(entries[0]);
  view->head_version = entries[1].version;
  view->trim_version = trim.version;
  view->dead_version = dead.version;
  view->extra.assign(std::move_iterator(entries.begin() + 2), std::move_iterator(entries.end()));
  if (view->head_version > 0) parsed.Update(Decode(entries[1].value, &view->head));
  if (trim.version > 0) parsed.Update(Decode(trim.value, &view->trim));
  if (!parsed.ok() || dead.version == 0) return parsed;
  StatusOr<DeadSegments> segments = DeadSegments::Decode(dead.value);
  view->dead = segments.ok() && segments->Contains(id_);
  return segments.status();
}

Task<StatusOr<View>> LogletState::Read(std::vector<std::string> extra) {
  uint64_t least_seal = seal_version_;
  uint64_t least_head = head_version_;
  uint64_t least_trim = trim_version_;
  extra.insert(extra.begin(), {keys.seal, keys.head});
  extra.insert(extra.end(), {keys.turn, keys.trim, keys.dead, engine::kRootKey});
  StatusOr<std::vector<engine::Entry>> entries = co_await engine.Get(std::move(extra));
  VLOG_CO_RETURN_IF_ERROR(entries);
  View view;
  lost_.Update(Parse(*std::move(entries), &view));
  bool older = view.seal.version < least_seal || view.head_version < least_head ||
               view.trim_version < least_trim;
  // After a restore, other writers may have counted up to the same version again.
  older = older || (view.head_version == head_version_ && Encode(view.head) != Encode(head_));
  if (older && !view.dead) lost_.Update(engine::WentBack(keys.folder));
  VLOG_CO_RETURN_IF_ERROR(lost_);
  seal_version_ = std::max(seal_version_, view.seal.version);
  LearnHead(view.head_version, view.head);
  LearnTrim(view.trim_version, view.trim);
  co_return view;
}

void LogletState::LearnHead(uint64_t version, const Head& head) {
  if (version <= head_version_) return;
  head_version_ = version;
  head_ = head;
  if (watch_ != nullptr) watch_->Hint();
}

void LogletState::LearnTrim(uint64_t version, const TrimState& trim) {
  if (version <= trim_version_) return;
  trim_version_ = version;
  trim_ = trim;
}

Task<Status> LogletState::Attempt(engine::Transaction transaction, int* errors) {
  Status done = co_await engine.Commit(std::move(transaction));
  if (done.ok() || absl::IsAborted(done)) co_return absl::OkStatus();
  if (!absl::IsUnknown(done)) co_return done;
  co_return ++*errors < kMostCommitErrors ? absl::OkStatus()
                                          : absl::UnavailableError(Message(done));
}

Task<StatusOr<View>> LogletState::ReadCreated(std::vector<std::string> extra) {
  for (int errors = 0;;) {
    StatusOr<View> view = co_await Read(extra);
    if (!view.ok() || view->created() || view->dead) co_return view;
    engine::Transaction create;
    create.checks.push_back({keys.dead, view->dead_version});  // E2
    create.puts = {{keys.seal, 0, ""},
                   {keys.head, 0, Encode(Head())},
                   {keys.trim, 0, Encode(TrimState())},
                   {keys.turn, 0, ""},
                   {keys.index, 0, ""}};
    Status tried = co_await Attempt(std::move(create), &errors);
    VLOG_CO_RETURN_IF_ERROR(tried);
  }
}

Task<StatusOr<Sealed>> LogletState::Seal(std::string proposal) {
  for (int errors = 0;;) {
    // Appends never write the seal, so they cannot starve this.
    engine::Transaction seal;
    seal.puts.push_back({keys.seal, kOpenVersion, proposal});
    Status tried;
    if (seal_version_ == kOpenVersion) tried = co_await Attempt(std::move(seal), &errors);
    VLOG_CO_RETURN_IF_ERROR(tried);
    StatusOr<View> view = co_await ReadCreated();
    VLOG_CO_RETURN_IF_ERROR(view);
    if (view->dead) co_return absl::FailedPreconditionError("the loglet was sealed and deleted");
    if (!view->sealed()) continue;
    if (watch_ != nullptr) watch_->Hint();
    co_return Sealed{view->head.tail, std::move(view->seal.value)};
  }
}

void LogletState::EndWaits() {
  ++waits_ended_;
  if (watch_ != nullptr) watch_->Hint();
}

Task<StatusOr<Tail>> LogletState::AwaitTail(Offset beyond, Instant deadline,
                                            std::optional<uint64_t> waits_ended) {
  if (watch_ == nullptr) {
    std::vector<std::string> watched = {keys.head, keys.seal};
    watch_ = std::make_unique<engine::KeyWatch>(engine, env.scheduler(), watched);
  }
  while (head_.tail <= beyond) {
    if (waits_ended.value_or(waits_ended_) != waits_ended_) co_return WaitEnded();
    uint64_t hints = watch_->hints();
    StatusOr<View> view = co_await Read();
    if (!view.ok() && !absl::IsUnavailable(view.status())) co_return view.status();
    if (view.ok() && view->sealed()) co_return Tail{head_.tail, true};
    if (head_.tail > beyond) break;
    Status waited = co_await watch_->Wait(hints, deadline);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return Tail{head_.tail, seal_version_ > kOpenVersion};
}

}  // namespace vlog::loglets::on_engine
