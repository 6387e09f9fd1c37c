#include "server/complaints.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::server {

void Complaints::Note(NodeId node, const ConnectionWord& word, Instant now) {
  Told& told = told_[node];
  bool goes_on = !told.word.tried.empty() && now - told.last < kPatience;
  if (!goes_on) told.since = now;
  told.word = word;
  told.last = now;
}

bool Complaints::ComeFrom(NodeId node, Instant now) const {
  const auto told = told_.find(node);
  return told != told_.end() && !told->second.word.tried.empty() &&
         now - told->second.last < kPatience && now - told->second.since >= kPatience;
}

std::string Complaints::Text(const std::string& advertised, const std::string& loopback,
                             Instant now) const {
  std::vector<uint64_t> nodes;
  const ConnectionWord* first = nullptr;
  for (const auto& [node, told] : told_) {
    if (!ComeFrom(node, now)) continue;
    nodes.push_back(node.value());
    if (first == nullptr) first = &told.word;
  }
  // Where all nodes are on one machine, its loopback is what was meant.
  if (first == nullptr) return AnyConnects(now) ? "" : loopback;
  bool one = nodes.size() == 1;
  std::string text = absl::StrCat(one ? "node " : "nodes ", absl::StrJoin(nodes, ", "),
                                  one ? " does" : " do", " not reach it (", first->error, "): ");
  if (!loopback.empty()) return text + loopback;
  if (first->tried == advertised) {
    return text + "check network.listen, network.advertise and any firewalls between the nodes";
  }
  return text + "it is at " + advertised +
         " now; correct its address in their configuration and start them again";
}

bool Complaints::AnyConnects(Instant now) const {
  for (const auto& [node, told] : told_) {
    if (told.word.connected && now - told.last < kPatience) return true;
  }
  return false;
}

std::string NameOfLoopback(const env::Address& listen, const env::Address& bound) {
  bool loopback = bound.host.rfind("127.", 0) == 0 || bound.host == "::1";
  bool number = listen.host.find_first_not_of("0123456789.") == std::string::npos ||
                listen.host.find(':') != std::string::npos;
  bool asked_for = number || listen.host.find("localhost") != std::string::npos;
  if (!loopback || asked_for) return "";
  return absl::StrCat(
      "it is reachable only from this machine, because ", listen.host, " resolves to ", bound.host,
      " here: set network.listen to a non-loopback address, or to 0.0.0.0:", listen.port,
      " and network.advertise to the name");
}

}  // namespace vlog::server
