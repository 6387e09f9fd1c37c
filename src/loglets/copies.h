// The copies of a loglet: whom it needs, what each says of a record, and their move to other nodes.
#ifndef VLOG_LOGLETS_COPIES_H_
#define VLOG_LOGLETS_COPIES_H_

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "loglets/placement.h"

namespace vlog::loglets {

class MoveSession;

// One life of a node on one disk; incarnation or disk 0: whichever it has now.
struct NodeLife {
  NodeId node;
  Incarnation incarnation;
  DiskId disk;
  friend constexpr auto operator<=>(const NodeLife&, const NodeLife&) = default;
};

// Without whom a loglet takes no appends.
struct Needs {
  std::vector<NodeLife> all_of;   // each of them: a sequencer that cannot be replaced
  std::vector<NodeLife> some_of;  // `least` of them: copies
  size_t least = 0;
  // Copies that count in no quorum: without them appends go on, and readers have fewer to ask.
  std::vector<NodeLife> beside = {};
  size_t write_quorum = 0;  // copies before an acknowledgement; 0: `least`
  size_t to_seal = 0;     // of the copies: with fewer nobody can seal it; 0: the kind does not say
  bool external = false;  // another system replicates it, and it needs no node
  // Not 0: the replicas are an in-sync set. All of them acknowledge, and a successor may leave
  // some out, down to this number.
  size_t min_in_sync = 0;
  std::string owner = {};  // the client that orders its records; "": a node does
  // Of a loglet that consists of several, in the order of LogletKind::PartsOf(). Each needs its own
  // quorum. The lists above are then their union, and the numbers are those of the first.
  std::vector<Needs> parts = {};
  NodeId first_leader = {};  // of a loglet that elects its leaders; 0: the type does not say
  std::vector<NodeId> cannot_lead = {};  // replicas whose role does not allow it

  // The leader that the parameters name, which an election may have replaced since; 0: none.
  NodeId leader() const { return all_of.empty() ? first_leader : all_of.front().node; }
  size_t acknowledging() const { return write_quorum > 0 ? write_quorum : least; }
  // The fewest replicas that acknowledge a record, here and after any failover.
  size_t promised() const { return min_in_sync > 0 ? min_in_sync : acknowledging(); }
  // The parts, or else the whole.
  std::span<const Needs> groups() const { return parts.empty() ? std::span(this, 1) : parts; }
  // Replicas of the part that has the fewest.
  size_t replica_count() const {
    size_t fewest = SIZE_MAX;
    for (const Needs& group : groups()) fewest = std::min(fewest, group.some_of.size());
    return fewest + beside.size();
  }
  // The group of the loglet `whole` whose ID has the proposal `part`; null if there is none.
  const Needs* FindGroup(ProposalId whole, ProposalId part) const {
    uint64_t number = part.value() - whole.value();
    return number < groups().size() ? &groups()[number] : nullptr;
  }
};

// The ID of part `number` of a loglet. Part 0 has the loglet's own.
inline LogletId PartOf(const LogletId& whole, size_t number) {
  return {whole.log, whole.segment, ProposalId(whole.proposal.value() + number)};
}

// What a node with a copy says when it is asked for one record, for people.
struct CopyWord {
  enum class State {
    kHolds,
    kLacks,    // it serves, and the record is not there: behind, skipped or damaged
    kTrimmed,  // it was given up there
    kGone,     // what had it there is gone: another disk, or the loglet was dropped
    kSilent,
  };
  NodeLife life;
  State state = State::kSilent;
  bool leads = false;  // it orders what is appended, as it says, in a kind that elects its leaders
  std::string detail;  // "" if there is nothing to add
};
const char* ToString(CopyWord::State state);  // "yes", "no", "trimmed", "gone", "no answer"

// What one replica of a loglet holds.
struct Inventory {
  enum class State {
    kSilent,     // it did not answer
    kLost,       // the node answered, but the disk or the replica's state is gone
    kOnlyVotes,  // a voter that is not meant to serve records
    kServes,     // it holds every record of [holds_from, tail) that is not trimmed
  };
  NodeId node;
  State state = State::kSilent;
  Offset trim = {};
  Offset holds_from = {};
  Offset tail = {};
  bool sealed = false;
  bool damaged = false;  // it may have acknowledged records above `tail`
  size_t part = 0;  // the one of Needs::groups() that it is a replica of, whose offsets these are
  std::optional<Offset> corrupt_at = {};  // set while it is corrupt: the first record that it lacks
  uint64_t bytes = 0;  // an estimate for its untrimmed records; 0 if the node does not say
  // For how long the present write of its node's disk has not finished; 0 if that is not unusual.
  Duration pending_write{0};
};

// A read of [from, to) from the replica on one node.
struct ReplicaRead {
  LogletId id;
  std::string params;
  size_t part = 0;
  NodeId node;
  Offset from;
  Offset to;
  Duration timeout = std::chrono::seconds(2);  // on a local network
};

// The records from ReplicaRead::from up to `end`.
struct ReplicaRange {
  Offset end;
  bool intact = false;                 // or trimmed; otherwise the replica cannot read them
  uint64_t bytes = uint64_t{1} << 20;  // that were read
};

// How far a move may change the number of a sealed segment's replicas.
struct Resize {
  size_t most = 0;    // replicas are added up to this number
  size_t fewest = 0;  // replicas on nodes out of service are dropped down to this; 0: none are
};

// A sealed segment whose copies are to be where they should be.
struct RehomeRequest {
  LogletId id;
  std::string params;
  Offset end;                 // as the chain says: nothing above it is copied
  uint32_t least_copies = 0;  // the chain's flag: too few copies were made when it was sealed
  Policy policy = {};         // of the log: whose candidates are preferred
  // False: who does not answer now keeps its place, for it may come back.
  bool replace_silent = true;
  bool only_plan = false;  // says what it would do, and does nothing
  // Asked now and then while it copies: true ends it soon, with kCancelled. May be null.
  std::function<bool()> give_up = {};
  Resize resize = {};
  size_t part = 0;                            // the one of Needs::groups() to move
  uint64_t spread = 0;                        // as ProposeRequest::spread
  std::shared_ptr<MoveSession> session = {};  // internal; may be null
  // Nodes without room for the records that they lack. They get no replica, and give theirs up if
  // another node can take it.
  std::vector<NodeId> lack_room = {};
};

// What became of it.
struct Rehomed {
  std::string params;         // the loglet's from now on; what they were if nobody left
  uint32_t least_copies = 0;  // the flag from now on; 0: as many copies as the kind promises
  uint64_t bytes = 0;         // of bodies, that were copied now
  std::string what;           // who left and who came, for people; "" if nobody did
  // No reachable replica has some of the records. The move has copied the others, and given up no
  // copy.
  bool has_losses = false;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_COPIES_H_
