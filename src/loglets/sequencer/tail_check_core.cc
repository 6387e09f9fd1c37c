#include "loglets/sequencer/tail_check_core.h"

#include <algorithm>
#include <string>

namespace vlog::loglets::sequencer {

TailCheckCore::TailCheckCore(Params params, TailCheckOptions options, Instant now)
    : params_(std::move(params)),
      options_(options),
      tails_(params_.replica_count()),
      lost_(params_.replica_count()),
      deadline_(now + options.bound),
      resend_at_(now + options.resend) {
  AskAll();
}

void TailCheckCore::AskAll() {
  for (size_t server = 0; server < params_.replica_count(); ++server) {
    if (lost_[server]) continue;
    Ask ask;
    ask.server = server;
    ask.request.disk = params_.replicas[server].disk;
    output_.push_back(ask);
  }
}

// It has answered: now it tells when there is more.
void TailCheckCore::AskForNotice(size_t server) {
  Ask ask;
  ask.server = server;
  ask.request.disk = params_.replicas[server].disk;
  ask.request.wait = WaitFor::kDurable;
  ask.request.beyond = *tails_[server];
  output_.push_back(ask);
}

void TailCheckCore::OnWord(size_t server, const ServerWord& word, Instant now) {
  if (done_) return;
  if (word.code == ServerCode::kWrongDisk) {
    lost_[server] = true;
    tails_[server].reset();
    return;
  }
  bool sealed = word.sealed || word.code == ServerCode::kSealed || word.code == ServerCode::kGone;
  if (sealed) {
    done_ = Answer{Offset(), true};
    return;
  }
  if (word.code != ServerCode::kOk) return;
  restarted_.erase(server);
  if (word.restarted) restarted_.insert(server);
  bool news = !tails_[server] || *tails_[server] < word.durable_tail;
  tails_[server] = std::max(tails_[server].value_or(Offset()), word.durable_tail);
  Judge();
  if (!done_ && news) AskForNotice(server);
  Tick(now);
}

void TailCheckCore::Judge() {
  std::vector<Offset> tails;
  for (const std::optional<Offset>& tail : tails_) {
    if (tail) tails.push_back(*tail);
  }
  size_t needed = std::max<size_t>(params_.write_quorum, params_.seal_quorum());
  if (tails.size() < needed) return;
  CommittedBounds bounds = BoundsOf(tails, params_.replica_count(), params_.write_quorum);
  // One restarted server may have acknowledged more than it says, like a silent one.
  size_t witnesses = tails.size() + params_.write_quorum - params_.replica_count();
  const bool doubts = params_.outvotes_one_disk() && !restarted_.empty();
  if (doubts && witnesses > 1) bounds.possible = NthLargest(tails, witnesses - 1);
  bounds.possible = std::min(bounds.possible, smallest_bound_);
  // A bound that rests on a restarted server may be too low, which a further answer would show.
  if (!doubts || witnesses > 1) smallest_bound_ = bounds.possible;
  if (bounds.proven >= bounds.possible) done_ = Answer{bounds.proven, false};
}

void TailCheckCore::Tick(Instant now) {
  if (done_) return;
  if (now >= deadline_) {
    size_t reachable = 0;
    for (const std::optional<Offset>& tail : tails_) {
      if (tail) ++reachable;
    }
    size_t needed = std::max<size_t>(params_.write_quorum, params_.seal_quorum());
    // They differ until a late leader has delivered or has been replaced, which appends await too.
    if (reachable >= needed && !std::exchange(awaits_leader_, true)) {
      deadline_ = now + 3 * options_.bound;
      return Tick(now);
    }
    std::string cause =
        reachable < needed
            ? absl::StrCat("the quorum is ", needed)
            : std::string("their tails differ; if that lasts, 'vlog reconfigure' decides the tail");
    done_ = absl::UnavailableError(absl::StrCat("cannot determine the tail: ", reachable, " of ",
                                                params_.replica_count(),
                                                " replicas are reachable, but ", cause));
    return;
  }
  if (now < resend_at_) return;
  options_.resend *= 2;
  resend_at_ = now + options_.resend;
  AskAll();
}

}  // namespace vlog::loglets::sequencer
