#include "rpc/message.h"

#include "absl/strings/numbers.h"
#include "base/payload.h"
#include "env/trust.h"

namespace vlog::rpc {
namespace {

constexpr char kDetailUrl[] = "vlog/detail";
constexpr char kRefusalUrl[] = "vlog/refusal";

}  // namespace

size_t Payload::size() const {
  size_t total = 0;
  for (const Bytes& piece : pieces) total += piece.size();
  return total;
}

std::string Request::Who() const {
  if (peer == nullptr) return "";
  return peer->certificate == nullptr ? peer->process : env::NameOf(*peer->certificate);
}

Status WithDetail(Status status, const std::string& detail) {
  return WithPayload(std::move(status), kDetailUrl, detail);
}

std::string DetailOf(const Status& status) { return PayloadOf(status, kDetailUrl).value_or(""); }

Status WithRefusal(Status status, Refusal refusal) {
  return WithPayload(std::move(status), kRefusalUrl, std::string(1, static_cast<char>(refusal)));
}

Status AsUnavailable(const Status& status) {
  if (RefusalOf(status) != Refusal::kCertificate) return status;
  return WithRefusal(absl::UnavailableError(status.message()), Refusal::kCertificate);
}

Refusal RefusalOf(const Status& status) {
  std::string payload = PayloadOf(status, kRefusalUrl).value_or("");
  return payload.size() == 1 ? static_cast<Refusal>(payload[0]) : Refusal::kNone;
}

Status WithRefusedNode(Status status, NodeId node) {
  if (node == NodeId()) return status;
  return WithPayload(std::move(status), "vlog/refused-node", absl::StrCat(node.value()));
}

NodeId RefusedNodeOf(const Status& status) {
  uint64_t node = 0;
  return NodeId(absl::SimpleAtoi(PayloadOf(status, "vlog/refused-node").value_or(""), &node) ? node
                                                                                             : 0);
}

}  // namespace vlog::rpc
