// The messages of a subscription. Pure.
#ifndef VLOG_LOGLETS_ON_NODES_PUSH_WIRE_H_
#define VLOG_LOGLETS_ON_NODES_PUSH_WIRE_H_

#include <span>
#include <string>

#include "loglets/subscription.h"
#include "rpc/message.h"

namespace vlog::loglets::on_nodes {

// The credit that one push may take, unless it is a single batch.
inline constexpr size_t kMostPushBytes = size_t{512} << 10;

struct SubscribeRequest {
  LogletId loglet;
  std::string params;
  Demand demand;
};
std::string EncodeSubscribe(const SubscribeRequest& request);
StatusOr<SubscribeRequest> DecodeSubscribe(const std::string& header);
// REQUIRES: some credit.
std::string EncodeDemand(const Demand& demand);
StatusOr<Demand> DecodeDemand(const std::string& header);

struct Push {
  Delivery delivery;
  Offset committed;  // as far as the replica itself knows
};
rpc::Message EncodePush(std::span<const StoredBatch> batches, Offset committed, Offset trim,
                        size_t needs);
// Verifies the checksums.
StatusOr<Push> DecodePush(const std::string& header, const Bytes& payload);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_PUSH_WIRE_H_
