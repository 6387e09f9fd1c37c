// The messages between a mover and the nodes that take part in its move.
#ifndef VLOG_LOGLETS_ON_NODES_MOVE_WIRE_H_
#define VLOG_LOGLETS_ON_NODES_MOVE_WIRE_H_

#include <string>

#include "loglets/move_session.h"
#include "rpc/methods.h"
#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

inline constexpr rpc::Method kReportMoveMethod = rpc::kNodeBase + 17;
// Changes nothing. It takes only the report's log and segment, and returns only MoveAdvice::done.
inline constexpr rpc::Method kMoveProgressMethod = rpc::kNodeBase + 18;

void SendMoveReport(async::Scheduler* scheduler, rpc::Peers* peers, rpc::Method method, NodeId node,
                    const MoveReport& report, MoveAdvised done);
rpc::Message EncodeMoveReport(const MoveReport& report);
StatusOr<MoveReport> DecodeMoveReport(const std::string& header);
rpc::Message EncodeMoveAdvice(const MoveAdvice& advice);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_MOVE_WIRE_H_
