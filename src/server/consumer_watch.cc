#include "server/consumer_watch.h"

#include "consume/catalog.h"
#include "server/open_logs.h"

namespace vlog::server {

constexpr Duration kConsumerLook = std::chrono::seconds(5);
constexpr size_t kMostConsumersShown = 1000;
// Of more consumers than this, a node inspects one after each pause.
constexpr size_t kFewConsumers = 20;
constexpr Duration kConsumerPause = std::chrono::milliseconds(200);

ConsumerWatch::ConsumerWatch(env::Env& env, metastore::Metastore& metastore,
                             loglets::LogletFactory& factory, Known known)
    : env_(env),
      metastore_(metastore),
      factory_(factory),
      known_(std::move(known)),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {}

ConsumerWatch::~ConsumerWatch() = default;

void ConsumerWatch::Start() {
  if (known_) tasks_.Spawn(Run());
}

Task<void> ConsumerWatch::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  co_await tasks_.Join();
  if (logs_ != nullptr) co_await logs_->Close();
}

Task<void> ConsumerWatch::Run() {
  while (!stopping_) {
    Status waited = co_await stop_.Wait(env_.scheduler().Now() + kConsumerLook);
    if (!absl::IsDeadlineExceeded(waited)) co_return;
    std::vector<ConsumerStatus> found;
    std::vector<virtuallog::ConsumerName> names = known_();
    for (const virtuallog::ConsumerName& name : names) {
      if (stopping_ || found.size() == kMostConsumersShown) break;
      std::optional<ConsumerStatus> status = co_await Look(name);
      if (status) found.push_back(*std::move(status));
      if (names.size() > kFewConsumers && !stopping_)
        (void)co_await stop_.Wait(env_.scheduler().Now() + kConsumerPause);
    }
    consumers_ = std::move(found);
  }
}

Task<std::optional<ConsumerStatus>> ConsumerWatch::Look(virtuallog::ConsumerName name) {
  if (logs_ == nullptr) logs_ = std::make_unique<OpenLogs>(env_, metastore_, factory_);
  auto state_log = co_await logs_->Open(StateLogOf(name), std::nullopt);
  consume::ConsumerInfo info;
  info.problem = state_log.status();
  if (state_log.ok()) {
    auto opened = co_await logs_->Open(name.source, std::nullopt);
    StatusOr<virtuallog::SharedLog*> source = nullptr;
    if (opened.ok()) {
      source = opened->get();
    } else {
      source = opened.status();
    }
    info = co_await consume::Inspect(name, state_log->get(), source);
  }
  if (absl::IsNotFound(info.problem)) co_return std::nullopt;
  bool held = !info.holder.empty() && !info.holder_silent;
  co_return ConsumerStatus{name.source, name.name, info.problem.ok(), info.cursor, info.lag,
                           info.tries,  held};
}

}  // namespace vlog::server
