// What a node reports about its load and its peers (rpc::NodeLoad), and how its status words that.
//
// A complaint about a peer proves nothing. It only makes this node try new connections to that
// peer, and the peer is impaired once most nodes report that theirs failed.
#ifndef VLOG_SERVER_LOAD_WATCH_H_
#define VLOG_SERVER_LOAD_WATCH_H_

#include <map>
#include <memory>

#include "admin/node_status.h"
#include "rpc/name_use.h"
#include "rpc/peers.h"
#include "server/log.h"
#include "storage/journal.h"

namespace vlog::server {

// This node's rpc::NodeLoad::unheard.
std::vector<NodeId> UnheardToReport(rpc::Peers& peers, const std::vector<NodeId>& members);

// Thread rule: the Env's executor. Env, journal and peers outlive it.
class LoadWatch {
 public:
  LoadWatch(env::Env& env, storage::Journal& journal, rpc::Peers& peers, Logger log)
      : env_(env), journal_(journal), peers_(peers), log_(std::move(log)) {}

  // Called many times a second, by a timer that is so late.
  void Look(Duration late, bool joined);
  // A client or a node could not use a new connection to `node`.
  void Complain(NodeId node);
  // A write outside the journal begins or has ended.
  void NoteWrite(bool begins) { writing_since_ = begins ? Now() : Instant::Max(); }
  LoadStatus status() const;
  // For rpc::ServerOptions.
  const std::shared_ptr<rpc::RateBucket>& catch_up() const { return catch_up_; }

 private:
  struct Suspect {
    Incarnation incarnation;
    bool wanted = false;
    Instant probe_at;
    std::shared_ptr<rpc::Channel> channel;  // of the probe in progress
    std::shared_ptr<std::optional<Status>> result;
    int failures = 0;  // in a row
    Duration hold{0};  // grows each time that it becomes unusable
    Instant unusable_until;
  };

  // For how long the oldest write in progress has not finished.
  Duration Stalled() const;
  Duration HungAfter() const;
  void MeasureWrites();
  void Examine(NodeId node, Suspect& suspect);
  void Probe(NodeId node, Suspect& suspect);
  void PaceCatchUp(bool congested);
  void LogChanges();
  Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  storage::Journal& journal_;
  rpc::Peers& peers_;
  Logger log_;
  std::map<NodeId, Suspect> suspects_;
  const std::shared_ptr<rpc::RateBucket> catch_up_ = std::make_shared<rpc::RateBucket>();
  Instant measured_at_;
  uint64_t measured_bytes_ = 0;  // that the journal had written by then
  uint64_t write_rate_ = 0;
  uint64_t entries_ = 0;  // that the journal had written at the last look
  Instant writes_until_;
  Instant log_at_;
  bool logged_ = false;
  Instant writing_since_ = Instant::Max();
  uint64_t writes_ = 0;  // of the journal, at the last look
  double write_nanos_ = 0;
  Duration last_write_{0};
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_LOAD_WATCH_H_
