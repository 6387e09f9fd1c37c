#include "client/home.h"

#include "client/cluster.h"
#include "env/real/real_env.h"

namespace vlog::client {
namespace {

class ClusterHome final : public blocking::LogHome {
 public:
  ClusterHome(std::string nodes, BlockingOptions options)
      : nodes_(std::move(nodes)), options_(std::move(options)) {}

  Task<StatusOr<virtuallog::SharedLog*>> Open(boost::asio::any_io_executor executor) override {
    StatusOr<ClusterOptions> cluster = ClusterOptions::Of(nodes_);
    VLOG_CO_RETURN_IF_ERROR(cluster);
    StatusOr<std::shared_ptr<env::Security>> security =
        SecurityOf(options_.credentials.value_or(CredentialsOfEnvironment()));
    VLOG_CO_RETURN_IF_ERROR(security);
    std::shared_ptr<env::Env> env = env::NewRealEnv(executor, "/nonexistent", *std::move(security));
    async::Scheduler& scheduler = env->scheduler();
    bool late = false;
    std::optional<async::TimerId> limit;
    if (options_.patience && *options_.patience < std::chrono::hours(24 * 365)) {
      // Ends every wait, whichever step is under way.
      limit = scheduler.StartTimer(scheduler.Now() + *options_.patience, [&scheduler, &late] {
        late = true;
        scheduler.Stop();
      });
    }
    StatusOr<virtuallog::SharedLog*> log = co_await OpenOn(env, *std::move(cluster));
    if (limit) scheduler.CancelTimer(*limit);
    if (!late) co_return log;
    co_return absl::UnavailableError("the log was not opened within the timeout; nodes: " + nodes_);
  }

  env::Env& env() override { return cluster_->env(); }

  Task<Status> Close() override {
    if (cluster_ != nullptr) co_await cluster_->Close();
    co_return absl::OkStatus();
  }

 private:
  Task<StatusOr<virtuallog::SharedLog*>> OpenOn(std::shared_ptr<env::Env> env,
                                                ClusterOptions options) {
    StatusOr<std::unique_ptr<Cluster>> connected =
        co_await Cluster::ConnectOn(std::move(env), std::move(options));
    VLOG_CO_RETURN_IF_ERROR(connected);
    cluster_ = *std::move(connected);
    if (options_.create) co_return co_await cluster_->OpenOrCreateLog(options_.log);
    co_return co_await cluster_->OpenLog(options_.log);
  }

  const std::string nodes_;
  const BlockingOptions options_;
  std::unique_ptr<Cluster> cluster_;
};

}  // namespace

std::unique_ptr<blocking::LogHome> NewHome(const std::string& nodes, BlockingOptions options) {
  return std::make_unique<ClusterHome>(nodes, std::move(options));
}

}  // namespace vlog::client
