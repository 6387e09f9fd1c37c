// A replication protocol of your own: it decides how the leader's batches reach the replicas of a
// segment, and how their acknowledgements return. See docs/develop/writing_a_protocol.md.
//
//   append -> member 0 --Parcel--> member 1 --Parcel--> member 2     each stores what reaches it
//   commit <- member 0 <---Ack---- member 1 <---Ack---- member 2
//
// The library orders, stores, commits, seals and repairs. A protocol can neither create nor change
// a Parcel or an Ack, so a mistake can stall a segment but cannot lose a record. A stall ends the
// segment, and the next one starts with new objects.
#ifndef VLOG_LOGLETS_REPLICATOR_H_
#define VLOG_LOGLETS_REPLICATOR_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>
#include "base/ids.h"
#include "base/time.h"

namespace vlog::loglets {

namespace sequencer {
class Router;
struct ParcelData;
struct AckData;
}  // namespace sequencer

// Consecutive batches at the offsets [begin(), end()). Copies share the records.
class Parcel {
 public:
  Parcel(const Parcel&) = default;  // A move copies too, so none is ever empty.
  Parcel& operator=(const Parcel&) = default;
  [[nodiscard]] Offset begin() const;
  [[nodiscard]] Offset end() const;
  [[nodiscard]] size_t bytes() const;

 private:
  friend class sequencer::Router;
  explicit Parcel(std::shared_ptr<const sequencer::ParcelData> data) : data_(std::move(data)) {}
  std::shared_ptr<const sequencer::ParcelData> data_;
};

// One member's acknowledgement of everything below tail(). It replaces that member's earlier ones.
class Ack {
 public:
  Ack(const Ack&) = default;
  Ack& operator=(const Ack&) = default;
  [[nodiscard]] size_t member() const;
  [[nodiscard]] Offset tail() const;

 private:
  friend class sequencer::Router;
  explicit Ack(std::shared_ptr<const sequencer::AckData> data) : data_(std::move(data)) {}
  std::shared_ptr<const sequencer::AckData> data_;
};

// The replicas of one segment, as one of them sees them. It is used only inside Replicator's
// methods, and never calls them back from its own.
class Group {
 public:
  struct Member {
    NodeId node;
    std::string zone;  // "": none is configured
  };
  virtual ~Group() = default;

  // The same on all members, and fixed for the segment. Member 0 is the leader. Nodes that were
  // unreachable, full or slow when the segment began come last. There may be only one.
  [[nodiscard]] virtual const std::vector<Member>& members() const = 0;
  [[nodiscard]] virtual size_t self() const = 0;

  // The library resends after a lost connection. A message to self() is ignored.
  virtual void Send(size_t to, const Parcel& parcel) = 0;
  // It counts once it reaches member 0, by any route. Those of one moment share a message.
  virtual void Send(size_t to, const Ack& ack) = 0;
  // OnTimer() runs once after `delay`, and after 0.1 ms at the earliest. Replaces the last timer.
  virtual void SetTimer(Duration delay) = 0;
  // In [0, bound); the simulator derives it from its seed.
  virtual uint64_t Random(uint64_t bound) = 0;

  // How many acknowledgements commit a record, including that of member 0.
  [[nodiscard]] virtual size_t write_quorum() const { return members().size() / 2 + 1; }
  // Everything below it is committed. It is current on member 0, and may lag on the others.
  [[nodiscard]] virtual Offset committed() const { return {}; }
  // Whether this node's failure detector hears that member at present.
  [[nodiscard]] virtual bool IsReachable(size_t member) const { return member < members().size(); }
};

// Each member has one for each segment, and gets a new one after a restart or 10 s without a
// message. The methods run on the node's thread, so they must not block.
class Replicator {
 public:
  virtual ~Replicator() = default;
  // The parcel has reached this member, which begins to store it. Parcels come once and in order,
  // but none waits for a missing one that is committed. Member 0 gets each new parcel from itself.
  virtual void OnParcel(Group& group, size_t from, const Parcel& parcel) = 0;
  // This member acknowledges the parcel. The acknowledgement of member 0 counts by itself.
  virtual void OnStored(Group& group, const Parcel& parcel, const Ack& ack) = 0;
  // Another member's acknowledgement has arrived, and is its newest one here.
  virtual void OnAck(Group& /*group*/, size_t /*from*/, const Ack& /*ack*/) {}
  virtual void OnTimer(Group& /*group*/) {}
  // A parcel that OnParcel() has skipped has arrived after all, and this member stores it. Forward
  // it here if other members may depend on this one for it.
  virtual void OnOvertakenParcel(Group& /*group*/, size_t /*from*/, const Parcel& /*parcel*/) {}
  // The simulator calls it after each of the other methods. Use VLOG_CHECK, or throw.
  virtual void CheckInvariants(const Group& /*group*/) const {}
};

// Whose acknowledgements commit a record.
enum class Quorum : uint8_t {
  kMajority,  // or the write quorum that the operator has set, as for the type sequencer
  kAll,       // a successor leaves failed members out, as for the type isr
};

using NewReplicator = std::function<std::unique_ptr<Replicator>()>;
using Replicators = std::map<std::string, NewReplicator>;  // by loglet type

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_REPLICATOR_H_
