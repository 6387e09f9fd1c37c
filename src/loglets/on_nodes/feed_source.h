// A replica as the feed of its subscribers sees it.
#ifndef VLOG_LOGLETS_ON_NODES_FEED_SOURCE_H_
#define VLOG_LOGLETS_ON_NODES_FEED_SOURCE_H_

#include <memory>
#include <vector>

#include "loglets/loglet.h"
#include "storage/journal.h"

namespace vlog::loglets::on_nodes {

class Feed;

class FeedSource {
 public:
  virtual ~FeedSource() = default;

  struct Standing {
    storage::StreamId stream;
    Offset committed;
    Offset trim;
    bool sealed = false;
    // All replicas have the same batch at an offset, so a reader's proof of a commit will do.
    bool takes_proofs = false;
  };
  [[nodiscard]] virtual Standing Stand() const = 0;
  // The positions in the stream of the records from `from` on, which may not be durable yet. Empty:
  // the replica will not have that record. REQUIRES: trim <= from < to, and they are committed.
  [[nodiscard]] virtual std::pair<uint64_t, uint64_t> Locate(Offset from, Offset to) const = 0;
  // The batches of an entry at such a position.
  [[nodiscard]] virtual std::vector<StoredBatch> BatchesOf(const storage::Entry& entry) const = 0;
  // The feed has begun or ended.
  virtual void SetFeed(const std::shared_ptr<Feed>& /*feed*/) {}
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_FEED_SOURCE_H_
