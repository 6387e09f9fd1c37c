// A swap tells what each of its steps took: on a metastore and a kind that take known times.
#include <catch2/catch.hpp>

#include "env/sim/sim_env.h"
#include "memory/memory_loglet.h"
#include "memory/memory_metastore.h"
#include "sim/world/run_task.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog::reconfigure_times_test {
namespace {

using std::chrono::milliseconds;

constexpr Duration kWrite = milliseconds(3);
constexpr Duration kPrepare = milliseconds(5);

class SlowMetastore final : public metastore::Metastore {
 public:
  explicit SlowMetastore(async::Scheduler& scheduler) : scheduler_(scheduler), inner_(scheduler) {}

  Task<StatusOr<metastore::Versioned>> Read(std::string log) override {
    return inner_.Read(std::move(log));
  }
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override {
    Status slept = co_await scheduler_.Sleep(kWrite);
    VLOG_CO_RETURN_IF_ERROR(slept);
    co_return co_await inner_.Write(std::move(log), std::move(value), expected);
  }
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override {
    return inner_.AwaitChange(std::move(log), known, deadline);
  }
  Task<StatusOr<std::vector<std::string>>> List() override { return inner_.List(); }

 private:
  async::Scheduler& scheduler_;
  metastore::MemoryMetastore inner_;
};

class SlowKind final : public loglets::LogletKind {
 public:
  explicit SlowKind(env::Env& env) : env_(env), inner_(loglets::NewMemoryKind(env)) {}

  std::string name() const override { return inner_->name(); }
  Task<StatusOr<std::string>> ProposeParams(loglets::ProposeRequest request) override {
    return inner_->ProposeParams(std::move(request));
  }
  Task<Status> Prepare(LogletId id, std::string params) override {
    Status slept = co_await env_.scheduler().Sleep(kPrepare);
    VLOG_CO_RETURN_IF_ERROR(slept);
    co_return co_await inner_->Prepare(std::move(id), std::move(params));
  }
  Task<StatusOr<std::shared_ptr<loglets::Loglet>>> Open(LogletId id, std::string params,
                                                        std::optional<Offset> tail) override {
    return inner_->Open(std::move(id), std::move(params), tail);
  }
  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override {
    return inner_->Drop(std::move(log), from, to);
  }

 private:
  env::Env& env_;
  std::unique_ptr<loglets::LogletKind> inner_;
};

Task<Status> Close(Appender* appender, SharedLog* log) {
  co_await appender->Close();
  co_await log->Close();
  co_return absl::OkStatus();
}

TEST_CASE("Reconfigure: it tells when it had planned, prepared, sealed and written the chain") {
  env::SimWorld world{1};
  env::SimDiskImage image{world};
  env::SimEnv env{world, image, "p"};
  SlowMetastore metastore{env.scheduler()};
  loglets::LogletFactory factory;
  factory.Register(std::make_unique<SlowKind>(env));
  OpenOptions options;
  options.create_with_kind = loglets::kMemoryKind;
  auto opened =
      testing::RunTask(world, env, SharedLog::Open(env, metastore, factory, "log", options));
  REQUIRE(opened->ok());
  SharedLog& log = ***opened;
  std::unique_ptr<Appender> appender = log.NewAppender();
  REQUIRE(testing::RunTask(world, env, appender->Append("a record"))->ok());

  ReconfigureTimes times;
  ReconfigureRequest request;
  request.times = &times;
  Instant begin = env.scheduler().Now();
  REQUIRE(testing::RunTask(world, env, log.Reconfigure(request))->ok());
  CHECK(times.began == begin);
  CHECK(times.planned - times.began == kWrite);
  CHECK(times.prepared - times.planned == kPrepare);
  CHECK(times.sealed - times.prepared < milliseconds(1));
  CHECK(times.written - times.sealed == kWrite);
  REQUIRE(testing::RunTask(world, env, Close(appender.get(), &log))->ok());
}

}  // namespace
}  // namespace vlog::virtuallog::reconfigure_times_test
