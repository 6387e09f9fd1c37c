// The messages of the sequencer kind as bytes: see on_nodes/wire.h. Pure.
#ifndef VLOG_LOGLETS_SEQUENCER_WIRE_H_
#define VLOG_LOGLETS_SEQUENCER_WIRE_H_

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "loglets/on_nodes/wire.h"
#include "loglets/sequencer/messages.h"
#include "rpc/message.h"
#include "rpc/methods.h"

namespace vlog::loglets::sequencer {

// Of a log server.
inline constexpr rpc::Method kStoreMethod = rpc::kLogServerBase + 1;
inline constexpr rpc::Method kSealMethod = rpc::kLogServerBase + 2;
inline constexpr rpc::Method kRepairMethod = rpc::kLogServerBase + 3;
inline constexpr rpc::Method kTrimMethod = rpc::kLogServerBase + 4;
inline constexpr rpc::Method kTailMethod = rpc::kLogServerBase + 5;
inline constexpr rpc::Method kReadMethod = rpc::kLogServerBase + 6;
// From a sequencer that has assigned nothing yet: the loglet is new.
inline constexpr rpc::Method kWelcomeMethod = rpc::kLogServerBase + 7;
// Which disk and which life the node is.
inline constexpr rpc::Method kNodeMethod = rpc::kLogServerBase + 8;
// Fills holes of a sealed loglet. The request is a RepairRequest whose known tail says where to
// search on. The answer is a ReadReply with kLacks, whose `next` is the next offset in a hole.
inline constexpr rpc::Method kPatchMethod = rpc::kLogServerBase + 9;
// A store by the client that owns a ledger; see owner_store.h.
inline constexpr rpc::Method kOwnerStoreMethod = rpc::kLogServerBase + 10;
// Has a follower pull from its leader, and is answered when that ends; see pull.h.
inline constexpr rpc::Method kFollowMethod = rpc::kLogServerBase + 11;
// See on_nodes/push_wire.h.
inline constexpr rpc::Method kSubscribeMethod = rpc::kLogServerBase + 12;
// Of a sequencer.
inline constexpr rpc::Method kAppendMethod = rpc::kSequencerBase + 1;
inline constexpr rpc::Method kHandOverMethod = rpc::kSequencerBase + 2;
inline constexpr rpc::Method kPrepareMethod = rpc::kSequencerBase + 3;
// Whether this node would do as the sequencer that the parameters name: the header holds them
// encoded, the answer is empty, or says why not. Leaves nothing behind.
inline constexpr rpc::Method kReachMethod = rpc::kSequencerBase + 4;
// An append in which some batch has an expected offset.
inline constexpr rpc::Method kAppendAtMethod = rpc::kSequencerBase + 5;
inline constexpr rpc::Method kFetchMethod = rpc::kSequencerBase + 6;
// Between the members of a protocol; see router.h.
inline constexpr rpc::Method kRouteMethod = rpc::kSequencerBase + 7;
// From a log server at which a reader has begun to wait. The request is as that of a welcome.
inline constexpr rpc::Method kPromptMethod = rpc::kSequencerBase + 8;

using on_nodes::kMaxProposalBytes;
// Bodies in one answer to a read, whatever the reader asks for; one larger batch goes alone.
inline constexpr size_t kMaxReadBytes = 1 << 20;
// Bodies that come with the answer to a seal.
inline constexpr size_t kMaxHeldBytes = 64 * 1024;

template <typename Request>
struct Addressed {
  LogletId loglet;
  Request request;
};

// How long a server may keep a tail request is the caller's choice, bounded by the server.
struct TimedTailRequest {
  TailRequest tail;
  Duration wait{0};
};

rpc::Message Encode(const LogletId& loglet, const StoreRequest& request);
rpc::Message Encode(const LogletId& loglet, const SealRequest& request);
rpc::Message Encode(const LogletId& loglet, const RepairRequest& request);
rpc::Message Encode(const LogletId& loglet, const TrimRequest& request);
rpc::Message Encode(const LogletId& loglet, const TimedTailRequest& request);
rpc::Message Encode(const LogletId& loglet, const ReadRequest& request);
// Of a welcome.
rpc::Message Encode(const LogletId& loglet, DiskId disk);

// All decoders: kInvalidArgument, not what this version understands, or out of bounds; kDataLoss, a
// body does not have its checksum.
// `local` is this node if it has sent the request to itself. The batches of its own sequencer were
// verified on arrival, so they are not verified again. Those that it has fetched are.
StatusOr<Addressed<StoreRequest>> DecodeStore(const std::string& header, const Bytes& payload,
                                              NodeId local = NodeId());
StatusOr<Addressed<SealRequest>> DecodeSeal(const std::string& header);
StatusOr<Addressed<RepairRequest>> DecodeRepair(const std::string& header, const Bytes& payload);
StatusOr<Addressed<TrimRequest>> DecodeTrim(const std::string& header);
StatusOr<Addressed<TimedTailRequest>> DecodeTail(const std::string& header);
StatusOr<Addressed<ReadRequest>> DecodeRead(const std::string& header);
StatusOr<Addressed<DiskId>> DecodeWelcome(const std::string& header);

// What a log server answers to everything but a read.
struct ServerAnswer {
  ServerWord word;
  std::vector<PlacedBatch> held;    // see SealCore::OnSealReply()
  std::optional<Duration> silence;  // since it heard the sequencer; none: never
  Duration pending_write{0};        // as Inventory's
};
rpc::Message Encode(const ServerAnswer& answer);
StatusOr<ServerAnswer> DecodeServerAnswer(const std::string& header, const Bytes& payload);
rpc::Message Encode(const ReadReply& reply);
StatusOr<ReadReply> DecodeReadReply(const std::string& header, const Bytes& payload);

// What a sequencer is asked: an append has batches, a hand-over a proposal, a Prepare neither.
struct SequencerRequest {
  LogletId loglet;
  std::string params;  // encoded
  std::vector<Batch> batches;
  std::string proposal;
};
rpc::Message Encode(const SequencerRequest& request);
// An append has at least one batch, and each holds what its header says.
StatusOr<SequencerRequest> DecodeAppend(const std::string& header, const Bytes& payload);
StatusOr<SequencerRequest> DecodeSequencerRequest(const std::string& header);

struct SequencerAnswer {
  Offset offset;     // of the batch; of a hand-over: the sealed tail
  Offset committed;  // a hint
  std::string proposal;
};
rpc::Message Encode(const SequencerAnswer& answer);
StatusOr<SequencerAnswer> DecodeSequencerAnswer(const std::string& header);

// What became of the batches of one append, in their order.
struct AppendAnswer {
  std::vector<StatusOr<Offset>> results;
  Offset committed;  // a hint
};
// The error of a single batch is that of the call, unless it is a conflict.
StatusOr<rpc::Message> Encode(const AppendAnswer& answer);
StatusOr<AppendAnswer> DecodeAppendAnswer(const std::string& header, size_t batches);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_WIRE_H_
