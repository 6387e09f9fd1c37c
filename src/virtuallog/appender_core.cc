#include "virtuallog/appender_core.h"

#include <algorithm>

#include "base/check.h"
#include "virtuallog/conflict.h"

namespace vlog::virtuallog {

namespace {

// What the later records of a conditional appender end in.
Status AfterFailure(const Status& why) {
  if (TailOfConflict(why)) return why;
  return absl::AbortedError("not appended, because an earlier append of this writer failed: " +
                            Message(why));
}

}  // namespace

Status AppenderCore::Admit(size_t prefix, std::span<const std::string_view> payloads,
                           size_t bytes) const {
  VLOG_RETURN_IF_ERROR(refusing_);
  if (payloads.empty()) return absl::InvalidArgumentError("an append needs at least one record");
  for (std::string_view payload : payloads) {
    if (prefix + payload.size() <= options_.max_record_bytes) continue;
    return absl::InvalidArgumentError(absl::StrCat("a record of ", prefix + payload.size(),
                                                   " bytes is larger than the limit of ",
                                                   options_.max_record_bytes));
  }
  bytes -= RecordBytes(0);
  size_t most = std::max(options_.max_record_bytes, kDefaultMaxRecordBytes);
  if (bytes > most) {
    return absl::InvalidArgumentError(
        absl::StrCat(payloads.size(), " records need ", bytes,
                     " bytes including length prefixes, but one atomic append holds at most ", most,
                     "; split them over several calls"));
  }
  if (waiting_bytes_ + bytes > options_.max_waiting_bytes && waiting_bytes_ > 0) {
    return absl::ResourceExhaustedError(absl::StrCat(
        waiting_bytes_,
        " bytes are already queued in this writer; await some appends before submitting more"));
  }
  return absl::OkStatus();
}

Status AppenderCore::Submit(std::string_view prefix, std::span<const std::string_view> payloads,
                            RecordDone& done) {
  size_t bytes = 0;
  for (std::string_view payload : payloads) bytes += RecordBytes(prefix.size() + payload.size());
  if (Status admitted = Admit(prefix.size(), payloads, bytes); !admitted.ok()) {
    if (!conditional()) return admitted;
    if (refusing_.ok()) refusing_ = AfterFailure(admitted);
    next_seq_ += payloads.size();
    return admitted;
  }
  if (forming_ && forming_->body_bytes() + bytes > options_.max_batch_bytes) CloseForming();
  if (!forming_) {
    // Under load batches are alike: the last one tells how much room this one needs.
    forming_.emplace(writer_, next_seq_);
    forming_->Reserve(std::max(last_batch_bytes_, bytes));
    forming_done_.reserve(last_batch_calls_);
  }
  for (std::string_view payload : payloads) forming_->Add(prefix, payload);
  forming_done_.push_back({std::move(done), static_cast<uint32_t>(payloads.size())});
  waiting_bytes_ += bytes;
  next_seq_ += payloads.size();
  if (next_lsn_) *next_lsn_ += payloads.size();
  return absl::OkStatus();
}

void AppenderCore::Expect(Lsn lsn) {
  VLOG_CHECK(idle(), "a position is set while nothing is in flight");
  next_lsn_ = lsn;
  refusing_ = failed_ = absl::OkStatus();
}

Lsn AppenderCore::next_expected() const {
  if (!closed_.empty()) return *closed_.front().expected;
  return Lsn(next_lsn_->value() - (forming_ ? forming_->count() : 0));
}

bool AppenderCore::must_check_tail(Offset known_tail) const {
  if (!conditional() || !entered_ || ended_ || !nothing_sent() || idle()) return false;
  Lsn expected = next_expected();
  return expected < base_ || expected > std::max(reached_, base_ + known_tail.value());
}

void AppenderCore::OnTail(Lsn tail) {
  reached_ = std::max(reached_, tail);
  if (idle() || tail == next_expected()) return;
  refusing_ = failed_ = Conflict(next_expected(), tail);
  StopIfFailed();
}

void AppenderCore::FailUnsent(const Status& why) {
  if (forming_) CloseForming();
  for (Entry& entry : std::exchange(closed_, {})) Complete(std::move(entry), why);
}

void AppenderCore::StopIfFailed() {
  if (!failed_.ok() && nothing_sent()) FailUnsent(failed_);
}

void AppenderCore::CloseForming() {
  Entry entry;
  last_batch_bytes_ = forming_->body_bytes();
  last_batch_calls_ = forming_done_.size();
  if (next_lsn_) entry.expected = Lsn(next_lsn_->value() - forming_->count());
  entry.batch = std::move(*forming_).Finish();
  entry.done = std::exchange(forming_done_, {});
  forming_.reset();
  closed_.push_back(std::move(entry));
}

void AppenderCore::Enter(Lsn base) {
  VLOG_CHECK(in_flight_.empty() && unknown_.empty(),
             "nothing newer is sent before all older batches are resolved");
  base_ = base;
  entered_ = true;
  ended_ = false;
  refused_.reset();
  last_taken_.reset();
}

void AppenderCore::TakeBack(const Status& doubt) {
  ended_ = true;
  Entries sent = std::exchange(in_flight_, {});
  if (doubt.ok()) {
    closed_.insert(closed_.begin(), std::make_move_iterator(sent.begin()),
                   std::make_move_iterator(sent.end()));
    return;
  }
  for (Entry& entry : sent) Complete(std::move(entry), doubt);
}

bool AppenderCore::next_is_small() const {
  if (!forming_ || !closed_.empty()) return false;
  size_t records = 0;
  for (const Entry& entry : in_flight_) records += entry.batch.header.count;
  return forming_->count() < records;
}

std::optional<Batch> AppenderCore::NextSend(Offset known_tail) {
  if (!entered_ || ended_ || refused_ || in_flight_.size() >= options_.window) return std::nullopt;
  if (!failed_.ok() || must_check_tail(known_tail)) return std::nullopt;
  if (closed_.empty()) {
    if (!forming_) return std::nullopt;
    CloseForming();
  }
  Entry entry = std::move(closed_.front());
  closed_.pop_front();
  BatchHeader& header = entry.batch.header;
  std::optional<SeqNo> prev = last_taken_;
  if (!in_flight_.empty()) prev = in_flight_.back().batch.header.last();
  header.first_in_loglet = !prev.has_value();
  header.prev = prev.value_or(SeqNo());
  entry.sent_at = known_tail;
  Batch batch = entry.batch;
  if (entry.expected) batch.expected = Offset(*entry.expected - base_);
  in_flight_.push_back(std::move(entry));
  return batch;
}

AppenderCore::Entries::iterator AppenderCore::Find(Entries& entries, SeqNo first) {
  auto it = std::find_if(entries.begin(), entries.end(),
                         [&](const Entry& e) { return e.batch.header.first == first; });
  VLOG_CHECK(it != entries.end(), "every answer belongs to a batch that waits for it");
  return it;
}

void AppenderCore::OnResult(SeqNo first, StatusOr<Offset> result, Offset known_tail) {
  auto it = Find(in_flight_, first);
  Entry entry = std::move(*it);
  in_flight_.erase(it);
  auto in_order = [](const Entry& a, const Entry& b) {
    return a.batch.header.first < b.batch.header.first;
  };
  if (result.ok()) {
    last_taken_ = entry.batch.header.last();
    Complete(std::move(entry), result);
  } else if (first > failed_at_ && !failed_.ok() && TailOfConflict(failed_)) {
    // Whatever the loglet knows of it, it names a batch as `prev` that is never stored.
    Complete(std::move(entry), failed_);
  } else if (entry.expected && absl::IsAlreadyExists(result.status())) {
    Lsn tail = std::max(base_ + known_tail.value(), *entry.expected + 1);
    Status conflict = Conflict(*entry.expected, tail);
    Complete(std::move(entry), conflict);
  } else if (absl::IsFailedPrecondition(result.status()) ||
             (absl::IsInvalidArgument(result.status()) && ended_)) {
    // Not stored: the segment is sealed, or a batch before it was not stored there.
    ended_ = true;
    closed_.insert(std::upper_bound(closed_.begin(), closed_.end(), entry, in_order),
                   std::move(entry));
  } else if (absl::IsUnknown(result.status())) {
    ended_ = true;
    unknown_.insert(std::upper_bound(unknown_.begin(), unknown_.end(), entry, in_order),
                    std::move(entry));
  } else {
    // "Out of order" says only that the batch before it was refused: tell that batch's reason.
    if (!refused_) refused_ = result.status();
    Complete(std::move(entry), *refused_);
  }
  if (in_flight_.empty()) refused_.reset();
  StopIfFailed();
}

std::vector<Unresolved> AppenderCore::unresolved() const {
  std::vector<Unresolved> result;
  for (const Entry& entry : unknown_) {
    result.push_back({entry.batch.header.first, entry.batch.header.count, entry.sent_at});
  }
  return result;
}

void AppenderCore::ResolveFound(SeqNo first, Offset offset) {
  auto it = Find(unknown_, first);
  Entry entry = std::move(*it);
  unknown_.erase(it);
  Complete(std::move(entry), offset);
  StopIfFailed();
}

void AppenderCore::ResolveAbsent(SeqNo first) {
  auto it = Find(unknown_, first);
  Entry entry = std::move(*it);
  unknown_.erase(it);
  auto newer = [&](const Entry& e) { return e.batch.header.first > first; };
  closed_.insert(std::find_if(closed_.begin(), closed_.end(), newer), std::move(entry));
  StopIfFailed();
}

void AppenderCore::ResolveUnknown(SeqNo first, const Status& why) {
  auto it = Find(unknown_, first);
  Entry entry = std::move(*it);
  unknown_.erase(it);
  Complete(std::move(entry), absl::UnknownError(Message(why)));
  StopIfFailed();
}

void AppenderCore::FailAll(const Status& why) {
  VLOG_CHECK(in_flight_.empty(), "what is in flight has its own answer coming");
  for (Entry& entry : std::exchange(unknown_, {})) {
    Complete(std::move(entry), absl::UnknownError(Message(why)));
  }
  FailUnsent(why);
}

bool AppenderCore::all_told() const {
  auto told = [](const Entries& entries) {
    return std::all_of(entries.begin(), entries.end(),
                       [](const Entry& entry) { return entry.done.empty(); });
  };
  return !forming_ && told(closed_) && told(in_flight_) && told(unknown_);
}

void AppenderCore::GiveUp(const Status& why) {
  Status open = absl::UnknownError("the record may still be appended: " + Message(why));
  for (Entry& entry : unknown_) Tell(&entry, open);
  for (Entry& entry : in_flight_) Tell(&entry, open);
  FailUnsent(why);
}

void AppenderCore::Complete(Entry entry, StatusOr<Offset> result) {
  waiting_bytes_ -= entry.batch.body.size();
  if (wants_acknowledged_ && result.ok()) {
    acknowledged_.emplace_back(base_ + result->value(), entry.batch);
  }
  Tell(&entry, result);
}

void AppenderCore::Tell(Entry* entry, const StatusOr<Offset>& result) {
  completions_.reserve(completions_.size() + entry->done.size());
  Lsn lsn;
  if (result.ok()) {
    lsn = base_ + result->value();
    reached_ = std::max(reached_, lsn + entry->batch.header.count);
  } else if (entry->expected && failed_.ok()) {
    refusing_ = failed_ = AfterFailure(result.status());
    failed_at_ = entry->batch.header.first;
  }
  for (Call& call : std::exchange(entry->done, {})) {
    if (result.ok()) {
      completions_.emplace_back(std::move(call.done), lsn);
      lsn += call.records;
    } else {
      completions_.emplace_back(std::move(call.done), result.status());
    }
  }
}

}  // namespace vlog::virtuallog
