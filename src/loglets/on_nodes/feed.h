// Pushes the committed records of one replica to its subscribers.
//
// A subscriber is a position and a credit, and holds no records. Those at the same position share
// one read and one message.
#ifndef VLOG_LOGLETS_ON_NODES_FEED_H_
#define VLOG_LOGLETS_ON_NODES_FEED_H_

#include <deque>
#include <map>
#include <memory>

#include "async/timer.h"
#include "loglets/host.h"
#include "loglets/on_nodes/feed_source.h"
#include "loglets/on_nodes/push_wire.h"
#include "rpc/stream.h"

namespace vlog::loglets::on_nodes {

class Feeds;

// Thread rule: the Env's executor. Feeds owns it while it has subscribers.
class Feed : public std::enable_shared_from_this<Feed> {
 public:
  Feed(Feeds& feeds, LogletId id, std::shared_ptr<FeedSource> source);

  void Add(rpc::Request request, SubscribeRequest wanted, rpc::Responder respond);

  // --- From the source ---
  // The entry is on its way into the journal.
  void Remember(const storage::Entry& entry);
  // The journal has refused an entry, so its positions may be used again.
  void DropCache();
  // Its standing may have changed, or an entry has become durable.
  void Changed() { PumpAt(pause_until_); }
  void EndAll(const Status& why);

 private:
  struct Reader {
    rpc::Request request;
    rpc::Responder respond;
    std::string params;
    Demand demand;          // `from` is the next record to push
    uint64_t used = 0;      // of the credit
    size_t needs = 0;       // for the next batch, as it was told
    uint64_t position = 0;  // in the stream, of what it has got
    Offset told_trim = {};
    Offset goal = {};  // which this replica could not serve at `goal_at`
    Instant goal_at = {};
    Instant blocked_since = Instant::Max();
    Instant loads_since = Instant::Max();

    [[nodiscard]] uint64_t credit() const { return demand.credit - used; }
  };
  // What readers at `from` get next.
  struct Chunk {
    Offset from = kMaxOffset;
    std::vector<StoredBatch> batches = {};
    uint64_t position = 0;  // of `from`
    bool from_disk = false;
    size_t encoded = 0;  // the number of batches in `message`
    rpc::Message message = {};
  };
  using Standing = FeedSource::Standing;

  void Update(uint64_t number, const std::string& header);
  void PumpAt(Instant when);
  void Pump(Chunk chunk);
  // Each returns the end of the subscription, if it has come.
  std::optional<Status> Serve(uint64_t number, Reader& reader, const Standing& standing,
                              Chunk* chunk);
  std::optional<Status> Lag(Reader& reader, const Standing& standing);
  std::optional<Status> Blocked(Reader& reader);
  // False: the reader has no room or credit for the first batch.
  bool Send(Reader& reader, const Standing& standing, Chunk* chunk);
  void Tell(Reader& reader, const Standing& standing, size_t needs);
  bool HasRoom(const Reader& reader, size_t bytes);
  void Remove(uint64_t number, const Status& why);
  // Whether this replica of an open loglet could not serve the record before `end`.
  [[nodiscard]] bool Lacks(Offset end, const Standing& standing) const;
  static Offset LimitOf(const Reader& reader, const Standing& standing);
  [[nodiscard]] Instant Now() const;

  // In feed_reads.cc.
  // False once the chunk can take no further entry.
  bool Fill(const storage::Entry& entry, Offset limit, Chunk* chunk) const;
  [[nodiscard]] Chunk FromCache(const Reader& reader, Offset limit,
                                std::pair<uint64_t, uint64_t> place) const;
  void TrimCache(uint64_t passed);
  static Task<void> Load(std::weak_ptr<Feed> weak, uint64_t number);
  [[nodiscard]] uint64_t DurableEnd(storage::StreamId stream) const;

  // In feed_watch.cc.
  void LookAt(Instant when);
  void Look();
  void Judge();
  static Task<void> CheckTail(std::shared_ptr<Feed> self);
  void EndIf(const std::function<Status(const Reader&)>& fault);

  Feeds& feeds_;
  const LogletId id_;
  const std::shared_ptr<FeedSource> source_;
  std::map<uint64_t, Reader> readers_;
  uint64_t next_reader_ = 0;
  async::Timer pump_;
  bool pump_posted_ = false;
  Instant pause_until_;

  std::deque<storage::Entry> cache_;  // consecutive
  size_t cached_bytes_ = 0;
  CacheBudget::Account account_;

  Offset committed_;
  Instant quiet_since_;  // that commit, or the last tail check
  int64_t quiet_checks_ = 0;
  async::Timer look_;
  std::shared_ptr<Loglet> checker_;
  Instant active_since_ = Instant::Max();  // the first commit since the last tail check
  // The replica has to reach the result of that check by then. Instant::Max(): it has.
  Instant verdict_at_ = Instant::Max();
  Offset checked_;  // kMaxOffset: the result has not come
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_FEED_H_
