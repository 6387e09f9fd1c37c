#include "loglets/electing/leader_search.h"

#include <algorithm>
#include <bitset>
#include <utility>
#include <vector>

namespace vlog::loglets::electing {

LeaderSearch::LeaderSearch(std::shared_ptr<ReplicaClient> client)
    : client_(std::move(client)),
      leader_(client_->params.Find(client_->params.first_leader)),
      found_(client_->env.scheduler()) {}

void LeaderSearch::Want() {
  ++wanted_;
  Begin();
}

void LeaderSearch::Worked(size_t member) {
  hints_followed_ = 0;
  retry_.Reset();
  if (leader_ != member) return;
  failed_.reset();
  ForgetRound();
}

void LeaderSearch::Failed(size_t member, NodeId hint) {
  if (leader_ != member) return;
  leader_.reset();
  failed_ = member;
  std::optional<size_t> next = client_->params.Find(hint);
  bool follow = next && *next != member && hints_followed_ < client_->members();
  if (follow) {
    ++hints_followed_;
    return Found(*next);
  }
  hints_followed_ = 0;
  ForgetRound();
  Begin();
}

void LeaderSearch::Doubt() {
  if (!leader_ || asking_ > 0 || !client_->peers.MayPoll()) return;
  failed_ = leader_;
  Ask(std::nullopt);
}

// ---- rounds ----

void LeaderSearch::Begin() {
  bool needed = wanted_ > 0 && !leader_;
  if (needed && asking_ == 0 && !pausing_) Ask(std::exchange(volunteer_, std::nullopt));
}

void LeaderSearch::Ask(std::optional<size_t> at_once) {
  ForgetRound();
  quiet_ = true;
  answers_ = 0;
  for (size_t member = 0; member < client_->members(); ++member) {
    bool doubted = leader_ == member && failed_ == member;
    // Whoever only votes never leads.
    if (!client_->params.members[member].serves || doubted) continue;
    ++asking_;
    ReplicaRequest request;
    request.at_once = at_once == member;
    if (failed_) request.except = client_->NodeOf(*failed_);
    request.wait = PauseInOutage(client_->timing().campaign, retry_.lasted());
    auto heard = [weak = weak_from_this(), member, round = round_](StatusOr<ReplicaReply> reply) {
      if (std::shared_ptr<LeaderSearch> self = weak.lock()) self->Heard(member, round, reply);
    };
    Duration patience = request.wait + client_->timing().answer;
    client_->Ask(member, kCampaignVerb, std::move(request), patience, std::move(heard));
  }
}

void LeaderSearch::Heard(size_t member, uint64_t round, const StatusOr<ReplicaReply>& reply) {
  if (round != round_) return;
  --asking_;
  // A loglet that was dropped is sealed, and nobody needs to lead it.
  if (reply.ok() && reply->word.code == Code::kGone) return Found(member);
  // Whoever may not ask hears so from any member.
  if (absl::IsPermissionDenied(reply.status())) return Found(member);
  if (reply.ok() && reply->word.code == Code::kOk) {
    ++answers_;
    const Word& word = reply->word;
    std::optional<size_t> named = client_->params.Find(word.leader);
    if (word.sealed) return Found(member);
    // Whoever says that it leads itself is tried again, even if it failed.
    bool trusted = named && (*named == member || named != failed_);
    if (trusted) return Found(*named);
    if (named) quiet_ = false;
    bool first = client_->NodeOf(member) == client_->params.first_leader;
    if (first || !volunteer_) volunteer_ = member;
  }
  // A failover does not wait for a slow minority.
  const bool lost =
      failed_ && (leader_ == failed_ || !client_->peers.Hears(client_->NodeOf(*failed_)));
  if (lost && 2 * answers_ > client_->members()) ForgetRound();
  if (asking_ == 0) EndRound();
}

void LeaderSearch::EndRound() {
  if (!quiet_) volunteer_.reset();
  // A replica that answers has held the request, so no longer pause is needed.
  Duration pause = retry_.NextPause();
  if (answers_ > 0) pause = client_->timing().pause;
  if (wanted_ == 0 || leader_) return;
  pausing_ = true;
  auto again = [weak = weak_from_this()] {
    std::shared_ptr<LeaderSearch> self = weak.lock();
    if (self == nullptr) return;
    self->pausing_ = false;
    self->Begin();
  };
  client_->peers.Retry(client_->params.first_leader, pause, std::move(again));
}

void LeaderSearch::Found(size_t member) {
  retry_.Reset();
  bool news = leader_ != member;
  leader_ = member;
  failed_.reset();
  volunteer_.reset();
  ForgetRound();
  if (!news) return;
  found_.NotifyAll();
  if (on_found_) on_found_();
}

// ---- questions to the leader ----

// One request, of which each member gets at most one copy at a time. A reply still counts after
// another leader was named, because that hint may have been stale.
struct LeaderSearch::Question {
  explicit Question(async::Scheduler& scheduler) : replied(scheduler) {}

  std::bitset<kMaxMembers> asked;
  std::vector<std::pair<size_t, StatusOr<ReplicaReply>>> replies;  // with their members
  async::Event replied;
};

// A leader that is cut off from its followers may not notice for seconds that it was replaced, and
// a call outlasts its timeout while that node reports late heartbeats.
Task<Status> LeaderSearch::AwaitReplyOrSuccessor(size_t leader, Question* question) {
  Status waited;
  Want();
  while (question->replies.empty() && leader_.value_or(leader) == leader &&
         !absl::IsCancelled(waited)) {
    if (absl::IsDeadlineExceeded(waited)) Doubt();
    waited = co_await question->replied.Wait(client_->Now() + client_->timing().doubt);
  }
  Release();
  co_return absl::IsCancelled(waited) ? waited : absl::OkStatus();
}

Task<StatusOr<ReplicaReply>> LeaderSearch::AskLeader(std::shared_ptr<LeaderSearch> self, Verb verb,
                                                     ReplicaRequest request, Duration bound) {
  std::shared_ptr<ReplicaClient> client = self->client_;
  Instant deadline = client->Now() + bound;
  Status why = absl::UnavailableError("the loglet has no leader");
  env::Retry retry(client->env);
  auto question = std::make_shared<Question>(client->env.scheduler());
  while (client->Now() < deadline) {
    if (!self->leader_) {
      self->Want();
      Status waited = co_await self->found_.Wait(deadline);
      self->Release();
      if (absl::IsDeadlineExceeded(waited)) break;
      VLOG_CO_RETURN_IF_ERROR(waited);
      continue;
    }
    const size_t leader = *self->leader_;
    if (!question->asked.test(leader)) {
      question->asked.set(leader);
      auto take = [weak = std::weak_ptr(question), leader](StatusOr<ReplicaReply> reply) {
        if (std::shared_ptr<Question> open = weak.lock()) {
          open->replies.emplace_back(leader, std::move(reply));
          open->replied.NotifyAll();
        }
      };
      Duration patience = std::min(client->timing().lead, deadline - client->Now());
      client->Ask(leader, verb, request, patience, std::move(take));
    }
    Status waited = co_await self->AwaitReplyOrSuccessor(leader, question.get());
    VLOG_CO_RETURN_IF_ERROR(waited);
    if (question->replies.empty()) continue;
    const size_t member = question->replies.back().first;
    StatusOr<ReplicaReply> reply = std::move(question->replies.back().second);
    question->replies.pop_back();
    question->asked.reset(member);
    if (!reply.ok()) {
      if (client->env.scheduler().stopping()) co_return reply.status();
      bool final =
          absl::IsInvalidArgument(reply.status()) || absl::IsPermissionDenied(reply.status());
      if (final) co_return reply.status();
      why = reply.status();
      self->Failed(member);
      continue;
    }
    Code code = reply->word.code;
    if (code == Code::kOk || code == Code::kGone) {
      self->Worked(member);
      co_return reply;
    }
    if (code == Code::kNotLeader || code == Code::kLost) {
      self->Failed(member, reply->word.leader);
      continue;
    }
    if (code == Code::kMalformed)
      co_return absl::InvalidArgumentError("the replica reported a malformed request");
    why = absl::UnavailableError("the loglet's leader could not complete the request");
    Status slept = co_await retry.Pause(deadline);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::UnavailableError("no leader answered: " + Message(why));
}

}  // namespace vlog::loglets::electing
