#include "loglets/on_nodes/feeds.h"

#include "async/yield.h"

namespace vlog::loglets::on_nodes {

void Feeds::Subscribe(const std::shared_ptr<FeedSource>& source, const rpc::Request& request,
                      rpc::Responder respond) {
  StatusOr<SubscribeRequest> wanted = DecodeSubscribe(request.header);
  if (!wanted.ok()) return respond(wanted.status());
  if (request.stream == nullptr)
    return respond(absl::InvalidArgumentError("a subscription needs a stream on a connection"));
  std::shared_ptr<Feed>& feed = feeds_[wanted->loglet];
  if (feed == nullptr) {
    feed = std::make_shared<Feed>(*this, wanted->loglet, source);
    source->SetFeed(feed);
  }
  std::shared_ptr(feed)->Add(request, *std::move(wanted), std::move(respond));
}

bool Feeds::Enqueue(Task<void> load) {
  constexpr size_t kMostLoaders = 8;
  constexpr size_t kMostWaitingLoads = 8192;
  if (loads_.size() == kMostWaitingLoads) return false;
  loads_.push_back(std::move(load));
  if (loaders_ < kMostLoaders) {
    ++loaders_;
    tasks_.Spawn(RunLoads());
  }
  return true;
}

Task<void> Feeds::RunLoads() {
  while (!loads_.empty()) {
    Task<void> load = std::move(loads_.front());
    loads_.pop_front();
    // A read from the page cache does not wait.
    (void)co_await async::Yield(context_.env.scheduler());
    co_await std::move(load);
  }
  --loaders_;
}

Task<void> Feeds::Stop() {
  while (!feeds_.empty())
    feeds_.begin()->second->EndAll(absl::UnavailableError("this node is stopping"));
  co_await tasks_.Join();
}

}  // namespace vlog::loglets::on_nodes
