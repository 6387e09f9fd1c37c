#include "vlog/console/watch.h"

#include "virtuallog/chain.h"

namespace vlog::cli::console {
namespace {

constexpr Duration kPeriod = std::chrono::milliseconds(250);
constexpr Duration kAnswer = std::chrono::seconds(1);    // a node that takes longer is away
constexpr Duration kInterest = std::chrono::seconds(3);  // how long one look counts

}  // namespace

Watch::Watch(client::Cluster& cluster, std::string log)
    : cluster_(cluster),
      scheduler_(cluster.env().scheduler()),
      log_(std::move(log)),
      started_(scheduler_.Now()),
      wanted_until_(started_ + kInterest),
      wanted_(scheduler_),
      ended_(scheduler_),
      tasks_(scheduler_) {
  picture_.view.metastore = absl::UnavailableError("the metastore has not answered yet");
  picture_.view.cluster = cluster.members().cluster;
  for (const auto& [number, member] : cluster.members().nodes) {
    client::NodeView& node = picture_.view.nodes[number];
    node.member = member;
    nodes_asked_[number] = Instant();
    node.answer = absl::UnavailableError("not polled yet by the console");
  }
}

void Watch::Start() {
  for (const auto& [number, member] : cluster_.members().nodes) tasks_.Spawn(FollowNode(number));
  tasks_.Spawn(FollowChain());
  tasks_.Spawn(TakeSamples());
}

Task<void> Watch::Stop() {
  over_ = true;
  wanted_.NotifyAll();
  ended_.NotifyAll();
  co_await tasks_.Join();
}

void Watch::Want() {
  bool slept = scheduler_.Now() > wanted_until_;
  wanted_until_ = scheduler_.Now() + kInterest;
  if (!slept) return;
  wanted_since_ = scheduler_.Now();
  wanted_.NotifyAll();
}

bool Watch::fresh() const {
  // A metastore without a majority takes long to say so.
  return (chain_asked_ >= wanted_since_ || scheduler_.Now() >= wanted_since_ + kAnswer) &&
         std::ranges::all_of(nodes_asked_,
                             [this](const auto& each) { return each.second >= wanted_since_; });
}

Task<bool> Watch::Wanted() {
  while (!over_ && scheduler_.Now() > wanted_until_) {
    Status woken = co_await wanted_.Wait();
    if (!woken.ok()) co_return false;
  }
  co_return !over_;
}

Task<void> Watch::FollowNode(NodeId number) {
  client::NodeView& node = picture_.view.nodes.at(number);
  Instant& asked = nodes_asked_.at(number);
  while (true) {
    bool wanted = co_await Wanted();
    if (!wanted) break;
    Instant now = scheduler_.Now();
    StatusOr<server::NodeStatus> status =
        co_await server::AskStatus(cluster_.nodes().peers().Beside(number), now + kAnswer, log_);
    node.answer = status.status();
    uint64_t before = node.status.journal.stats.groups;
    node.status = status.ok() ? *std::move(status) : server::NodeStatus();
    uint64_t syncs = node.status.journal.stats.groups;
    double seconds = std::chrono::duration<double>(now - asked).count();
    picture_.syncs.erase(number);
    if (before > 0 && syncs >= before && asked >= wanted_since_) {
      picture_.syncs[number] = static_cast<double>(syncs - before) / seconds;
    }
    asked = now;
    Status slept = co_await ended_.Wait(now + kPeriod);
    if (absl::IsCancelled(slept)) break;
  }
}

Task<void> Watch::FollowChain() {
  while (true) {
    bool wanted = co_await Wanted();
    if (!wanted) break;
    Instant now = scheduler_.Now();
    co_await AskMetastore();
    chain_asked_ = now;
    // Whatever came back at once is asked again a little later.
    Status slept = co_await ended_.Wait(now + kPeriod);
    if (absl::IsCancelled(slept)) break;
  }
}

Task<void> Watch::AskMetastore() {
  client::ClusterView& view = picture_.view;
  StatusOr<metastore::Directory> directory = co_await cluster_.metastore().ReadDirectory();
  view.metastore = directory.status();
  if (directory.ok()) view.directory = *std::move(directory);
  // The first look does not wait for a change.
  const Version known = chain_asked_ >= wanted_since_ ? version_ : Version();
  StatusOr<metastore::Versioned> value =
      co_await cluster_.metastore().AwaitNewer(log_, known, scheduler_.Now() + kAnswer);
  if (!value.ok()) co_return;
  StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(value->value);
  if (!chain.ok()) {
    view.metastore = chain.status();
    co_return;
  }
  version_ = value->version;
  view.logs = {client::ViewOf(cluster_, log_, *chain)};
}

Task<void> Watch::TakeSamples() {
  while (true) {
    bool wanted = co_await Wanted();
    if (!wanted) break;
    Instant now = scheduler_.Now();
    bool known = !picture_.view.logs.empty() && !picture_.view.logs.front().segments.empty();
    // An old tail with a new time would make the next sample look like a burst.
    const bool heard = std::ranges::any_of(picture_.view.nodes,
                                           [](const auto& each) { return each.second.serves(); });
    if (known && heard && fresh() && chain_asked_ >= wanted_since_) {
      SegmentIndex segment = picture_.view.logs.front().segments.back().index;
      samples_.Add(now - started_, TailOf(picture_), segment);
    }
    Status slept = co_await ended_.Wait(now + kPeriod);
    if (absl::IsCancelled(slept)) break;
  }
}

}  // namespace vlog::cli::console
