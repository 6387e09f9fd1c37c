#include "server/open_logs.h"

#include <utility>
#include <vector>

namespace vlog::server {
namespace {

constexpr Duration kIdle = std::chrono::seconds(30);
constexpr Duration kIdleLook = std::chrono::seconds(5);

}  // namespace

OpenLogs::OpenLogs(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory)
    : env_(env),
      metastore_(metastore),
      factory_(factory),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {
  tasks_.Spawn(CloseIdle());
}

Task<StatusOr<std::shared_ptr<virtuallog::SharedLog>>> OpenLogs::Open(
    std::string name, std::optional<SegmentIndex> born) {
  auto found = logs_.find(name);
  bool open = found != logs_.end() && !found->second.log->deleted();
  // The caller may have seen a re-creation that this node has not noticed yet.
  if (open && born) open = found->second.log->known_chain()->born() >= *born;
  if (!open) {
    StatusOr<std::unique_ptr<virtuallog::SharedLog>> opened =
        co_await virtuallog::SharedLog::Open(env_, metastore_, factory_, name);
    VLOG_CO_RETURN_IF_ERROR(opened);
    std::shared_ptr<virtuallog::SharedLog> log = *std::move(opened);
    if (closing_) {
      co_await log->Close();
      co_return absl::UnavailableError("this node is stopping");
    }
    // Somebody else may have opened it meanwhile, and what was open may have been deleted.
    std::swap(logs_[name].log, log);
    if (log != nullptr) tasks_.Spawn(CloseOne(std::move(log)));
  }
  Entry& entry = logs_[name];
  entry.used = env_.scheduler().Now();
  if (born && entry.log->known_chain()->born() != *born) {
    co_return absl::NotFoundError("the log '" + name + "' was deleted, and its name was reused");
  }
  co_return entry.log;
}

// Once nobody uses it any more.
Task<void> OpenLogs::CloseOne(std::shared_ptr<virtuallog::SharedLog> log) {
  while (log.use_count() > 1) {
    Status waited = co_await stop_.Wait(env_.scheduler().Now() + kIdleLook);
    if (absl::IsCancelled(waited)) break;
  }
  co_await log->Close();
}

Task<void> OpenLogs::CloseIdle() {
  while (!closing_) {
    Status waited = co_await stop_.Wait(env_.scheduler().Now() + kIdleLook);
    if (absl::IsCancelled(waited)) co_return;
    std::vector<std::shared_ptr<virtuallog::SharedLog>> idle;
    for (auto it = logs_.begin(); it != logs_.end();) {
      bool unused =
          it->second.log.use_count() == 1 && env_.scheduler().Now() - it->second.used >= kIdle;
      if (unused) idle.push_back(std::move(it->second.log));
      it = unused ? logs_.erase(it) : std::next(it);
    }
    for (std::shared_ptr<virtuallog::SharedLog>& log : idle) {
      tasks_.Spawn(CloseOne(std::move(log)));
    }
  }
}

Task<void> OpenLogs::Close() {
  closing_ = true;
  stop_.NotifyAll();
  std::map<std::string, Entry> logs = std::exchange(logs_, {});
  for (auto& [name, entry] : logs) co_await entry.log->Close();
  co_await tasks_.Join();
}

}  // namespace vlog::server
