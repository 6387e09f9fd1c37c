#include "keep/keepers.h"

#include <utility>

namespace vlog::keep {

Keepers::Keepers(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
                 KeepOptions options)
    : context_(env, factory, std::move(options)),
      metastore_(metastore),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {}

void Keepers::Keep(const std::string& log) {
  if (stopping_ || context_.options.read_only) return;
  asked_.insert(log);
  if (keepers_.emplace(log, nullptr).second) tasks_.Spawn(Run(log));
}

Task<void> Keepers::Run(std::string name) {
  for (env::Retry retry(context_.env, &stop_); !stopping_;) {
    asked_.erase(name);
    StatusOr<Log> log = co_await context_.options.open(name, std::nullopt);
    Status read = log.status();
    if (log.ok()) read = (co_await (*log)->ReadChain()).status();
    // The name may belong to a new log by now, so one that was deleted is opened again.
    bool kept = read.ok() && (*log)->known_chain()->keeping() != nullptr;
    bool done = absl::IsNotFound(log.status()) || (read.ok() && !kept);
    if (done && !asked_.contains(name)) break;
    if (kept && !stopping_) {
      auto keeper = std::make_shared<Keeper>(context_, *std::move(log));
      keepers_[name] = keeper;
      co_await keeper->Run();
      if (stopping_) co_return;
      keepers_[name] = nullptr;
    }
    if (stopping_) break;
    Status waited = co_await retry.Pause();
    if (absl::IsCancelled(waited)) break;
  }
  if (!stopping_) keepers_.erase(name);
}

std::map<std::string, KeptLog> Keepers::logs() const {
  std::map<std::string, KeptLog> logs;
  for (const auto& [name, keeper] : keepers_) {
    if (keeper == nullptr || keeper->log().known_chain()->keeping() == nullptr) continue;
    logs[name] = {keeper->log().known_chain(), keeper->tail()};
  }
  return logs;
}

Task<Status> Keepers::Finish(bool upload) {
  stopping_ = true;
  stop_.NotifyAll();
  for (const auto& [name, keeper] : keepers_) {
    if (keeper != nullptr) keeper->Stop();
  }
  if (!upload) context_.Close();
  co_await tasks_.Join();
  Status done;
  std::map<std::string, std::shared_ptr<Keeper>> stopped = std::exchange(keepers_, {});
  for (auto& [name, keeper] : stopped) {
    if (keeper == nullptr) {
      StatusOr<Log> log = co_await context_.options.open(name, std::nullopt);
      if (!log.ok()) continue;
      keeper = std::make_shared<Keeper>(context_, *std::move(log));
    }
    Status finished = co_await keeper->Finish(upload);
    done.Update(Annotate(finished, "log '" + name + "'"));
  }
  co_return done;
}

void Keepers::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  for (const auto& [name, keeper] : keepers_) {
    if (keeper != nullptr) keeper->Stop();
  }
  context_.Close();
  keepers_.clear();
  transfers_.clear();
}

}  // namespace vlog::keep
