// What clients ask nodes to do for them, as plain values and as bytes. Nodes do it with the code
// that their monitors run, so that no client ever seals, repairs or votes.
#ifndef VLOG_ADMIN_ACT_WIRE_H_
#define VLOG_ADMIN_ACT_WIRE_H_

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "loglets/placement.h"
#include "metastore/paxos/directory.h"
#include "rpc/message.h"
#include "rpc/methods.h"
#include "virtuallog/keep_service.h"
#include "virtuallog/reconfigure_times.h"

namespace vlog::server {

// The value of a log's register; waits for one above `version` if there is a `wait`.
inline constexpr rpc::Method kReadChainMethod = rpc::kClientBase + 1;
inline constexpr rpc::Method kListLogsMethod = rpc::kClientBase + 2;
// Lets a segment follow one that is sealed.
inline constexpr rpc::Method kHelpMethod = rpc::kClientBase + 3;
// kLook tells the trim point, or with `only_plan` SharedLog::LimitTrim() and `done`.
inline constexpr rpc::Method kTrimMethod = rpc::kClientBase + 4;
inline constexpr rpc::Method kReconfigureMethod = rpc::kClientBase + 5;
inline constexpr rpc::Method kMembersActMethod = rpc::kClientBase + 6;
inline constexpr rpc::Method kAccessMethod = rpc::kClientBase + 7;
// kLook checks, kDo attaches and kDelete detaches; `version` is the engine's id.
inline constexpr rpc::Method kEngineMethod = rpc::kClientBase + 8;
// Retention and archives: `keep`, answered by a KeepReply in `value`.
inline constexpr rpc::Method kKeepMethod = rpc::kArchiveMethod;

// Each row of act_table.h uses some of these.
struct ActRequest {
  enum class What : uint32_t {
    kLook,             // changes nothing: a trim point, the directory, the rules
    kDo,               // what the method is called
    kCopies,           // help: waits for the copies of `segment`; only from clients of 0.1.9
    kCreate,           // reconfigure, as the next three
    kDelete,           //
    kRehome,           //
    kPropose,          // parameters for a loglet; changes nothing
    kAcceptors,        // members: who votes on `log`
    kChangeAcceptors,  // members: `acceptors` are to
    kClaim,            // help: the caller is to own the successor of `segment`
  };
  std::string log;
  What what = What::kDo;
  Version version;
  Duration wait{0};
  bool may_be_old = false;
  std::optional<SegmentIndex> segment;
  Lsn lsn;
  std::string kind;
  std::string reason;
  loglets::Placement placement;
  std::optional<loglets::Policy> policy;
  std::string previous_kind;
  std::string previous_params;
  bool unsealed = false;
  bool force = false;  // a trim ignores consumers, and a deletion the holder of a lease
  bool only_plan = false;
  uint32_t fewest_replicas = 0;  // rehome: as virtuallog::RehomeOrder
  bool grow = false;             // the same
  bool small = false;            // the same
  bool keep_silent = false;      // rehome: does not replace nodes that are silent
  std::vector<Replica> acceptors;
  metastore::MemberChange members;
  metastore::AccessChange access;
  std::optional<SegmentIndex>
      born;             // Chain::born() of the log that is meant; none: the current one
  bool repair = false;  // ReconfigureRequest::repair
  std::optional<virtuallog::KeepRequest> keep;
  uint64_t claim = 0;               // ReconfigureRequest::claim
  bool only_cursors = false;        // of a trim: SharedLog::TrimToCursors()
  bool allow_fewer_copies = false;  // as ReconfigureRequest's
  std::vector<std::string> logs;    // to purge
  Condition condition;              // the node passes it to the change
  loglets::Placement current;       // as ProposeRequest's
};

rpc::Message Encode(const ActRequest& request);
// kInvalidArgument: not what this version understands.
StatusOr<ActRequest> DecodeActRequest(const rpc::Request& request);

struct ActReply {
  std::string value;  // a chain; the directory
  Version version;
  bool may_be_old = false;
  std::vector<std::string> names;  // of logs; of the clients that are connected
  Lsn lsn;
  bool done = false;
  virtuallog::ReconfigureTimes times;  // since the node began
  uint32_t least_copies = 0;
  uint64_t bytes_copied = 0;
  std::string text;  // what was moved; parameters
  std::vector<Replica> acceptors;
  uint64_t max_chain_bytes = 0;  // 0: the node does not say
  bool repeated = false;         // set by the caller: the answer to an earlier copy was lost
};
rpc::Message Encode(const ActReply& reply);
StatusOr<ActReply> DecodeActReply(const rpc::Reply& reply);
ActReply ActReplyOf(const virtuallog::KeepReply& reply);
StatusOr<virtuallog::KeepReply> KeepReplyOf(const StatusOr<ActReply>& reply);

}  // namespace vlog::server

#endif  // VLOG_ADMIN_ACT_WIRE_H_
