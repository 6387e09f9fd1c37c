#include "vlog/console/command.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "stop_signals/stop_signals.h"
#include "vlog/console/console.h"
#include "vlog/exit_code.h"

namespace vlog::cli {
namespace {

constexpr Duration kPeriod = std::chrono::milliseconds(250);

class ConsoleCommand {
 public:
  ConsoleCommand(Shell& shell, ConsoleArguments arguments)
      : shell_(shell), arguments_(std::move(arguments)) {}

  Task<int> Run() {
    StatusOr<client::Cluster*> cluster = co_await shell_.OpenNodes();
    if (!cluster.ok()) co_return Fail(cluster.status());
    Status found = co_await FindLog(*cluster);
    if (!found.ok()) co_return Fail(found);
    console::Options options;
    options.listen = arguments_.listen;
    options.allow = arguments_.allow;
    options.tell = [this](const std::string& line) {
      progress_.Clear();
      Say(line);
    };
    auto console = console::Console::Open(**cluster, shell_.arguments().log, std::move(options));
    if (!console.ok())
      co_return Fail(console.status(), "choose another address with --listen HOST:PORT");
    const std::string address = (*console)->address();
    shell_.Answer(address, JsonObject().Text("address", address));
    shell_.out().Flush();
    while (!stopped_) {
      Instant now = shell_.scheduler().Now();
      // Without a terminal nobody looks here.
      if (progress_.Due(now)) progress_.Show((*console)->Look().text());
      Status slept = co_await shell_.scheduler().Sleep(kPeriod);
      if (!slept.ok()) break;
    }
    progress_.Clear();
    co_await (*console)->Close();
    co_return kDone;
  }

 private:
  Task<Status> FindLog(client::Cluster* cluster) {
    StatusOr<std::vector<std::string>> logs = co_await cluster->Logs();
    VLOG_CO_RETURN_IF_ERROR(logs);
    const std::string& log = shell_.arguments().log;
    if (std::find(logs->begin(), logs->end(), log) != logs->end()) co_return absl::OkStatus();
    if (!shell_.arguments().log_named && logs->size() == 1) {
      shell_.UseLog(logs->front());
      co_return absl::OkStatus();
    }
    std::string there = logs->empty() ? "none yet" : absl::StrJoin(*logs, ", ");
    co_return absl::NotFoundError("there is no log '" + log + "'; there are: " + there +
                                  "; choose one with --log NAME");
  }

  Shell& shell_;
  const ConsoleArguments arguments_;
  Progress progress_;
  bool stopped_ = false;
  // What was ordered ends first; a second signal does not wait for it.
  tools::GracefulStop stop_{shell_.executor(), [this] { stopped_ = true; }};
};

Task<int> RunCommand(Shell& shell, ConsoleArguments arguments) {
  ConsoleCommand command(shell, std::move(arguments));
  co_return co_await command.Run();
}

}  // namespace

int RunConsole(Shell& shell, ConsoleArguments arguments) {
  return shell.Run(RunCommand(shell, std::move(arguments)));
}

}  // namespace vlog::cli
