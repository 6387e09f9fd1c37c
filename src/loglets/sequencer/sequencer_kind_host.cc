#include "loglets/sequencer/sequencer_kind_host.h"

#include <utility>

#include "loglets/sequencer/log_server_host.h"
#include "loglets/sequencer/sequencer_host.h"
#include "loglets/sequencer/sequencer_kind.h"

namespace vlog::loglets {
namespace {

using sequencer::LogServerHost;
using sequencer::SequencerHost;

class SequencerKindHost final : public KindHost {
 public:
  SequencerKindHost(HostContext context, sequencer::SequencerOptions options, Replicators protocols)
      : log_servers_(context),
        sequencers_(
            context, [this]() -> const DeadSegments& { return log_servers_.dead(); }, options, {},
            std::move(protocols)) {}

  Task<Status> Start() override {
    log_servers_.Start([this](on_nodes::NodeAnswer* answer) { sequencers_.TellStalls(answer); });
    sequencers_.Start(std::bind_front(&LogServerHost::StoreOwn, &log_servers_));
    co_return absl::OkStatus();
  }

  Task<void> Stop() override {
    // The sequencers' last batches still need the log server of this node.
    co_await sequencers_.Stop();
    co_await log_servers_.Stop();
  }

  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override {
    Status dropped = co_await log_servers_.Drop(log, from, to);
    VLOG_CO_RETURN_IF_ERROR(dropped);
    sequencers_.Forget(log, from, to);
    co_return absl::OkStatus();
  }

  Task<Status> Forget(LogletId id) override {
    sequencers_.Forget(id);
    return log_servers_.Forget(std::move(id));
  }

  Task<Status> Vacate(LogletId id, Task<Status> release) override {
    return log_servers_.Vacate(std::move(id), std::move(release));
  }

  std::vector<HostedLoglet> Loglets() const override { return LogletsOf(""); }
  std::vector<HostedLoglet> LogletsOf(const std::string& log) const override {
    std::vector<HostedLoglet> all = log_servers_.Loglets(log);
    for (HostedLoglet& hosted : sequencers_.Loglets(log)) {
      hosted.stored = false;
      all.push_back(std::move(hosted));
    }
    return all;
  }

 private:
  LogServerHost log_servers_;
  SequencerHost sequencers_;
};

class SequencerHostable final : public HostableKind {
 public:
  SequencerHostable(sequencer::SequencerOptions options, Replicators protocols)
      : options_(options), protocols_(std::move(protocols)) {}
  std::string name() const override { return kSequencerKind; }
  std::vector<std::string> names() const override {
    std::vector<std::string> all = {kSequencerKind, kLedgerKind, kIsrKind, kStripedKind};
    for (const auto& [protocol, make] : protocols_) all.push_back(protocol);
    return all;
  }
  std::unique_ptr<storage::StreamState> NewStreamState(const std::string& kind) const override {
    if (IsTombstoneKind(kind, sequencer::kTombstones)) return std::make_unique<TombstoneState>();
    return sequencer::NewSequencerStreamState(kind);
  }
  std::unique_ptr<KindHost> Host(HostContext context) override {
    return std::make_unique<SequencerKindHost>(context, options_, protocols_);
  }

  std::vector<Remains> Salvage(const storage::StreamTable& streams,
                               const LogletId& id) const override {
    std::vector<Remains> all;
    const storage::Stream* main = streams.Find(sequencer::LogServerStreamKey(id));
    if (main != nullptr) {
      const auto* state = static_cast<const sequencer::LogServerState*>(main->state.get());
      all.push_back(sequencer::RemainsOf(main->id, state));
    }
    on_nodes::AddPatchRemains(streams, id, &all);
    return all;
  }

  std::optional<LogletId> LogletOf(const storage::Stream& stream) const override {
    if (stream.kind != sequencer::kLogServerStreamKind) return on_nodes::LogletOfPatch(stream);
    return sequencer::ParseLogServerStreamKey(stream.key);
  }

 private:
  const sequencer::SequencerOptions options_;
  const Replicators protocols_;
};

}  // namespace

std::unique_ptr<HostableKind> NewSequencerHostable(sequencer::SequencerOptions options,
                                                   Replicators protocols) {
  return std::make_unique<SequencerHostable>(options, std::move(protocols));
}

}  // namespace vlog::loglets
