#include "loglets/sequencer/seal_core.h"

#include <algorithm>
#include <map>

#include "base/backoff.h"
#include "base/rare.h"

namespace vlog::loglets::sequencer {

SealCore::SealCore(Params params, SealOptions options, std::string proposal, bool ask_sequencer,
                   Instant now)
    : params_(std::move(params)),
      options_(options),
      proposal_(std::move(proposal)),
      answers_(params_.replica_count()),
      hedge_until_(now + options.hedge),
      pause_until_(Instant::Max()),
      give_up_at_(now + options.give_up) {
  output_.hand_over = ask_sequencer;
  if (!ask_sequencer) BeginAttempt(now);
}

SealCore::Output SealCore::TakeOutput() {
  if (repair_ && !done_) {
    RepairCore::Output repair = repair_->TakeOutput();
    output_.reads = std::move(repair.reads);
    output_.writes = std::move(repair.writes);
    output_.attempt = attempt_;
  }
  return std::exchange(output_, {});
}

void SealCore::OnHandOver(const StatusOr<HandOver>& reply, Instant now) {
  if (done_) return;
  if (reply.ok()) {
    done_ = SealResult{reply->tail, reply->proposal};
  } else if (attempt_ == 0) {
    BeginAttempt(now);
  }
}

void SealCore::BeginAttempt(Instant now) {
  ++attempt_;
  repair_.reset();
  answers_.assign(params_.replica_count(), std::nullopt);
  pause_until_ = Instant::Max();
  gather_until_ = now + options_.repair.gather;
  gathered_ = false;
  stragglers_until_ = now + options_.hedge;
  resend_at_ = now + options_.resend;
  SendSeals();
}

void SealCore::SendSeals() {
  for (size_t server = 0; server < answers_.size(); ++server) {
    if (answers_[server]) continue;
    Seal seal;
    seal.server = server;
    seal.attempt = attempt_;
    seal.request.disk = params_.replicas[server].disk;
    seal.request.proposal = proposal_;
    output_.seals.push_back(std::move(seal));
  }
}

void SealCore::OnSealReply(size_t server, Attempt attempt, const ServerWord& word,
                           const std::vector<PlacedBatch>& held, Instant now) {
  if (done_ || attempt != attempt_ || answers_[server]) return;
  if (word.code == ServerCode::kGone) {
    done_ = absl::FailedPreconditionError("the loglet was sealed and deleted");
    return;
  }
  // A tail counts only in the same answer that says "sealed".
  if (word.code != ServerCode::kOk || !word.sealed) return;
  answers_[server] = Answer{word, held};
  if (repair_) repair_->AddServer(server, word, held);
  Judge(now);
}

void SealCore::OnUnreachable(size_t server, Instant now) {
  if (params_.write_quorum < params_.replica_count()) return;
  unreachable_.insert(server);
  if (attempt_ > 0) Judge(now);
}

void SealCore::OnAlive(size_t server, Instant now) {
  if (answers_[server] || lost_.contains(server) || CountAnswers() >= params_.min_in_sync) return;
  unreachable_.erase(server);
  gather_until_ = std::min(now + options_.repair.gather, give_up_at_);
}

void SealCore::OnLost(size_t server, Instant now) {
  lost_.insert(server);
  OnUnreachable(server, now);
}

bool SealCore::AllReachableAnswered() const {
  for (size_t server = 0; server < answers_.size(); ++server) {
    if (!answers_[server] && !unreachable_.contains(server)) return false;
  }
  return true;
}

void SealCore::OnRead(Attempt attempt, QuestionId id, const ReadReply& reply, Instant now) {
  if (done_ || attempt != attempt_ || !repair_) return;
  repair_->OnRead(id, reply, now);
  Judge(now);
}

void SealCore::OnWritten(Attempt attempt, QuestionId id, const ServerWord& word, Instant now) {
  if (done_ || attempt != attempt_ || !repair_) return;
  // An in-sync set may be sealed to get rid of a slow member, so it gives that member one request
  // of the records that were never acknowledged. Their writers append the others again.
  if (params_.min_in_sync > 0 && word.code == ServerCode::kOk && !DoubtsATail())
    tail_ = repair_->Shorten(std::max(MostAcknowledged(), word.durable_tail));
  repair_->OnWritten(id, word, now);
  Judge(now);
}

void SealCore::Judge(Instant now) {
  if (done_ || pause_until_ != Instant::Max()) return;
  if (!repair_) FixTail(now);
  if (!repair_) return;
  bool in_sync = params_.min_in_sync > 0;
  if (in_sync || (!unreachable_.empty() && AllReachableAnswered())) repair_->StopGathering(now);
  repair_->Advance(now);
  if (repair_->state() == RepairCore::State::kDone) {
    // With nothing to repair the whole is committed, wherever its W copies are.
    bool few = repair_->holders() < params_.write_quorum && repair_->needed();
    bool keeps = DoubtsATail() || (in_sync && repair_->holders() >= params_.min_in_sync);
    if (few && !keeps && MostAcknowledged() < tail_) {
      RareBranch("seal-cuts-tail");
      BeginRepair(MostAcknowledged(), now);
      return Judge(now);
    }
    SealResult result{tail_, KeptProposal()};
    // What no server has alone the servers have together, so that each record is on one of them.
    if (few) result.least_copies = std::max(1U, static_cast<uint32_t>(repair_->holders()));
    RareBranch("seal-few-copies", few);
    done_ = std::move(result);
  } else if (repair_->state() == RepairCore::State::kFailed) {
    Fail(now);
  }
}

// T, or none while more answers are needed. S servers that know exactly what they acknowledged
// suffice: each write quorum has one of them.
std::optional<Offset> SealCore::ChooseTail(bool waited) const {
  std::vector<Offset> sure;
  std::vector<Offset> exact;
  std::vector<Offset> possible;
  for (size_t server = 0; server < answers_.size(); ++server) {
    if (!answers_[server]) continue;
    const ServerWord& word = answers_[server]->word;
    possible.push_back(word.possible_tail);
    if (word.exact()) exact.push_back(word.durable_tail);
    if (word.exact() && !doubtful_.contains(server)) sure.push_back(word.durable_tail);
  }
  size_t needed = params_.seal_quorum();
  if (sure.size() >= needed) return NthLargest(sure, 1);
  bool all = possible.size() == params_.replica_count();
  if (!waited && !all) return std::nullopt;
  RareBranch("seal-doubtful-source", exact.size() >= needed);
  if (exact.size() >= needed) return NthLargest(exact, 1);
  RareBranch("seal-corrupt-tail", possible.size() >= needed);
  // Where damage took entries, all counts that may have been acknowledged.
  if (possible.size() >= needed) return NthLargest(possible, 1);
  return std::nullopt;
}

size_t SealCore::CountAnswers() const {
  return static_cast<size_t>(std::ranges::count_if(answers_, &std::optional<Answer>::has_value));
}

bool SealCore::DoubtsATail() const {
  auto restarted = [](const std::optional<Answer>& each) { return each && each->word.restarted; };
  bool guarded = params_.outvotes_one_disk() || params_.min_in_sync > 0;
  return guarded && std::ranges::any_of(answers_, restarted);
}

// T would rest on a single disk, while two others may hold more.
bool SealCore::NeedsWitness() const {
  auto clean = [](const std::optional<Answer>& each) { return each && each->word.clean_start; };
  return DoubtsATail() && CountAnswers() == 1 && std::ranges::none_of(answers_, clean) &&
         params_.replica_count() - lost_.size() >= 3;
}

bool SealCore::AwaitsAnswers(Instant now) {
  if (now >= stragglers_until_) stragglers_until_ = Instant::Max();
  if (NeedsWitness()) return true;
  if (gathered_ || AllReachableAnswered()) return false;
  if (DoubtsATail() && CountAnswers() <= params_.seal_quorum()) return true;
  if (params_.min_in_sync == 0) return false;
  return CountAnswers() < params_.min_in_sync || stragglers_until_ != Instant::Max();
}

void SealCore::FixTail(Instant now) {
  gathered_ = gathered_ || now >= gather_until_;
  if (AwaitsAnswers(now)) return;
  std::optional<Offset> chosen = ChooseTail(gathered_);
  if (chosen) BeginRepair(*chosen, now);
}

Offset SealCore::HighestKnown() const {
  Offset known;
  for (const std::optional<Answer>& answer : answers_) {
    if (answer) known = std::max(known, answer->word.known_tail);
  }
  return known;
}

// Nothing at or above it was ever acknowledged: fewer than W servers can have stored it before they
// were sealed, each that has not answered counted as one of them.
Offset SealCore::MostAcknowledged() const {
  std::vector<Offset> possible;
  for (const std::optional<Answer>& answer : answers_) {
    if (answer) possible.push_back(answer->word.possible_tail);
  }
  size_t silent = params_.replica_count() - possible.size();
  return std::max(HighestKnown(), NthLargest(std::move(possible), params_.write_quorum - silent));
}

void SealCore::BeginRepair(Offset tail, Instant now) {
  Offset known = HighestKnown();
  tail_ = std::max(tail, known);
  repair_.emplace(params_, options_.repair, known, tail_, proposal_, now);
  for (size_t server = 0; server < answers_.size(); ++server) {
    if (answers_[server]) {
      repair_->AddServer(server, answers_[server]->word, answers_[server]->held);
    }
  }
}

void SealCore::Fail(Instant now) {
  std::vector<size_t> failed = repair_->failed_sources();
  if (++failures_ < options_.attempts) {
    doubtful_ = std::set<size_t>(failed.begin(), failed.end());
    pause_until_ = now + options_.pause;
    return;
  }
  std::string message =
      absl::StrCat("the loglet is sealed, but no reachable log server has the records [",
                   repair_->lost_from().value(), ", ", tail_.value(),
                   ") of this loglet; start a node that stores them");
  bool all = std::all_of(answers_.begin(), answers_.end(),
                         [](const std::optional<Answer>& answer) { return answer.has_value(); });
  bool said = all && repair_->nobody_silent();
  done_ = said ? absl::DataLossError(message) : absl::UnavailableError(message);
}

// A server that missed the first seal keeps a later sealer's proposal. So this sealer's own counts
// only if nobody keeps another one, and of others that which most servers keep.
std::string SealCore::KeptProposal() const {
  std::map<std::string, int> kept;
  for (const std::optional<Answer>& answer : answers_) {
    if (answer && !answer->word.proposal.empty()) ++kept[answer->word.proposal];
  }
  std::string first = kept.contains(proposal_) ? proposal_ : std::string();
  int most = 0;
  for (const auto& [proposal, servers] : kept) {
    if (proposal == proposal_ || servers <= most) continue;
    most = servers;
    first = proposal;
  }
  return first;
}

void SealCore::Shorten(const SealOptions& options, Instant now) {
  if (options.hedge >= options_.hedge) return;
  options_.hedge = options.hedge;
  options_.resend = options.resend;
  options_.repair = options.repair;
  hedge_until_ = std::min(hedge_until_, now + options.hedge);
  stragglers_until_ = std::min(stragglers_until_, now + options.hedge);
  gather_until_ = std::min(gather_until_, now + options.repair.gather);
  resend_at_ = std::min(resend_at_, now + options.resend);
}

void SealCore::Tick(Instant now) {
  if (done_) return;
  if (attempt_ == 0 && now >= hedge_until_) BeginAttempt(now);
  if (attempt_ == 0) return;
  if (now >= pause_until_) BeginAttempt(now);
  if (pause_until_ == Instant::Max() && now >= resend_at_) {
    resend_at_ = now + PauseInOutage(options_.resend, now - (give_up_at_ - options_.give_up));
    SendSeals();
  }
  if (repair_) repair_->Tick(now);
  Judge(now);
  if (done_ || repair_ || now < give_up_at_) return;
  if (params_.seal_quorum() == 1 && NeedsWitness()) {
    RareBranch("seal-needs-witness");
    done_ = absl::UnavailableError(
        "only one log server is reachable, and it has crashed since its last write; start a second "
        "one, or restart that node cleanly to rely on its disk alone");
    return;
  }
  done_ = absl::UnavailableError(
      absl::StrCat("only ", CountAnswers(), " of the ", params_.seal_quorum(),
                   " log servers needed to seal the loglet are reachable"));
}

Instant SealCore::next_tick() const {
  if (done_) return Instant::Max();
  if (attempt_ == 0) return hedge_until_;
  if (pause_until_ != Instant::Max()) return pause_until_;
  Instant next = std::min(resend_at_, repair_ ? repair_->next_tick() : give_up_at_);
  if (params_.min_in_sync > 0 && !repair_) next = std::min(next, stragglers_until_);
  return repair_ || gathered_ ? next : std::min(next, gather_until_);
}

}  // namespace vlog::loglets::sequencer
