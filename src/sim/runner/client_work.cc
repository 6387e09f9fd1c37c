#include "sim/runner/client_work.h"

#include <algorithm>
#include <bit>
#include <utility>
#include "sim/workloads/log_workload.h"

namespace vlog::testing {

using checker::Op;

namespace {

constexpr Duration kLookAtLeast = std::chrono::milliseconds(10);
constexpr Duration kLookAtMost = std::chrono::milliseconds(100);
constexpr Duration kReadWait = std::chrono::milliseconds(50);

}  // namespace

bool Measures(const scenario::Scenario& scenario) {
  return scenario.warmup > Duration(0) || scenario.link_bytes_per_second > 0 ||
         scenario.zone_delay || scenario.batch_bytes > 0 || scenario.disks != scenario::Disks() ||
         scenario.cpu > Duration(0) || scenario.logs > 1;
}

size_t MaxBatchBytes(const scenario::Range<uint64_t>& record_bytes) {
  return std::max<size_t>(32 << 10, std::bit_ceil(RecordBytes(record_bytes.most)));
}

ClientWork::ClientWork(LabClient& client, env::RandomStream& random, HistoryRecorder& history,
                       AppendWatch& watch, std::string life)
    : client_(client),
      log_(client.log()),
      name_(HistoryNameOf(log_)),
      random_(random),
      history_(history),
      watch_(watch),
      life_(std::move(life)),
      replanned_(client.env().scheduler()),
      progress_(client.env().scheduler()),
      tasks_(client.env().scheduler()) {}

Task<bool> ClientWork::Sleep(Duration time) {
  // The handles of a deleted log go on slowly, to show that they never reach the next one.
  if (log_.deleted()) time = std::chrono::seconds(1);
  Status slept = co_await client_.env().scheduler().Sleep(time);
  co_return slept.ok();
}

void ClientWork::AppendOne(virtuallog::Appender& appender, const WritePlan& plan) {
  SeqNo seq = appender.next_seq();
  std::string value = life_ + "." + std::to_string(seq.value());
  uint64_t size = plan.bytes.least + random_.Below(plan.bytes.most - plan.bytes.least + 1);
  if (value.size() < size) value.resize(size, '~');
  uint64_t id = history_.InvokeAppend(name_, life_, seq, value);
  uint64_t number = watch_.OnAppend(client_.env().ProcessName());
  ++open_appends_;
  appender.Append(std::string_view(value), [this, id, number](StatusOr<Lsn> result) {
    --open_appends_;
    if (result.ok()) {
      served_at_ = client_.env().scheduler().Now();
      history_.Ok(name_, Op::kAppend, id, *result);
    } else {
      history_.Failed(name_, Op::kAppend, id, result.status());
      refused_ = true;
    }
    watch_.OnAppended(number, result);
    progress_.NotifyAll();
  });
}

Task<void> ClientWork::WriteAll() {
  const WritePlan& plan = plan_;
  virtuallog::AppenderOptions options;
  if (plan.batch_bytes > 0) options.max_batch_bytes = plan.batch_bytes;
  std::unique_ptr<virtuallog::Appender> appender = log_.NewAppender(options);
  Instant due = client_.env().scheduler().Now();
  for (;;) {
    if (plan.period > Duration(0)) {
      Status replanned = co_await replanned_.Wait(due + plan.period);
      if (absl::IsCancelled(replanned)) co_return;
      if (replanned.ok()) {
        // A higher rate does not make up for the past.
        Duration overdue = client_.env().scheduler().Now() - (due + plan.period);
        due = due + std::max(overdue, Duration(0));
        continue;
      }
      due = due + plan.period;
    }
    while (plan.period == Duration(0) && open_appends_ >= plan.outstanding) {
      Status waited = co_await progress_.Wait();
      if (!waited.ok()) co_return;
      due = client_.env().scheduler().Now();
    }
    if (std::exchange(refused_, false) || log_.deleted()) {
      bool goes_on = co_await Sleep(std::chrono::milliseconds(1));
      if (!goes_on) co_return;
    }
    AppendOne(*appender, plan);
  }
}

Task<void> ClientWork::ReadAll(Lsn* position) {
  std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(*position);
  std::string handle = life_ + ".r";
  for (;;) {
    uint64_t id = history_.InvokeRead(name_, handle, reader->position());
    Instant deadline = client_.env().scheduler().Now() + kReadWait;
    StatusOr<virtuallog::ReadItem> item = co_await reader->Next(deadline);
    if (item.ok()) {
      history_.OkRead(name_, id, *item);
      served_at_ = client_.env().scheduler().Now();
      if (!log_.deleted()) *position = reader->position();
      continue;
    }
    history_.Failed(name_, Op::kRead, id, item.status());
    bool goes_on = co_await Sleep(std::chrono::milliseconds(1));
    if (!goes_on) co_return;
  }
}

Task<void> ClientWork::LookOften() {
  for (;;) {
    Duration pause = kLookAtLeast + env::DrawUpTo(random_, kLookAtMost - kLookAtLeast);
    bool goes_on = co_await Sleep(pause);
    if (!goes_on) co_return;
    uint64_t id = history_.Invoke(name_, Op::kTail, life_ + ".t");
    StatusOr<Lsn> tail = co_await log_.CheckTail();
    if (tail.ok()) {
      history_.Ok(name_, Op::kTail, id, *tail);
      seen_tail_ = *tail;
    } else {
      history_.Failed(name_, Op::kTail, id, tail.status());
    }
    co_await LookAtChain();
  }
}

Task<void> ClientWork::TrimOnce() {
  Lsn to = random_.Chance(0.3) ? seen_tail_ : Lsn(random_.Below(seen_tail_.value() + 1));
  uint64_t id = history_.InvokeTrim(name_, absl::StrCat(life_, ".trim", ++trims_), to);
  StatusOr<Lsn> point = co_await log_.Trim(to);
  if (point.ok()) {
    history_.Ok(name_, Op::kTrim, id, *point);
  } else {
    history_.Failed(name_, Op::kTrim, id, absl::UnknownError(Message(point.status())));
  }
}

Task<void> ClientWork::LookAtChain() {
  uint64_t id = history_.Invoke(name_, Op::kChain, life_ + ".c");
  StatusOr<std::shared_ptr<const virtuallog::Chain>> chain = co_await log_.ReadChain();
  if (chain.ok()) {
    history_.OkChain(name_, id, log_.chain_version(), **chain);
  } else {
    history_.Failed(name_, Op::kChain, id, chain.status());
  }
}

}  // namespace vlog::testing
