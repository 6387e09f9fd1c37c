#include "vlog/bench/beside/writer.h"

#include <utility>

namespace vlog::cli::bench::beside {

PeerWriter::PeerWriter(async::Scheduler& scheduler, std::vector<Link> links, size_t needed)
    : scheduler_(scheduler), links_(std::move(links)), needed_(needed), reading_(scheduler) {
  for (Link& link : links_) reading_.Spawn(ReadAnswers(&link));
  SendSoon();
}

void PeerWriter::Append(std::string_view record, virtuallog::RecordDone done) {
  if (!broken_.ok()) {
    scheduler_.Post([done = std::move(done), why = broken_]() mutable { done(why); });
    return;
  }
  records_.push_back({std::move(done), record.size(), needed_});
  waiting_bytes_ += record.size();
  for (Link& link : links_) link.dialog->Write(record);
  SendSoon();
}

void PeerWriter::SendSoon() {
  if (std::exchange(sending_, true)) return;
  scheduler_.Post([this, alive = alive_] {
    if (*alive) Send();
  });
}

void PeerWriter::Send() {
  sending_ = false;
  for (Link& link : links_) {
    std::string output = link.dialog->TakeOutput();
    if (output.empty()) continue;
    BytesList pieces;
    pieces.emplace_back(std::move(output));
    link.connection->Write(std::move(pieces));
  }
}

Task<void> PeerWriter::ReadAnswers(Link* link) {
  size_t least = 1;
  while (true) {
    StatusOr<Bytes> bytes = co_await link->connection->Read(least);
    if (!bytes.ok()) {
      GiveUp(absl::UnknownError("the connection to the compared system is lost: " +
                                Message(bytes.status())));
      co_return;
    }
    StatusOr<size_t> taken = Take(link, *bytes);
    if (!taken.ok()) {
      GiveUp(absl::UnknownError(Message(taken.status())));
      co_return;
    }
    link->connection->Consume(*taken);
    least = bytes->size() - *taken + 1;
  }
}

StatusOr<size_t> PeerWriter::Take(Link* link, const Bytes& bytes) {
  std::vector<Answer> answers;
  StatusOr<size_t> taken = link->dialog->Receive(bytes.view(), &answers);
  for (const Answer& answer : answers) End(answer);
  SendSoon();
  return taken;
}

void PeerWriter::End(const Answer& answer) {
  // Enough others may have answered before.
  bool known = answer.record >= first_ && answer.record - first_ < records_.size();
  if (!known) return;
  Record& record = records_[answer.record - first_];
  if (record.missing == 0) return;
  record.missing = answer.status.ok() ? record.missing - 1 : 0;
  if (record.missing > 0) return;
  waiting_bytes_ -= record.bytes;
  virtuallog::RecordDone done = std::move(record.done);
  for (; !records_.empty() && records_.front().missing == 0; records_.pop_front()) ++first_;
  if (answer.status.ok()) {
    done(Lsn(0));
  } else {
    done(answer.status);
  }
}

void PeerWriter::GiveUp(const Status& why) {
  if (broken_.ok()) broken_ = why;
  first_ += records_.size();
  waiting_bytes_ = 0;
  for (Record& record : std::exchange(records_, {})) {
    if (record.missing > 0) record.done(why);
  }
}

Task<void> PeerWriter::Close() {
  if (broken_.ok()) broken_ = absl::CancelledError("the benchmark's writer is closed");
  for (Link& link : links_) link.connection->Close();
  co_await reading_.Join();
}

}  // namespace vlog::cli::bench::beside
