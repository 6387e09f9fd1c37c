#include "client/asked_keeper.h"

#include <utility>

namespace vlog::client {

Task<StatusOr<virtuallog::KeepReply>> AskedKeeper::Serve(virtuallog::KeepRequest request) {
  bool reads = request.what == virtuallog::KeepRequest::What::kRead;
  ActCall call;
  call.method = server::kKeepMethod;
  call.node_patience = reads ? std::chrono::seconds(30) : std::chrono::minutes(10);
  call.patience = 3 * call.node_patience;
  call.request.keep = std::move(request);
  StatusOr<server::ActReply> reply = co_await caller_.Run(std::move(call));
  if (absl::IsUnimplemented(reply.status())) {
    co_return absl::UnavailableError("a node is too old for retention and archives; upgrade it");
  }
  if (reads && absl::IsUnknown(reply.status())) {
    co_return absl::UnavailableError(Message(reply.status()));
  }
  co_return server::KeepReplyOf(reply);
}

}  // namespace vlog::client
