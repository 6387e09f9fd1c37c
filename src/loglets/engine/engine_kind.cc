#include "loglets/engine/engine_kind.h"

#include "base/coding.h"
#include "loglets/dead_segments.h"
#include "loglets/engine/append_queue.h"
#include "loglets/engine/slot_store.h"
#include "loglets/tail_checks.h"

namespace vlog::loglets {
namespace {

using on_engine::LogletState;
using on_engine::View;

class EngineLoglet final : public Loglet, public std::enable_shared_from_this<EngineLoglet> {
 public:
  explicit EngineLoglet(std::shared_ptr<LogletState> state)
      : state_(std::move(state)),
        appends_(std::make_shared<on_engine::AppendQueue>(state_)),
        slots_(*state_),
        checks_(state_->env.scheduler(), [this] { return ReadTail(); }) {}

  void Append(Batch batch, AppendDone done) override {
    appends_->Add(std::move(batch), std::move(done));
  }
  bool appends_conditionally() const override { return true; }

  Task<StatusOr<Tail>> CheckTail() override {
    auto self = shared_from_this();
    // One round at a time, because appends would queue behind many reads in a slow engine.
    co_return co_await checks_.Join(Duration(0));
  }
  Offset TailHint() override { return state_->head().tail; }
  Task<void> RefreshTailHint() override { (void)co_await CheckTail(); }
  Task<StatusOr<Tail>> AwaitTail(Offset beyond, Instant deadline) override {
    return Await(state_, beyond, deadline, state_->waits_ended());
  }
  bool ends_waits() const override { return true; }
  void EndWaits() override { state_->EndWaits(); }

  Task<StatusOr<ReadResult>> Read(Offset from, Offset to, size_t max_bytes) override {
    auto self = shared_from_this();
    co_return co_await slots_.Read(from, to, max_bytes);
  }
  Task<StatusOr<Offset>> Trim(Offset to) override {
    auto self = shared_from_this();
    co_return co_await slots_.Trim(to);
  }
  Offset TrimHint() override { return state_->trim().point; }
  Task<void> RefreshTrimHint(Instant /*since*/) override { return RefreshTailHint(); }

  Task<StatusOr<Sealed>> Seal(std::string proposal) override {
    auto self = shared_from_this();
    co_return co_await state_->Seal(std::move(proposal));
  }

 private:
  static Task<StatusOr<Tail>> Await(std::shared_ptr<LogletState> state, Offset beyond,
                                    Instant deadline, uint64_t waits_ended) {
    co_return co_await state->AwaitTail(beyond, deadline, waits_ended);
  }

  Task<StatusOr<Tail>> ReadTail() {
    StatusOr<View> view = co_await state_->Read();
    VLOG_CO_RETURN_IF_ERROR(view);
    co_return Tail{view->dead ? TailHint() : view->head.tail, view->sealed()};
  }

  const std::shared_ptr<LogletState> state_;
  const std::shared_ptr<on_engine::AppendQueue> appends_;
  on_engine::SlotStore slots_;
  TailChecks checks_;
};

class EngineKind final : public LogletKind {
 public:
  EngineKind(env::Env& env, engine::Engine& engine, HasChain has_chain)
      : env_(env), engine_(engine), has_chain_(std::move(has_chain)) {}

  std::string name() const override { return engine_.location().kind; }
  Needs NeedsOf(const std::string&) const override {
    Needs needs;
    needs.external = true;
    return needs;
  }
  uint64_t capacity() const override {
    constexpr uint64_t kSmallRecordFactor = 16;  // a znode with one small record is mostly overhead
    const vlog::engine::Location& where = engine_.location();
    return where.max_segment_bytes /
           (where.kind == vlog::engine::kZooKeeper ? kSmallRecordFactor : 1);
  }

  // The parameters are the engine's id.
  Task<StatusOr<std::string>> ProposeParams(ProposeRequest request) override {
    Status refused = RefuseOptions(name(), request);
    VLOG_CO_RETURN_IF_ERROR(refused);
    const Placement& wish = request.wish;
    if (!wish.nodes.empty() || wish.write_quorum > 0 || wish.sequencer != NodeId()) {
      co_return absl::InvalidArgumentError(
          name() +
          " replicates its segments itself; do not specify nodes, a sequencer or a write quorum");
    }
    StatusOr<engine::Root> root = co_await engine::ReadRoot(&engine_);
    if (absl::IsNotFound(root.status())) co_return absl::UnavailableError(Message(root.status()));
    VLOG_CO_RETURN_IF_ERROR(root);
    if (root->closed) co_return NoNewSegments();
    std::string params;
    PutFixed(&params, root->id.value());
    co_return params;
  }

  Task<Status> Prepare(LogletId id, std::string params) override {
    if (!has_chain_(id.log)) co_return NoNewSegments();
    LogletState state(env_, engine_, IdIn(params), std::move(id));
    StatusOr<View> view = co_await state.ReadCreated();
    co_return view.ok() && view->closed ? NoNewSegments() : view.status();
  }

  Task<StatusOr<std::shared_ptr<Loglet>>> Open(LogletId id, std::string params,
                                               std::optional<Offset>) override {
    auto state = std::make_shared<LogletState>(env_, engine_, IdIn(params), std::move(id));
    StatusOr<View> view = co_await state->Read();  // for the hints
    VLOG_CO_RETURN_IF_ERROR(view);
    co_return std::make_shared<EngineLoglet>(std::move(state));
  }

  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override {
    if (!has_chain_(log) || dropped_.Covers(log, from, to)) co_return absl::OkStatus();
    Status done = co_await MarkDead(log, from, to);
    VLOG_CO_RETURN_IF_ERROR(done);
    // No loglet of these segments can be created any more, so the list is complete.
    StatusOr<std::vector<std::string>> names = co_await engine_.List(on_engine::IndexFolder(log));
    VLOG_CO_RETURN_IF_ERROR(names);
    for (const std::string& name : *names) {
      std::optional<LogletId> id = on_engine::ParseLogletName(log, name);
      if (id && id->segment >= from && id->segment < to) done = co_await Erase(*id);
      VLOG_CO_RETURN_IF_ERROR(done);
    }
    dropped_.Add(log, from, to);
    co_return absl::OkStatus();
  }

 private:
  static EngineId IdIn(const std::string& params) {
    return EngineId(Decoder(params).Fixed<uint64_t>());
  }
  Status NoNewSegments() const {
    return absl::UnavailableError(name() +
                                  " cannot store a new segment of this log: the nodes are not "
                                  "attached to it, or 'vlog engine detach' was run");
  }

  Task<Status> MarkDead(std::string log, SegmentIndex from, SegmentIndex to) {
    for (;;) {
      std::vector<std::string> key(1, on_engine::DeadKey(log));
      StatusOr<std::vector<engine::Entry>> read = co_await engine_.Get(key);
      VLOG_CO_RETURN_IF_ERROR(read);
      StatusOr<DeadSegments> dead = DeadSegments();
      if (read->front().version > 0) dead = DeadSegments::Decode(read->front().value);
      if (!dead.ok() || dead->Covers(log, from, to)) co_return dead.status();
      dead->Add(log, from, to);
      engine::Transaction extend;
      extend.puts.push_back({key[0], read->front().version, dead->Encode()});
      Status written = co_await engine_.Commit(std::move(extend));
      if (!absl::IsAborted(written)) co_return written;
    }
  }

  // Without its seal a loglet takes no more writes. Its entry in the index goes last, so that the
  // next drop goes on after an error.
  Task<Status> Erase(LogletId id) {
    on_engine::Keys keys(id);
    std::vector<std::string> some = {keys.seal, keys.head, keys.trim, keys.turn};
    Status deleted = co_await engine_.Delete(some);
    VLOG_CO_RETURN_IF_ERROR(deleted);
    some = {keys.slots, keys.parts, keys.writers};
    for (const std::string& folder : some) {
      StatusOr<std::vector<std::string>> names = co_await engine_.List(folder);
      VLOG_CO_RETURN_IF_ERROR(names);
      for (std::string& name : *names) name.insert(0, folder);
      deleted = co_await engine::DeleteAll(&engine_, *std::move(names));
      VLOG_CO_RETURN_IF_ERROR(deleted);
    }
    some = {keys.index};
    co_return co_await engine_.Delete(some);
  }

  env::Env& env_;
  engine::Engine& engine_;
  const HasChain has_chain_;
  DeadSegments dropped_;  // by this process, completely
};

}  // namespace

std::unique_ptr<LogletKind> NewEngineKind(env::Env& env, engine::Engine& engine,
                                          HasChain has_chain) {
  return std::make_unique<EngineKind>(env, engine, std::move(has_chain));
}

}  // namespace vlog::loglets
