// One loglet on one log server: the shell around LogServerCore that writes its journal entries,
// reads them back, keeps its clock and answers its requests.
#ifndef VLOG_LOGLETS_SEQUENCER_SERVED_LOGLET_H_
#define VLOG_LOGLETS_SEQUENCER_SERVED_LOGLET_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "async/task_group.h"
#include "loglets/host.h"
#include "loglets/on_nodes/feed_source.h"
#include "loglets/on_nodes/open_requests.h"
#include "loglets/on_nodes/patches.h"
#include "loglets/sequencer/log_server_core.h"
#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {

// What all served loglets of a node share; outlives them.
struct ServingContext {
  explicit ServingContext(const HostContext& host)
      : env(host.env),
        journal(host.journal),
        peers(host.peers),
        node(host.peers.identity().node),
        disk(host.peers.identity().disk),
        patches(host.env.scheduler(), host.journal),
        tasks(host.env.scheduler()) {}

  env::Env& env;
  storage::Journal& journal;
  rpc::Peers& peers;
  const NodeId node;
  const DiskId disk;
  on_nodes::Patches patches;
  async::TaskGroup tasks;  // those that read the journal
  bool closing = false;
  // Lets go of a loglet that became forgettable while nobody asked for it. May be null.
  std::function<void(const LogletId&)> forget;
};

// Takes the answer to a store of this node's own sequencer.
using TellWord = absl::AnyInvocable<void(const ServerWord&)>;

// Each request gets one answer, later or inside the call. After the journal has stopped for good
// none comes any more: the node stops.
//
// Thread rule: the Env's executor.
class ServedLoglet : public on_nodes::FeedSource,
                     public std::enable_shared_from_this<ServedLoglet> {
 public:
  ServedLoglet(std::shared_ptr<ServingContext> context, LogletId id);
  // Takes up what the journal has. REQUIRES: once, before anything else. `new_for_sure`: this
  // loglet has never stored anything anywhere. Without that, one that is not found in a journal
  // that lost entries counts as one that was lost with them, and is sealed.
  void Recover(bool new_for_sure);

  void Store(StoreRequest request, rpc::Responder respond);
  // The same without a message. REQUIRES: the batches fit the journal.
  void StoreOwn(StoreRequest request, TellWord tell);
  void Seal(SealRequest request, rpc::Responder respond);
  // The same for a client, who may want to trim: on a full disk it has room that nodes have not.
  void SealForClient(SealRequest request, rpc::Responder respond);
  void Repair(RepairRequest request, rpc::Responder respond);
  void Patch(RepairRequest request, rpc::Responder respond);
  void Trim(TrimRequest request, rpc::Responder respond);
  void Tail(TimedTailRequest request, rpc::Responder respond);
  void Read(ReadRequest request, rpc::Responder respond);
  // Makes sure that its stream is on its way into the journal.
  void Create(storage::EntryClass entry_class = storage::EntryClass::kControl);
  // It was dropped: everybody is told, now and from now on.
  void MarkGone(ServerCode code = ServerCode::kGone);
  // Tells those who wait how it stands now.
  void Release();

  Standing Stand() const override;
  std::pair<uint64_t, uint64_t> Locate(Offset from, Offset to) const override;
  std::vector<StoredBatch> BatchesOf(const storage::Entry& entry) const override;
  void SetFeed(const std::shared_ptr<on_nodes::Feed>& feed) override;

  // Nothing would be forgotten if this object went away.
  bool forgettable() const;
  const LogServerCore& core() const { return core_; }

 private:
  struct Asked {
    rpc::Responder respond;
    bool send_held = false;    // with the answer: what is not known to be committed
    async::TimerId timer = 0;  // ends a wait
    TellWord tell;             // instead of `respond`
  };
  ReplyTo Expect(rpc::Responder respond, bool send_held = false);
  void TakeStore(StoreRequest request, ReplyTo to);
  void Prompt(NodeId sequencer);
  // `small`: what its entries are that are no data.
  void Flush(storage::EntryClass small = storage::EntryClass::kControl);
  void Persist(LogServerCore::Persist persist, storage::EntryClass small);
  void Persisted(Ticket ticket, bool trim, storage::EntryClass small, const Status& status);
  void Answer(const LogServerCore::Reply& reply);
  void Expire(ReplyTo to);
  ServerAnswer Now(ServerWord word) const;
  bool Fits(const std::vector<PlacedBatch>& batches) const;
  static Task<void> AnswerSeal(std::shared_ptr<ServedLoglet> self, ServerWord word,
                               rpc::Responder respond);
  static Task<void> AnswerRead(std::shared_ptr<ServedLoglet> self, ReadRequest request,
                               rpc::Responder respond);
  static Task<void> AnswerPatch(std::shared_ptr<ServedLoglet> self, RepairRequest request,
                                rpc::Responder respond);
  // Of the main stream and the patches together.
  Holdings Held() const;
  storage::RangeSet Missing(const Holdings& held) const;
  // Replaces `main`, an answer without records, if a patch has them.
  Task<StatusOr<ReadReply>> ReadPatches(ReadRequest request, StatusOr<ReadReply> main);
  Task<StatusOr<ReadReply>> ReadJournal(ReadRequest request, Offset until);

  std::shared_ptr<ServingContext> context_;
  const LogletId id_;
  storage::StreamId stream_;  // 0: not created yet
  LogServerCore core_;
  bool patched_;             // it may have patches
  bool seal_shown_ = false;  // to the simulator's inspector
  bool gone_ = false;
  std::weak_ptr<on_nodes::Feed> feed_;
  on_nodes::OpenRequests<Asked> asked_;
  ReplyTo next_reply_ = 1;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SERVED_LOGLET_H_
