#include "server/move_table.h"

#include <algorithm>

#include "loglets/on_nodes/move_wire.h"

namespace vlog::server {
namespace {

using loglets::on_nodes::kMoveProgressMethod;
using loglets::on_nodes::kReportMoveMethod;

// Above half of this number, only the moves that are at work are remembered.
constexpr size_t kMostMoves = 32768;
constexpr int kMissedHeartbeats = 4;

}  // namespace

MoveTable::MoveTable(async::Scheduler& scheduler, rpc::Dispatcher& dispatcher,
                     const rpc::Peers& peers, Duration keep)
    : scheduler_(scheduler), dispatcher_(dispatcher), peers_(peers), keep_(keep) {
  auto serve = [this](const rpc::Request& request, rpc::Responder respond) {
    const auto report = loglets::on_nodes::DecodeMoveReport(request.header);
    const Status may = report.ok() ? request.Check(report->id.log) : report.status();
    if (!may.ok()) return respond(may);
    respond(loglets::on_nodes::EncodeMoveAdvice(
        request.method == kReportMoveMethod ? Advise(*report)
                                            : loglets::MoveAdvice{.done = ProgressOf(report->id)}));
  };
  dispatcher_.Register(kReportMoveMethod, rpc::Access::kNode, serve);
  dispatcher_.Register(kMoveProgressMethod, rpc::Access::kRead, serve);
}

MoveTable::~MoveTable() {
  dispatcher_.Unregister(kReportMoveMethod);
  dispatcher_.Unregister(kMoveProgressMethod);
}

bool MoveTable::IsActive(Instant heard) const {
  return scheduler_.Now() - heard <
         peers_.round_trip().Nested(kMissedHeartbeats * loglets::kMoveHeartbeat);
}

bool MoveTable::IsKept(Instant heard) const {
  return scheduler_.Now() - heard < keep_ || IsActive(heard);
}

void MoveTable::Prune() {
  if (scheduler_.Now() - pruned_at_ < loglets::kMoveHeartbeat) return;
  pruned_at_ = scheduler_.Now();
  std::erase_if(moves_, [this, many = moves_.size() > kMostMoves / 2](const auto& each) {
    return many ? !IsActive(each.second.heard) : !IsKept(each.second.heard);
  });
}

loglets::MoveAdvice MoveTable::Advise(const loglets::MoveReport& report) {
  const Instant now = scheduler_.Now();
  loglets::MoveAdvice advice{.rate = bucket_.rate()};
  bytes_ += report.bytes;
  if (report.bytes > 0) advice.pause = bucket_.Reserve(report.bytes, now) - now;
  Prune();
  const Key key(report.id, report.key);
  if (moves_.size() >= kMostMoves && !moves_.contains(key)) return advice;
  Move& move = moves_[key];
  move.heard = now;
  move.holds = true;
  if (!IsActive(move.mover_heard)) move.mover = 0;
  advice.yield = move.mover != 0 && move.mover < report.mover;
  if (advice.yield) return advice;
  if (report.mover != 0) {
    move.mover = report.mover;
    move.mover_heard = now;
    move.done = report.done;
  }
  if (report.verified > Offset()) {
    move.check = report.check;
    move.verified = report.verified;
    move.verified_at = now;
  }
  if (move.check == report.check && IsKept(move.verified_at)) advice.verified = move.verified;
  return advice;
}

double MoveTable::ProgressOf(const LogletId& id) const {
  double done = 0;
  for (auto it = moves_.lower_bound({{id.log, id.segment, ProposalId()}, 0}); it != moves_.end();
       ++it) {
    if (it->first.first.log != id.log || it->first.first.segment != id.segment) break;
    if (IsActive(it->second.mover_heard)) done = std::max(done, it->second.done);
  }
  return done;
}

std::set<uint64_t> MoveTable::Holders(const LogletId& id) const {
  std::set<uint64_t> keys;
  for (auto it = moves_.lower_bound({id, 0}); it != moves_.end() && it->first.first == id; ++it) {
    if (it->second.holds && IsKept(it->second.heard)) keys.insert(it->first.second);
  }
  return keys;
}

void MoveTable::Release(const LogletId& id) {
  for (auto it = moves_.lower_bound({id, 0}); it != moves_.end() && it->first.first == id; ++it)
    it->second.holds = false;
}

}  // namespace vlog::server
