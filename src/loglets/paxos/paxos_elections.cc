// When a replica tries to lead.
#include <algorithm>

#include "loglets/paxos/paxos_core.h"

namespace vlog::loglets::paxos {

void PaxosCore::SetRoundTrip(RoundTrip trip) {
  options_ = local_options_.Stretched(trip);
  election_.CapDeadline(now_);
}

void PaxosCore::BeginProbe(Instant now) {
  election_.BeginProbe(acceptor_.votes(), now);
  bool serves = group_.members[group_.self].serves;
  if (serves && election_.MayBegin()) return BeginBallot(now);
  for (size_t member = 0; member < group_.members.size(); ++member) {
    if (member == group_.self || !group_.members[member].votes) continue;
    Put(member, Probe{}, options_.beat_patience, {member, election_.probe(), true});
  }
}

// Whoever still leads is asked to show itself, and whoever follows it doubts as well. The answers
// do not matter. A leader need not vote.
void PaxosCore::DoubtLeader(Instant now) {
  if (leading() || !election_.Doubt(now)) return;
  for (size_t member = 0; member < group_.members.size(); ++member) {
    if (member == group_.self) continue;
    Put(member, Probe{}, options_.beat_patience, {member, election_.probe(), true});
  }
}

// Those that are left try one after the other, so that they do not outbid each other. Whoever asks
// before the others have seen the same sign hears that the leader lives, and asks again.
void PaxosCore::NodeGone(NodeId node, Instant now) {
  const Ballot& leader = election_.leader();
  bool led = !leading() && !leader.none() && leader.node == node;
  // One that rests is missed when somebody needs it.
  if (!led || log_.applied().sealed() || election_.rest() > Duration(0)) return;
  int turn = 0;
  for (size_t member = 0; member < group_.self; ++member) {
    turn += group_.members[member].serves && group_.members[member].replica.node != node;
  }
  election_.Hurry(turn, now);
}

void PaxosCore::Abdicate(Instant now) {
  proposer_.Resign();
  constexpr int kElectionsAside = 8;
  election_.StandAside(now + kElectionsAside * options_.silence_max);
  election_.Rearm(now);
}

void PaxosCore::BeginBallot(Instant now) {
  election_.Rearm(now);
  bool busy = proposer_.state() != ProposerCore::State::kIdle;
  // A new ballot would only queue another write behind the promise.
  if (busy || log_.writes_promise() || !log_.contradiction().empty()) return;
  Ballot ballot = ballots_.Next(std::max(highest_seen_, log_.promised()));
  NoteBallot(ballot);
  proposer_.Begin(ballot, now);
}

void PaxosCore::Campaign(bool at_once, Instant now) {
  bool serves = group_.members[group_.self].serves;
  bool busy = proposer_.state() != ProposerCore::State::kIdle || leader_alive(now);
  if (!log_.applied().sealed()) election_.Wake(now);
  if (serves && at_once && !busy && !election_.stands_aside(now) && !log_.applied().sealed()) {
    // After the first ballot there may be a leader whose heartbeats are only late at this replica.
    if (highest_seen_.none()) {
      BeginBallot(now);
    } else if (!election_.probing()) {
      BeginProbe(now);
    }
  }
  DoubtLeader(now);
  Settle(now);
}

}  // namespace vlog::loglets::paxos
