#include "client/asked_keeper.h"

#include <utility>

namespace vlog::client {

Task<StatusOr<virtuallog::KeepReply>> AskedKeeper::Serve(virtuallog::KeepRequest request) {
  using What = virtuallog::KeepRequest::What;
  bool reads = request.what == What::kRead;
  bool looks = reads || request.what == What::kExplain || request.what == What::kDescribe ||
               request.what == What::kFiles || request.what == What::kVerify ||
               request.what == What::kListTables || request.what == What::kDescribeTable;
  bool recent = request.what > What::kProbe;
  ActCall call;
  call.method = server::kKeepMethod;
  call.node_patience = reads ? std::chrono::seconds(30) : std::chrono::minutes(10);
  call.patience = 3 * call.node_patience;
  call.request.keep = std::move(request);
  StatusOr<server::ActReply> reply = co_await caller_.Run(std::move(call));
  if (absl::IsUnimplemented(reply.status())) {
    co_return absl::UnavailableError("a node is too old for retention and archives; upgrade it");
  }
  // That is how nodes of version 0.1.4 answer.
  if (recent && HasCause(reply.status(), kCauseMalformedRequest)) {
    co_return absl::UnavailableError("a node is too old for this command; upgrade it");
  }
  if (looks && (absl::IsUnknown(reply.status()) || absl::IsResourceExhausted(reply.status()))) {
    co_return absl::UnavailableError(Message(reply.status()));
  }
  co_return server::KeepReplyOf(reply);
}

}  // namespace vlog::client
