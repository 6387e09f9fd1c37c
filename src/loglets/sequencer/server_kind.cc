#include "loglets/sequencer/server_kind.h"

#include <absl/strings/str_cat.h>
#include <algorithm>

#include "loglets/sequencer/copy_poll.h"
#include "loglets/sequencer/sequencer_loglet.h"
#include "loglets/sequencer/server_filler.h"
#include "rpc/standing.h"

namespace vlog::loglets::sequencer {

using on_nodes::CensusResult;

Needs NeedsOfParams(const Params& params) {
  Needs needs;
  const SequencerId& life = params.sequencer;
  if (!params.owned()) needs.all_of.push_back({life.node, life.incarnation, life.disk});
  for (const Replica& replica : params.replicas) {
    needs.some_of.push_back({replica.node, Incarnation(), replica.disk});
  }
  needs.least = params.write_quorum;
  needs.to_seal = params.seal_quorum();
  needs.min_in_sync = params.min_in_sync;
  needs.owner = params.owner;
  return needs;
}

Needs ServerKind::NeedsOf(const std::string& params) const {
  StatusOr<Params> decoded = DecodeParams(params);
  // Those of a later version are watched over by its nodes.
  return decoded.ok() ? NeedsOfParams(*decoded) : Needs();
}

Task<StatusOr<std::string>> ServerKind::ProposeParams(ProposeRequest request) {
  Status refused = RefuseOptions(name_, request);
  VLOG_CO_RETURN_IF_ERROR(refused);
  Wanted wanted;
  wanted.wish = request.wish;
  wanted.spread = request.spread;
  wanted.policy = request.policy;
  wanted.leader = request.current.sequencer;
  StatusOr<Params> previous = DecodeParams(request.previous_params);
  if (request.previous_kind == name_ && previous.ok()) wanted.previous = *previous;
  StatusOr<Roll> roll = co_await CallRoll(std::move(wanted));
  VLOG_CO_RETURN_IF_ERROR(roll);
  StatusOr<Params> params = co_await ChooseParams(std::move(request), *roll);
  if (absl::IsUnavailable(params.status())) {
    co_return absl::UnavailableError(Message(params.status()) + roll->census.refusals);
  }
  VLOG_CO_RETURN_IF_ERROR(params);
  Needs before = roll->wanted.previous ? NeedsOfParams(*previous) : Needs();
  Status spread = on_nodes::CheckZones(roll->wanted, before, NeedsOfParams(*params));
  VLOG_CO_RETURN_IF_ERROR(spread);
  co_return EncodeParams(*params);
}

// In a failover, a node that is later than the quorum `needed` should neither lead nor join an
// in-sync set. A replica keeps its place even if its answer has not arrived.
static void AvoidLateNodes(rpc::Peers& peers, const Params& previous, RoundTrip needed,
                           CensusResult* census) {
  const rpc::Detector& detector = peers.health().detector();
  for (auto& [node, answer] : census->nodes) {
    const Duration late =
        detector.Of(node).delay.recurring() + peers.StandingOf(node).write_latency;
    const bool stays = previous.write_quorum == previous.replica_count() &&
                       std::ranges::count(previous.replicas, node, &Replica::node) > 0;
    if (!stays && late > needed.Nested(RoundTrip::kUsualLoad)) answer.impaired = true;
  }
  for (const Replica& each : previous.replicas) {
    const auto [disk, incarnation] = detector.Of(each.node).life;
    if (!census->late.contains(each.node) || !peers.Hears(each.node) || disk != each.disk) continue;
    on_nodes::NodeAnswer& answer = census->nodes[each.node];
    answer.incarnation = incarnation;
    answer.disk = disk;
    if (previous.routed()) answer.added_types = {previous.protocol};
    answer.impaired = true;
    answer.unusable = peers.IsUnusable(each.node);
  }
}

Task<StatusOr<ServerKind::Roll>> ServerKind::CallRoll(Wanted wanted) {
  std::vector<NodeId> candidates = co_await FindCandidates(wanted);
  for (NodeId node : candidates) {
    DiskId disk = peers_.DiskOf(node);
    if (disk != DiskId()) wanted.disks[node] = disk;
  }
  if (candidates.empty() && options_.in_service) {
    co_return absl::UnavailableError("cannot get the list of nodes in service from the metastore");
  }
  if (candidates.empty()) {
    co_return absl::InvalidArgumentError("a " + name_ +
                                         " loglet needs at least one node for its replicas");
  }
  std::vector<NodeId> asked = candidates;
  NodeId wished = wanted.wish.sequencer;
  if (wished != NodeId() && !on_nodes::Contains(asked, wished)) asked.push_back(wished);
  // An overloaded leader answers late, and moving the log again would not help.
  const NodeId leader = wanted.previous ? wanted.previous->sequencer.node : NodeId();
  const bool overloaded = peers_.StandingOf(leader).overloaded;
  on_nodes::Enough enough = [&](const Census& nodes) {
    return IsEnough(wanted, nodes) &&
           (!overloaded || nodes.contains(leader) || !peers_.Hears(leader));
  };
  // A failover waits only for the nodes that the log needs.
  std::optional<RoundTrip> trip;
  auto unheard = [this](const Replica& each) { return !peers_.Hears(each.node); };
  if (wanted.previous && wanted.wish.nodes.empty() &&
      std::ranges::any_of(wanted.previous->replicas, unheard)) {
    trip = peers_.round_trip(wanted.previous->replicas, wanted.previous->write_quorum).Needed();
  }
  StatusOr<CensusResult> census = co_await AskNodes(std::move(asked), enough, trip);
  VLOG_CO_RETURN_IF_ERROR(census);
  if (trip && wanted.previous) AvoidLateNodes(peers_, *wanted.previous, *trip, &*census);
  wanted.zones = peers_.health().zones();
  co_return Roll{std::move(wanted), std::move(candidates), *std::move(census)};
}

Task<StatusOr<Params>> ServerKind::ChooseParams(ProposeRequest, Roll roll) {
  StatusOr<Copies> copies = ChooseCopies(roll.wanted, roll.candidates, roll.census.nodes);
  VLOG_CO_RETURN_IF_ERROR(copies);
  std::vector<SequencerId> sequencers =
      SequencersOf(roll.wanted, copies->replicas, roll.census.nodes);
  co_return co_await ChooseSequencer(*std::move(copies), std::move(sequencers), roll.census.nodes);
}

Task<std::vector<NodeId>> ServerKind::FindCandidates(Wanted wanted) const {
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

Task<StatusOr<Params>> ServerKind::ChooseSequencer(Copies copies,
                                                   std::vector<SequencerId> sequencers,
                                                   Census census) {
  std::ranges::stable_sort(sequencers, {}, [&census](const SequencerId& each) {
    return std::pair(census[each.node].gave_up, census[each.node].impaired);
  });
  using Answer = std::optional<Status>;
  auto answers = std::make_shared<std::vector<Answer>>(sequencers.size());
  auto heard = std::make_shared<async::Event>(env_.scheduler());
  Instant deadline = env_.scheduler().Now() + peers_.round_trip().Handover(options_.prepare);
  std::string refusals = sequencers.empty() ? "; no eligible node is reachable" : "";
  for (size_t i = 0; i < sequencers.size(); ++i) {
    StatusOr<Params> params = MakeParams(copies.replicas, copies.write_quorum, sequencers[i]);
    VLOG_CO_RETURN_IF_ERROR(params);
    // The census has just shown which servers this node reaches.
    auto reached = [&census](const Replica& each) {
      return census.contains(each.node) && census[each.node].disk == each.disk;
    };
    if (sequencers[i].node == peers_.identity().node &&
        std::ranges::count_if(copies.replicas, reached) >= copies.write_quorum) {
      (*answers)[i] = absl::OkStatus();
      break;
    }
    auto answered = [answers, heard, i](StatusOr<rpc::Reply> reply) {
      (*answers)[i] = reply.status();
      heard->NotifyAll();
    };
    rpc::Call call(kReachMethod, EncodeParams(*params), rpc::Payload(), deadline);
    peers_.Share(sequencers[i].node, std::move(call), std::move(answered));
  }
  for (size_t i = 0; i < sequencers.size(); ++i) {
    while (!(*answers)[i]) {
      Status waited = co_await heard->Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    const Status& reached = *(*answers)[i];
    if (reached.ok()) {
      StatusOr<Params> params =
          MakeParams(std::move(copies.replicas), copies.write_quorum, sequencers[i]);
      VLOG_CO_RETURN_IF_ERROR(params);
      params->min_in_sync = copies.min_in_sync;
      co_return std::move(params);
    }
    absl::StrAppend(&refusals, "; node ", sequencers[i].node.value(), ": ", Message(reached));
  }
  co_return absl::UnavailableError("no node can be the sequencer" + refusals);
}

Task<std::vector<CopyWord>> ServerKind::AskCopies(LogletId id, std::string params, Offset offset) {
  StatusOr<Params> decoded = DecodeParams(params);
  if (!decoded.ok()) co_return std::vector<CopyWord>();
  auto client = NewClient(std::move(id), *std::move(decoded));
  co_return co_await PollCopies(std::move(client), offset);
}

Task<std::vector<Inventory>> ServerKind::Survey(LogletId id, std::string params,
                                                std::vector<NodeId> nodes) {
  StatusOr<Params> decoded = DecodeParams(params);
  if (!decoded.ok()) co_return std::vector<Inventory>();
  auto client = NewClient(std::move(id), *std::move(decoded));
  co_return co_await SurveyServers(std::move(client), std::move(nodes));
}

Task<StatusOr<ReplicaRange>> ServerKind::ReadReplica(ReplicaRead read) {
  StatusOr<Params> decoded = DecodeParams(read.params);
  VLOG_CO_RETURN_IF_ERROR(decoded);
  auto client = NewClient(read.id, *std::move(decoded));
  co_return co_await ReadServer(std::move(client), std::move(read));
}

Task<Status> ServerKind::Prepare(LogletId id, std::string params) {
  StatusOr<Params> decoded = DecodeParams(params);
  VLOG_CO_RETURN_IF_ERROR(decoded);
  auto client = NewClient(std::move(id), *decoded);
  using Completer = async::Completer<StatusOr<rpc::Reply>>;
  auto start = [client,
                patience = peers_.round_trip().Handover(options_.prepare)](Completer completer) {
    client->AskSequencer(kPrepareMethod, {}, std::string(), patience, std::move(completer));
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

std::unique_ptr<Filler> ServerKind::NewFiller(const LogletId& id, const std::string& params) {
  StatusOr<Params> decoded = DecodeParams(params);
  return decoded.ok() ? NewServerFiller(NewClient(id, *decoded)) : nullptr;
}

Task<StatusOr<Rehomed>> ServerKind::Rehome(RehomeRequest request) {
  StatusOr<Params> from = DecodeParams(request.params);
  VLOG_CO_RETURN_IF_ERROR(from);
  HomeWanted wanted{*from, options_.nodes, request.policy.candidates, request.replace_silent,
                    request.resize};
  if (options_.in_service) {
    StatusOr<std::vector<NodeId>> told = co_await options_.in_service();
    VLOG_CO_RETURN_IF_ERROR(told);
    wanted.in_service = *std::move(told);
  }
  on_nodes::Enough all;
  // Readers and writers may wait for this repair, so it awaits no node that a majority finds
  // silent.
  if (request.least_copies > 0) all = [](const auto& /*answers*/) { return false; };
  StatusOr<CensusResult> census = co_await AskNodes(HomeCandidates(wanted), all);
  VLOG_CO_RETURN_IF_ERROR(census);
  wanted.zones = peers_.health().zones();
  // A node whose disk hangs answers, but stores nothing.
  std::erase_if(census->nodes, [this](const auto& each) { return peers_.IsUnusable(each.first); });
  wanted.spread = request.spread;
  wanted.lack_room = request.lack_room;
  wanted.most_per_zone = on_nodes::ZoneLimit(request.policy, NeedsOfParams(*from));
  StatusOr<Home> home = ChooseHome(wanted, census->nodes);
  VLOG_CO_RETURN_IF_ERROR(home);
  co_return co_await Move(std::move(request), *std::move(home));
}

Task<StatusOr<Rehomed>> ServerKind::Move(RehomeRequest request, Home home) {
  const auto begin_run = [&](const Home& to) {
    return std::make_shared<RehomeRun>(NewClient(request.id, RehomeRun::Union(to)), to, request.end,
                                       options_.rehome.Stretched(peers_.round_trip()),
                                       MoveSession::Of(env_.scheduler(), request));
  };
  Rehomed rehomed{EncodeParams(home.params), request.least_copies, 0, home.what};
  if (request.only_plan) co_return std::move(rehomed);
  const std::shared_ptr<RehomeRun> run = begin_run(home);
  StatusOr<RehomeResult> result = co_await RehomeRun::Run(run);
  // Readers wait for this repair, so a range that no reachable replica has must not stop it.
  const bool stopped = result.ok() ? run->LeftHoles() : absl::IsDataLoss(result.status());
  if (std::optional<Home> wide = KeepingAllCopies(home);
      wide && stopped && request.least_copies > 0) {
    StatusOr<RehomeResult> around = co_await RehomeRun::RunAroundLoss(begin_run(*wide));
    if (around.ok()) {
      home = *std::move(wide);
      rehomed = {EncodeParams(home.params), request.least_copies, 0, home.what,
                 /*has_losses=*/true};
    }
    if (around.ok() || !result.ok()) result = std::move(around);
  }
  VLOG_CO_RETURN_IF_ERROR(result);
  rehomed.bytes = result->bytes;
  // Who left was replaced by one that holds all: no record has fewer copies than before.
  if (request.least_copies == 0) co_return std::move(rehomed);
  auto whole = static_cast<uint32_t>(std::count(result->holds.begin(), result->holds.end(), true));
  bool enough = whole >= home.params.write_quorum;
  rehomed.least_copies = enough ? 0 : std::max(request.least_copies, whole);
  co_return std::move(rehomed);
}

Task<StatusOr<std::shared_ptr<Loglet>>> ServerKind::Open(LogletId id, std::string params,
                                                         std::optional<Offset> known_tail) {
  StatusOr<Params> decoded = DecodeParams(params);
  VLOG_CO_RETURN_IF_ERROR(decoded);
  std::shared_ptr<LogletClient> client = NewClient(std::move(id), *decoded);
  std::shared_ptr<Loglet> loglet = NewLoglet(client, known_tail);
  if (!known_tail) co_await SequencerLoglet::WarmUp(client);
  co_return loglet;
}

std::shared_ptr<Loglet> ServerKind::OpenAtOnce(const LogletId& id, const std::string& params) {
  StatusOr<Params> decoded = DecodeParams(params);
  // Opening an owned loglet uses its claim up.
  if (!decoded.ok() || decoded->owned()) return nullptr;
  return NewLoglet(NewClient(id, *std::move(decoded)), std::nullopt);
}

std::shared_ptr<Loglet> ServerKind::NewLoglet(std::shared_ptr<LogletClient> client,
                                              std::optional<Offset> end) {
  return std::make_shared<SequencerLoglet>(std::move(client), end);
}

Task<Status> ServerKind::Drop(std::string, SegmentIndex, SegmentIndex) {
  co_return absl::OkStatus();
}

std::shared_ptr<LogletClient> ServerKind::NewClient(LogletId id, Params params) {
  return std::make_shared<LogletClient>(env_, peers_, std::move(id), std::move(params),
                                        options_.timing);
}

Task<StatusOr<CensusResult>> ServerKind::AskNodes(std::vector<NodeId> nodes,
                                                  on_nodes::Enough enough,
                                                  std::optional<RoundTrip> trip) {
  on_nodes::CensusRequest request;
  request.method = kNodeMethod;
  request.nodes = std::move(nodes);
  request.patience = options_.census;
  request.enough = std::move(enough);
  request.trip = trip;
  request.stragglers = options_.stragglers;
  return on_nodes::TakeCensus(env_, peers_, std::move(request));
}

}  // namespace vlog::loglets::sequencer
