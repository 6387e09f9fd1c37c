// The messages of the node's own rpc service, as plain values and as bytes.
#ifndef VLOG_ADMIN_NODE_WIRE_H_
#define VLOG_ADMIN_NODE_WIRE_H_

#include <string>
#include <vector>

#include "admin/node_status.h"
#include "rpc/message.h"
#include "rpc/methods.h"
#include "rpc/peer_disks.h"

namespace vlog::server {

// Requests are empty.
inline constexpr rpc::Method kStatusMethod = rpc::kNodeBase + 1;
inline constexpr rpc::Method kMembersMethod = rpc::kNodeBase + 2;
inline constexpr rpc::Method kOriginMethod = rpc::kNodeBase + 3;
// Both its request and its reply are a ScrubCall.
inline constexpr rpc::Method kScrubMethod = rpc::kNodeBase + 4;

// What a node says of its own connection to the one that asks. Neither connected nor tried: it does
// not know.
struct ConnectionWord {
  bool connected = false;
  std::string tried;  // "HOST:PORT", where it looked for the node in vain
  std::string error;  // what came of that
  friend bool operator==(const ConnectionWord&, const ConnectionWord&) = default;
};

// What one version of the log catalog says about the members.
struct Roster {
  Version version;
  std::vector<Replica> voters;
  std::map<NodeId, std::string> addresses;
  std::vector<Replica> retired;

  std::vector<NodeId> Removed() const;
  friend bool operator==(const Roster&, const Roster&) = default;
};

// What changes from moment to moment, and comes with the members.
struct Vitals {
  Duration round_trip{0};        // rpc::PeerHealth::longest_round_trip()
  rpc::PeerDisks::Known served;  // the last life of each disk that is known to have served
  WallTime now = {};
  std::optional<uint64_t> disk_free = {};  // bytes
};

// What a node knows about the beginning of its cluster.
struct Origin {
  std::vector<NodeId> configured;        // nodes of its configuration, itself included; sorted
  std::vector<Replica> first_acceptors;  // durable there; empty: not settled yet
  std::vector<Replica> retired;          // disks that were replaced, as far as it knows
  ConnectionWord connection;             // to the node that asks
  Roster roster = {};                    // its `retired` is the list above
  std::map<NodeId, std::string> configured_addresses = {};
  Duration round_trip{0};              // as in Vitals
  bool started_without_peers = false;  // its data directory had no file "peers"
  bool stale = false;                  // its disk was refused as stale, and it does not serve
  friend bool operator==(const Origin&, const Origin&) = default;
};

// Asks a node for a scrub pass, and then again and again for its progress.
struct ScrubCall {
  uint64_t pass = 0;   // that the caller waits for, as the last reply said; 0: a new one
  uint64_t rate = 0;   // bytes a second while the caller keeps asking; 0: as configured
  ScrubStatus status;  // in the reply
};

std::string EncodeScrub(const ScrubCall& call);
StatusOr<ScrubCall> DecodeScrub(const std::string& header);

rpc::Message EncodeStatus(const NodeStatus& status);
rpc::Message EncodeMembers(const Members& members, const Vitals& vitals = {});
// The header of the request: the nodes that the client cannot connect to.
std::string EncodeUnreachable(const std::vector<NodeId>& nodes);
std::vector<NodeId> DecodeUnreachable(const std::string& header);
rpc::Message EncodeOrigin(const Origin& origin);

// kInvalidArgument: not what this version understands.
StatusOr<NodeStatus> DecodeStatus(const rpc::Reply& reply);
StatusOr<Members> DecodeMembers(const rpc::Reply& reply, Vitals* vitals = nullptr);
StatusOr<Origin> DecodeOrigin(const rpc::Reply& reply);

}  // namespace vlog::server

#endif  // VLOG_ADMIN_NODE_WIRE_H_
