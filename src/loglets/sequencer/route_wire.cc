#include "loglets/sequencer/route_wire.h"
#include "loglets/sequencer/sequencer.pb.h"

namespace vlog::loglets::sequencer {

rpc::Message EncodeRoute(const LogletId& loglet, const std::string& params,
                         const StoreRequest* store, const MemberWords& words) {
  rpc::Message inner = store == nullptr ? rpc::Message() : Encode(loglet, *store);
  pb::Route out;
  on_nodes::Put(loglet, out.mutable_loglet());
  out.set_params(params);
  out.set_store(std::move(inner.header));
  for (const auto& [member, word] : words) {
    pb::Route::Word* added = out.add_words();
    added->set_member(static_cast<uint32_t>(member));
    added->set_reply(Encode(ServerAnswer{word, {}, Duration(0)}).header);
  }
  return rpc::Message(out.SerializeAsString(), std::move(inner.payload));
}

StatusOr<Route> DecodeRoute(const std::string& header, const Bytes& payload) {
  pb::Route in;
  if (!in.ParseFromString(header)) return on_nodes::Malformed("cannot parse the header");
  StatusOr<LogletId> loglet = on_nodes::Get(in.loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  Route route{*std::move(loglet), std::move(*in.mutable_params()), {}, {}};
  for (const pb::Route::Word& each : in.words()) {
    StatusOr<ServerAnswer> answer = DecodeServerAnswer(each.reply(), Bytes());
    VLOG_RETURN_IF_ERROR(answer);
    if (each.member() >= kMaxReplicas) return on_nodes::Malformed("member out of range");
    route.words[each.member()] = std::move(answer->word);
  }
  if (in.store().empty()) return route;
  StatusOr<Addressed<StoreRequest>> store = DecodeStore(in.store(), payload);
  VLOG_RETURN_IF_ERROR(store);
  if (store->loglet != route.loglet || store->request.batches.empty())
    return on_nodes::Malformed("the parcel has no batch of this loglet");
  route.store = std::move(store->request);
  return route;
}

}  // namespace vlog::loglets::sequencer
