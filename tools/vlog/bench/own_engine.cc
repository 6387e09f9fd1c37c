#include "vlog/bench/own_engine.h"

#include "engine/drivers/drivers.h"
#include "engine/root.h"
#include "env/real/real_env.h"

namespace vlog::cli::bench {

OwnEngine::OwnEngine(boost::asio::any_io_executor executor, const std::string& kind,
                     std::string folder)
    : env_(env::NewRealEnv(std::move(executor), "/nonexistent")),
      processes_(*env_, beside::PeerNamed(kind), std::move(folder)) {}

Task<Status> OwnEngine::Start() {
  Status started = co_await processes_.Start();
  VLOG_CO_RETURN_IF_ERROR(started);
  StatusOr<std::shared_ptr<engine::Engine>> engine =
      engine::Connect(*env_, url(), beside::kNoEngineConfig);
  VLOG_CO_RETURN_IF_ERROR(engine);
  StatusOr<EngineId> id = co_await engine::Initialize(engine->get(), env_.get());
  co_return id.status();
}

}  // namespace vlog::cli::bench
