// Whether other nodes get through to this one, by what they say: a node that calls all others does
// not notice by itself that nobody can call it. Pure.
#ifndef VLOG_SERVER_COMPLAINTS_H_
#define VLOG_SERVER_COMPLAINTS_H_

#include <map>
#include <string>

#include "admin/node_wire.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/network.h"

namespace vlog::server {

class Complaints {
 public:
  // A node that has just started is looked for again within this, and whoever is silent for so long
  // has no say any more.
  static constexpr Duration kPatience = std::chrono::seconds(5);

  void Note(NodeId node, const ConnectionWord& word, Instant now);
  // That node has said for long enough that it does not get through.
  bool ComeFrom(NodeId node, Instant now) const;
  // Who does not get through to `advertised`, and what to do about it; "" while nobody has said so
  // for long enough. `loopback`, by NameOfLoopback(), is the reason if there is one, and counts
  // without a complaint as long as nobody gets through.
  std::string Text(const std::string& advertised, const std::string& loopback, Instant now) const;

 private:
  struct Told {
    ConnectionWord word;
    Instant since;  // in vain
    Instant last;
  };
  bool AnyConnects(Instant now) const;
  std::map<NodeId, Told> told_;
};

// For people, if the name in `listen` ("HOST:PORT") turned out to mean this machine only, as a
// host's own name does in many a /etc/hosts; "" if that is what was asked for. `bound`: what it
// means.
std::string NameOfLoopback(const env::Address& listen, const env::Address& bound);

}  // namespace vlog::server

#endif  // VLOG_SERVER_COMPLAINTS_H_
