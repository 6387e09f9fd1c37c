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

size_t MaxBatchBytes(const scenario::Range<uint64_t>& record_bytes) {
  return std::max<size_t>(32 << 10, std::bit_ceil(RecordBytes(record_bytes.most)));
}

ClientWork::ClientWork(const scenario::Scenario& scenario, LabClient& client,
                       env::RandomStream& random, HistoryRecorder& history, Observations& seen,
                       uint64_t life)
    : scenario_(scenario),
      client_(client),
      log_(client.log()),
      name_(HistoryNameOf(log_)),
      random_(random),
      history_(history),
      seen_(seen),
      life_(absl::StrCat(client.env().ProcessName(), ".", life)),
      acked_end_(seen.AckedEndOf(name_)),
      tasks_(client.env().scheduler()) {
  if (!scenario.Measures()) tasks_.Spawn(LookOften());
}

Task<bool> ClientWork::Sleep(Duration time) {
  if (log_.deleted()) time = std::chrono::seconds(1);
  Status slept = co_await client_.env().scheduler().Sleep(time);
  co_return slept.ok();
}

void ClientWork::OnLogDeleted() {
  slow_.Set(client_.env().scheduler().Now(), scenario_.write.writers, 0);
  if (load_ != nullptr) load_->Retire(&slow_);
}

measure::Recording ClientWork::RecordingOfWrites() {
  auto watch = [this]() -> virtuallog::RecordDone {
    if (log_.deleted()) return nullptr;
    return [this, number = seen_.OnAppend(client_.env().ProcessName())](const StatusOr<Lsn>& at) {
      seen_.OnAppended(number, at);
      if (at.ok()) acked_end_ = std::max(acked_end_, *at + 1);
    };
  };
  auto watch_read = [this]() -> virtuallog::RecordDone {
    ++CallsOf(CallType::kRead).open;
    return [this](const StatusOr<Lsn>& tail) { CallsOf(CallType::kRead).End(tail.status()); };
  };
  return {has_machine() ? nullptr : &history_, name_, life_, watch, watch_read};
}

CallTally& ClientWork::Sample(CallType type) {
  CallTally& calls = CallsOf(type);
  if (type == CallType::kDelivery && follower_ != nullptr) {
    calls.open = position() < acked_end_ ? 1 : 0;
    calls.served = std::exchange(sampled_position_, position()) != position();
  }
  return calls;
}

Task<void> ClientWork::WriteAll(measure::LoadOptions options, const measure::Schedule* schedule) {
  const size_t batch_bytes =
      scenario_.Measures() ? scenario_.batch_bytes : MaxBatchBytes(scenario_.write.bytes);
  options.seed = random_.Next();
  measure::Outlets outlets;
  while (outlets.empty()) {
    auto opened =
        co_await measure::OpenOutlet(scenario_.target, &log_, &client_.factory(), batch_bytes);
    if (opened.ok()) {
      outlets.push_back(Recorded(*std::move(opened), RecordingOfWrites()));
      continue;
    }
    bool goes_on = co_await Sleep(kLookAtMost);
    if (!goes_on) co_return;
  }
  load_ = std::make_unique<measure::Load>(client_.env().scheduler(), std::move(outlets), schedule,
                                          std::move(options));
  if (log_.deleted()) OnLogDeleted();
  co_await load_->Run(Instant::Max());
}

Task<void> ClientWork::ReadAll(Lsn* position) {
  measure::FollowerOptions options{*position, has_machine(), has_machine() ? nullptr : &history_,
                                   name_, life_ + ".r"};
  if (!scenario_.Measures()) options.wait = kReadWait;
  follower_ = std::make_unique<measure::Follower>(log_, options);
  follower_->PassTo([this, position](std::string_view record, Instant now) {
    seen_.deliveries().Receive(record, read_at_ = now);
    if (!log_.deleted()) *position = follower_->position();
  });
  for (bool goes_on = true; goes_on;) {
    (void)co_await follower_->Run();
    goes_on = co_await Sleep(std::chrono::milliseconds(1));
  }
}

Task<void> ClientWork::LookOften() {
  for (;;) {
    Duration pause = kLookAtLeast + env::DrawUpTo(random_, kLookAtMost - kLookAtLeast);
    bool goes_on = co_await Sleep(pause);
    if (!goes_on) co_return;
    co_await LookAtTail(life_ + ".t");
    co_await LookAtChain();
  }
}

Task<void> ClientWork::LookAtTail(std::string handle) {
  uint64_t id = history_.Invoke(name_, Op::kTail, handle);
  ++CallsOf(CallType::kTailCheck).open;
  StatusOr<Lsn> tail = co_await log_.CheckTail();
  CallsOf(CallType::kTailCheck).End(tail.status());
  if (tail.ok()) {
    history_.Ok(name_, Op::kTail, id, *tail);
    seen_tail_ = *tail;
    seen_.OnAnswer(client_.env().ProcessName());
  } else {
    history_.Failed(name_, Op::kTail, id, tail.status());
  }
}

Task<void> ClientWork::TrimOnce(Lsn most) {
  const std::string handle = absl::StrCat(life_, ".trim", ++trims_);
  if (scenario_.Measures()) co_await LookAtTail(handle);
  Lsn to = random_.Chance(0.3) ? seen_tail_ : Lsn(random_.Below(seen_tail_.value() + 1));
  to = std::min(to, most);
  uint64_t id = history_.InvokeTrim(name_, handle, to);
  const std::shared_ptr<measure::TimedCall> call = seen_.Time(scenario::Operation::kTrim);
  ++CallsOf(CallType::kTrim).open;
  StatusOr<Lsn> point = co_await log_.Trim(to);
  CallsOf(CallType::kTrim).End(point.status());
  call->End(point.ok());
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
