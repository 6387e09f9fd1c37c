#include "admin/node_client.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "admin/node_wire.h"
#include "async/event.h"
#include "base/check.h"

namespace vlog::server {
namespace {

constexpr Duration kSeedTimeout = std::chrono::seconds(2);
// A seed that has not answered in so long is joined by the next one.
constexpr Duration kNextSeedAfter = std::chrono::milliseconds(250);

// What the seeds that were asked have said. The calls do not keep it alive.
struct Search {
  explicit Search(async::Scheduler& scheduler) : heard(scheduler) {}
  void Take(const env::Address& seed, StatusOr<Members> answer) {
    --waiting;
    bool final = answer.ok() || absl::IsAborted(answer.status());
    refused = refused || absl::IsPermissionDenied(answer.status()) ||
              rpc::RefusalOf(answer.status()) == rpc::Refusal::kCertificate;
    if (!answer.ok()) answer = Annotate(answer.status(), seed.ToString());
    if (!final) reasons += (reasons.empty() ? "" : "; ") + Message(answer.status());
    if (final && !found) found = std::move(answer);
    heard.NotifyAll();
  }

  std::vector<std::shared_ptr<rpc::Channel>> channels;
  size_t waiting = 0;
  std::optional<StatusOr<Members>> found;  // or the error that ends the search
  std::string reasons;                     // of those that failed
  bool refused = false;                    // one of them for want of a certificate
  async::Event heard;
};

StatusOr<Members> MembersOf(const StatusOr<rpc::Reply>& reply) {
  VLOG_RETURN_IF_ERROR(reply);
  return DecodeMembers(*reply);
}

void AskSeed(const std::shared_ptr<Search>& search, const env::Address& seed,
             std::shared_ptr<rpc::Channel> channel, Instant deadline) {
  auto done = [weak = std::weak_ptr<Search>(search), seed](const StatusOr<rpc::Reply>& reply) {
    if (std::shared_ptr<Search> asked = weak.lock()) asked->Take(seed, MembersOf(reply));
  };
  ++search->waiting;
  channel->Start(rpc::Call(kMembersMethod, std::string(), rpc::Payload(), deadline), done);
  search->channels.push_back(std::move(channel));
}

}  // namespace

Task<StatusOr<NodeStatus>> AskStatus(std::shared_ptr<rpc::Channel> channel, Instant deadline) {
  rpc::Call call(kStatusMethod, std::string(), rpc::Payload(), deadline);
  StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return DecodeStatus(*reply);
}

Task<StatusOr<Members>> AskMembers(std::shared_ptr<rpc::Channel> channel, Instant deadline) {
  rpc::Call call(kMembersMethod, std::string(), rpc::Payload(), deadline);
  StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
  co_return MembersOf(reply);
}

NodeClient::NodeClient(env::Env& env, std::vector<env::Address> seeds, ClusterId cluster)
    : env_(env), seeds_(std::move(seeds)), cluster_(cluster) {}

NodeClient::~NodeClient() = default;

rpc::Identity NodeClient::IdentityIn(ClusterId cluster) {
  rpc::Identity identity;
  identity.cluster = cluster;
  identity.instance = env_.RandomId();
  identity.process = env_.ProcessName();
  return identity;
}

Task<StatusOr<Members>> NodeClient::AskSeeds(Instant deadline) {
  auto search = std::make_shared<Search>(env_.scheduler());
  for (const env::Address& seed : seeds_) {
    Instant now = env_.scheduler().Now();
    rpc::ChannelOptions options;
    options.address = seed;
    AskSeed(search, seed, rpc::NewChannel(env_, IdentityIn(cluster_), std::move(options), nullptr),
            std::min(deadline, now + kSeedTimeout));
    Instant next = &seed == &seeds_.back() ? Instant::Max() : now + kNextSeedAfter;
    Status waited;
    while (waited.ok() && !search->found && search->waiting > 0) {
      waited = co_await search->heard.Wait(next);
    }
    if (absl::IsCancelled(waited)) co_return waited;
    if (search->found) co_return *std::move(search->found);
  }
  if (search->refused) co_return absl::PermissionDeniedError(search->reasons);
  co_return absl::UnavailableError("no node answers: " + search->reasons);
}

Task<StatusOr<Members>> NodeClient::FindMembers(Instant deadline) {
  if (seeds_.empty()) co_return absl::InvalidArgumentError("no address of any node is given");
  StatusOr<Members> members = co_await AskSeeds(deadline);
  VLOG_CO_RETURN_IF_ERROR(members);
  rpc::PeersOptions options;
  peers_ = std::make_unique<rpc::Peers>(env_, IdentityIn(members->cluster), nullptr, options);
  for (const auto& [node, member] : members->nodes) {
    StatusOr<env::Address> address = env::Address::Parse(member.address);
    if (address.ok()) peers_->SetAddress(node, *std::move(address));
  }
  co_return std::move(members);
}

Task<StatusOr<NodeStatus>> NodeClient::StatusOf(NodeId node, Instant deadline) {
  VLOG_CHECK(peers_ != nullptr, "the members are known");
  co_return co_await AskStatus(peers_->To(node), deadline);
}

}  // namespace vlog::server
