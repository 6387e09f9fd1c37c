#include "loglets/on_nodes/move_wire.h"

#include <algorithm>
#include <utility>

#include "loglets/on_nodes/on_nodes.pb.h"
#include "loglets/on_nodes/wire.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr double kMillion = 1e6;
// Far more than one request carries. It bounds the pause that one report can cause.
constexpr uint64_t kMostReportedBytes = uint64_t{256} << 20;

uint32_t PutShare(double share) { return static_cast<uint32_t>(share * kMillion); }
double GetShare(uint32_t millionths) { return std::min(millionths / kMillion, 1.0); }

StatusOr<MoveAdvice> DecodeMoveAdvice(const StatusOr<rpc::Reply>& reply) {
  VLOG_RETURN_IF_ERROR(reply);
  pb::MoveAdvice in;
  if (!in.ParseFromString(reply->header)) return Malformed("the reply to a move's report");
  return MoveAdvice{std::chrono::microseconds(in.pause_micros()), in.rate(), in.yield(),
                    GetShare(in.millionths_done()), Offset(in.verified())};
}

}  // namespace

rpc::Message EncodeMoveReport(const MoveReport& report) {
  pb::MoveReport out;
  Put(report.id, out.mutable_loglet());
  out.set_key(report.key);
  out.set_mover(report.mover);
  out.set_bytes(report.bytes);
  out.set_millionths_done(PutShare(report.done));
  out.set_check(report.check);
  out.set_verified(report.verified.value());
  return rpc::Message(out.SerializeAsString(), rpc::Payload());
}

void SendMoveReport(async::Scheduler* scheduler, rpc::Peers* peers, rpc::Method method, NodeId node,
                    const MoveReport& report, MoveAdvised done) {
  rpc::Call call(method, EncodeMoveReport(report).header, rpc::Payload(),
                 scheduler->Now() + peers->round_trip().Nested(2 * kMoveHeartbeat));
  peers->Start(node, rpc::Lane::kControl, std::move(call),
               [done = std::move(done)](const StatusOr<rpc::Reply>& reply) {
                 done(DecodeMoveAdvice(reply));
               });
}

StatusOr<MoveReport> DecodeMoveReport(const std::string& header) {
  pb::MoveReport in;
  if (!in.ParseFromString(header)) return Malformed("a move's report");
  StatusOr<LogletId> id = Get(in.loglet());
  VLOG_RETURN_IF_ERROR(id);
  return MoveReport{*std::move(id),
                    in.key(),
                    in.mover(),
                    std::min<uint64_t>(in.bytes(), kMostReportedBytes),
                    GetShare(in.millionths_done()),
                    in.check(),
                    Offset(in.verified())};
}

rpc::Message EncodeMoveAdvice(const MoveAdvice& advice) {
  pb::MoveAdvice out;
  out.set_pause_micros(static_cast<uint32_t>(
      std::clamp<int64_t>(advice.pause / std::chrono::microseconds(1), 0, UINT32_MAX)));
  out.set_rate(advice.rate);
  out.set_yield(advice.yield);
  out.set_millionths_done(PutShare(advice.done));
  out.set_verified(advice.verified.value());
  return rpc::Message(out.SerializeAsString(), rpc::Payload());
}

}  // namespace vlog::loglets::on_nodes
