#include "server/scrubber.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/round_trip.h"
#include "loglets/on_nodes/patches.h"
#include "server/lives_format.h"
#include "server/node_identity.h"
#include "server/node_identity_core.h"

namespace vlog::server {
namespace {

// A node that has just started has more urgent work than a new pass.
constexpr Duration kScrubWarmUp = std::chrono::minutes(1);
// Between two saves, and between two attempts after an error.
constexpr Duration kScrubTick = std::chrono::seconds(1);
// The rate of 'vlog verify' ends this long after its last request.
constexpr Duration kVerifyLease = std::chrono::seconds(10);
constexpr uint64_t kLowestScrubRate = 1 << 20;
// What a step costs at least, for its seeks.
constexpr uint64_t kLeastStepBytes = 16 << 10;
constexpr int kScrubLinesPerMinute = 20;
constexpr int kScrubAttempts = 5;
// For new checkpoints, for which a full disk may have no room.
constexpr Duration kCheckpointPatience = std::chrono::seconds(10);

}  // namespace

Task<std::string> FindLostFile(env::Env* env) {
  const std::array<const char*, 3> names = {kIdentityFile, "journal/meta", kLivesFile};
  for (const char* name : names) {
    auto file = co_await env->disk().Open(name, env::OpenMode::kRead);
    if (file.ok()) (void)co_await (*file)->ReadUncached(0, 1);  // empties the page cache
    Status read;
    if (name == names[0]) {
      read = (co_await ReadIdentity(*env)).status();
    } else {
      read = (co_await storage::StateFile::Open(*env, name, env::OpenMode::kRead)).status();
    }
    if (absl::IsDataLoss(read) || (absl::IsNotFound(read) && name != names[2])) co_return name;
  }
  co_return "";
}

Scrubber::Scrubber(env::Env& env, storage::Journal& journal, const Hostables& kinds,
                   Options options, Logger log)
    : env_(env),
      journal_(journal),
      kinds_(kinds),
      options_(std::move(options)),
      log_(std::move(log)),
      file_(env, journal.id()),
      started_(Now()),
      wake_(env.scheduler()) {}

Task<void> Scrubber::Load() {
  journal_.OnCorruption([this](const storage::Stream& stream, uint64_t from, uint64_t to) {
    NoteCorruption(stream, from, to);
  });
  if (journal_.streams().streams().empty()) co_return;  // a new journal
  record_ = co_await file_.Load();
  for (const auto& [id, corrupt] : record_.corrupt) {
    storage::Stream* stream = journal_.streams().Find(id);
    if (stream == nullptr) continue;
    stream->corrupt = corrupt;
    stream->corrupt.Remove(stream->state->end(), UINT64_MAX);
  }
  if (!running() && record_.finished_at < record_.begun_at)
    status_.problem = "the last pass skipped data that it could not read";
  // Even between passes, the indexes show whether a file went missing while the node was down.
  pass_ = journal_.NewScrubPass(running() ? record_.resume_at : UINT64_MAX);
  Review();
}

void Scrubber::Stop() {
  stopping_ = true;
  wake_.NotifyAll();
}

Task<void> Scrubber::Run() {
  while (!stopping_) {
    if (IsPassDue()) BeginPass();
    if (pass_ != nullptr && Now() >= step_at_) co_await Step();
    if (Now() >= save_at_) co_await Save();
    if (stopping_) break;
    Duration idle =
        options_.every > Duration(0) ? std::min(options_.every, kScrubWarmUp) : kScrubWarmUp;
    Instant until = record_.corrupt.empty() ? Now() + idle : save_at_;
    if (pass_ != nullptr || IsPassDue()) until = std::min(until, step_at_);
    Status waited = co_await wake_.Wait(until);
    if (absl::IsCancelled(waited)) co_return;
  }
  co_await Save();
}

// A request replaces a routine pass, but waits for one that another caller still watches.
bool Scrubber::IsPassDue() const {
  if (wanted_pass_ > record_.begun) return !running() || Now() >= watched_until_;
  if (pass_ != nullptr || options_.every == Duration(0)) return false;
  int64_t age = env_.WallNow().unix_millis - record_.begun_at.unix_millis;
  bool due = record_.begun == 0 || age < 0 || age >= options_.every / std::chrono::milliseconds(1);
  return due && Now() - started_ >= std::min(kScrubWarmUp, options_.every);
}

void Scrubber::BeginPass() {
  ++record_.begun;
  record_.begun_at = env_.WallNow();
  record_.resume_at = 0;
  bad_ranges_ = 0;
  skipped_ = false;
  watched_until_ = wanted_until_;
  pass_ = journal_.NewScrubPass(0);
}

Task<void> Scrubber::Step() {
  Instant began = Now();
  uint64_t before = pass_->bytes();
  Status stepped = co_await pass_->Step();
  if (stepped.ok()) failures_ = 0;
  if (!stepped.ok()) NoteFailure(stepped);
  for (const storage::Damage& damage : pass_->TakeDamage()) NoteDamage(damage);
  uint64_t rate = Now() < wanted_until_ && wanted_rate_ > 0 ? wanted_rate_ : options_.rate;
  std::chrono::duration<double> share(
      static_cast<double>(std::max(pass_->bytes() - before, kLeastStepBytes)) /
      static_cast<double>(std::max(rate, kLowestScrubRate)));
  // However slow the disk is, half of its time is left to others.
  step_at_ = began + std::max(std::chrono::duration_cast<Duration>(share), 2 * (Now() - began));
  // It also yields to appends that wait for the disk.
  Duration delay = journal_.load().Delay(Now());
  if (delay > RoundTrip::kUsualLoad) step_at_ = step_at_ + std::min(delay, kScrubTick);
  if (!stepped.ok()) step_at_ = Now() + kScrubTick;
  if (running()) {
    if (!skipped_) record_.resume_at = pass_->resume_at();  // a restart must not forget a skip
    status_.files = pass_->files();
    status_.files_done = pass_->files_done();
    status_.bytes = pass_->bytes();
  }
  if (pass_->done()) co_await EndPass();
}

void Scrubber::NoteFailure(const Status& why) {
  if (absl::IsInternal(why)) options_.fail(why);
  if (++failures_ < kScrubAttempts) return;
  if (MayLog()) log_.Error("the scrubber skipped data that it cannot read", {{"reason", why}});
  status_.problem = Message(why);
  skipped_ = true;
  failures_ = 0;
  pass_->Skip();
}

Task<void> Scrubber::EndPass() {
  pass_.reset();
  if (std::exchange(saw_damage_, false)) journal_.RewriteCheckpoints();
  save_at_ = Now();
  if (!running()) co_return;
  // Corrupt bytes stay in their file, so only those count that are new and cost no record.
  uint64_t known = std::exchange(record_.bad_ranges, bad_ranges_);
  if (status_.found == found_before_ && bad_ranges_ > known) status_.found += bad_ranges_ - known;
  found_before_ = status_.found;
  lost_file_ = co_await FindLostFile(&env_);
  if (!skipped_) status_.problem.clear();
  // A pass that has finished means that the node would survive a crash.
  Instant deadline = Now() + kCheckpointPatience;
  while (journal_.rewrites_checkpoints() && !stopping_ && status_.problem.empty()) {
    Status slept = co_await env_.scheduler().Sleep(kScrubTick / 50);
    if (!slept.ok() || Now() >= deadline)
      status_.problem = "the scrubber cannot write new journal checkpoints";
  }
  Review();
  record_.finished = record_.begun;
  if (!skipped_) record_.finished_at = std::max(env_.WallNow(), record_.begun_at);
  log_.Info("finished a scrub pass",
            {{"bytes", status_.bytes}, {"corrupt_replicas", status_.corrupt_replicas}});
}

bool Scrubber::MayLog() {
  if (lines_ == 0 || Now() - lines_since_ >= std::chrono::minutes(1)) {
    lines_since_ = Now();
    lines_ = 0;
  }
  return ++lines_ <= kScrubLinesPerMinute;
}

void Scrubber::NoteCorruption(const storage::Stream& stream, uint64_t from, uint64_t to) {
  ++status_.found;
  // A recovery that replayed the corrupt entries would cost the node its votes.
  if (record_.corrupt.try_emplace(stream.id).second || pass_ == nullptr)
    journal_.RewriteCheckpoints();
  wake_.NotifyAll();
  if (!MayLog()) return;
  LogletId id = FindLogletOf(kinds_, stream).value_or(LogletId());
  log_.Error(
      "found corrupt entries in the journal",
      {{"log", id.log}, {"segment", id.segment}, {"stream", stream.kind}, {"entries", to - from}});
}

void Scrubber::NoteDamage(const storage::Damage& damage) {
  saw_damage_ = true;
  ++(damage.file.empty() ? bad_ranges_ : status_.found);
  if (!MayLog()) return;
  if (!damage.file.empty())
    return log_.Error("rewriting a corrupt journal file", {{"file", damage.file}});
  log_.Warning(
      "a journal file has corrupt bytes",
      {{"file", damage.data_file}, {"from", damage.begin.offset}, {"to", damage.end.offset}});
}

void Scrubber::Review() {
  const storage::StreamTable& streams = journal_.streams();
  virtuallog::SegmentSet unrepaired;
  uint64_t unowned = 0;
  std::string verdict;
  for (auto& [number, ranges] : record_.corrupt) {
    storage::Stream* stream = streams.Find(number);
    if (stream != nullptr) stream->corrupt.Remove(0, stream->state->trim());
    ranges = stream == nullptr ? storage::RangeSet() : stream->corrupt;
    if (ranges.empty()) continue;
    std::optional<LogletId> id = FindLogletOf(kinds_, *stream);
    unowned += id ? 0 : 1;
    if (!id) continue;
    std::vector<loglets::Remains> remains = FindRemains(kinds_, streams, *id);
    if (loglets::HoldingsOf(streams, remains).corrupt.empty()) continue;
    unrepaired.emplace(id->log, id->segment);
    if (remains.size() > loglets::on_nodes::kMostPatches)
      verdict = "one of its replicas has become corrupt too many times";
  }
  if (!lost_file_.empty())
    verdict = "its file " + lost_file_ + " is missing or corrupt, so it cannot start again";
  if (std::exchange(status_.beyond_repair, verdict) != verdict && !verdict.empty())
    log_.Error("this disk must be replaced", {{"reason", verdict}});
  std::erase_if(record_.corrupt, [](const auto& entry) { return entry.second.empty(); });
  for (const auto& each : unrepaired_) {
    if (unrepaired.contains(each)) continue;
    log_.Info("a replica is no longer corrupt", {{"log", each.first}, {"segment", each.second}});
  }
  status_.corrupt_replicas = unrepaired.size() + unowned;
  unrepaired_ = std::move(unrepaired);
  options_.repair(unrepaired_);
}

Task<void> Scrubber::Save() {
  Review();
  Status saved = co_await file_.Save(record_);
  save_at_ = Now() + kScrubTick;
  if (!std::exchange(unsaved_, !saved.ok()) && unsaved_)
    log_.Warning("cannot save the scrubber's state", {{"reason", saved}});
}

ScrubCall Scrubber::Serve(ScrubCall call) {
  if (call.pass == 0 || call.pass > record_.begun) call.pass = record_.begun + 1;
  wanted_pass_ = std::max(wanted_pass_, call.pass);
  wanted_rate_ = call.rate;
  wanted_until_ = Now() + kVerifyLease;
  if (call.pass <= record_.begun) watched_until_ = wanted_until_;
  wake_.NotifyAll();
  call.status = status();
  return call;
}

ScrubStatus Scrubber::status() const {
  ScrubStatus status = status_;
  status.begun = record_.begun;
  status.finished = record_.finished;
  status.finished_at = record_.finished_at;
  return status;
}

}  // namespace vlog::server
