#include "loglets/sequencer/route_wire.h"
#include "loglets/sequencer/sequencer.pb.h"

namespace vlog::loglets::sequencer {
namespace {

pb::Route RouteWith(const MemberWords& words) {
  pb::Route out;
  out.set_lean(true);
  for (const auto& [member, word] : words) {
    pb::Route::Word* added = out.add_words();
    added->set_member(static_cast<uint32_t>(member));
    added->set_reply(Encode(ServerAnswer{word, {}, Duration(0)}).header);
  }
  return out;
}

StatusOr<MemberWords> ParseRoute(const std::string& header, pb::Route* in) {
  if (!in->ParseFromString(header)) return on_nodes::Malformed("cannot parse the header");
  MemberWords words;
  for (const pb::Route::Word& each : in->words()) {
    StatusOr<ServerAnswer> answer = DecodeServerAnswer(each.reply(), Bytes());
    VLOG_RETURN_IF_ERROR(answer);
    if (each.member() >= kMaxReplicas) return on_nodes::Malformed("member out of range");
    words[each.member()] = std::move(answer->word);
  }
  return words;
}

}  // namespace

rpc::Message EncodeRouteReply(const MemberWords& words) {
  return rpc::Message(RouteWith(words).SerializeAsString());
}

StatusOr<MemberWords> DecodeRouteReply(const std::string& header) {
  pb::Route in;
  return ParseRoute(header, &in);
}

rpc::Message EncodeRoute(const LogletId& loglet, const std::string& params,
                         const StoreRequest* store, const MemberWords& words, Offset skipped) {
  rpc::Message inner = store == nullptr ? rpc::Message() : Encode(loglet, *store);
  pb::Route out = RouteWith(words);
  if (store == nullptr || !params.empty()) on_nodes::Put(loglet, out.mutable_loglet());
  out.set_skipped(skipped.value());
  out.set_params(params);
  out.set_store(std::move(inner.header));
  return rpc::Message(out.SerializeAsString(), std::move(inner.payload));
}

StatusOr<Route> DecodeRoute(const std::string& header, const Bytes& payload) {
  pb::Route in;
  StatusOr<MemberWords> words = ParseRoute(header, &in);
  VLOG_RETURN_IF_ERROR(words);
  Route route{{}, std::move(*in.mutable_params()), {}, *std::move(words), Offset(in.skipped())};
  if (in.has_loglet() || in.store().empty()) {
    StatusOr<LogletId> loglet = on_nodes::Get(in.loglet());
    VLOG_RETURN_IF_ERROR(loglet);
    route.loglet = *std::move(loglet);
  }
  if (in.store().empty()) return route;
  StatusOr<Addressed<StoreRequest>> store = DecodeStore(in.store(), payload);
  VLOG_RETURN_IF_ERROR(store);
  if (!in.has_loglet()) route.loglet = store->loglet;
  if (store->loglet != route.loglet || store->request.batches.empty())
    return on_nodes::Malformed("the parcel has no batch of this loglet");
  route.store = std::move(store->request);
  return route;
}

}  // namespace vlog::loglets::sequencer
