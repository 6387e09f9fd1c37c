#include "loglets/electing/placement_core.h"

#include <algorithm>
#include <charconv>
#include <sstream>

#include "absl/strings/str_join.h"

namespace vlog::loglets::electing {
namespace {

using on_nodes::Contains;

on_nodes::Before BeforeOf(const Wanted& wanted) {
  on_nodes::Before before;
  if (!wanted.previous) return before;
  for (const Member& member : wanted.previous->members) before.replicas.push_back(member.replica);
  before.voters = wanted.previous->voters();
  before.write_quorum = wanted.previous->write_quorum;
  return before;
}

Status BadRoles(const std::string& word) {
  return absl::InvalidArgumentError(
      "roles must look like \"acceptors=1,2 learners=4,5\" (either or both) or \"all\", not \"" +
      word + "\"");
}

Member Newcomer(const Wanted& wanted, NodeId node) {
  Member member;
  member.replica.node = node;
  const std::optional<Params>& previous = wanted.previous;
  std::optional<size_t> before = previous ? previous->Find(node) : std::nullopt;
  if (wanted.roles.empty() && before) {
    member.votes = previous->members[*before].votes;
    member.serves = previous->members[*before].serves;
  } else {
    member.votes = !wanted.roles.learners.contains(node);
    member.serves = !wanted.roles.acceptors.contains(node);
  }
  return member;
}

uint32_t QuorumOf(const Wanted& wanted, size_t voters) {
  auto majority = static_cast<uint32_t>(voters / 2 + 1);
  const std::optional<Params>& previous = wanted.previous;
  if (wanted.majority && previous && wanted.wish.write_quorum == 0) return majority;
  bool smaller = previous && voters < previous->voters();
  if (smaller && wanted.write_quorum() == 0) return majority;
  return on_nodes::QuorumOf(wanted, BeforeOf(wanted), voters);
}

std::vector<Member> ChooseMembers(const Wanted& wanted, const std::vector<NodeId>& candidates,
                                  size_t count, const Census& census) {
  std::vector<Member> members;
  for (const Replica& replica :
       ChooseReplicas(wanted, BeforeOf(wanted), candidates, count, census)) {
    Member& member = members.emplace_back(Newcomer(wanted, replica.node));
    member.replica = replica;
    auto known = census.find(replica.node);
    if (known != census.end()) member.born = known->second.incarnation;
  }
  return members;
}

// Those that were to vote, also if nobody knows their disks.
size_t WantedVoters(const Wanted& wanted, const Params& params,
                    const std::vector<NodeId>& candidates, size_t count) {
  size_t voters = params.voters();
  size_t missing = count - params.members.size();
  for (NodeId node : candidates) {
    if (missing == 0) break;
    if (params.Find(node)) continue;
    --missing;
    if (Newcomer(wanted, node).votes) ++voters;
  }
  return voters;
}

size_t AliveVoters(const Params& params, const Census& census) {
  return static_cast<size_t>(
      std::count_if(params.members.begin(), params.members.end(), [&census](const Member& member) {
        return member.votes && census.contains(member.replica.node);
      }));
}

// With too few alive it goes on with those, as far as the policy allows.
void Shrink(const Wanted& wanted, const Census& census, Params* params) {
  uint32_t least = wanted.wish.write_quorum > 0 ? 0 : wanted.policy.least_copies;
  size_t alive = AliveVoters(*params, census);
  size_t needed = std::max<size_t>(params->write_quorum, params->election_quorum());
  if (alive >= needed || least == 0 || alive < least) return;
  std::erase_if(params->members,
                [&census](const Member& member) { return !census.contains(member.replica.node); });
  auto majority = static_cast<uint32_t>(alive / 2 + 1);
  params->write_quorum = std::max(least, majority);
}

StatusOr<NodeId> ChooseLeader(const Wanted& wanted, const Params& params, const Census& census) {
  auto may_lead = [&](NodeId node) {
    std::optional<size_t> member = params.Find(node);
    return member && params.members[*member].serves && census.contains(node);
  };
  if (NodeId wished = wanted.wish.sequencer; wished != NodeId()) {
    if (may_lead(wished)) return wished;
    if (std::optional<size_t> member = params.Find(wished)) {
      if (!params.members[*member].serves) {
        return absl::InvalidArgumentError(
            absl::StrCat("node ", wished.value(), " cannot be the leader: it is only an acceptor"));
      }
      return absl::UnavailableError(
          absl::StrCat("node ", wished.value(), " cannot be the leader: it is unreachable"));
    }
    return absl::InvalidArgumentError(absl::StrCat(
        "node ", wished.value(), " cannot be the leader: it is not a member of the loglet"));
  }
  auto sound = [&](NodeId node) { return may_lead(node) && !census.at(node).impaired; };
  const bool any_sound =
      std::ranges::any_of(census, [&](const auto& each) { return sound(each.first); });
  auto fit = [&](NodeId node) { return any_sound ? sound(node) : may_lead(node); };
  if (const NodeId kept = LeaderToKeep(wanted, census); fit(kept)) return kept;
  if (wanted.previous && fit(wanted.previous->first_leader)) {
    return wanted.previous->first_leader;
  }
  const std::vector<NodeId>& named = wanted.wish.nodes;
  if (!named.empty() && named == wanted.policy.candidates && fit(named.front()))
    return named.front();
  // One that votes as well needs one answer less from others.
  for (bool votes : {true, false}) {
    for (const Member& member : params.members) {
      if (member.votes == votes && fit(member.replica.node)) return member.replica.node;
    }
  }
  return absl::UnavailableError("no eligible leader is reachable");
}

std::string Listed(const std::vector<NodeId>& nodes) {
  return absl::StrJoin(nodes, ", ", absl::StreamFormatter());
}

// An outage must not hide that the wish would be refused after it, too.
Status WithMistakeIn(const Wanted& wanted, size_t count, const Status& outage) {
  const Placement& wish = wanted.wish;
  std::string mistake;
  if (wanted.majority && wish.write_quorum > 0 && wish.write_quorum != count / 2 + 1)
    mistake = absl::StrCat("this type needs the majority write quorum, ", count / 2 + 1);
  if (wish.sequencer != NodeId() && !wish.nodes.empty() && !Contains(wish.nodes, wish.sequencer))
    mistake = "the leader must be one of the named nodes";
  return mistake.empty() ? outage : WithCauses(Annotate(outage, mistake), kCauseImpossibleSwap);
}

// Roles that would not work even if everybody answered.
Status CheckRoles(const Wanted& wanted, const std::vector<NodeId>& candidates) {
  std::vector<NodeId> voting;
  std::vector<NodeId> serving;
  for (NodeId node : candidates) {
    Member member = Newcomer(wanted, node);
    if (member.votes) voting.push_back(node);
    if (member.serves) serving.push_back(node);
  }
  if (serving.empty()) {
    return absl::InvalidArgumentError(
        "every node would be only an acceptor: no node could lead or serve reads; leave one out of "
        "acceptors=, or name a learner");
  }
  uint32_t wished = wanted.write_quorum();
  bool apart = voting.size() < candidates.size();
  if (apart && (voting.empty() || wished > voting.size())) {
    return absl::InvalidArgumentError(
        absl::StrCat("too few acceptors: ", voting.size(), " of nodes ", Listed(candidates),
                     " would vote, but the write quorum needs ", std::max(wished, 1U)));
  }
  // What is wished now must be meant; an older policy may name nodes that have left.
  if (wanted.wish.options.empty()) return absl::OkStatus();
  for (const std::set<NodeId>* named : {&wanted.roles.acceptors, &wanted.roles.learners}) {
    for (NodeId node : *named) {
      if (Contains(candidates, node)) continue;
      return absl::InvalidArgumentError(absl::StrCat(
          "node ", node.value(), " has a role but no replica; the replicas are on nodes ",
          Listed(candidates)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<Roles> ParseRoles(const std::string& text) {
  Roles roles;
  roles.same_for_all = text == "all";
  if (roles.same_for_all) return roles;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    size_t equals = word.find('=');
    std::string name = word.substr(0, equals);
    bool known = equals != std::string::npos && (name == "acceptors" || name == "learners");
    if (!known) return BadRoles(word);
    std::set<NodeId>& nodes = name == "acceptors" ? roles.acceptors : roles.learners;
    std::istringstream numbers(word.substr(equals + 1));
    for (std::string number; std::getline(numbers, number, ',');) {
      uint64_t node = 0;
      const char* end = number.data() + number.size();
      auto [rest, error] = std::from_chars(number.data(), end, node);
      if (error != std::errc() || rest != end || node == 0) return BadRoles(word);
      nodes.insert(NodeId(node));
    }
    if (nodes.empty()) return BadRoles(word);
  }
  for (NodeId node : roles.acceptors) {
    if (roles.learners.contains(node)) {
      return absl::InvalidArgumentError(
          absl::StrCat("node ", node.value(), " cannot be only an acceptor and only a learner"));
    }
  }
  return roles;
}

void KeepReplicas(const std::vector<NodeId>& current, Wanted* wanted) {
  if (current.empty() || wanted->previous || !wanted->wish.nodes.empty()) return;
  std::vector<NodeId>& named = wanted->policy.candidates;
  const auto name = [&named](NodeId node) {
    if (node != NodeId() && !Contains(named, node)) named.insert(named.begin(), node);
  };
  std::set<NodeId> members(current.begin(), current.end());
  for (const std::set<NodeId>* role : {&wanted->roles.acceptors, &wanted->roles.learners}) {
    std::ranges::for_each(*role, name);
    members.insert(role->begin(), role->end());
  }
  name(wanted->wish.sequencer);
  const Roles& roles = wanted->roles;
  const bool suffice =
      members.size() > roles.acceptors.size() &&
      members.size() >= roles.learners.size() + std::max(wanted->write_quorum(), 1U);
  if (wanted->policy.copies == 0 && !roles.empty() && suffice)
    wanted->policy.copies = static_cast<uint32_t>(std::max(members.size(), kUsualCopies));
}

std::vector<NodeId> CandidatesOf(const Wanted& wanted, const std::vector<NodeId>& spares) {
  return on_nodes::CandidatesOf(wanted, BeforeOf(wanted), spares);
}

bool IsEnough(const Wanted& wanted, const Census& census) {
  if (!wanted.previous || !WishedAnswer(wanted, census)) return false;
  const Params& previous = *wanted.previous;
  size_t needed = std::max<size_t>(previous.write_quorum, previous.election_quorum());
  return census.size() >= std::max<size_t>(needed, wanted.write_quorum());
}

StatusOr<Params> ChooseParams(const Wanted& wanted, const std::vector<NodeId>& candidates,
                              const Census& census) {
  Status roles = CheckRoles(wanted, candidates);
  VLOG_RETURN_IF_ERROR(roles);
  size_t count = CountOf(wanted, BeforeOf(wanted), candidates.size(), census);
  Params params;
  params.members = ChooseMembers(wanted, candidates, count, census);
  size_t voters = params.voters();
  params.write_quorum = QuorumOf(wanted, voters);
  if (params.write_quorum > count) {
    return absl::InvalidArgumentError(absl::StrCat("a write quorum of ", params.write_quorum,
                                                   " is impossible on ", count,
                                                   " nodes; name a smaller one"));
  }
  size_t needed =
      LeastAnswers(wanted, BeforeOf(wanted), WantedVoters(wanted, params, candidates, count));
  if (params.write_quorum <= voters) Shrink(wanted, census, &params);
  size_t alive = AliveVoters(params, census);
  needed = std::max<size_t>(needed, params.write_quorum);
  if (params.write_quorum <= params.voters()) needed = std::max(needed, params.election_quorum());
  if (alive < needed) {
    return WithMistakeIn(wanted, count,
                         absl::UnavailableError(absl::StrCat(
                             alive, " voting nodes are reachable; this loglet needs ", needed)));
  }
  StatusOr<NodeId> leader = ChooseLeader(wanted, params, census);
  VLOG_RETURN_IF_ERROR(leader);
  params.first_leader = *leader;
  Status valid = Validate(params);
  VLOG_RETURN_IF_ERROR(valid);
  return params;
}

bool CanElect(const Params& params, const on_nodes::Census& nodes) {
  const auto hears = [&nodes](const Member& from, const Member& to) {
    const auto answer = nodes.find(from.replica.node);
    return answer != nodes.end() && answer->second.disk == from.replica.disk &&
           !on_nodes::Contains(answer->second.unheard, to.replica.node);
  };
  return std::ranges::any_of(params.members, [&](const Member& leader) {
    const size_t votes = std::ranges::count_if(params.members, [&](const Member& voter) {
      return voter.votes && hears(leader, voter) && hears(voter, leader);
    });
    return leader.serves &&
           votes >= std::max<size_t>(params.write_quorum, params.election_quorum());
  });
}

}  // namespace vlog::loglets::electing
