#include "loglets/ledger/ledger_kind.h"

#include <algorithm>
#include <deque>
#include <map>

#include "loglets/ledger/owner.h"
#include "loglets/sequencer/reach.h"
#include "loglets/sequencer/sequencer_loglet.h"
#include "loglets/sequencer/server_kind.h"

namespace vlog::loglets {
namespace {

using sequencer::LogletClient;
using sequencer::Params;

// Claims whose segments were never opened are forgotten beyond this number.
constexpr size_t kMostOpenClaims = 4096;
// Each owned ledger costs about 75 requests a second. Nodes order the others of this process.
constexpr size_t kMostOwned = 32;
constexpr Duration kClaimTime = std::chrono::seconds(10);

// An owned segment. Without `owner`, another process has it.
class OwnedLedger final : public sequencer::SequencerLoglet {
 public:
  OwnedLedger(const std::shared_ptr<LogletClient>& client, std::optional<Offset> end,
              std::shared_ptr<ledger::Owner> owner)
      : SequencerLoglet(client, end),
        owner_(std::move(owner)),
        refusals_(std::make_shared<on_nodes::AppendOutbox>(client->env.scheduler())) {
    client->own_sequencer = [weak = std::weak_ptr(owner_)](std::vector<Batch> batches,
                                                           rpc::CallDone done) {
      // Only a retry outlives the loglet, and nobody waits for it.
      if (auto alive = weak.lock()) alive->Append(std::move(batches), std::move(done));
    };
  }

  void Append(Batch batch, AppendDone done) override {
    if (owner_ != nullptr) return SequencerLoglet::Append(std::move(batch), std::move(done));
    // A writer that was fenced by a take-over learns that without ending the new owner's segment.
    bool conflict = batch.expected && *batch.expected < TailHint();
    refusals_->Add(std::move(batch), std::move(done)).result =
        conflict ? OffsetTaken() : absl::FailedPreconditionError("another process owns the ledger");
    refusals_->DeliverSoon();
  }

  Task<StatusOr<Sealed>> Seal(std::string proposal) override {
    std::shared_ptr<ledger::Owner> owner = owner_;
    StatusOr<Sealed> sealed = co_await SequencerLoglet::Seal(std::move(proposal));
    if (sealed.ok() && owner != nullptr) owner->End();
    co_return sealed;
  }

 private:
  const std::shared_ptr<ledger::Owner> owner_;
  const std::shared_ptr<on_nodes::AppendOutbox> refusals_;
};

// What the log servers say of an owner.
struct Hearing {
  explicit Hearing(async::Scheduler& scheduler) : answered(scheduler) {}
  async::Event answered;
  std::vector<Duration> silences;
};

class LedgerKind final : public sequencer::ServerKind {
 public:
  LedgerKind(env::Env& env, rpc::Peers& peers, SequencerKindOptions options)
      : ServerKind(kLedgerKind, env, peers, std::move(options)) {}

  bool ownable() const override { return true; }

  // 0 if this process has too many.
  uint64_t NewClaim() override {
    const Instant now = env().scheduler().Now();
    std::erase_if(claiming_, [now](const auto& each) { return now - each.second > kClaimTime; });
    const auto owned = std::ranges::count_if(owners_, [](const auto& each) {
      return !each.second.expired() && !each.second.lock()->ended();
    });
    if (static_cast<size_t>(owned) + claiming_.size() >= kMostOwned) return 0;
    if (unused_.size() == kMostOpenClaims) unused_.pop_front();
    claiming_[unused_.emplace_back(env().RandomId())] = now;
    return unused_.back();
  }

  Task<Status> Prepare(LogletId id, std::string params) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    if (!decoded.ok() || !decoded->owned()) {
      co_return co_await ServerKind::Prepare(std::move(id), std::move(params));
    }
    co_return co_await sequencer::AwaitWelcome(env(), peers(), std::move(id), *std::move(decoded));
  }

  Task<Duration> OwnerSilence(LogletId id, std::string params) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    if (!decoded.ok()) co_return Duration(0);
    std::shared_ptr<LogletClient> client = NewClient(std::move(id), *decoded);
    auto hearing = std::make_shared<Hearing>(env().scheduler());
    for (size_t server = 0; server < decoded->replica_count(); ++server) {
      sequencer::TimedTailRequest request;
      request.tail.disk = decoded->replicas[server].disk;
      auto note = [hearing](const StatusOr<sequencer::ServerAnswer>& answer) {
        bool heard = answer.ok() && answer->silence && !answer->word.sealed;
        // A server that does not answer is no witness against the owner.
        Duration unheard = answer.ok() ? Duration::max() : Duration(0);
        hearing->silences.push_back(heard ? *answer->silence : unheard);
        hearing->answered.NotifyAll();
      };
      client->Ask(server, sequencer::kTailMethod, request, client->timing().answer,
                  std::move(note));
    }
    while (hearing->silences.size() < decoded->replica_count()) {
      Status waited = co_await hearing->answered.Wait();
      if (!waited.ok()) co_return Duration(0);
    }
    std::ranges::sort(hearing->silences);
    co_return hearing->silences[decoded->write_quorum - 1];
  }

 private:
  Task<StatusOr<Params>> ChooseParams(ProposeRequest request, Roll roll) override {
    if (request.claim == 0) co_return co_await ServerKind::ChooseParams(request, std::move(roll));
    auto copies = sequencer::ChooseCopies(roll.wanted, roll.candidates, roll.census.nodes);
    VLOG_CO_RETURN_IF_ERROR(copies);
    StatusOr<Params> params = sequencer::MakeParams(copies->replicas, copies->write_quorum,
                                                    sequencer::OwnerId(request.claim));
    if (params.ok()) params->owner = request.owner.empty() ? "a client" : request.owner;
    co_return std::move(params);
  }

  std::shared_ptr<Loglet> NewLoglet(std::shared_ptr<LogletClient> client,
                                    std::optional<Offset> end) override {
    if (!client->params.owned()) return ServerKind::NewLoglet(std::move(client), end);
    return std::make_shared<OwnedLedger>(client, end, end ? nullptr : FindOwner(*client));
  }

  // A token is used up by one sequencer, which all handles of the process share (race 33).
  std::shared_ptr<ledger::Owner> FindOwner(const LogletClient& client) {
    uint64_t token = client.params.sequencer.disk.value();
    if (std::erase(unused_, token) == 0) {
      auto known = owners_.find(client.id);
      return known == owners_.end() ? nullptr : known->second.lock();
    }
    std::erase_if(owners_, [](const auto& entry) { return entry.second.expired(); });
    std::shared_ptr<ledger::Owner> owner =
        ledger::Owner::Start(env(), peers(), client.id, client.params);
    owners_[client.id] = owner;
    claiming_.erase(token);
    return owner;
  }

  std::deque<uint64_t> unused_;           // tokens, oldest first
  std::map<uint64_t, Instant> claiming_;  // the recent ones
  std::map<LogletId, std::weak_ptr<ledger::Owner>> owners_;
};

}  // namespace

std::unique_ptr<LogletKind> NewLedgerKind(env::Env& env, rpc::Peers& peers,
                                          SequencerKindOptions options) {
  return std::make_unique<LedgerKind>(env, peers, std::move(options));
}

}  // namespace vlog::loglets
