#include "program.h"

#include <boost/asio/io_context.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

#include "async/task_group.h"
#include "base/user_text.h"
#include "crash_report.h"
#include "env/real/real_env.h"
#include "env/start_threads.h"
#include "stop_signals/stop_signals.h"

namespace vlog::kv_program {
namespace {

constexpr Duration kLook = std::chrono::seconds(1);
// Who has not stopped by itself after so long is ended; kill -9 would lose no more.
constexpr Duration kStopLimit = std::chrono::seconds(10);
constexpr Duration kUnwindLimit = std::chrono::milliseconds(500);

void Say(const std::string& what) {
  std::fprintf(stderr, "vlog-kv: %s\n", PrintableLines(what).c_str());
}

class Program {
 public:
  Program(boost::asio::io_context& loop, std::unique_ptr<blocking::StoreHome> home, std::string log,
          kv::ServerOptions options)
      : loop_(loop),
        env_(env::NewRealEnv(loop.get_executor(), ".")),
        home_(std::move(home)),
        log_(std::move(log)),
        options_(std::move(options)),
        changed_(env_->scheduler()),
        signals_(loop.get_executor(), [this] {
          stop_ = true;
          changed_.NotifyAll();
          LimitStop();  // The start can wait for the log as long as an outage lasts.
        }) {}

  ExitCode Run() {
    async::SpawnRoot(loop_.get_executor(), Main());
    while (!done_) loop_.run_one();
    env_->scheduler().Stop();
    loop_.run_for(kUnwindLimit);
    return exit_code_;
  }

 private:
  void LimitStop() {
    env_->scheduler().StartTimer(env_->scheduler().Now() + kStopLimit, [] {
      Say("graceful shutdown timed out; exiting");
      std::_Exit(kFailed);
    });
  }

  Task<void> Main() {
    Status served = co_await Serve();
    if (!served.ok() && !stop_) {
      Say(Message(served));
      exit_code_ = kFailed;
    }
    LimitStop();
    if (server_ != nullptr) co_await server_->Stop();
    Status closed = co_await home_->Close(Instant::Max());
    if (!closed.ok()) Say(Message(closed));
    ReportCrashesOf(nullptr);
    server_ = nullptr;
    home_ = nullptr;
    done_ = true;
  }

  Task<Status> Serve() {
    StatusOr<std::unique_ptr<kv::Server>> server =
        co_await kv::Server::Listen(*env_, std::move(options_));
    VLOG_CO_RETURN_IF_ERROR(server);
    server_ = *std::move(server);
    ReportCrashesOf(&server_->applying());
    StatusOr<virtuallog::LogStore*> store = co_await home_->Open(loop_.get_executor());
    VLOG_CO_RETURN_IF_ERROR(store);
    StatusOr<virtuallog::SharedLog*> log = co_await (*store)->OpenLog(log_, /*create=*/true);
    VLOG_CO_RETURN_IF_ERROR(log);
    Status loaded = co_await server_->Load(*log);
    VLOG_CO_RETURN_IF_ERROR(loaded);
    Say("ready on " + server_->address().ToString());
    while (!stop_) {
      Status health = server_->health();
      VLOG_CO_RETURN_IF_ERROR(health);
      Status waited = co_await changed_.Wait(env_->scheduler().Now() + kLook);
      if (absl::IsCancelled(waited)) co_return waited;
    }
    co_return absl::OkStatus();
  }

  boost::asio::io_context& loop_;
  std::unique_ptr<env::Env> env_;  // plain, whatever the log's connections are
  std::unique_ptr<blocking::StoreHome> home_;
  const std::string log_;
  kv::ServerOptions options_;
  async::Event changed_;
  tools::GracefulStop signals_;
  std::unique_ptr<kv::Server> server_;
  bool stop_ = false;
  bool done_ = false;
  ExitCode exit_code_ = kGood;
};

}  // namespace

ExitCode Run(std::unique_ptr<blocking::StoreHome> home, std::string log,
             kv::ServerOptions options) {
  std::signal(SIGHUP, SIG_IGN);
  boost::asio::io_context loop(1);
  std::optional<Program> program;
  const Status started = env::StartThreads(
      [&] { program.emplace(loop, std::move(home), std::move(log), std::move(options)); });
  if (!started.ok()) Say(Message(started));
  return started.ok() ? program->Run() : kFailed;
}

}  // namespace vlog::kv_program
