#include "admin/seed_search.h"

#include <optional>
#include <utility>

#include "async/event.h"
#include "async/task_group.h"
#include "env/retry.h"

namespace vlog::server {
namespace {

// A seed that has not answered in so long is joined by the next one.
constexpr Duration kNextSeedAfter = std::chrono::milliseconds(250);

// What the seeds that were asked have said. The calls do not keep it alive.
struct Search {
  explicit Search(async::Scheduler& scheduler) : heard(scheduler) {}

  void Take(const env::Address& seed, StatusOr<SeedAnswer> answer) {
    --waiting;
    bool final = answer.ok() || absl::IsAborted(answer.status());
    refused = refused || absl::IsPermissionDenied(answer.status()) ||
              rpc::RefusalOf(answer.status()) == rpc::Refusal::kCertificate;
    std::optional<env::Disconnect> why = env::DisconnectOf(answer.status());
    busy = busy || why == env::Disconnect::kSilent || why == env::Disconnect::kReset ||
           why == env::Disconnect::kClosed;
    if (answer.ok()) answer->seed = seed;
    if (!answer.ok()) answer = Annotate(answer.status(), seed.ToString());
    if (!final) reasons += (reasons.empty() ? "" : "; ") + Message(answer.status());
    if (final && !found) found = std::move(answer);
    heard.NotifyAll();
  }

  std::vector<std::shared_ptr<rpc::Channel>> channels;
  size_t waiting = 0;
  std::optional<StatusOr<SeedAnswer>> found;  // or the error that ends the search
  std::string reasons;                        // of those that failed
  bool refused = false;                       // one of them for want of a certificate
  bool busy = false;                          // one of them may answer another attempt
  async::Event heard;
};

StatusOr<SeedAnswer> AnswerOf(const StatusOr<rpc::Reply>& reply, Duration took) {
  VLOG_RETURN_IF_ERROR(reply);
  SeedAnswer answer;
  StatusOr<Members> members = DecodeMembers(*reply, &answer.vitals);
  VLOG_RETURN_IF_ERROR(members);
  answer.node = reply->peer->node;
  answer.members = *std::move(members);
  answer.took = took;
  return answer;
}

void AskSeed(env::Env& env, const rpc::Identity& self, const env::Address& seed, Instant deadline,
             const std::shared_ptr<Search>& search) {
  Instant began = env.scheduler().Now();
  rpc::ChannelOptions options;
  options.address = seed;
  // One long attempt, because a busy node would never complete several short ones.
  options.limits.connect_timeout = std::max(deadline - began, Duration(0));
  std::shared_ptr<rpc::Channel> channel = rpc::NewChannel(env, self, std::move(options), nullptr);
  auto done = [&env, weak = std::weak_ptr<Search>(search), seed,
               began](const StatusOr<rpc::Reply>& reply) {
    std::shared_ptr<Search> asked = weak.lock();
    if (asked != nullptr) asked->Take(seed, AnswerOf(reply, env.scheduler().Now() - began));
  };
  ++search->waiting;
  channel->Start(rpc::Call(kMembersMethod, std::string(), rpc::Payload(), deadline), done);
  search->channels.push_back(std::move(channel));
}

// A connection that is closed waits for its peer, so one to a frozen seed would delay the exit of a
// short command. One that is still open is dropped at the exit.
Task<void> KeepOpen(async::Scheduler* scheduler, std::shared_ptr<Search> search) {
  (void)co_await scheduler->Sleep(2 * env::kCloseLinger);
  search->channels.clear();
}

}  // namespace

Task<StatusOr<SeedAnswer>> AskSeeds(env::Env& env, rpc::Identity self,
                                    std::vector<env::Address> seeds, Instant deadline) {
  for (env::Retry retry(env);;) {
    auto search = std::make_shared<Search>(env.scheduler());
    for (const env::Address& seed : seeds) {
      AskSeed(env, self, seed, deadline, search);
      Instant next = env.scheduler().Now() + kNextSeedAfter;
      if (&seed == &seeds.back()) next = Instant::Max();
      Status waited;
      while (waited.ok() && !search->found && search->waiting > 0) {
        waited = co_await search->heard.Wait(next);
      }
      if (absl::IsCancelled(waited)) co_return waited;
      if (!search->found) continue;
      std::erase_if(search->channels, [](const auto& each) { return each->pending_calls() == 0; });
      if (!search->channels.empty())
        async::SpawnRoot(env.scheduler().executor(), KeepOpen(&env.scheduler(), search));
      co_return *std::move(search->found);
    }
    if (search->refused) co_return absl::PermissionDeniedError(search->reasons);
    Instant again = retry.NextAttempt();
    if (!search->busy || again >= deadline) {
      co_return absl::UnavailableError("no node answers: " + search->reasons);
    }
    Status slept = co_await env.scheduler().SleepUntil(again);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

}  // namespace vlog::server
