// A leader is judged by whether it commits, for all loglet types. Replies are no evidence, because
// a replica with a full or hung disk still answers.
//
// A leader whose work waits without progress gives up, provided that a quorum may be able to store
// records. Otherwise no successor would do better, and it stays to serve reads and trims.
#ifndef VLOG_LOGLETS_ON_NODES_COMMIT_WATCH_H_
#define VLOG_LOGLETS_ON_NODES_COMMIT_WATCH_H_

#include <utility>
#include <vector>

#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

// Thread rule: the executor of the peers, which outlive it.
class CommitWatch {
 public:
  // On idle local links, and unless a leader of this process has given up lately.
  static constexpr Duration kShortestWait = std::chrono::seconds(2);

  enum class Successor : uint8_t {
    kElected,   // has the same members
    kSealing,   // needs these members for a seal, and may then take other nodes
    kAnyNodes,  // can take other nodes for those that cannot store, as on `isr`
  };
  CommitWatch(rpc::Peers& peers, std::vector<Replica> voters, size_t quorum, Successor successor);

  // Called after every event. `progress` changes when a quorum has stored something. True: the
  // leader must give up now.
  bool Look(bool waiting, uint64_t progress, Instant now) {
    if (!waiting) {
      next_ = Instant::Max();
    } else if (std::exchange(progress_, progress) != progress || next_ == Instant::Max()) {
      Restart(now);
    }
    return now >= next_ && Judge(now);
  }
  // When Look() is due without an event.
  [[nodiscard]] Instant next() const { return next_; }

 private:
  void Restart(Instant now) {
    since_ = now;
    next_ = now + kShortestWait;
    allowance_ = Duration(0);
  }
  bool Judge(Instant now);
  // Whether enough nodes may store records that a successor could do better.
  [[nodiscard]] bool CouldCommit() const;
  // Whether a quorum, with this leader or without it, can do without the slow disks.
  [[nodiscard]] bool HasPromptQuorum(const rpc::Peers::Carriers& carriers) const;
  [[nodiscard]] bool IsPrompt(NodeId node) const;
  [[nodiscard]] bool MayStore(NodeId node) const;

  rpc::Peers& peers_;
  const std::vector<Replica> voters_;
  const size_t quorum_;
  const Successor successor_;
  const bool replaceable_ = successor_ == Successor::kAnyNodes;
  uint64_t progress_ = 0;
  Instant since_;
  Instant next_ = Instant::Max();
  Duration allowance_{0};  // the part of this wait that disks and links excuse
  size_t hung_ = 0;        // voters, when that was measured
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_COMMIT_WATCH_H_
