#include "loglets/on_nodes/push_wire.h"

#include "loglets/on_nodes/on_nodes.pb.h"
#include "loglets/on_nodes/wire.h"

namespace vlog::loglets::on_nodes {

std::string EncodeDemand(const Demand& demand) {
  pb::Subscribe out;
  out.set_from(demand.from.value());
  out.set_proven(demand.proven.value());
  out.set_credit(demand.credit);
  return out.SerializeAsString();
}

StatusOr<Demand> DecodeDemand(const std::string& header) {
  pb::Subscribe in;
  if (!in.ParseFromString(header)) return Malformed("invalid update of a subscription");
  return Demand{Offset(in.from()), Offset(in.proven()), in.credit()};
}

std::string EncodeSubscribe(const SubscribeRequest& request) {
  pb::Subscribe out;
  Put(request.loglet, out.mutable_loglet());
  out.set_params(request.params);
  return out.SerializeAsString() + EncodeDemand(request.demand);
}

StatusOr<SubscribeRequest> DecodeSubscribe(const std::string& header) {
  pb::Subscribe in;
  if (!in.ParseFromString(header)) return Malformed("invalid subscription");
  StatusOr<LogletId> loglet = Get(in.loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  return SubscribeRequest{
      *std::move(loglet), in.params(), {Offset(in.from()), Offset(in.proven()), in.credit()}};
}

rpc::Message EncodePush(std::span<const StoredBatch> batches, Offset committed, Offset trim,
                        size_t needs) {
  pb::Push out;
  rpc::Payload payload;
  payload.checked_by_receiver = true;
  out.set_first(batches.empty() ? 0 : batches.front().first.value());
  out.mutable_rows()->reserve(batches.size() * kRowBytes);
  for (const StoredBatch& stored : batches)
    PutRow(stored.batch, out.mutable_rows(), &payload.pieces);
  out.set_committed(committed.value());
  out.set_trim(trim.value());
  out.set_needs(needs);
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

StatusOr<Push> DecodePush(const std::string& header, const Bytes& payload) {
  pb::Push in;
  if (!in.ParseFromString(header) || !in.has_first()) return Malformed("invalid push");
  StatusOr<std::vector<Batch>> rows = GetRows(in.rows(), payload, kMostPushBytes / CreditFor(0));
  VLOG_RETURN_IF_ERROR(rows);
  StatusOr<std::vector<StoredBatch>> batches = PlaceRows(in.first(), *std::move(rows));
  VLOG_RETURN_IF_ERROR(batches);
  return Push{{*std::move(batches), Offset(in.trim()), in.needs()}, Offset(in.committed())};
}

}  // namespace vlog::loglets::on_nodes
