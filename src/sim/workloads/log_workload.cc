#include "sim/workloads/log_workload.h"

#include <algorithm>

#include "base/protocol.h"

namespace vlog::testing {

using checker::Op;

std::string HistoryNameOf(const virtuallog::SharedLog& log) {
  uint64_t born = log.known_chain()->born().value();
  return born == 0 ? log.name() : log.name() + "@" + std::to_string(born);
}

LogWorkload::LogWorkload(env::Env& env, env::SimWorld& world, virtuallog::SharedLog& log,
                         HistoryRecorder& history, std::string life, WorkloadOptions options,
                         WorkloadCounts& counts)
    : env_(env),
      world_(world),
      log_(log),
      name_(HistoryNameOf(log)),
      history_(history),
      life_(std::move(life)),
      options_(std::move(options)),
      counts_(counts),
      progress_(env.scheduler()),
      tasks_(env.scheduler()) {}

void LogWorkload::Start() {
  for (int i = 0; i < options_.writers; ++i) tasks_.Spawn(Write(i));
  for (int i = 0; i < options_.rivals; ++i) tasks_.Spawn(Compete(i));
  for (int i = 0; i < options_.readers; ++i) tasks_.Spawn(Read(i));
  tasks_.Spawn(CheckTails());
  if (options_.swaps) tasks_.Spawn(Swaps());
  if (options_.trims) tasks_.Spawn(Trims());
}

Task<void> LogWorkload::Stop() {
  stopping_ = true;
  co_await tasks_.Join();
}

Task<void> LogWorkload::Pause(uint32_t rate_percent) {
  auto longest = static_cast<uint64_t>(options_.pause.count()) * 100 / rate_percent;
  Duration pause(static_cast<int64_t>(world_.RandomBelow(longest + 1)));
  Status slept = co_await env_.scheduler().Sleep(pause);
  if (!slept.ok()) stopping_ = true;
}

void LogWorkload::AppendOne(virtuallog::Appender& appender, const std::string& handle,
                            std::optional<Lsn> at) {
  SeqNo seq = appender.next_seq();
  std::string value = handle + "." + std::to_string(seq.value());
  // Some records are large, so that batches, groups and segments fill up at different places.
  if (options_.record_bytes > 0) {
    value.resize(options_.record_bytes, '~');
  } else if (world_.Chance(0.05)) {
    // Only a large batch goes to a stripe.
    bool huge = std::ranges::count(options_.kinds, kStripedKind) > 0 && world_.Chance(0.3);
    value.resize(value.size() + (huge ? 17'000 : world_.RandomBelow(2000)), '~');
  }
  uint64_t id = history_.InvokeAppend(name_, handle, seq, value, at);
  ++open_appends_;
  ++appends_begun_;
  appender.Append(
      std::string_view(value),
      [this, id, served = options_.begin ? options_.begin() : nullptr](StatusOr<Lsn> result) {
        --open_appends_;
        if (result.ok() && served) served(*result);
        if (!result.ok() && !absl::IsAborted(result.status()) && served) served(std::nullopt);
        Record(id, result);
        progress_.NotifyAll();
      });
}

void LogWorkload::Record(uint64_t id, const StatusOr<Lsn>& result) {
  if (!result.ok()) {
    counts_.conflicts += virtuallog::TailOfConflict(result.status()).has_value();
    return history_.Failed(name_, Op::kAppend, id, result.status());
  }
  ++counts_.acked;
  highest_ = std::max(highest_, *result + 1);
  history_.Ok(name_, Op::kAppend, id, *result);
}

// Takes the log over, or appends at a position that is the tail, stale or ahead of it.
Task<void> LogWorkload::Compete(int number) {
  for (uint64_t round = 0; !stopping_; ++round) {
    co_await Pause(options_.load_percent);
    std::string handle = life_ + ".x" + std::to_string(number) + "." + std::to_string(round);
    if (world_.Chance(0.25)) {
      uint64_t id = history_.InvokeAppend(name_, handle, SeqNo(), handle);
      StatusOr<virtuallog::Ownership> owner = co_await log_.TakeOver(handle);
      Record(id, owner.ok() ? StatusOr<Lsn>(owner->token) : owner.status());
      counts_.take_overs += owner.ok();
      if (owner.ok())
        co_await WriteUntilFenced(std::move(owner->appender), handle, owner->token + 1);
      continue;
    }
    StatusOr<Lsn> tail = highest_;
    if (world_.Chance(0.8)) tail = co_await log_.CheckTail();
    Lsn at = tail.value_or(highest_) + (world_.Chance(0.15) ? 1 + world_.RandomBelow(4) : 0);
    if (world_.Chance(0.5)) {
      co_await WriteUntilFenced(log_.NewAppenderAt(at), handle, at);
      continue;
    }
    uint64_t id = history_.InvokeAppend(name_, handle, SeqNo(), handle, at);
    std::vector<std::string> record(1, handle);
    StatusOr<Lsn> result = co_await log_.AppendAt(at, std::move(record));
    Record(id, result);
  }
}

// It does not look at the results, so some appends follow a failure.
Task<void> LogWorkload::WriteUntilFenced(std::unique_ptr<virtuallog::Appender> appender,
                                         std::string handle, Lsn at) {
  for (uint64_t bursts = 1 + world_.RandomBelow(8); bursts > 0 && !stopping_; --bursts) {
    for (uint64_t left = 1 + world_.RandomBelow(3); left > 0; --left, at += 1) {
      AppendOne(*appender, handle, at);
    }
    // Often too short for an answer, so that batches are pipelined.
    Duration gap = options_.pause / (world_.Chance(0.6) ? 100 : 2);
    Status slept = co_await env_.scheduler().Sleep(gap);
    if (!slept.ok()) break;
    if (world_.Chance(0.03))
      appender->GiveUp(absl::DeadlineExceededError("simulated timeout: the writer gives up"));
  }
  co_await appender->Close();
}

Task<void> LogWorkload::Write(int number) {
  std::string handle = life_ + ".w" + std::to_string(number);
  virtuallog::AppenderOptions appender_options;
  appender_options.max_batch_bytes = 1000;
  std::unique_ptr<virtuallog::Appender> appender = log_.NewAppender(appender_options);
  while (!stopping_) {
    uint64_t burst = 1 + world_.RandomBelow(options_.max_burst);
    for (uint64_t i = 0; i < burst; ++i) AppendOne(*appender, handle);
    co_await Pause(options_.load_percent);
    while (open_appends_ > options_.max_outstanding && !stopping_) {
      Status waited = co_await progress_.Wait();
      if (!waited.ok()) stopping_ = true;
    }
  }
  co_await appender->Close();
}

Task<void> LogWorkload::Read(int number) {
  uint64_t generation = 0;
  while (!stopping_) {
    std::string handle = life_ + ".r" + std::to_string(number) + "." + std::to_string(generation++);
    Lsn from(world_.RandomBelow(highest_.value() + 1));
    std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(from);
    reader->set_read_bytes(200 + world_.RandomBelow(3000));
    uint64_t reads = 1 + world_.RandomBelow(40);
    for (uint64_t i = 0; i < reads && !stopping_; ++i) {
      uint64_t id = history_.InvokeRead(name_, handle, reader->position());
      Instant deadline = env_.scheduler().Now() + std::chrono::milliseconds(20);
      StatusOr<virtuallog::ReadItem> item = co_await reader->Next(deadline);
      if (item.ok()) {
        history_.OkRead(name_, id, *item);
      } else {
        history_.Failed(name_, Op::kRead, id, item.status());
        co_await Pause();
      }
    }
    co_await Pause(options_.load_percent);
  }
}

Task<void> LogWorkload::CheckTails() {
  while (!stopping_) {
    co_await Pause();
    uint64_t id = history_.Invoke(name_, Op::kTail, life_ + ".t");
    StatusOr<Lsn> tail = co_await log_.CheckTail();
    if (tail.ok()) {
      history_.Ok(name_, Op::kTail, id, *tail);
    } else {
      history_.Failed(name_, Op::kTail, id, tail.status());
    }
    id = history_.Invoke(name_, Op::kChain, life_ + ".c");
    StatusOr<std::shared_ptr<const virtuallog::Chain>> chain = co_await log_.ReadChain();
    if (chain.ok()) {
      history_.OkChain(name_, id, log_.chain_version(), **chain);
    } else {
      history_.Failed(name_, Op::kChain, id, chain.status());
    }
  }
}

Task<void> LogWorkload::Trims() {
  while (!stopping_) {
    for (int i = 0; i < 6; ++i) co_await Pause(options_.load_percent);
    // Mostly a bit behind the tail, sometimes past it.
    Lsn to(world_.RandomBelow(highest_.value() + 1));
    if (world_.Chance(0.05)) to = highest_ + 10;
    uint64_t id = history_.InvokeTrim(name_, options_.trim_handle, to);
    StatusOr<Lsn> point = co_await log_.Trim(to);
    if (point.ok()) {
      history_.Ok(name_, Op::kTrim, id, *point);
    } else {
      Status unknown = absl::UnknownError(Message(point.status()));
      history_.Failed(name_, Op::kTrim, id, unknown);
    }
  }
}

Task<void> LogWorkload::Swaps() {
  while (!stopping_) {
    for (int i = 0; i < options_.pauses_between_swaps; ++i) co_await Pause();
    co_await SwapOnce();
  }
}

void LogWorkload::SwapAtOnce(int swaps) {
  for (int i = 0; i < swaps; ++i) tasks_.Spawn(SwapOnce());
}

Task<void> LogWorkload::SwapOnce() {
  virtuallog::ReconfigureRequest request;
  request.kind = options_.kinds[world_.RandomBelow(options_.kinds.size())];
  std::string reason = life_ + " swap " + std::to_string(swaps_begun_++);
  request.reason = reason;
  request.placement = Wish();
  bool loaded = open_appends_ > 0;
  uint64_t begun = appends_begun_;
  request.allow_fewer_copies = true;  // the experiment asks for this swap
  Status swapped = co_await log_.Reconfigure(std::move(request));
  loaded |= appends_begun_ > begun;
  if (!swapped.ok() || !loaded) co_return;
  ++counts_.swaps_under_load;
  CountSwap(reason);
}

// A swap that replaced an empty segment, or was truncated or replaced by now, is not counted.
void LogWorkload::CountSwap(const std::string& reason) {
  std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  const std::vector<virtuallog::Segment>& segments = chain->segments();
  for (size_t i = 1; i < segments.size(); ++i) {
    const virtuallog::Segment& before = segments[i - 1];
    const virtuallog::Segment& made = segments[i];
    bool ours = made.made.reason == reason && made.index.value() == before.index.value() + 1;
    if (ours) ++counts_.swaps_by_kinds[{before.made.kind, made.made.kind}];
  }
}

// Mostly all nodes and a majority, for with anything else one node alone may stop the log.
loglets::Placement LogWorkload::Wish() {
  loglets::Placement wish;
  if (options_.nodes == 0) return wish;
  uint64_t left_out = 0;
  if (options_.any_nodes && world_.Chance(0.1)) left_out = 1 + world_.RandomBelow(options_.nodes);
  for (uint64_t node = 1; node <= options_.nodes; ++node) {
    if (node != left_out) wish.nodes.push_back(NodeId(node));
  }
  auto all = static_cast<uint32_t>(wish.nodes.size());
  bool needs_all = options_.any_quorum && world_.Chance(0.05);
  wish.write_quorum = needs_all ? all : all / 2 + 1;
  wish.sequencer = NodeId(1 + world_.RandomBelow(options_.nodes));
  return wish;
}

Task<Status> LogWorkload::ReadWhole(std::string handle) {
  uint64_t id = history_.Invoke(name_, Op::kTail, handle);
  StatusOr<Lsn> tail = co_await log_.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  history_.Ok(name_, Op::kTail, id, *tail);
  co_return co_await ReadAll(handle + ".all." + std::to_string(tail->value()), *tail);
}

Task<Status> LogWorkload::FinalCheck() {
  Status read = co_await ReadWhole(life_ + ".final");
  VLOG_CO_RETURN_IF_ERROR(read);
  virtuallog::ReconfigureRequest request;
  request.reason = "final";
  request.allow_fewer_copies = true;  // the experiment asks for this swap
  Status swapped = co_await log_.Reconfigure(std::move(request));
  if (!swapped.ok()) co_return Annotate(swapped, "final swap");
  std::unique_ptr<virtuallog::Appender> appender = log_.NewAppender();
  uint64_t acked = counts_.acked;
  AppendOne(*appender, life_ + ".last");
  co_await appender->Close();
  if (counts_.acked != acked + 1) co_return absl::InternalError("the final append failed");
  uint64_t id = history_.Invoke(name_, Op::kChain, life_ + ".final");
  StatusOr<std::shared_ptr<const virtuallog::Chain>> chain = co_await log_.ReadChain();
  VLOG_CO_RETURN_IF_ERROR(chain);
  history_.OkChain(name_, id, log_.chain_version(), **chain);
  co_return co_await ReadWhole(life_ + ".end");
}

Task<Status> LogWorkload::ReadAll(std::string handle, Lsn tail) {
  std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(Lsn(0));
  uint64_t id = history_.InvokeRead(name_, handle, Lsn(0));
  std::vector<checker::ReadItem> items;
  while (reader->position() < tail) {
    Instant deadline = env_.scheduler().Now() + std::chrono::seconds(60);
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(deadline);
    if (!item.ok()) co_return Annotate(item.status(), "final read");
    for (checker::ReadItem& each : HistoryRecorder::Items(*item)) items.push_back(std::move(each));
  }
  // The backlog of writers that have ended may have moved the tail meanwhile.
  items.push_back(checker::ReadItem::Unwritten(reader->position().value()));
  history_.OkReadToEnd(name_, id, std::move(items));
  co_return absl::OkStatus();
}

}  // namespace vlog::testing
