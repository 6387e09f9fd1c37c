// The messages of electing loglets as bytes: see on_nodes/wire.h. Pure.
#ifndef VLOG_LOGLETS_ELECTING_WIRE_H_
#define VLOG_LOGLETS_ELECTING_WIRE_H_

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "loglets/electing/replica_core.h"
#include "loglets/on_nodes/wire.h"
#include "rpc/message.h"

namespace vlog::loglets::electing {

// Of each kind, from its method base on.
enum Verb : rpc::Method {
  kPeerVerb = 1,       // between replicas
  kAppendVerb = 2,     // of a leader
  kTailVerb = 3,       // of a leader: linearizable
  kSealVerb = 4,       // of a leader
  kTrimVerb = 5,       // of each replica; waits until it has applied so much
  kReadVerb = 6,       // of a replica that serves
  kWatchVerb = 7,      // waits until more than `from` is applied, or sealed
  kCampaignVerb = 8,   // a client looks for a leader; waits until there is one other than `except`
  kStatusVerb = 9,     // how it stands; with `at_once`, a follower's prompt for the commit point
  kNodeVerb = 10,      // names no loglet: which disk and which life the node is
  kFillVerb = 11,      // of any node: holds these batches of a sealed loglet from now on
  kAppendAtVerb = 12,  // kAppendVerb, and some batch has an expected offset
  kPatchVerb = 13,     // as kFillVerb, for corrupt records; `next` is the first one from `begin` on
  kSubscribeVerb = 14,  // of a replica that serves; see on_nodes/push_wire.h
};

constexpr bool IsAppend(Verb verb) { return verb == kAppendVerb || verb == kAppendAtVerb; }

// code           nothing was done, because                       the sender
enum class Code : uint8_t {
  kOk,           // (it was done)
  kNotLeader,    // only the leader can                            asks Word::leader, or another
  kSealed,       // sealed: this batch was not stored now          goes on in the next segment
  kGone,         // dropped for good; means sealed                 refreshes the chain
  kLost,         // another disk, or one that lost its state       counts this member as lost
  kOutOfOrder,   // what its writer sent before is missing         sends that first
  kTooOld,       // too old to tell; it may have been stored       resolves it
  kFull,         // a full disk or queue                           tries again later
  kUnavailable,  // certainly not done                             tries again later
  kUnknown,      // it may be done: the leadership ended first     asks again
  kTrimmed,      // the records are trimmed                        goes on at Word::trim
  kLacks,        // the records are damaged here: see `next`       asks another
  kBehind,       // the records have not come here yet             asks another, or later
  kMalformed,    // not what this version understands              gives up
  kConflict,     // another batch is at the expected offset       tells its caller
};

// What a replica says of itself in every answer. With kGone and kLost the rest means nothing.
struct Word {
  Code code = Code::kOk;
  Offset applied_end;  // decided, and applied here
  Offset trim;
  bool sealed = false;                    // SEAL is applied here: applied_end is the sealed tail
  NodeId leader;                          // as far as it knows; node 0: nobody it knows of
  std::string proposal;                   // of the first SEAL, in answers to a seal
  std::optional<Offset> corrupt_at = {};  // as Inventory's, in answers to kStatusVerb
  uint64_t bytes = 0;                     // the same
};

using on_nodes::kMaxProposalBytes;
// Of one append, however small they are.
inline constexpr size_t kMaxBatches = 256;
// Bodies in one answer to a read, whatever the reader asks for; one larger batch goes alone.
inline constexpr size_t kMaxReadBytes = 1 << 20;
// Batches in one, however small they are.
inline constexpr size_t kMaxReadBatches = 4096;
// Bodies in one append; one larger batch goes alone.
inline constexpr size_t kAppendBytes = 256 << 10;

// What a replica is asked. Each verb uses some of these.
struct ReplicaRequest {
  LogletId loglet;
  DiskId disk;                 // answered only by a replica on it
  std::string params;          // encoded; they make the replica if it was not made yet
  std::vector<Batch> batches;  // append: of any writers, each writer's in order; fill: consecutive
  Offset from;                 // read; watch: wait for more than this; fill: of the first batch
  Offset to;                   // read, trim; fill: where the loglet ends
  Offset begin;                // fill: a batch begins there, and all below is trimmed
  size_t max_bytes = 0;        // read
  Duration wait{0};            // trim, watch, campaign
  std::string proposal;        // seal
  bool at_once = false;        // campaign: see ReplicaCore::Campaign(); seal: an early answer
  NodeId except;               // campaign: who did not answer as leader
  PeerMessage peer;            // from another replica
  bool uncached = false;       // read: from the disk itself
};
rpc::Message Encode(const ReplicaRequest& request);
// kInvalidArgument: not what this version understands, or out of bounds. kDataLoss: a body does not
// have its checksum. Appends and fills have batches that are what their headers say; other payloads
// are the peer's bodies, unchecked.
StatusOr<ReplicaRequest> DecodeRequest(Verb verb, const std::string& header, Bytes payload);

struct AppendResult {
  Code code = Code::kOk;
  Offset offset;  // for kOk
};
struct ReplicaReply {
  Word word;
  Offset offset;                      // tail and seal: the tail; trim: the trim point here
  std::vector<AppendResult> results;  // append: one a batch
  std::vector<StoredBatch> batches;   // read: consecutive, the first one covers `from`
  Offset next;                        // read, kLacks: the next offset that it has, else kMaxOffset
  PeerMessage peer;                   // to another replica
  bool unwatched = false;             // the same; see on_nodes::kUnwatchedNotice
};
rpc::Message Encode(const ReplicaReply& reply);
// The same errors.
StatusOr<ReplicaReply> DecodeReply(Verb verb, const std::string& header, Bytes payload);

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_WIRE_H_
