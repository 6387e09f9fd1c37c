#include "loglets/sequencer/log_server_host.h"

#include <algorithm>
#include <utility>

#include "loglets/sequencer/owner_store.h"
#include "loglets/sequencer/sequencer_loglet.h"
#include "loglets/sequencer/store_row.h"

namespace vlog::loglets::sequencer {
namespace {

rpc::Message Gone(ServerCode code = ServerCode::kGone) {
  ServerAnswer answer;
  answer.word.code = code;
  return Encode(answer);
}

rpc::Message GoneRead(ReadCode code = ReadCode::kGone) {
  ReadReply reply;
  reply.code = code;
  return Encode(reply);
}

}  // namespace

LogServerHost::LogServerHost(HostContext context)
    : context_(context),
      serving_(std::make_shared<ServingContext>(context)),
      fetchers_(context.peers),
      tombstones_(context.journal, kTombstones),
      leaving_(context.env.scheduler(), context.journal, kTombstones),
      feeds_(context_,
             [this](const LogletId& id, const std::string& encoded) -> std::shared_ptr<Loglet> {
               StatusOr<Params> params = DecodeParams(encoded);
               if (!params.ok()) return nullptr;
               return std::make_shared<SequencerLoglet>(
                   std::make_shared<LogletClient>(context_.env, context_.peers, id,
                                                  *std::move(params), ClientTiming()),
                   std::nullopt);
             }) {
  serving_->forget = [this](const LogletId& id) { ForgetIfEmpty(id); };
}

LogServerHost::~LogServerHost() {
  serving_->forget = nullptr;
  for (rpc::Method method : methods_) context_.dispatcher.Unregister(method);
}

void LogServerHost::Register(rpc::Method method, rpc::Access access, rpc::Handler handler) {
  methods_.push_back(method);
  context_.dispatcher.Register(method, access, std::move(handler));
}

void LogServerHost::Start(std::function<void(on_nodes::NodeAnswer*)> complete) {
  DropDead();  // what a crash left of what was dropped
  Register(kStoreMethod, rpc::Access::kNode, [this](rpc::Request in, rpc::Responder respond) {
    const NodeId local = in.peer != nullptr && in.peer->local ? in.peer->node : NodeId();
    Serve(in, DecodeStore(in.header, in.payload, local), &ServedLoglet::Store, std::move(respond));
  });
  Register(kStoreRowMethod, rpc::Access::kNode,
           [this](const rpc::Request& in, rpc::Responder respond) {
             Serve(in, TakeStoreRow(in), &ServedLoglet::Store, std::move(respond));
           });
  Register(kOwnerStoreMethod, rpc::Access::kAppend,
           [this](rpc::Request in, rpc::Responder respond) {
             StatusOr<Addressed<StoreRequest>> store = DecodeStore(in.header, in.payload);
             Status may = store.ok() ? CheckOwnerStore(context_, in, *store) : store.status();
             if (!may.ok()) return respond(may);
             Serve(in, std::move(store), &ServedLoglet::Store, std::move(respond));
           });
  Register(kFollowMethod, rpc::Access::kNode, [this](rpc::Request in, rpc::Responder respond) {
    fetchers_.Follow(in, std::move(respond));
  });
  Register(kSealMethod, rpc::Access::kNode, [this](rpc::Request in, rpc::Responder respond) {
    bool client = in.peer != nullptr && in.peer->node == NodeId();
    Serve(in, DecodeSeal(in.header), client ? &ServedLoglet::SealForClient : &ServedLoglet::Seal,
          std::move(respond));
  });
  for (rpc::Method method : {kRepairMethod, kPatchMethod})
    Register(method, rpc::Access::kNode, std::bind_front(&LogServerHost::ServeCopy, this));
  Register(kTrimMethod, rpc::Access::kNode, [this](rpc::Request in, rpc::Responder respond) {
    Serve(in, DecodeTrim(in.header), &ServedLoglet::Trim, std::move(respond));
  });
  Register(kTailMethod, rpc::Access::kRead, [this](rpc::Request in, rpc::Responder respond) {
    auto tail = DecodeTail(in.header);
    const bool client = in.peer != nullptr && in.peer->node == NodeId();
    if (client && tail.ok() && context_.awaited) context_.awaited(tail->loglet.log);
    Serve(in, std::move(tail), &ServedLoglet::Tail, std::move(respond));
  });
  context_.dispatcher.MarkRead(kReadMethod);
  Register(kReadMethod, rpc::Access::kRead,
           [this](rpc::Request in, rpc::Responder respond) { ServeRead(in, std::move(respond)); });
  context_.dispatcher.MarkStream(kSubscribeMethod);
  Register(kSubscribeMethod, rpc::Access::kRead,
           [this](const rpc::Request& in, rpc::Responder respond) {
             Subscribe(in, std::move(respond));
           });
  Register(kWelcomeMethod, rpc::Access::kNode, [this](rpc::Request in, rpc::Responder respond) {
    ServeWelcome(DecodeWelcome(in.header), std::move(respond));
  });
  Register(
      kNodeMethod, rpc::Access::kNode,
      [this, complete = std::move(complete)](rpc::Request, rpc::Responder respond) {
        const rpc::Identity& self = context_.peers.identity();
        on_nodes::NodeAnswer answer{self.disk, self.incarnation, !context_.journal.full().ok()};
        answer.added_types = context_.added_types;
        answer.isolated = !context_.peers.HearsMajority();
        if (context_.copy_room) answer.copy_room = context_.copy_room();
        if (complete) complete(&answer);
        respond(Encode(answer));
      });
}

Task<void> LogServerHost::Stop() {
  serving_->closing = true;
  fetchers_.Stop();
  std::map<LogletId, std::shared_ptr<ServedLoglet>> loglets = loglets_;
  for (auto& [id, loglet] : loglets) loglet->Release();
  co_await feeds_.Stop();
  co_await serving_->tasks.Join();
}

Status LogServerHost::Ready(const LogletId& id, bool served) const {
  if (serving_->closing) return absl::UnavailableError("this node is stopping");
  if (leaving_.Has(id)) return absl::UnavailableError("this replica is being deleted");
  bool known = served || loglets_.contains(id) ||
               context_.journal.streams().Find(LogServerStreamKey(id)) != nullptr;
  if (Status takes = known ? absl::OkStatus() : context_.Takes(id); !takes.ok()) return takes;
  return context_.journal.status();
}

template <typename Request>
void LogServerHost::Serve(const rpc::Request& in, StatusOr<Addressed<Request>> request,
                          Verb<Request> verb, rpc::Responder respond) {
  if (!request.ok()) return respond(request.status());
  if (Status may = in.Check(request->loglet.log); !may.ok()) return respond(may);
  const auto known = loglets_.find(request->loglet);
  std::shared_ptr<ServedLoglet> loglet = known == loglets_.end() ? nullptr : known->second;
  if (Status ready = Ready(request->loglet, loglet != nullptr); !ready.ok()) return respond(ready);
  if (dead().Contains(request->loglet)) return respond(Gone());
  if (!std::is_same_v<Request, SealRequest> && IsVacant(request->loglet)) {
    return respond(Gone(ServerCode::kWrongDisk));
  }
  if (loglet == nullptr) loglet = Find(request->loglet, false);
  ((*loglet).*verb)(std::move(request->request), std::move(respond));
  if (loglet->forgettable()) ForgetIfEmpty(request->loglet);
}

bool LogServerHost::StoreOwn(const LogletId& id, StoreRequest* request, TellWord tell) {
  const auto known = loglets_.find(id);
  if (known == loglets_.end() || !Ready(id, /*served=*/true).ok() || IsVacant(id) ||
      !context_.dispatcher.PassGates(kStoreRowMethod, /*has_payload=*/true).ok())
    return false;
  std::shared_ptr(known->second)->StoreOwn(std::move(*request), std::move(tell));
  return true;
}

void LogServerHost::ServeCopy(const rpc::Request& in, rpc::Responder respond) {
  StatusOr<Addressed<RepairRequest>> request = DecodeRepair(in.header, in.payload);
  if (!request.ok()) return respond(request.status());
  // A failover's repair has a proposal, and appends wait for it.
  const bool urgent = !request->request.proposal.empty() || copy_gate_->Ignores(in.payload.size());
  auto serve = [this, in, request = std::move(request)](rpc::Responder admitted) mutable {
    const bool patch = in.method == kPatchMethod;
    const size_t copied = patch || request->request.moved ? in.payload.size() : 0;
    if (Status room = context_.CheckCopyRoom(copied); !room.ok()) return admitted(room);
    if (patch && dead().Contains(request->loglet)) return admitted(GoneRead());
    if (patch && IsVacant(request->loglet)) return admitted(GoneRead(ReadCode::kWrongDisk));
    Serve(in, std::move(request), patch ? &ServedLoglet::Patch : &ServedLoglet::Repair,
          std::move(admitted));
  };
  if (urgent) return serve(std::move(respond));
  copy_gate_->Add(LogletId(), in.peer, in.payload.size(), std::move(respond), std::move(serve));
}

void LogServerHost::ServeRead(const rpc::Request& in, rpc::Responder respond) {
  StatusOr<Addressed<ReadRequest>> request = DecodeRead(in.header);
  if (!request.ok()) return respond(request.status());
  if (Status may = in.Check(request->loglet.log); !may.ok()) return respond(may);
  if (Status ready = Ready(request->loglet); !ready.ok()) return respond(ready);
  if (dead().Contains(request->loglet)) return respond(GoneRead());
  if (IsVacant(request->loglet)) return respond(GoneRead(ReadCode::kWrongDisk));
  Find(request->loglet, false)->Read(request->request, std::move(respond));
  ForgetIfEmpty(request->loglet);
}

void LogServerHost::Subscribe(const rpc::Request& in, rpc::Responder respond) {
  const StatusOr<on_nodes::SubscribeRequest> request = on_nodes::DecodeSubscribe(in.header);
  if (!request.ok()) return respond(request.status());
  const LogletId& id = request->loglet;
  if (Status may = in.Check(id.log); !may.ok()) return respond(may);
  if (Status ready = Ready(id); !ready.ok()) return respond(ready);
  if (dead().Contains(id) || IsVacant(id))
    return respond(absl::UnavailableError("the replica was deleted"));
  if (context_.awaited) context_.awaited(id.log);
  feeds_.Subscribe(Find(id, false), in, std::move(respond));
  ForgetIfEmpty(id);
}

void LogServerHost::ServeWelcome(StatusOr<Addressed<DiskId>> request, rpc::Responder respond) {
  if (!request.ok()) return respond(request.status());
  if (Status ready = Ready(request->loglet); !ready.ok()) return respond(ready);
  if (dead().Contains(request->loglet)) return respond(Gone());
  if (IsVacant(request->loglet)) return respond(Gone(ServerCode::kWrongDisk));
  std::shared_ptr<ServedLoglet> loglet = Find(request->loglet, true);
  bool other_disk = request->request != serving_->disk;
  // After damage only what was seen to be new counts as new, also in the next life.
  if (!other_disk && context_.journal.streams().lost_bound()) loglet->Create();
  ServerAnswer answer;
  answer.word = loglet->core().Word(other_disk ? ServerCode::kWrongDisk : ServerCode::kOk);
  respond(Encode(answer));
  ForgetIfEmpty(request->loglet);
}

std::shared_ptr<ServedLoglet> LogServerHost::Find(const LogletId& id, bool new_for_sure) {
  if (loglets_.size() >= look_at_ && !loglets_.contains(id)) ForgetEmpty();
  std::shared_ptr<ServedLoglet>& loglet = loglets_[id];
  if (loglet == nullptr) {
    loglet = std::make_shared<ServedLoglet>(serving_, id);
    loglet->Recover(new_for_sure);
  }
  return loglet;
}

// Whoever asks for loglets that do not exist must not fill the memory.
void LogServerHost::ForgetIfEmpty(const LogletId& id) {
  auto it = loglets_.find(id);
  if (it != loglets_.end() && it->second->forgettable()) loglets_.erase(it);
}

// Those whose sequencers have ended before they stored anything. Looked for when there are twice as
// many loglets as the last time.
void LogServerHost::ForgetEmpty() {
  std::erase_if(loglets_, [](const auto& entry) { return entry.second->forgettable(); });
  look_at_ = std::max<size_t>(1024, 2 * loglets_.size());
}

Task<Status> LogServerHost::Drop(std::string log, SegmentIndex from, SegmentIndex to) {
  Status written = co_await tombstones_.Add(log, from, to);
  VLOG_CO_RETURN_IF_ERROR(written);
  DropDead(log);
  co_return absl::OkStatus();
}

Task<Status> LogServerHost::Forget(LogletId id) {
  const storage::Stream* stream = context_.journal.streams().Find(LogServerStreamKey(id));
  if (stream == nullptr) co_return absl::OkStatus();
  const auto& state = static_cast<const LogServerState&>(*stream->state);
  auto known = loglets_.find(id);
  bool writes = known != loglets_.end() && known->second->core().bytes_in_flight() > 0;
  bool used = state.journal_end() > Offset() || state.known_tail() > Offset();
  if (writes || used) co_return absl::OkStatus();
  std::function<void()> end = [this, id] { EndServed(id, ServerCode::kGone); };
  std::vector<std::string> keys(1, LogServerStreamKey(id));
  co_return co_await leaving_.Drop(id, std::move(keys), std::move(end));
}

Task<Status> LogServerHost::Vacate(LogletId id, Task<Status> release) {
  std::vector<std::string> keys = serving_->patches.KeysOf(id);
  // Last, because after a crash only this stream shows that something is left.
  keys.push_back(LogServerStreamKey(id));
  auto end = [this, id] { EndServed(id, ServerCode::kWrongDisk); };
  return leaving_.Vacate(id, std::move(keys), std::move(end), std::move(release));
}

bool LogServerHost::IsVacant(const LogletId& id) const {
  if (!leaving_.IsVacated(id)) return false;
  const storage::Stream* stream = context_.journal.streams().Find(LogServerStreamKey(id));
  return stream == nullptr || !static_cast<const LogServerState&>(*stream->state).sealed();
}

void LogServerHost::EndServed(const LogletId& id, ServerCode code) {
  auto served = loglets_.extract(id);
  if (!served.empty()) served.mapped()->MarkGone(code);
}

void LogServerHost::DropDead(const std::string& log) {
  leaving_.DropMarkers(dead());
  std::vector<storage::StreamId> dropped;
  for (const storage::Stream* stream : context_.journal.streams().EndingWith(log)) {
    const storage::StreamId id = stream->id;
    bool ours = stream->kind == kLogServerStreamKind;
    if (ours && dead().Contains(ParseLogServerStreamKey(stream->key))) dropped.push_back(id);
    std::optional<LogletId> patched = on_nodes::LogletOfPatch(*stream);
    if (patched && dead().Contains(*patched)) dropped.push_back(id);
  }
  for (auto it = loglets_.lower_bound({log, SegmentIndex(), ProposalId()});
       it != loglets_.end() && it->first.log == log;) {
    if (dead().Contains(it->first)) {
      it->second->MarkGone();
      it = loglets_.erase(it);
    } else {
      ++it;
    }
  }
  for (storage::StreamId id : dropped) {
    // Only when it is durable does its space come back.
    context_.journal.DropStream(
        id, [journal = &context_.journal](const Status&) { journal->ReclaimSoon(); });
  }
}

std::vector<HostedLoglet> LogServerHost::Loglets(const std::string& log) const {
  std::vector<HostedLoglet> hosted;
  for (const storage::Stream* stream : context_.journal.streams().EndingWith(log)) {
    if (stream->kind != kLogServerStreamKind) continue;
    LogletId loglet = ParseLogServerStreamKey(stream->key);
    if (dead().Contains(loglet) || (!log.empty() && loglet.log != log)) continue;
    auto served = loglets_.find(loglet);
    const LogServerState& state = served != loglets_.end()
                                      ? served->second->core().durable()
                                      : static_cast<const LogServerState&>(*stream->state);
    HostedLoglet row{loglet,
                     "log server",
                     state.trim_point(),
                     state.journal_end(),
                     state.known_tail(),
                     state.sealed(),
                     served != loglets_.end() ? served->second->core().bytes_in_flight() : 0};
    hosted.push_back(std::move(row));
  }
  return hosted;
}

}  // namespace vlog::loglets::sequencer
