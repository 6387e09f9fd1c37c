#include "vlog/bench/one_run.h"

#include <algorithm>
#include <boost/asio/post.hpp>

#include "env/real/temp_directory.h"
#include "registry/lookup.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"
#include "sim/trace/messages.h"
#include "sim/trace/placement.h"
#include "stop_signals/stop_signals.h"
#include "vlog/bench/beside/run.h"
#include "vlog/bench/drawing.h"
#include "vlog/bench/own_engine.h"
#include "vlog/bench/rate_trial.h"
#include "vlog/bench/run.h"
#include "vlog/bench/run_files.h"
#include "vlog/bench/segment_facts.h"
#include "vlog/bench/verdict.h"
#include "vlog/chain_text.h"
#include "vlog/console/beside.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {
namespace {

std::vector<std::string> OwnKinds(const GlobalArguments& global) {
  std::vector<std::string> kinds = registry::Names();
  if (!global.engine.empty()) kinds.push_back(global.engine);
  return kinds;
}

// Without a plan, the log begins with its first kind.
Stage StageOf(const Arguments& arguments, bool own_nodes, std::vector<std::string> kinds) {
  std::stable_partition(kinds.begin(), kinds.end(), [](const std::string& kind) {
    return kind == registry::Types().front().name;
  });
  std::stable_partition(kinds.begin(), kinds.end(), engine::IsEngineKind);
  const bool on_engine = engine::IsEngineKind(kinds.front());
  return {arguments.setup.time,
          own_nodes,
          arguments.scenario.nodes,
          std::move(kinds),
          arguments.setup.seed,
          arguments.setup.writers + arguments.setup.readers,
          !arguments.scenario.zones.empty(),
          on_engine};
}

bool NeedsOwnLinks(const scenario::TimedEvent& timed) {
  if (std::holds_alternative<scenario::Throttle>(timed.event)) return true;
  const auto* slow = std::get_if<scenario::Slow>(&timed.event);
  return slow != nullptr && slow->who.role == scenario::Process::Role::kClient;
}

class OneRun {
 public:
  OneRun(Shell& shell, Arguments arguments, RunOutcome* outcome)
      : shell_(shell),
        arguments_(std::move(arguments)),
        on_own_nodes_(!shell.on_cluster()),
        outcome_(outcome) {
    result_.setup = arguments_.setup;
    result_.setup.own_connections |= std::ranges::any_of(arguments_.events, NeedsOwnLinks);
    result_.setup.own_nodes = on_own_nodes_;
    result_.setup.keeps_appends = !arguments_.messages.empty();
  }

  Task<int> Run() {
    Status done = co_await RunToTheEnd();
    if (!done.ok() && own_ != nullptr) {
      for (const auto& [node, why] : own_->processes().TakeExits())
        done = absl::UnavailableError(Message(done) + "; " + Message(why));
    }
    // The nodes are needed until their clients are closed.
    Status closed = co_await shell_.Close();
    own_.reset();
    engine_.reset();
    wires_.reset();
    if (done.ok()) done = closed;
    if (done.ok()) co_await LoadPeers();
    if (!done.ok()) co_return interrupted_ ? static_cast<int>(kInterrupted) : Fail(done);
    result_.left_out = arguments_.left_out;
    result_.not_checked = arguments_.not_checked;
    for (const scenario::Expectation& each : arguments_.expect)
      result_.expectations.push_back(Judge(each, result_));
    if (!arguments_.messages.empty()) outcome_->messages = DrawingOf(result_, std::move(frames_));
    co_return kDone;
  }

 private:
  Task<Status> RunToTheEnd() {
    // Where the nodes are our own, all that is wrong shows before one is started.
    StatusOr<std::vector<Action>> actions =
        absl::UnavailableError("the benchmark's events have not been planned yet");
    if (on_own_nodes_) {
      actions = Plan(OwnKinds(shell_.arguments()));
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
    Status ran = co_await RunOn(*cluster, *log, *std::move(actions));
    co_await DropLog(*cluster);
    co_return ran;
  }

  Task<Status> OpenClients(client::Cluster* cluster, Clients* clients) {
    const Setup& setup = result_.setup;
    // With TLS, each takes tens of milliseconds.
    if (setup.own_connections)
      Say(absl::StrCat("connecting ", setup.writers + setup.readers, " clients"));
    for (uint32_t number = 1; number <= setup.writers + setup.readers && !interrupted_; ++number) {
      StatusOr<client::Cluster*> own = cluster;
      if (setup.own_connections && wires_ != nullptr) wires_->NameClient(0, number);
      if (setup.own_connections) own = co_await shell_.OpenAnotherClient();
      if (!own.ok()) co_return Annotate(own.status(), absl::StrCat("connecting client ", number));
      if (setup.own_connections && wires_ != nullptr) {
        Status found = co_await (*own)->AwaitNodes();
        VLOG_CO_RETURN_IF_ERROR(found);
        wires_->NameClient((*own)->nodes().peers().identity().instance, number);
        wires_->NameClient(0, 0);
      }
      StatusOr<virtuallog::SharedLog*> log = co_await (*own)->OpenLog(log_);
      VLOG_CO_RETURN_IF_ERROR(log);
      if (number > setup.writers) {
        clients->readers.push_back(*log);
        continue;
      }
      auto outlet =
          co_await measure::OpenOutlet(setup.target, *log, &(*own)->factory(), setup.batch_bytes);
      VLOG_CO_RETURN_IF_ERROR(outlet);
      clients->writers.push_back(*std::move(outlet));
    }
    co_return interrupted_ ? absl::CancelledError("interrupted before the run began")
                           : absl::OkStatus();
  }

  Task<Status> RunOn(client::Cluster* cluster, virtuallog::SharedLog* log,
                     std::vector<Action> actions) {
    auto console = OpenBeside(arguments_.console, *cluster, log_, own_.get(),
                              [this](const console::Order& order) { return Strike(order); });
    VLOG_CO_RETURN_IF_ERROR(console);
    Clients clients;
    Status opened = co_await OpenClients(cluster, &clients);
    if (opened.ok()) opened = Announce(arguments_, shell_.arguments().cluster, log_, shell_.out());
    if (!opened.ok()) {
      for (const std::unique_ptr<measure::Outlet>& outlet : clients.writers)
        co_await outlet->Close();
    } else {
      Operator commands(cluster->env().scheduler(), shell_.arguments().cluster, log_,
                        on_own_nodes_ ? scratch_->path() : "");
      Means means{own_.get(), wires_.get(), &commands};
      means.cluster = cluster;
      means.allows_protocol_errors = arguments_.allow_protocol_errors;
      means.zone_of = [this](NodeId node) { return arguments_.scenario.ZoneOf(node); };
      BenchRun run(*log, std::move(clients), means, &result_);
      run_ = &run;
      result_.started = IsoTime(cluster->env().WallNow());
      co_await run.Run(std::move(actions));
      run_ = nullptr;
    }
    if (*console != nullptr) co_await (*console)->Close();
    if (!arguments_.messages.empty()) frames_ = wires_->TakeFrames();
    co_return opened;
  }

  Status Strike(const console::Order& order) {
    using What = console::Order::What;
    if (run_ == nullptr) return absl::FailedPreconditionError("the load has not begun yet");
    if (order.what == What::kKill) return run_->Strike(Director::Strike::kKill, order.node);
    return run_->Strike(
        order.what == What::kPause ? Director::Strike::kPause : Director::Strike::kRelease,
        order.node);
  }

  // Only where they are needed, because they add latency.
  void MakeWires(const std::vector<Action>& actions) {
    WiresOptions options{.delay = arguments_.scenario.delay,
                         .keep = !arguments_.messages.empty(),
                         .plan = arguments_.scenario};
    options.counts = std::ranges::any_of(arguments_.expect, [](const scenario::Expectation& each) {
      return std::holds_alternative<scenario::CostAtMost>(each);
    });
    const bool delays = options.delay.most > Duration(0) || options.plan.zone_delay ||
                        options.plan.link_bytes_per_second > 0;
    if (!delays && !options.keep && !options.counts && !NeedsWires(actions)) return;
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
    const Stage stage = StageOf(arguments_, on_own_nodes_, std::move(kinds));
    first_kind_ = stage.kinds.front();
    if (!arguments_.plan.empty()) {
      std::vector<size_t> kept;
      first_kind_ = Drawn(arguments_.scenario, stage.seed, stage.kinds, &kept).log.kind;
    }
    if (arguments_.calm) return std::vector<Action>();
    if (arguments_.events.empty()) return UsualActions(stage);
    StatusOr<std::vector<Action>> actions = PlanActions(arguments_.events, stage);
    VLOG_RETURN_IF_ERROR(actions);
    for (const Action& action : *actions) {
      if (!OutlastsRun(action, stage.time)) continue;
      Say("warning: the end of the run cuts '" + scenario::Print(action.event) + "' short; " +
          (arguments_.plan.empty() ? "raise --time" : "move 'end'") + " to measure all of it");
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
    options.nodes = arguments_.scenario.nodes;
    Duration rehome_after = arguments_.scenario.rehome_after;
    for (const scenario::TimedEvent& each : arguments_.events) {
      if (rehome_after == Duration(0) && std::holds_alternative<scenario::Admin>(each.event))
        rehome_after = scenario::kLifecycleRehomeAfter;
    }
    if (rehome_after > Duration(0))
      options.config =
          absl::StrFormat("[monitor]\nrehome_after = \"%.0fms\"\n", Millis(rehome_after));
    if (!arguments_.scenario.zones.empty())
      options.zone_of = [this](NodeId node) { return arguments_.scenario.ZoneOf(node); };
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
    result_.machine = env::ThisMachine();
    Setup& setup = result_.setup;
    constexpr size_t kToTheMinute = 16;
    setup.title = "vlog bench, " + IsoTime(now).substr(0, kToTheMinute) + "Z";
    setup.command = TypedText(shell_.arguments().words);
    setup.version = VLOG_VERSION;
    setup.nodes = static_cast<uint32_t>(cluster->members().nodes.size());
    log_ = absl::StrCat("bench-", now.unix_millis);
    client::NewLog made;
    made.kind = first_kind_;
    made.placement = trace::PlacementOf(arguments_.scenario.log.place);
    made.policy = trace::PolicyOf(arguments_.scenario.log.place, made.kind, {});
    StatusOr<virtuallog::SharedLog*> log = co_await cluster->CreateLog(log_, std::move(made));
    VLOG_CO_RETURN_IF_ERROR(log);
    const SegmentFacts first = FactsOf(**log, (*log)->known_chain()->last());
    setup.replicas = engine_ != nullptr ? beside::kServers : first.copies;
    setup.copies_before_ack = first.write_quorum;
    if (engine_ != nullptr) setup.copies_before_ack = beside::kServers / 2 + 1;
    co_return log;
  }

  // Its records are of no use any more, unless they tell what went wrong.
  Task<void> DropLog(client::Cluster* cluster) {
    if (on_own_nodes_) co_return;
    if (!result_.findings.clean() || !result_.read_back.ok()) {
      Say("the log '" + log_ + "' was kept so that you can inspect the problem");
      co_return;
    }
    virtuallog::DeleteOrder order;
    order.reason = "vlog bench is over";
    Status deleted = co_await cluster->DeleteLog(log_, std::move(order));
    if (!deleted.ok()) {
      Say("the log '" + log_ + "' could not be deleted: " + Message(deleted) + "; 'vlog delete " +
          log_ + "' deletes it");
    }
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
  RunOutcome* const outcome_;
  Result& result_ = outcome_->result;
  BenchRun* run_ = nullptr;          // while it goes on
  beside::PeerRun* peer_ = nullptr;  // the same
  bool& interrupted_ = outcome_->interrupted;
  std::shared_ptr<bool> here_ = std::make_shared<bool>(true);  // while this object lives
};

Task<int> RunInShell(Shell* shell, Arguments arguments, RunOutcome* outcome) {
  OneRun run(*shell, std::move(arguments), outcome);
  co_return co_await run.Run();
}

}  // namespace

Status CheckEvents(const GlobalArguments& global, const Arguments& arguments) {
  const std::vector<std::string> kinds = OwnKinds(global);
  Status known = CheckWords({.kinds = kinds}, arguments.scenario.log);
  return known.ok()
             ? PlanActions(arguments.events, StageOf(arguments, /*own_nodes=*/true, kinds)).status()
             : known;
}

int RunOnce(const GlobalArguments& global, const Arguments& arguments, RunOutcome* outcome) {
  Shell shell(global);
  return shell.Run(RunInShell(&shell, arguments, outcome));
}

}  // namespace vlog::cli::bench
