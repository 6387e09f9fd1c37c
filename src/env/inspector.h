// Lets the simulator check the rules of a protocol at the moment at which they could break. A
// loglet gets it from Env::inspector(), which is null outside of vlog-sim. No call changes the run,
// unless it fails it.
//
// Thread rule: the Env's executor.
#ifndef VLOG_ENV_INSPECTOR_H_
#define VLOG_ENV_INSPECTOR_H_

#include <array>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "base/batch.h"
#include "base/ids.h"
#include "base/protocol_limits.h"
#include "base/replica_promise.h"
#include "env/env.h"

namespace vlog::env {

// A batch that the library acknowledges to a writer, or delivers to a reader.
struct Acknowledgement {
  LogletId loglet;
  std::string kind;
  std::string params;
  Offset offset;
  RecordId record;          // the first one
  bool after_seal = false;  // it was found in the sealed loglet
  // If not 0, this is a body in that part of `loglet`, whose type, parameters and offset these are.
  size_t part = 0;
  bool marked = false;           // the segment was sealed with too few copies
  uint32_t accepted_copies = 0;  // in such a segment, by the log's policy; 0: it names no number
};

// A loglet whose Seal() has returned OK.
struct SealedLoglet {
  LogletId loglet;
  std::string kind;
  std::string params;
};

using Promise = ReplicaPromise;

// The replica that makes a promise, and its subject.
struct Promiser {
  Replica replica;
  std::string subject;  // such as "the vote in " + ToString(loglet)
};
inline std::string SealSubject(const LogletId& loglet) { return "the seal of " + ToString(loglet); }

// A replica has begun to lead.
struct Election {
  LogletId loglet;
  std::string kind;
  std::string params;
  uint64_t term = 0;  // as loglets::Remains::term
};

// An entry that a replica of a state machine has just applied.
struct AppliedEntry {
  std::string process;
  std::string machine;  // with its log, in words
  Lsn lsn;
  std::optional<std::string> result;  // of a command
  std::function<std::string()> save;  // the state; null if that cannot be compared now
};

class Inspector {
 public:
  struct Term {
    LogletId loglet;
    uint64_t number = 0;  // as loglets::Remains::term; the type needs HostableKind::LogletOf()
  };
  struct RegisterVersion {
    std::string log;
    uint64_t number = 0;
  };
  // The stored state that makes a value unique: any disk, the votes in a term or for a version of
  // the metastore, or the disk of one node.
  using Basis = std::variant<std::monostate, Term, RegisterVersion, NodeId>;

  virtual ~Inspector() = default;

  // Call it after each change of `state`, whose CheckInvariants() uses VLOG_CHECK. If the cost of
  // that grows with some data, pass its size: large states are checked less often.
  template <typename State>
  void Check(const State& state, size_t bytes = 0) {
    if (IsCheckDue(bytes)) state.CheckInvariants();
  }
  // Fails the run if any process has ever given another value for this subject, such as "node 2"
  // and "node 3" for "the leader of term 5 of " + ToString(loglet). A conflict is excused if a
  // fault has damaged a disk that held `basis`.
  void Agree(const std::string& subject, const std::string& value, const Basis& basis = {}) {
    Compare(subject, value, basis);
  }
  // Those of the scenario.
  [[nodiscard]] virtual const ProtocolLimits& limits() const = 0;

  // Fails the run unless a power failure would leave that term on a replica of every write quorum.
  virtual void OnElected(const Election& election) = 0;
  // Only the library calls it.
  virtual void OnAcknowledged(Acknowledgement batch) = 0;
  // Only the library calls these two. They fail the run unless a power failure would leave the
  // batch on its promised replicas, or the seal on a replica of every write quorum.
  virtual void OnDelivered(Acknowledgement /*batch*/) {}
  virtual void OnSealed(const SealedLoglet& /*sealed*/) {}
  // A replica answers with a promise. Fails the run unless `stored`, which its journal holds
  // durably, keeps it.
  virtual void OnPromised(const Promiser& /*who*/, const Promise& /*answered*/,
                          const Promise& /*stored*/) {}
  // A replica has loaded its state. Fails the run unless that keeps its last answered promise.
  virtual void OnRecovered(const Promiser& /*who*/, const Promise& /*held*/) {}
  // The library calls the other two only for a process of which the first is true.
  [[nodiscard]] virtual bool WatchesReplicasOf(const std::string& /*process*/) const {
    return false;
  }
  virtual void OnApplied(const AppliedEntry& /*entry*/) {}
  virtual void OnReplicaStopped(const std::string& /*process*/, const Status& /*why*/) {}

 private:
  virtual bool IsCheckDue(size_t bytes) = 0;
  virtual void Compare(const std::string& subject, const std::string& value,
                       const Basis& basis) = 0;
};

// The defaults, unless a simulator says otherwise.
inline ProtocolLimits LimitsOf(Env& env) {
  return env.inspector() == nullptr ? ProtocolLimits() : env.inspector()->limits();
}

}  // namespace vlog::env

#endif  // VLOG_ENV_INSPECTOR_H_
