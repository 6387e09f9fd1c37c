#include "sim/measure/deliveries.h"

#include <algorithm>

namespace vlog::measure {

Deliveries::Deliveries(Meter* meter)
    : meter_(meter),
      at_end_(
          meter, [this](Instant now) { Abandon(now); }, [this] { return waiting_ > 0; }) {}

void Deliveries::Expect(const RecordHead& head, Instant due, uint32_t readers) {
  if (!meter_->running() && !meter_->in_grace()) return;
  Stream& stream = streams_[{head.writer, head.run}];
  stream.waiting.push_back({due, readers});
  if (++waiting_ > kMostWaiting)
    Drop({head.run, head.writer, stream.first}, Sample::Outcome::kFailed, due);
}

void Deliveries::Receive(std::string_view record, Instant now) {
  if (std::optional<RecordHead> head = ReadHead(record))
    Settle(*head, {now, now, Sample::Outcome::kAnswered, 1, record.size()});
}

void Deliveries::Drop(const RecordHead& head, Sample::Outcome outcome, Instant now) {
  Settle(head, {now, now, outcome, UINT32_MAX});
}

void Deliveries::Settle(const RecordHead& head, Sample sample) {
  auto found = streams_.find({head.writer, head.run});
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  if (head.number < stream.first || head.number - stream.first >= stream.waiting.size()) return;
  Waiting& record = stream.waiting[head.number - stream.first];
  sample.due = sample.sent = record.due;
  sample.count = std::min<uint64_t>(sample.count, record.readers);
  record.readers -= static_cast<uint32_t>(sample.count);
  if (meter_->in_grace())
    meter_->NoteBacklog(Operation::kDelivery, meter_->times().end - record.due);
  meter_->Note(Operation::kDelivery, sample);
  for (; !stream.waiting.empty() && stream.waiting.front().readers == 0; ++stream.first, --waiting_)
    stream.waiting.pop_front();
}

void Deliveries::Abandon(Instant now) {
  for (const auto& [writer, stream] : streams_) {
    if (!stream.waiting.empty())
      meter_->NoteBacklog(Operation::kDelivery, meter_->times().end - stream.waiting.front().due);
    for (const Waiting& record : stream.waiting)
      meter_->Note(Operation::kDelivery,
                   {record.due, now, Sample::Outcome::kAbandoned, record.readers});
  }
}

}  // namespace vlog::measure
