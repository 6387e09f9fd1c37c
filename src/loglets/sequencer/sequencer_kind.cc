#include "loglets/sequencer/sequencer_kind.h"

#include <algorithm>
#include <set>
#include <utility>

#include "loglets/on_nodes/census.h"
#include "loglets/sequencer/copy_poll.h"
#include "loglets/sequencer/placement_core.h"
#include "loglets/sequencer/sequencer_loglet.h"

namespace vlog::loglets {
namespace {

using on_nodes::CensusResult;
using sequencer::Copies;
using sequencer::Home;
using sequencer::HomeWanted;
using sequencer::LogletClient;
using sequencer::Params;
using sequencer::RehomeRun;
using sequencer::SequencerId;
using sequencer::SequencerLoglet;
using sequencer::Wanted;

class SequencerKind final : public LogletKind {
 public:
  SequencerKind(env::Env& env, rpc::Peers& peers, SequencerKindOptions options)
      : env_(env), peers_(peers), options_(std::move(options)) {}

  std::string name() const override { return kSequencerKind; }

  Task<StatusOr<std::string>> ProposeParams(ProposeRequest request) override {
    Status refused = RefuseOptions(kSequencerKind, request);
    VLOG_CO_RETURN_IF_ERROR(refused);
    Wanted wanted;
    wanted.wish = request.wish;
    wanted.policy = request.policy;
    wanted.previous = PreviousOf(request);
    std::vector<NodeId> candidates = co_await FindCandidates(wanted);
    for (NodeId node : candidates) {
      DiskId disk = peers_.DiskOf(node);
      if (disk != DiskId()) wanted.disks[node] = disk;
    }
    if (candidates.empty() && options_.in_service) {
      co_return absl::UnavailableError("nobody tells which nodes are in service");
    }
    if (candidates.empty()) {
      co_return absl::InvalidArgumentError("a sequencer loglet needs nodes to live on");
    }
    std::vector<NodeId> asked = candidates;
    NodeId wished = request.wish.sequencer;
    if (wished != NodeId() && !on_nodes::Contains(asked, wished)) asked.push_back(wished);
    on_nodes::Enough enough = [&wanted](const on_nodes::Census& nodes) {
      return IsEnough(wanted, nodes);
    };
    StatusOr<CensusResult> census = co_await AskNodes(std::move(asked), enough);
    VLOG_CO_RETURN_IF_ERROR(census);
    StatusOr<Copies> copies = ChooseCopies(wanted, candidates, census->nodes);
    if (absl::IsUnavailable(copies.status())) {
      co_return absl::UnavailableError(Message(copies.status()) + census->refusals);
    }
    VLOG_CO_RETURN_IF_ERROR(copies);
    std::vector<SequencerId> sequencers = SequencersOf(wanted, copies->replicas, census->nodes);
    Task<StatusOr<std::string>> chosen = ChooseSequencer(*std::move(copies), std::move(sequencers));
    co_return co_await std::move(chosen);
  }

  Needs NeedsOf(const std::string& params) const override {
    Needs needs;
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    if (!decoded.ok()) return needs;  // a later version's: its nodes watch over it
    const SequencerId& life = decoded->sequencer;
    needs.all_of.push_back({life.node, life.incarnation, life.disk});
    for (const Replica& replica : decoded->replicas) {
      needs.some_of.push_back({replica.node, Incarnation(), replica.disk});
    }
    needs.least = decoded->write_quorum;
    needs.to_seal = needs.some_of.size() + 1 - needs.least;
    return needs;
  }

  Task<std::vector<CopyWord>> AskCopies(LogletId id, std::string params, Offset offset) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    if (!decoded.ok()) co_return std::vector<CopyWord>();
    auto client = NewClient(std::move(id), *std::move(decoded));
    co_return co_await sequencer::PollCopies(std::move(client), offset);
  }

  Task<std::vector<Inventory>> Survey(LogletId id, std::string params,
                                      std::vector<NodeId> nodes) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    if (!decoded.ok()) co_return std::vector<Inventory>();
    auto client = NewClient(std::move(id), *std::move(decoded));
    co_return co_await sequencer::SurveyServers(std::move(client), std::move(nodes));
  }

  Task<Status> Prepare(LogletId id, std::string params) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    VLOG_CO_RETURN_IF_ERROR(decoded);
    auto client = NewClient(std::move(id), *decoded);
    using Completer = async::Completer<StatusOr<rpc::Reply>>;
    auto start = [client,
                  patience = peers_.round_trip().Handover(options_.prepare)](Completer completer) {
      client->AskSequencer(sequencer::kPrepareMethod, {}, std::string(), patience,
                           std::move(completer));
    };
    StatusOr<rpc::Reply> reply = co_await Completer::Await(env_.scheduler(), std::move(start));
    if (reply.ok()) co_return absl::OkStatus();
    std::string context = absl::StrCat("sequencer on node ", decoded->sequencer.node.value());
    Status why = Annotate(reply.status(), context);
    // Nothing was sealed or stored, whatever became of the call.
    bool other_life = absl::IsNotFound(why);  // it has started again since it was proposed
    if (absl::IsUnknown(why) || other_life) why = absl::UnavailableError(Message(why));
    co_return why;
  }

  Task<StatusOr<Rehomed>> Rehome(RehomeRequest request) override {
    StatusOr<Params> from = sequencer::DecodeParams(request.params);
    VLOG_CO_RETURN_IF_ERROR(from);
    HomeWanted wanted{*from, options_.nodes, request.policy.candidates, request.replace_silent,
                      request.resize};
    if (options_.in_service) {
      StatusOr<std::vector<NodeId>> told = co_await options_.in_service();
      VLOG_CO_RETURN_IF_ERROR(told);
      wanted.in_service = *std::move(told);
    }
    on_nodes::Enough all;
    StatusOr<CensusResult> census = co_await AskNodes(HomeCandidates(wanted), all);
    VLOG_CO_RETURN_IF_ERROR(census);
    StatusOr<Home> home = ChooseHome(wanted, census->nodes);
    VLOG_CO_RETURN_IF_ERROR(home);
    co_return co_await Move(std::move(request), *std::move(home));
  }

  Task<StatusOr<std::shared_ptr<Loglet>>> Open(LogletId id, std::string params,
                                               std::optional<Offset> known_tail) override {
    StatusOr<Params> decoded = sequencer::DecodeParams(params);
    VLOG_CO_RETURN_IF_ERROR(decoded);
    std::shared_ptr<LogletClient> client = NewClient(std::move(id), *decoded);
    if (!known_tail) co_await SequencerLoglet::WarmUp(client);
    std::shared_ptr<Loglet> loglet = std::make_shared<SequencerLoglet>(client, known_tail);
    co_return loglet;
  }

  Task<Status> Drop(std::string, SegmentIndex, SegmentIndex) override {
    co_return absl::OkStatus();
  }

 private:
  std::shared_ptr<LogletClient> NewClient(LogletId id, Params params) {
    return std::make_shared<LogletClient>(env_, peers_, std::move(id), std::move(params),
                                          options_.timing);
  }

  // Until all have answered, or a moment longer than until they are `enough`.
  Task<StatusOr<CensusResult>> AskNodes(std::vector<NodeId> nodes, on_nodes::Enough enough) {
    on_nodes::CensusRequest request;
    request.method = sequencer::kNodeMethod;
    request.nodes = std::move(nodes);
    request.patience = options_.census;
    request.enough = std::move(enough);
    request.stragglers = options_.stragglers;
    return on_nodes::TakeCensus(env_, peers_, std::move(request));
  }

  Task<StatusOr<Rehomed>> Move(RehomeRequest request, Home home) {
    Rehomed rehomed;
    rehomed.params = sequencer::EncodeParams(home.params);
    rehomed.least_copies = request.least_copies;
    rehomed.what = home.what;
    if (request.only_plan) co_return std::move(rehomed);
    auto client = NewClient(request.id, RehomeRun::Union(home));
    auto run = std::make_shared<RehomeRun>(
        client, home, request.end, options_.rehome.Stretched(peers_.round_trip()), request.give_up);
    StatusOr<sequencer::RehomeResult> result = co_await RehomeRun::Run(std::move(run));
    VLOG_CO_RETURN_IF_ERROR(result);
    rehomed.bytes = result->bytes;
    // Who left was replaced by one that holds all: no record has fewer copies than before.
    if (request.least_copies == 0) co_return std::move(rehomed);
    auto whole =
        static_cast<uint32_t>(std::count(result->holds.begin(), result->holds.end(), true));
    bool enough = whole >= home.params.write_quorum;
    rehomed.least_copies = enough ? 0 : std::max(request.least_copies, whole);
    co_return std::move(rehomed);
  }

  static std::optional<Params> PreviousOf(const ProposeRequest& request) {
    if (request.previous_kind != kSequencerKind) return std::nullopt;
    StatusOr<Params> params = sequencer::DecodeParams(request.previous_params);
    if (!params.ok()) return std::nullopt;
    return *params;
  }

  Task<std::vector<NodeId>> FindCandidates(Wanted wanted) const {
    std::vector<NodeId> spares = options_.nodes;
    if (spares.empty() && options_.in_service) spares = peers_.Nodes();
    // A fail-over of a log that lives everywhere needs nobody's word.
    bool at_home = wanted.HoldsAll(wanted.wish.nodes.empty() ? spares : wanted.wish.nodes);
    if (at_home) spares.clear();
    if (!spares.empty() && options_.in_service) {
      StatusOr<std::vector<NodeId>> told = co_await options_.in_service();
      spares = told.ok() ? *std::move(told) : std::vector<NodeId>();
    }
    co_return CandidatesOf(wanted, spares);
  }

  // The first that itself reaches a write quorum of the copies: that a client reaches it is not
  // enough (race 24). All are asked at once.
  Task<StatusOr<std::string>> ChooseSequencer(Copies copies, std::vector<SequencerId> sequencers) {
    using Answer = std::optional<Status>;
    auto answers = std::make_shared<std::vector<Answer>>(sequencers.size());
    auto heard = std::make_shared<async::Event>(env_.scheduler());
    Instant deadline = env_.scheduler().Now() + peers_.round_trip().Handover(options_.prepare);
    std::string refusals = sequencers.empty() ? "; nobody who may be the sequencer answers" : "";
    for (size_t i = 0; i < sequencers.size(); ++i) {
      StatusOr<Params> params =
          sequencer::MakeParams(copies.replicas, copies.write_quorum, sequencers[i]);
      VLOG_CO_RETURN_IF_ERROR(params);
      auto answered = [answers, heard, i](StatusOr<rpc::Reply> reply) {
        (*answers)[i] = reply.status();
        heard->NotifyAll();
      };
      rpc::Call call(sequencer::kReachMethod, sequencer::EncodeParams(*params), rpc::Payload(),
                     deadline);
      peers_.To(sequencers[i].node)->Start(std::move(call), std::move(answered));
    }
    for (size_t i = 0; i < sequencers.size(); ++i) {
      while (!(*answers)[i]) {
        Status waited = co_await heard->Wait();
        VLOG_CO_RETURN_IF_ERROR(waited);
      }
      const Status& reached = *(*answers)[i];
      if (reached.ok()) {
        StatusOr<Params> params =
            sequencer::MakeParams(std::move(copies.replicas), copies.write_quorum, sequencers[i]);
        VLOG_CO_RETURN_IF_ERROR(params);
        co_return sequencer::EncodeParams(*params);
      }
      absl::StrAppend(&refusals, "; node ", sequencers[i].node.value(), ": ", Message(reached));
    }
    co_return absl::UnavailableError("no node can be the sequencer" + refusals);
  }

  env::Env& env_;
  rpc::Peers& peers_;
  const SequencerKindOptions options_;
};

}  // namespace

std::unique_ptr<LogletKind> NewSequencerKind(env::Env& env, rpc::Peers& peers,
                                             SequencerKindOptions options) {
  return std::make_unique<SequencerKind>(env, peers, std::move(options));
}

}  // namespace vlog::loglets
