#include "rpc/handshake.h"

#include <algorithm>

#include "env/trust.h"
#include "rpc/message.h"
#include "rpc/rpc.pb.h"

namespace vlog::rpc {
namespace {

// "node 3 (host:4711)", "the client host:4711"
std::string NameOf(const Identity& who) {
  if (who.node == NodeId()) return "the client " + who.process;
  return absl::StrCat("node ", who.node.value(), " (", who.process, ")");
}

uint64_t ClusterIncarnationOf(const Identity& who) {
  return who.cluster_incarnation == nullptr ? 0 : *who.cluster_incarnation;
}

// "node 3 (host:4711) speaks protocol versions 1 to 2"
std::string Spoken(const Identity& who) {
  return absl::StrCat(NameOf(who), " speaks protocol versions ", who.protocols.oldest.value(),
                      " to ", who.protocols.newest.value());
}

}  // namespace

std::string EncodeHello(const Identity& self, NodeId expected_node) {
  pb::Hello hello;
  hello.set_oldest(static_cast<uint32_t>(self.protocols.oldest.value()));
  hello.set_newest(static_cast<uint32_t>(self.protocols.newest.value()));
  hello.set_cluster(self.cluster.value());
  hello.set_cluster_incarnation(ClusterIncarnationOf(self));
  hello.set_node(self.node.value());
  hello.set_incarnation(self.incarnation.value());
  hello.set_disk(self.disk.value());
  hello.set_instance(self.instance);
  hello.set_process(self.process.substr(0, 256));
  hello.set_zone(self.zone);
  hello.set_secondary(self.secondary);
  hello.set_starting(IsStarting(self));
  hello.set_expected_node(expected_node.value());
  hello.set_begin(self.past.begin);
  hello.set_forgotten(self.past.forgotten.value());
  for (const PastLife& life : self.past.lives) {
    pb::PastLife* told = hello.add_lives();
    told->set_incarnation(life.incarnation.value());
    told->set_instance(life.instance);
    told->set_begin(life.begin);
  }
  return hello.SerializeAsString();
}

StatusOr<Hello> DecodeHello(std::string_view header) {
  pb::Hello parsed;
  if (!parsed.ParseFromArray(header.data(), static_cast<int>(header.size())) ||
      parsed.oldest() == 0) {
    return absl::DataLossError("the first frame is not a valid handshake");
  }
  Hello hello;
  Protocols& protocols = hello.identity.protocols;
  protocols.oldest = Protocol(parsed.oldest());
  protocols.newest = std::max(protocols.oldest, Protocol(parsed.newest()));
  hello.identity.cluster = ClusterId(parsed.cluster());
  hello.identity.cluster_incarnation = std::make_shared<uint64_t>(parsed.cluster_incarnation());
  hello.identity.node = NodeId(parsed.node());
  hello.identity.incarnation = Incarnation(parsed.incarnation());
  hello.identity.disk = DiskId(parsed.disk());
  hello.identity.instance = parsed.instance();
  hello.identity.secondary = parsed.secondary();
  if (parsed.starting()) hello.identity.reached = std::make_shared<uint64_t>(0);
  hello.identity.process = parsed.process();
  hello.identity.zone = parsed.zone().substr(0, 256);
  hello.expected_node = NodeId(parsed.expected_node());
  hello.identity.past.begin = parsed.begin();
  hello.identity.past.forgotten = Incarnation(parsed.forgotten());
  for (const pb::PastLife& life : parsed.lives()) {
    hello.identity.past.lives.push_back(
        {Incarnation(life.incarnation()), life.instance(), life.begin()});
  }
  return hello;
}

Status CheckHello(const Hello& hello, const Identity& self, NodeId expected) {
  const Identity& peer = hello.identity;
  if (Common(peer.protocols, self.protocols) == Protocol()) {
    bool peer_is_older = peer.protocols.newest < self.protocols.oldest;
    return WithRefusal(
        absl::AbortedError(absl::StrCat(Spoken(peer), ", ", Spoken(self), ": upgrade ",
                                        NameOf(peer_is_older ? peer : self))),
        Refusal::kOtherVersion);
  }
  bool both_know = peer.cluster != ClusterId() && self.cluster != ClusterId();
  if (both_know && peer.cluster != self.cluster) {
    return WithRefusal(absl::AbortedError(absl::StrFormat(
                           "%s belongs to cluster %016x, %s to cluster %016x; check the address, "
                           "or wipe the node's directory to move it to another cluster",
                           peer.process, peer.cluster.value(), self.process, self.cluster.value())),
                       Refusal::kOtherCluster);
  }
  uint64_t theirs = ClusterIncarnationOf(peer);
  uint64_t ours = ClusterIncarnationOf(self);
  if (theirs != 0 && ours != 0 && theirs != ours) {
    return WithRefusal(
        absl::AbortedError(absl::StrCat(NameOf(peer), " and ", NameOf(self),
                                        " belong to two clusters that were created separately with "
                                        "one ID; check the addresses")),
        Refusal::kOtherBootstrap);
  }
  if (expected != NodeId() && peer.node != expected) {
    return WithRefusal(absl::NotFoundError(absl::StrCat(
                           "node ", expected.value(), " was expected, but node ", peer.node.value(),
                           " (", peer.process, ") answered; check the addresses of the members")),
                       Refusal::kOtherNode);
  }
  if (hello.expected_node != NodeId() && hello.expected_node != self.node) {
    return WithRefusal(absl::NotFoundError(absl::StrCat("this is node ", self.node.value(),
                                                        ", not node ", hello.expected_node.value(),
                                                        "; check the addresses of the members")),
                       Refusal::kOtherNode);
  }
  return absl::OkStatus();
}

Status CheckProven(const Identity& peer, const env::Certificate& certificate) {
  bool same_cluster = peer.cluster == ClusterId() || peer.cluster == certificate.cluster;
  if (peer.node == certificate.node && same_cluster) return absl::OkStatus();
  return WithRefusal(
      absl::PermissionDeniedError(absl::StrFormat(
          "%s of cluster %016x presented the certificate of %s; check node.id and tls.dir",
          NameOf(peer), peer.cluster.value(), env::UriOf(certificate))),
      Refusal::kCertificate);
}

std::string AnswerToBrowser(std::string_view first, const std::string& pages) {
  bool asks = first.starts_with("GET ") || first.starts_with("HEAD ") || first.starts_with("POST ");
  if (!asks) return "";
  std::string text = "This port is for nodes and clients of VirtualLog. ";
  text += pages.empty() ? "The node's HTTP endpoints are off; set network.http to enable them.\n"
                        : "The HTTP endpoints of this node: " + pages + "\n";
  return absl::StrCat(
      "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ",
      text.size(), "\r\nConnection: close\r\n\r\n", text);
}

}  // namespace vlog::rpc
