#include "loglets/electing/electing_loglet.h"

#include <algorithm>
#include <utility>

#include "env/retry.h"
#include "loglets/on_nodes/read_order.h"

namespace vlog::loglets::electing {
namespace {

// What the answers to one question to all members have come to.
struct Poll {
  explicit Poll(async::Scheduler& scheduler) : heard(scheduler) {}
  async::Event heard;
  size_t answers = 0;
  size_t waiting = 0;
};

std::shared_ptr<Poll> AskAll(const std::shared_ptr<ReplicaClient>& client, Verb verb,
                             const ReplicaRequest& request, Duration patience) {
  auto poll = std::make_shared<Poll>(client->env.scheduler());
  for (size_t member = 0; member < client->members(); ++member) {
    ++poll->waiting;
    auto answered = [poll](StatusOr<ReplicaReply> reply) {
      --poll->waiting;
      if (reply.ok() && reply->word.code == Code::kOk) ++poll->answers;
      poll->heard.NotifyAll();
    };
    client->Ask(member, verb, request, patience, std::move(answered));
  }
  return poll;
}

Status Trimmed() { return absl::OutOfRangeError("the records were trimmed"); }
Status Gone() { return absl::FailedPreconditionError("the loglet was sealed and deleted"); }

std::vector<size_t> ServingInTurnFrom(const ReplicaClient& client, size_t first) {
  std::vector<size_t> order =
      on_nodes::ReadOrder(client.peers, client.members(), first,
                          [&client](size_t each) { return client.NodeOf(each); });
  std::erase_if(order, [&client](size_t each) { return !client.params.members[each].serves; });
  return order;
}

size_t NearestServing(const ReplicaClient& client, size_t member) {
  for (size_t each = 0; each < client.members(); ++each) {
    if (client.params.members[each].serves &&
        client.peers.IsNearer(client.NodeOf(each), client.NodeOf(member)))
      member = each;
  }
  return member;
}

}  // namespace

ElectingLoglet::ElectingLoglet(std::shared_ptr<ReplicaClient> client, std::optional<Offset> end)
    : client_(std::move(client)),
      end_(end),
      search_(std::make_shared<LeaderSearch>(client_)),
      appends_(std::make_shared<AppendQueue>(client_, search_)),
      checks_(client_->env.scheduler(), [this] { return RunTailRound(); }) {
  appends_->Start();
  if (end_) client_->LearnTail(*end_);
  // Handles spread over the replicas.
  reads_from_ = NextServing(static_cast<size_t>(client_->env.RandomBelow(client_->members())));
  reads_from_ = NearestServing(*client_, reads_from_);
  watched_ = search_->leader().value_or(reads_from_);
}

size_t ElectingLoglet::NextServing(size_t member) const {
  do {
    member = (member + 1) % client_->members();
  } while (!client_->params.members[member].serves);
  return member;
}

Task<void> ElectingLoglet::WarmUp(std::shared_ptr<ReplicaClient> client) {
  ReplicaRequest request;
  std::shared_ptr<Poll> poll = AskAll(client, kStatusVerb, request, client->timing().answer);
  Instant deadline = client->Now() + client->timing().grace;
  while (poll->answers < client->params.write_quorum && poll->waiting > 0) {
    Status waited = co_await poll->heard.Wait(deadline);
    if (!waited.ok()) break;
  }
}

Task<Status> ElectingLoglet::Prepare(std::shared_ptr<ReplicaClient> client, Duration bound) {
  Instant deadline = client->Now() + bound;
  size_t first = *client->params.Find(client->params.first_leader);
  // The first to lead is asked alone for a moment, then the search begins at all of them.
  ReplicaRequest campaign;
  campaign.at_once = true;
  campaign.wait = client->timing().campaign;
  StatusOr<ReplicaReply> led =
      co_await client->Run(first, kCampaignVerb, campaign, 2 * client->timing().campaign);
  if (absl::IsInvalidArgument(led.status())) co_return led.status();
  if (client->sealed()) co_return Gone();
  auto search = std::make_shared<LeaderSearch>(client);
  if (!led.ok()) search->Failed(first);
  Duration rest = std::max(deadline - client->Now(), client->timing().campaign);
  ReplicaRequest check;
  StatusOr<ReplicaReply> tail =
      co_await LeaderSearch::AskLeader(search, kTailVerb, std::move(check), rest);
  VLOG_CO_RETURN_IF_ERROR(tail);
  bool over = tail->word.code == Code::kGone || tail->word.sealed;
  if (over) co_return Gone();
  co_return absl::OkStatus();
}

void ElectingLoglet::Append(Batch batch, AppendDone done) {
  appends_->Append(std::move(batch), std::move(done));
}

// ---- tails ----

Task<StatusOr<Tail>> ElectingLoglet::RunTailRound() {
  ReplicaRequest request;
  StatusOr<ReplicaReply> reply = co_await LeaderSearch::AskLeader(
      search_, kTailVerb, std::move(request), client_->timing().tail_check);
  VLOG_CO_RETURN_IF_ERROR(reply);
  if (reply->word.sealed || reply->word.code == Code::kGone)
    co_return Tail{std::max(reply->offset, client_->known_tail()), true};
  client_->LearnTail(reply->offset);
  co_return Tail{reply->offset, false};
}

Task<StatusOr<Tail>> ElectingLoglet::CheckTail() {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  // Sealed once is sealed for ever; the offset is then no answer.
  if (end_ || client_->sealed()) co_return Tail{client_->known_tail(), true};
  co_return co_await checks_.Join(DistanceOf(client_->peers.health().round_trip()));
}

std::shared_ptr<Subscription> ElectingLoglet::Subscribe(const Subscriber& subscriber) {
  if (client_->subscriptions == nullptr) {
    on_nodes::Subscriptions::Setup setup;
    setup.method = client_->base + kSubscribeVerb;
    setup.loglet = client_->id;
    setup.params = client_->encoded_params;
    for (const Member& member : client_->params.members) {
      if (member.serves) setup.replicas.push_back(member.replica);
    }
    setup.learn_tail = [weak = client_->weak_from_this()](Offset tail) {
      if (const auto client = weak.lock()) client->LearnTail(tail);
    };
    setup.left = [weak = weak_from_this()](NodeId node) {
      const std::shared_ptr<ElectingLoglet> self = weak.lock();
      if (self == nullptr) return;
      self->guessed_ = false;
      for (size_t* member : {&self->watched_, &self->reads_from_}) {
        if (self->client_->NodeOf(*member) == node) *member = self->NextServing(*member);
      }
    };
    client_->subscriptions =
        std::make_shared<on_nodes::Subscriptions>(client_->env, client_->peers, std::move(setup));
  }
  // The leader knows first what is committed.
  return client_->subscriptions->Open(subscriber,
                                      end_ ? client_->NodeOf(reads_from_) : client_->leader());
}

Task<StatusOr<Tail>> ElectingLoglet::AwaitTail(Offset beyond, Instant deadline) {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  std::shared_ptr<ReplicaClient> client = client_;
  while (client->known_tail() <= beyond && !client->sealed() && !end_) {
    ++watchers_;
    Watch();
    Status waited = co_await client->changed().Wait(deadline);
    --watchers_;
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return Tail{client->known_tail(), client->sealed() || end_.has_value()};
}

void ElectingLoglet::Watch() {
  if (watching_) return;
  watching_ = true;
  const size_t member = ServingInTurnFrom(*client_, watched_).front();
  ReplicaRequest request;
  request.from = client_->known_tail();
  if (!idle_ || idle_->first != client_->known_tail())
    idle_.emplace(client_->known_tail(), client_->Now());
  request.wait = WatchTime(client_->timing().watch, client_->Now() - idle_->second);
  Offset beyond = request.from;
  auto answered = [weak = weak_from_this(), member, beyond](StatusOr<ReplicaReply> reply) {
    if (std::shared_ptr<ElectingLoglet> self = weak.lock()) self->Watched(member, beyond, reply);
  };
  Duration patience = request.wait + client_->timing().answer;
  client_->Ask(member, kWatchVerb, std::move(request), patience, std::move(answered));
}

void ElectingLoglet::Watched(size_t member, Offset beyond, const StatusOr<ReplicaReply>& reply) {
  bool served = reply.ok() && reply->word.code == Code::kOk;
  bool news = served && reply->word.applied_end > beyond;
  // The leader knows first what is committed; one that is cut off from the others hears of nothing
  // (race 53), so without news another is watched for a while.
  std::optional<size_t> leader;
  if (served) leader = client_->params.Find(reply->word.leader);
  bool lead = leader && client_->params.members[*leader].serves && *leader != member;
  if (lead) {
    watched_ = *leader;
  } else if (!news) {
    watched_ = NextServing(member);
  }
  auto again = [weak = weak_from_this()] {
    std::shared_ptr<ElectingLoglet> self = weak.lock();
    if (self == nullptr) return;
    self->watching_ = false;
    if (self->watchers_ > 0) self->Watch();
  };
  // Who refuses at once must not be asked at once.
  if (served) watch_retry_.Reset();
  const Instant when = served ? client_->Now() : watch_retry_.NextAttempt();
  client_->env.scheduler().StartTimer(when, std::move(again));
}

// ---- reads and trims ----

// Asks each replica that serves once. kUnavailable: some may have it, none that answered does.
Task<StatusOr<ReadResult>> ElectingLoglet::ReadOnce(ReplicaRequest request) {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  std::shared_ptr<ReplicaClient> client = client_;
  Offset next = request.to;
  bool all_lack = true;
  Status silent = absl::UnavailableError("the reachable replicas are lagging");
  if (std::exchange(guessed_, false)) reads_from_ = NearestServing(*client, reads_from_);
  // Other reads may move reads_from_ meanwhile.
  const std::vector<size_t> turns = ServingInTurnFrom(*client, reads_from_);
  for (const size_t member : turns) {
    if (request.from < TrimHint()) co_return Trimmed();
    const Instant began = client->Now();
    StatusOr<ReplicaReply> reply = co_await client->Run(
        member, kReadVerb, request, read_timeout_.AtLeast(client->timing().answer));
    if (!reply.ok() || !reply->batches.empty())
      read_timeout_.Note(reply.ok(), client->peers, client->NodeOf(member), began, client->Now());
    if (absl::IsPermissionDenied(reply.status())) co_return reply.status();
    if (!reply.ok()) {
      all_lack = false;
      silent = reply.status();
    } else if (reply->word.code == Code::kTrimmed || reply->word.code == Code::kGone) {
      co_return Trimmed();
    } else if (reply->word.code == Code::kOk) {
      // A handle that a failure has sent to a distant replica tries a nearer one now and then.
      const size_t nearest = NearestServing(*client, member);
      reads_from_ = nearest != member && client->env.RandomBelow(8) == 0 ? nearest : member;
      ReadResult result;
      result.batches = std::move(reply->batches);
      co_return std::move(result);
    } else if (reply->word.code == Code::kLacks) {
      next = std::min(next, reply->next);
    } else if (reply->word.code != Code::kLost) {
      all_lack = false;
    }
  }
  if (!all_lack) {
    co_return absl::UnavailableError("no reachable replica has the records: " + Message(silent));
  }
  ReadResult lost;
  lost.lost_end = std::max(next, request.from + 1);
  co_return std::move(lost);
}

Task<StatusOr<ReadResult>> ElectingLoglet::Read(Offset from, Offset to, size_t max_bytes) {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  std::shared_ptr<ReplicaClient> client = client_;
  ReplicaRequest request;
  request.from = from;
  request.to = to;
  request.max_bytes = std::max<size_t>(max_bytes, 1);
  Instant deadline = client->Now() + client->timing().read;
  for (env::Retry retry(client->env);;) {
    StatusOr<ReadResult> read = co_await ReadOnce(request);
    if (!absl::IsUnavailable(read.status()) || client->Now() >= deadline) co_return read;
    // After a restart nobody may know yet what is committed: somebody has to lead.
    search_->Poke();
    Status slept = co_await retry.Pause(deadline);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

Task<StatusOr<Offset>> ElectingLoglet::Trim(Offset to) {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  std::shared_ptr<ReplicaClient> client = client_;
  if (to > client->known_tail()) {
    // Unknown is not empty (race 13).
    StatusOr<Tail> tail = co_await CheckTail();
    // Full disks may keep everybody from leading: what is known to be decided can go all the same,
    // and makes room.
    if (!tail.ok() && client->known_tail() <= client->trim_in_force()) co_return tail.status();
    to = std::min(to, client->known_tail());
  }
  size_t needed = client->params.write_quorum;
  Instant deadline = client->Now() + client->timing().trim;
  ReplicaRequest request;
  request.to = to;
  request.wait = client->timing().lead;
  env::Retry retry(client->env);
  do {
    std::shared_ptr<Poll> poll =
        AskAll(client, kTrimVerb, request, request.wait + client->timing().answer);
    Instant start = client->Now();
    auto done = [&] { return poll->answers >= needed && client->trim_in_force() >= to; };
    while (poll->waiting > 0) {
      // Those beyond W get a moment, so that the point in force is told as it is.
      Instant until = done() ? start + client->timing().grace : deadline;
      Status waited = co_await poll->heard.Wait(until);
      if (absl::IsDeadlineExceeded(waited)) break;
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    if (done()) co_return client->trim_in_force();
    // Those that are behind must hear of what was decided.
    search_->Poke();
    Status slept = co_await retry.Pause(deadline);
    VLOG_CO_RETURN_IF_ERROR(slept);
  } while (client->Now() < deadline);
  co_return absl::UnavailableError(
      absl::StrCat("fewer than the ", needed, " required replicas confirmed the trim"));
}

Task<void> ElectingLoglet::RefreshTrimHint(Instant since) {
  const auto enough = [client = client_, since] {
    return client->answers().Overlap(client->params.write_quorum, since);
  };
  const auto ask = [client = client_](size_t member, std::function<void()> ended) {
    client->Ask(member, kStatusVerb, ReplicaRequest(), client->timing().answer,
                [ended = std::move(ended)](const StatusOr<ReplicaReply>&) { ended(); });
  };
  return client_->answers().Refresh(since, enough, ask);
}

Task<StatusOr<Sealed>> ElectingLoglet::AskToSeal(std::string proposal, bool early) {
  std::shared_ptr<ElectingLoglet> self = shared_from_this();
  if (end_) co_return Sealed{*end_, std::string()};
  ReplicaRequest request;
  request.proposal = std::move(proposal);
  request.at_once = early;
  StatusOr<ReplicaReply> reply = co_await LeaderSearch::AskLeader(
      search_, kSealVerb, std::move(request), client_->timing().seal);
  VLOG_CO_RETURN_IF_ERROR(reply);
  client_->LearnSealed();
  if (reply->word.code == Code::kGone) co_return Gone();
  client_->LearnTail(reply->offset);
  co_return Sealed{reply->offset, reply->word.proposal};
}

}  // namespace vlog::loglets::electing
