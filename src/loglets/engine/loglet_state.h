// The fixed keys of one loglet: how they are read, created, sealed and waited for.
#ifndef VLOG_LOGLETS_ENGINE_LOGLET_STATE_H_
#define VLOG_LOGLETS_ENGINE_LOGLET_STATE_H_

#include <memory>
#include <string>
#include <vector>

#include "engine/key_watch.h"
#include "engine/root.h"
#include "loglets/engine/layout.h"
#include "loglets/loglet.h"

namespace vlog::loglets::on_engine {

// What one read has shown. The keys are read in the order of the members: a seal makes the head and
// the rows final, and the rows can be trusted only if the loglet was not dead after them.
struct View {
  engine::Entry seal;
  uint64_t head_version = 0;  // 0: the loglet is not created yet
  Head head;
  std::vector<engine::Entry> extra;  // the keys that the reader asked for
  engine::Entry turn;
  uint64_t trim_version = 0;
  TrimState trim;
  uint64_t dead_version = 0;
  bool dead = false;
  bool closed = false;  // the engine's root

  bool sealed() const { return dead || seal.version > kOpenVersion; }
  // Whether all fixed keys were there; the read may have overlapped their creation.
  bool created() const { return seal.version > 0; }
};

// The Env and the engine outlive it, and it outlives its tasks.
class LogletState {
 public:
  LogletState(env::Env& env, engine::Engine& engine, EngineId engine_id, LogletId id)
      : env(env), engine(engine), keys(id), engine_id_(engine_id), id_(std::move(id)) {}

  // kDataLoss: the engine has gone back in time, now or before.
  Task<StatusOr<View>> Read(std::vector<std::string> extra = {});
  // The same, but it creates the loglet first unless it is dead.
  Task<StatusOr<View>> ReadCreated(std::vector<std::string> extra = {});
  Task<StatusOr<Sealed>> Seal(std::string proposal);
  // It also ends once waits_ended() differs from `waits_ended`, if that is given.
  Task<StatusOr<Tail>> AwaitTail(Offset beyond, Instant deadline,
                                 std::optional<uint64_t> waits_ended = std::nullopt);
  void EndWaits();
  uint64_t waits_ended() const { return waits_ended_; }

  // For a transaction whose effect the caller reads afterwards: OK unless it is worth nothing to
  // read and try again. `errors` counts the caller's failed attempts.
  Task<Status> Attempt(engine::Transaction transaction, int* errors);

  // Every later read is kDataLoss.
  Status NoteLoss() { return lost_ = engine::WentBack(keys.folder); }

  // After a commit of this process.
  void LearnHead(uint64_t version, const Head& head);
  void LearnTrim(uint64_t version, const TrimState& trim);
  // The newest that this process has seen.
  const Head& head() const { return head_; }
  const TrimState& trim() const { return trim_; }

  env::Env& env;
  engine::Engine& engine;
  const Keys keys;

 private:
  Status Parse(std::vector<engine::Entry> entries, View* view) const;

  const EngineId engine_id_;
  const LogletId id_;
  uint64_t seal_version_ = 0;
  uint64_t head_version_ = 0;
  uint64_t trim_version_ = 0;
  Head head_;
  TrimState trim_;
  Status lost_;
  uint64_t waits_ended_ = 0;
  std::unique_ptr<engine::KeyWatch> watch_;  // from the first wait on
};

}  // namespace vlog::loglets::on_engine

#endif  // VLOG_LOGLETS_ENGINE_LOGLET_STATE_H_
