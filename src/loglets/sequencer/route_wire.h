// What the members of a protocol send each other, as values and as bytes. Pure.
#ifndef VLOG_LOGLETS_SEQUENCER_ROUTE_WIRE_H_
#define VLOG_LOGLETS_SEQUENCER_ROUTE_WIRE_H_

#include <map>
#include <optional>
#include <string>
#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {

using MemberWords = std::map<size_t, ServerWord>;  // acknowledgements and refusals

struct Route {
  LogletId loglet;
  std::string params;                 // "": the receiver has them
  std::optional<StoreRequest> store;  // with at least one batch
  MemberWords words;
  Offset skipped = {};  // the sender will not send the committed parcels below it
};

rpc::Message EncodeRoute(const LogletId& loglet, const std::string& params,
                         const StoreRequest* store, const MemberWords& words, Offset skipped);
StatusOr<Route> DecodeRoute(const std::string& header, const Bytes& payload);
// Of a reply; its header is never empty.
rpc::Message EncodeRouteReply(const MemberWords& words);
StatusOr<MemberWords> DecodeRouteReply(const std::string& header);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_ROUTE_WIRE_H_
