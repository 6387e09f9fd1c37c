#include "vlog/bench/command.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <filesystem>
#include <random>

#include "env/real/temp_directory.h"
#include "env/real/text_file.h"
#include "sim/scenario/parse.h"
#include "sim/trace/messages.h"
#include "sim/trace/placement.h"
#include "stop_signals/stop_signals.h"
#include "vlog/bench/beside/floor_server.h"
#include "vlog/bench/beside/run.h"
#include "vlog/bench/drawing.h"
#include "vlog/bench/judge.h"
#include "vlog/bench/machine.h"
#include "vlog/bench/own_engine.h"
#include "vlog/bench/plan_file.h"
#include "vlog/bench/rate_trial.h"
#include "vlog/bench/result_json.h"
#include "vlog/bench/result_text.h"
#include "vlog/bench/run.h"
#include "vlog/bench/run_files.h"
#include "vlog/bench/segment_facts.h"
#include "vlog/chain_text.h"
#include "vlog/console/beside.h"
#include "vlog/exit_code.h"
#include "vlog/report/whole_file.h"

namespace vlog::cli::bench {
namespace {

class BenchCommand {
 public:
  BenchCommand(Shell& shell, Arguments arguments)
      : shell_(shell), arguments_(std::move(arguments)), on_own_nodes_(!shell.on_cluster()) {
    result_.setup = arguments_.setup;
    result_.setup.keeps_appends = !arguments_.messages.empty();
  }

  Task<int> Run() {
    Status done = co_await RunToTheEnd();
    // The nodes are needed until their clients are closed.
    Status closed = co_await shell_.Close();
    own_.reset();
    engine_.reset();
    wires_.reset();
    if (done.ok()) done = closed;
    if (done.ok()) co_await LoadPeers();
    if (!done.ok()) co_return interrupted_ ? static_cast<int>(kInterrupted) : Fail(done);
    int code = Tell();
    if (interrupted_ && code != kDamage) code = kInterrupted;
    co_return code;
  }

 private:
  Task<Status> RunToTheEnd() {
    // Where the nodes are our own, all that is wrong shows before one is started.
    StatusOr<std::vector<Action>> actions =
        absl::UnavailableError("the benchmark's events have not been planned yet");
    if (on_own_nodes_) {
      std::vector<std::string> kinds(kNodeKinds.begin(), kNodeKinds.end());
      if (!shell_.arguments().engine.empty()) kinds.push_back(shell_.arguments().engine);
      actions = Plan(std::move(kinds));
      VLOG_CO_RETURN_IF_ERROR(actions);
      MakeWires(*actions);
    }
    StatusOr<client::Cluster*> cluster = co_await OpenNodes();
    VLOG_CO_RETURN_IF_ERROR(cluster);
    if (!on_own_nodes_) {
      (void)co_await (*cluster)->AwaitNodes();  // an engine may have none
      actions = Plan((*cluster)->factory().names());
      VLOG_CO_RETURN_IF_ERROR(actions);
    }
    Status rated = co_await ChooseRate(*cluster);
    VLOG_CO_RETURN_IF_ERROR(rated);
    StatusOr<virtuallog::SharedLog*> log = co_await MakeLog(*cluster);
    VLOG_CO_RETURN_IF_ERROR(log);
    if (interrupted_) {
      co_await DropLog(*cluster);
      co_return absl::CancelledError("interrupted before the run began");
    }
    auto console = OpenBeside(arguments_.console, **cluster, log_, own_.get());
    VLOG_CO_RETURN_IF_ERROR(console);
    {
      std::unique_ptr<Swapper> swapper = MakeSwapper(*cluster, *actions);
      Means means{own_.get(), wires_.get(), swapper.get()};
      BenchRun run(**log, means, &result_);
      run_ = &run;
      co_await run.Run(*std::move(actions));
      run_ = nullptr;
    }
    if (*console != nullptr) co_await (*console)->Close();
    if (!arguments_.messages.empty()) frames_ = wires_->TakeFrames();
    co_return co_await DropLog(*cluster);
  }

  // Where an event, or the drawing of all messages, needs them.
  void MakeWires(const std::vector<Action>& actions) {
    bool plays = !arguments_.plan.empty() || !arguments_.messages.empty();
    if (!plays && !NeedsWires(actions)) return;
    WiresOptions options;
    options.delay = arguments_.delay;
    options.keep = !arguments_.messages.empty();
    std::vector<scenario::WhenReaches> awaited;
    for (const Action& action : actions) {
      if (action.when) awaited.push_back(*action.when);
    }
    if (!awaited.empty()) {
      options.arrived = [this, awaited, executor = shell_.executor(),
                         here = std::weak_ptr<bool>(here_)](const trace::SeenFrame& frame) {
        if (frame.fixed.type != rpc::FrameType::kRequest) return;
        for (const scenario::WhenReaches& message : awaited) {
          if (frame.to != Wires::HostOf(message.node)) continue;
          trace::MessageName name = trace::NameOf(frame.fixed.method, frame.header, {});
          if (name.word != message.message) continue;
          boost::asio::post(executor, [this, here, message] {
            if (!here.expired() && run_ != nullptr) run_->Reached(message);
          });
        }
      };
    }
    wires_ = std::make_unique<Wires>(std::move(options));
  }

  std::unique_ptr<Swapper> MakeSwapper(client::Cluster* cluster,
                                       const std::vector<Action>& actions) {
    if (!KillsOperators(actions)) return nullptr;
    return std::make_unique<Swapper>(cluster->env().scheduler(), shell_.arguments().cluster, log_,
                                     scratch_->path() + "/operators.log");
  }

  void Interrupt() {
    interrupted_ = true;
    if (run_ != nullptr) run_->Stop();
    if (peer_ != nullptr) peer_->Stop();
    if (engine_ != nullptr) engine_->Stop();
  }

  // One after the other, and when the own nodes have ended: each has the machine for itself.
  Task<void> LoadPeers() {
    for (const std::string& name : arguments_.beside) {
      if (interrupted_) co_return;
      beside::PeerRun run(shell_.executor(), beside::PeerNamed(name), result_.setup,
                          scratch_->path() + "/" + name);
      peer_ = &run;
      PeerResult result = co_await run.Run();
      peer_ = nullptr;
      if (!interrupted_) result_.beside.push_back(std::move(result));
    }
  }

  StatusOr<std::vector<Action>> Plan(std::vector<std::string> kinds) {
    Stage stage;
    stage.time = arguments_.setup.time;
    stage.own_nodes = on_own_nodes_;
    stage.nodes = arguments_.nodes;
    stage.draw = [] {
      static std::mt19937_64 random{std::random_device()()};
      return std::uniform_real_distribution<double>()(random);
    };
    // The log begins with the first one.
    std::stable_partition(kinds.begin(), kinds.end(),
                          [](const std::string& kind) { return kind == kNodeKinds[0]; });
    std::stable_partition(kinds.begin(), kinds.end(), engine::IsEngineKind);
    first_kind_ = kinds.front();
    stage.kinds = std::move(kinds);
    if (arguments_.calm) return std::vector<Action>();
    if (arguments_.events.empty()) return UsualActions(stage);
    StatusOr<std::vector<Action>> actions = PlanActions(arguments_.events, stage);
    VLOG_RETURN_IF_ERROR(actions);
    for (const Action& action : *actions) {
      if (!OutlastsRun(action, stage.time)) continue;
      Say("warning: the end of the run cuts '" + scenario::Print(action.event) +
          "' short; raise --time to measure all of it");
    }
    return actions;
  }

  Task<StatusOr<client::Cluster*>> OpenNodes() {
    if (!on_own_nodes_) co_return co_await shell_.OpenCluster();
    auto made = env::TempDirectory::Make("", "vlog-bench");
    VLOG_CO_RETURN_IF_ERROR(made);
    scratch_ = *std::move(made);
    result_.setup.in_memory = env::IsInMemory(scratch_->path());
    if (const std::string& kind = shell_.arguments().engine; !kind.empty()) {
      engine_ = std::make_unique<OwnEngine>(shell_.executor(), kind, scratch_->path() + "/engine");
      Status started = co_await engine_->Start();
      VLOG_CO_RETURN_IF_ERROR(started);
      shell_.UseEngine(engine_->url(), beside::kNoEngineConfig);
    }
    local_cluster::LocalClusterOptions options;
    options.directory = scratch_->path();
    options.nodes = arguments_.nodes;
    if (wires_ != nullptr) {
      options.reached_at = [this](NodeId node, env::Address real) {
        return wires_->Lead(node, std::move(real));
      };
    }
    auto own = co_await shell_.StartOwnNodes(std::move(options));
    VLOG_CO_RETURN_IF_ERROR(own);
    own_ = *std::move(own);
    co_return &own_->cluster();
  }

  Task<Status> ChooseRate(client::Cluster* cluster) {
    Setup& setup = result_.setup;
    bool open = !arguments_.rate_given && arguments_.plan.empty() && setup.rate > 0;
    // With seven processes on one machine, a trial would mostly measure their scheduling.
    if (open && !shell_.arguments().engine.empty()) setup.rate = kEngineRate;
    if (!open || engine_ != nullptr || !on_own_nodes_ || wires_ != nullptr ||
        setup.time < kLeastTimeForTrials) {
      co_return absl::OkStatus();
    }
    constexpr char kTrialLog[] = "bench-trial";
    StatusOr<virtuallog::SharedLog*> log = co_await cluster->CreateLog(kTrialLog, client::NewLog());
    VLOG_CO_RETURN_IF_ERROR(log);
    std::function<bool()> stopped = [this] { return interrupted_; };
    setup.rate = co_await FindRate(*log, setup, std::move(stopped));
    virtuallog::DeleteOrder order;
    order.reason = "vlog bench has found its rate";
    co_return co_await cluster->DeleteLog(kTrialLog, std::move(order));
  }

  // A new one, so that nobody else's records are in it.
  Task<StatusOr<virtuallog::SharedLog*>> MakeLog(client::Cluster* cluster) {
    WallTime now = cluster->env().WallNow();
    result_.machine = ThisMachine();
    Setup& setup = result_.setup;
    constexpr size_t kToTheMinute = 16;
    setup.title = "vlog bench, " + IsoTime(now).substr(0, kToTheMinute) + "Z";
    setup.command = TypedText(shell_.arguments().words);
    setup.version = VLOG_VERSION;
    setup.nodes = static_cast<uint32_t>(cluster->members().nodes.size());
    log_ = absl::StrCat("bench-", now.unix_millis);
    client::NewLog made;
    made.kind =
        arguments_.plan.empty() || arguments_.log.kind.empty() ? first_kind_ : arguments_.log.kind;
    made.placement = trace::PlacementOf(arguments_.log.place);
    made.policy = trace::PolicyOf(arguments_.log.place, made.kind, {});
    StatusOr<virtuallog::SharedLog*> log = co_await cluster->CreateLog(log_, std::move(made));
    VLOG_CO_RETURN_IF_ERROR(log);
    setup.copies_before_ack = FactsOf((*log)->known_chain()->last()).write_quorum;
    if (engine_ != nullptr) setup.copies_before_ack = beside::kServers / 2 + 1;
    co_return log;
  }

  // Its records are of no use any more, unless they tell what went wrong.
  Task<Status> DropLog(client::Cluster* cluster) {
    if (on_own_nodes_) co_return absl::OkStatus();
    if (!result_.findings.clean() || !result_.read_back.ok()) {
      Say("the log '" + log_ + "' was kept so that you can inspect the problem");
      co_return absl::OkStatus();
    }
    virtuallog::DeleteOrder order;
    order.reason = "vlog bench is over";
    Status deleted = co_await cluster->DeleteLog(log_, std::move(order));
    if (!deleted.ok()) {
      Say("the log '" + log_ + "' could not be deleted: " + Message(deleted) + "; 'vlog delete " +
          log_ + "' deletes it");
    }
    co_return absl::OkStatus();
  }

  // Prints and writes the results; returns the exit code.
  int Tell() {
    result_.left_out = arguments_.left_out;
    std::vector<Judgement>& judgements = result_.expectations;
    for (const scenario::Expectation& expectation : arguments_.expect) {
      judgements.push_back(Judge(expectation, result_));
    }
    std::string json;
    bool files = !arguments_.json.empty() || !arguments_.report.empty();
    if (files) json = ResultJson(result_);
    if (arguments_.json == "-") {
      shell_.out().Line(json);
      for (const Judgement& judgement : judgements) {
        if (!judgement.met) Say(judgement.text);
      }
    } else {
      shell_.out().Write(ResultText(result_));
    }
    shell_.out().Flush();
    std::string messages;
    if (!arguments_.messages.empty()) messages = DrawingOf(result_, std::move(frames_));
    Status written = WriteRunFiles(arguments_, json, messages);
    ExitCode code = ExitCodeOf(result_, judgements);
    if (written.ok()) return code;
    // Whatever else went wrong: damage is what has to be heard of.
    ExitCode failed = Fail(written);
    return code == kDamage ? code : failed;
  }

  Shell& shell_;
  // Before all that has to be cleaned up, so that it outlives it: an interrupt leaves no nodes,
  // folder or log behind, whenever it comes. A second one ends the process.
  tools::GracefulStop stop_{shell_.executor(), [this] { Interrupt(); }};
  const Arguments arguments_;
  const bool on_own_nodes_;
  std::unique_ptr<env::TempDirectory> scratch_;
  std::unique_ptr<Wires> wires_;  // null: the processes speak to each other as usual
  std::unique_ptr<OwnEngine> engine_;
  std::unique_ptr<OwnNodes> own_;
  std::string first_kind_;
  trace::SeenFrames frames_;
  std::string log_;  // its name
  Result result_;
  BenchRun* run_ = nullptr;          // while it goes on
  beside::PeerRun* peer_ = nullptr;  // the same
  bool interrupted_ = false;
  std::shared_ptr<bool> here_ = std::make_shared<bool>(true);  // while this object lives
};

Task<int> RunCommand(Shell& shell, Arguments arguments) {
  BenchCommand command(shell, std::move(arguments));
  co_return co_await command.Run();
}

// Whoever waits for a run learns at its start that a figure will be missing.
Status CheckPeers(const GlobalArguments& global, const Arguments& arguments) {
  if (!arguments.beside.empty() && !global.cluster.empty()) {
    return absl::InvalidArgumentError(
        "--beside starts servers on this machine, and compares them with three nodes here: leave "
        "out --cluster");
  }
  for (const std::string& name : arguments.beside) {
    StatusOr<std::string> program = beside::FindProgram(beside::PeerNamed(name));
    if (!program.ok()) Say("left out: " + Message(program.status()));
  }
  return absl::OkStatus();
}

Status ReadPlan(const GlobalArguments& global, Arguments* arguments) {
  bool own = global.cluster.empty();
  if (!own && (!arguments->plan.empty() || !arguments->messages.empty())) {
    return absl::InvalidArgumentError(
        "--plan and --messages need nodes that the bench starts itself: leave out --cluster");
  }
  if (arguments->plan.empty()) return absl::OkStatus();
  StatusOr<std::string> text = env::ReadUserFile(arguments->plan, scenario::kMostFileMib);
  VLOG_RETURN_IF_ERROR(text);
  Status taken = TakePlan(*text, arguments->plan, arguments);
  VLOG_RETURN_IF_ERROR(taken);
  for (const std::string& line : arguments->left_out) {
    Say("left out (simulator only): " + line);
  }
  return absl::OkStatus();
}

Status CheckWhere(const GlobalArguments& arguments) {
  if (!arguments.directory.empty()) {
    return absl::InvalidArgumentError(
        "'vlog bench' needs a cluster: use --cluster HOST:PORT, or omit --dir to start three local "
        "nodes");
  }
  if (!arguments.log_named) return absl::OkStatus();
  return absl::InvalidArgumentError("'vlog bench' creates its own log: leave out --log");
}

}  // namespace
}  // namespace vlog::cli::bench

namespace vlog::cli {

int RunBench(Shell& shell, bench::Arguments arguments) {
  if (!arguments.floor.empty()) return Fail(bench::beside::ServeFloor(arguments.floor));
  if (shell.arguments().words == std::vector<std::string>{"bench"}) {
    arguments.report = bench::kUsualReport;
    Status writable = bench::CheckRunFiles(arguments);
    if (!writable.ok()) {
      Say("no HTML report will be written: " + Message(writable));
      arguments.report.clear();
    }
  }
  // A fresh read is what an engine makes slowest.
  if (!shell.arguments().engine.empty() && arguments.setup.tails == 0 && !arguments.calm) {
    arguments.setup.tails = bench::kEngineTails;
  }
  Status good = bench::CheckWhere(shell.arguments());
  if (good.ok()) good = bench::ReadPlan(shell.arguments(), &arguments);
  if (good.ok()) good = bench::Check(arguments);
  if (good.ok()) good = bench::CheckPeers(shell.arguments(), arguments);
  if (good.ok()) good = bench::CheckRunFiles(arguments);
  if (!good.ok()) return Fail(good);
  return shell.Run(bench::RunCommand(shell, std::move(arguments)));
}

}  // namespace vlog::cli
