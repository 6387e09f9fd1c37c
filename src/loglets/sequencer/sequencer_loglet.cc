#include "loglets/sequencer/sequencer_loglet.h"

#include <algorithm>
#include <utility>

#include "loglets/on_nodes/read_order.h"
#include "loglets/sequencer/seal_run.h"

namespace vlog::loglets::sequencer {
namespace {

Status Trimmed() { return absl::OutOfRangeError("the records were trimmed"); }

std::vector<size_t> InTurnFrom(const LogletClient& client, size_t first) {
  return on_nodes::ReadOrder(client.peers, client.params.replica_count(), first,
                             [&client](size_t each) { return client.params.replicas[each].node; });
}

size_t NearestOr(const LogletClient& client, size_t server) {
  const std::vector<Replica>& replicas = client.params.replicas;
  for (size_t each = 0; each < replicas.size(); ++each) {
    if (client.peers.IsNearer(replicas[each].node, replicas[server].node)) server = each;
  }
  return server;
}

// A handle that a failure has sent to a distant server tries a nearer one now and then.
size_t MostlyStayAt(const LogletClient& client, size_t server) {
  const size_t nearest = NearestOr(client, server);
  return nearest != server && client.env.RandomBelow(8) == 0 ? nearest : server;
}

// What the answers to one question to all servers have come to.
struct Poll {
  explicit Poll(async::Scheduler& scheduler) : heard(scheduler) {}
  async::Event heard;
  size_t answers = 0;
  size_t waiting = 0;
};

template <typename Request>
void AskOne(const std::shared_ptr<LogletClient>& client, size_t server, rpc::Method method,
            const Request& request, const std::shared_ptr<Poll>& poll) {
  ++poll->waiting;
  auto answered = [poll](StatusOr<ServerAnswer> answer) {
    --poll->waiting;
    bool speaks = answer.ok() && answer->word.code == ServerCode::kOk;
    if (speaks) ++poll->answers;
    poll->heard.NotifyAll();
  };
  client->Ask(server, method, request, client->timing().trim, std::move(answered));
}

template <typename Request>
void AskAll(const std::shared_ptr<LogletClient>& client, rpc::Method method,
            const std::vector<Request>& requests, const std::shared_ptr<Poll>& poll) {
  for (size_t server = 0; server < requests.size(); ++server) {
    AskOne(client, server, method, requests[server], poll);
  }
}

Task<void> HearFromServers(std::shared_ptr<LogletClient> client, Instant since,
                           std::function<bool()> enough) {
  on_nodes::AnswerTimes::Ask ask = [&client](size_t server, std::function<void()> ended) {
    TimedTailRequest request;
    request.tail.disk = client->params.replicas[server].disk;
    client->Ask(server, kTailMethod, request, client->timing().answer,
                [ended = std::move(ended)](const StatusOr<ServerAnswer>&) { ended(); });
  };
  co_await client->answers().Refresh(since, std::move(enough), std::move(ask));
}

}  // namespace

SequencerLoglet::SequencerLoglet(std::shared_ptr<LogletClient> client, std::optional<Offset> end)
    : client_(std::move(client)),
      end_(end),
      appends_(std::make_shared<AppendQueue>(client_)),
      checks_(client_->env.scheduler(), [this] { return TailRound::Run(client_, &last_round_); }) {
  if (end_) client_->LearnTail(*end_);
  // Handles spread over the servers.
  size_t servers = client_->params.replica_count();
  reads_from_ = watched_ = NearestOr(*client_, client_->env.RandomBelow(servers));
}

Task<void> SequencerLoglet::WarmUp(std::shared_ptr<LogletClient> client) {
  std::vector<TimedTailRequest> requests(client->params.replica_count());
  for (size_t server = 0; server < requests.size(); ++server) {
    requests[server].tail.disk = client->params.replicas[server].disk;
  }
  auto poll = std::make_shared<Poll>(client->env.scheduler());
  AskAll(client, kTailMethod, requests, poll);
  Instant deadline = client->Now() + client->timing().grace;
  while (poll->answers < client->params.write_quorum && poll->waiting > 0) {
    Status waited = co_await poll->heard.Wait(deadline);
    if (!waited.ok()) break;
  }
}

void SequencerLoglet::Append(Batch batch, AppendDone done) {
  appends_->Append(std::move(batch), std::move(done));
}

Task<StatusOr<Tail>> SequencerLoglet::CheckTail() {
  // Sealed once is sealed for ever; the offset is then no answer.
  if (end_ || client_->sealed()) co_return Tail{client_->known_tail(), true};
  std::shared_ptr<SequencerLoglet> self = shared_from_this();
  co_return co_await checks_.Join(DistanceOf(client_->peers.health().round_trip()));
}

Task<void> SequencerLoglet::RefreshTailHint() {
  std::shared_ptr<LogletClient> client = client_;
  size_t server = NearestOr(*client, watched_);
  TimedTailRequest request;
  request.tail.disk = client->params.replicas[server].disk;
  auto poll = std::make_shared<Poll>(client->env.scheduler());
  AskOne(client, server, kTailMethod, request, poll);
  Instant deadline = client->Now() + client->timing().refresh;
  while (poll->waiting > 0) {
    Status waited = co_await poll->heard.Wait(deadline);
    if (!waited.ok()) break;
  }
}

// ---- waiting for news ----

std::shared_ptr<Subscription> SequencerLoglet::Subscribe(const Subscriber& subscriber) {
  const Params& params = client_->params;
  if (client_->subscriptions == nullptr) {
    auto learn = [weak = client_->weak_from_this()](Offset tail) {
      if (const auto client = weak.lock()) client->LearnTail(tail);
    };
    auto left = [weak = weak_from_this()](NodeId node) {
      const std::shared_ptr<SequencerLoglet> self = weak.lock();
      if (self == nullptr) return;
      const std::vector<Replica>& replicas = self->client_->params.replicas;
      self->guessed_ = false;
      for (size_t* server : {&self->watched_, &self->reads_from_}) {
        if (replicas[*server].node == node) *server = (*server + 1) % replicas.size();
      }
    };
    client_->subscriptions = std::make_shared<on_nodes::Subscriptions>(
        client_->env, client_->peers,
        on_nodes::Subscriptions::Setup{kSubscribeMethod, client_->id, client_->encoded_params,
                                       params.replicas, learn, left});
  }
  // The sequencer's node hears of a commit first, which matters only over a long distance.
  const bool far = !end_ && DistanceOf(client_->peers.health().round_trip()) > Duration(0);
  return client_->subscriptions->Open(
      subscriber, far ? params.sequencer.node : params.replicas[reads_from_].node);
}

Task<StatusOr<Tail>> SequencerLoglet::AwaitTail(Offset beyond, Instant deadline) {
  std::shared_ptr<SequencerLoglet> self = shared_from_this();
  std::shared_ptr<LogletClient> client = client_;
  while (client->known_tail() <= beyond && !client->sealed() && !end_) {
    ++watchers_;
    Watch();
    Status waited = co_await client->changed().Wait(deadline);
    --watchers_;
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return Tail{client->known_tail(), client->sealed() || end_.has_value()};
}

void SequencerLoglet::Watch() {
  if (watching_) return;
  watching_ = true;
  watched_ = InTurnFrom(*client_, watched_).front();
  TimedTailRequest request;
  request.tail.disk = client_->params.replicas[watched_].disk;
  request.tail.wait = WaitFor::kKnown;
  request.tail.beyond = client_->known_tail();
  if (!idle_ || idle_->first != client_->known_tail())
    idle_.emplace(client_->known_tail(), client_->Now());
  request.wait = WatchTime(client_->timing().watch, client_->Now() - idle_->second);
  auto answered = [weak = weak_from_this()](StatusOr<ServerAnswer> answer) {
    if (std::shared_ptr<SequencerLoglet> self = weak.lock()) self->Watched(std::move(answer));
  };
  Duration patience = request.wait + client_->timing().answer;
  client_->Ask(watched_, kTailMethod, request, patience, std::move(answered));
}

void SequencerLoglet::Watched(StatusOr<ServerAnswer> answer) {
  // One that is cut off from the sequencer hears no news (race 53).
  bool well = answer.ok() && answer->silence && *answer->silence <= client_->timing().stale;
  watched_ =
      well ? MostlyStayAt(*client_, watched_) : (watched_ + 1) % client_->params.replica_count();
  auto again = [weak = weak_from_this()] {
    std::shared_ptr<SequencerLoglet> self = weak.lock();
    if (self == nullptr) return;
    self->watching_ = false;
    if (self->watchers_ > 0) self->Watch();
  };
  // Who refuses at once must not be asked at once.
  bool served = answer.ok() && answer->word.code == ServerCode::kOk;
  if (served) watch_retry_.Reset();
  Instant when = served ? client_->Now() : watch_retry_.NextAttempt();
  // And the answer to an append of this handle tells the tail without a watch.
  constexpr Duration kAppendTime = std::chrono::milliseconds(10);
  if (served && !appends_->empty()) when = when + kAppendTime;
  client_->env.scheduler().StartTimer(when, std::move(again));
}

// ---- reads and trims ----

Task<StatusOr<ReadResult>> SequencerLoglet::ReadInTurn(ReadRequest request) {
  std::shared_ptr<SequencerLoglet> self = shared_from_this();
  std::shared_ptr<LogletClient> client = client_;
  size_t servers = client->params.replica_count();
  size_t lacking = 0;
  const Offset from = request.from;
  Offset next = request.to;
  Status silent = absl::UnavailableError("no log server answered");
  request.max_bytes = std::max<size_t>(request.max_bytes, 1);
  if (std::exchange(guessed_, false)) reads_from_ = NearestOr(*client, reads_from_);
  // Other reads may move reads_from_ meanwhile.
  std::vector<size_t> turns = InTurnFrom(*client, reads_from_);
  for (size_t turn = 0; turn < turns.size(); ++turn) {
    const size_t server = turns[turn];
    if (from < TrimHint()) co_return Trimmed();
    const Instant began = client->Now();
    StatusOr<ReadReply> reply =
        co_await client->Read(server, request, read_timeout_.AtLeast(client->timing().answer));
    if (!reply.ok() || !reply->batches.empty())
      read_timeout_.Note(reply.ok(), client->peers, client->params.replicas[server].node, began,
                         client->Now());
    if (absl::IsPermissionDenied(reply.status())) co_return reply.status();
    if (!reply.ok()) {
      silent = reply.status();
      // An idle connection may have broken unnoticed, so only a new one shows that it is away.
      if (turn < servers && absl::IsUnknown(silent) && env::DisconnectOf(silent))
        turns.push_back(server);
      continue;
    }
    if (reply->code == ReadCode::kTrimmed || reply->code == ReadCode::kGone) co_return Trimmed();
    if (reply->code == ReadCode::kBatches) {
      reads_from_ = MostlyStayAt(*client, server);
      ReadResult result;
      for (PlacedBatch& placed : reply->batches) {
        result.batches.push_back({placed.first, std::move(placed.batch)});
      }
      co_return std::move(result);
    }
    // It lacks the position, or is not that replica any more.
    ++lacking;
    if (reply->code == ReadCode::kLacks) next = std::min(next, reply->next);
  }
  if (lacking < servers) {
    co_return absl::UnavailableError("no reachable log server has the records: " + Message(silent));
  }
  ReadResult lost;
  lost.lost_end = std::max(next, from + 1);
  co_return std::move(lost);
}

Task<StatusOr<Offset>> SequencerLoglet::Trim(Offset to) {
  std::shared_ptr<SequencerLoglet> self = shared_from_this();
  std::shared_ptr<LogletClient> client = client_;
  if (to > client->known_tail()) {
    // Unknown is not empty (race 13).
    StatusOr<Tail> tail = co_await CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    to = std::min(to, client->known_tail());
  }
  // A server that learned the segment's end would report records with too few copies as committed.
  const Offset known =
      to <= client->reported_tail() ? client->reported_tail() : client->known_tail();
  std::vector<TrimRequest> requests;
  for (size_t server = 0; server < client->params.replica_count(); ++server) {
    requests.push_back(client->trims().RequestFor(server, to, known));
  }
  auto poll = std::make_shared<Poll>(client->env.scheduler());
  AskAll(client, kTrimMethod, requests, poll);
  size_t needed = client->trims().quorum();
  Instant start = client->Now();
  auto done = [&] { return poll->answers >= needed && client->trims().Holds(to); };
  while (poll->waiting > 0) {
    // Those beyond W get a moment, so that the point in force is told as it is.
    Duration patience = done() ? client->timing().grace : client->timing().trim;
    Status waited = co_await poll->heard.Wait(start + patience);
    if (absl::IsDeadlineExceeded(waited)) break;
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (!done()) {
    co_return absl::UnavailableError(absl::StrCat("only ", poll->answers, " of the ", needed,
                                                  " required log servers confirmed the trim"));
  }
  co_return client->trims().effective();
}

Task<void> SequencerLoglet::RefreshTrimHint(Instant since) {
  return HearFromServers(client_, since, [client = client_, since] {
    return client->answers().Overlap(client->trims().quorum(), since);
  });
}

Task<Offset> SequencerLoglet::FindCommitted(Offset wanted) {
  const std::shared_ptr<LogletClient> client = client_;
  std::function<bool()> enough = [&client, wanted] { return client->reported_tail() >= wanted; };
  co_await HearFromServers(client, client->Now(), std::move(enough));
  co_return client->reported_tail();
}

Task<StatusOr<Sealed>> SequencerLoglet::Seal(std::string proposal) {
  if (end_) co_return Sealed{*end_, std::string()};
  auto run = std::make_shared<SealRun>(client_, std::move(proposal));
  StatusOr<SealResult> result = co_await SealRun::Run(std::move(run));
  VLOG_CO_RETURN_IF_ERROR(result);
  co_return Sealed{result->tail, std::move(result->proposal), result->least_copies};
}

}  // namespace vlog::loglets::sequencer
