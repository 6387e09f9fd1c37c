// A journal in the simulated world, whose process can crash and start again.
#ifndef VLOG_TESTS_UNIT_JOURNAL_NODE_H_
#define VLOG_TESTS_UNIT_JOURNAL_NODE_H_

#include "storage/journal.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>

#include "base/crc32c.h"
#include "env/sim/sim_env.h"
#include "sim/world/run_task.h"
#include "storage/journal_view.h"

namespace vlog::storage {

using env::SimDiskImage;
using env::SimEnv;
using env::SimWorld;
using testing::RunTask;

inline constexpr uint16_t kDataType = 1;
inline constexpr uint16_t kTrimType = 2;

// A stream that counts.
class CountingState final : public StreamState {
 public:
  void Apply(const Entry& entry) override {
    if (entry.type == kTrimType) {
      trim_ = std::max(trim_, entry.first);
    } else {
      CHECK(entry.first == end_);
      end_ = entry.first + entry.count;
    }
  }
  void Damaged(uint64_t lost) override {
    damaged_ = true;
    end_ += lost;
  }
  void SkipTo(uint64_t end) override { end_ = std::max(end_, end); }
  uint64_t trim() const override { return trim_; }
  uint64_t end() const override { return end_; }
  std::string Encode() const override {
    return std::to_string(trim_) + " " + std::to_string(end_) + (damaged_ ? " damaged" : "");
  }
  Status Decode(std::string_view data) override {
    std::string text(data);
    damaged_ = text.ends_with("damaged");
    size_t end = 0;
    trim_ = std::stoull(text, &end);
    end_ = std::stoull(text.substr(end));
    return absl::OkStatus();
  }
  bool damaged() const { return damaged_; }

 private:
  uint64_t trim_ = 0;
  uint64_t end_ = 0;
  bool damaged_ = false;
};

inline std::unique_ptr<StreamState> NewCountingState(const std::string& kind) {
  if (kind != "counting") return nullptr;
  return std::make_unique<CountingState>();
}

inline std::string PayloadFor(uint64_t stream, uint64_t first, uint32_t count) {
  std::string payload =
      std::to_string(stream) + ":" + std::to_string(first) + "+" + std::to_string(count) + ".";
  payload.resize(payload.size() + (first * 37) % 900, 'x');
  return payload;
}

// One process with one journal, which can crash and start again.
class Node {
 public:
  explicit Node(uint64_t seed, JournalOptions options = SmallOptions())
      : world(seed), image(world), options_(options) {
    image.SetDirect(seed % 2 == 1);
  }
  ~Node() {
    if (env != nullptr) Crash();
  }

  static JournalOptions SmallOptions() {
    JournalOptions options;
    options.segment_bytes = 16 * 1024;
    options.max_group_bytes = 4 * 1024;
    options.checkpoint_bytes = 6 * 1024;
    return options;
  }

  Status Start() {
    env = std::make_unique<SimEnv>(world, image, "node");
    auto opened = RunTask(world, *env, Journal::Open(*env, "journal", options_, NewCountingState));
    REQUIRE(opened.has_value());
    VLOG_RETURN_IF_ERROR(*opened);
    journal = **std::move(opened);
    return absl::OkStatus();
  }

  void KillProcess() {
    env->Crash();
    journal.reset();
    env.reset();
  }
  void Crash() {  // and the power is cut
    KillProcess();
    image.Crash();
  }

  void Stop() {
    std::optional<Status> closed = RunTask(world, *env, journal->Close());
    REQUIRE(closed.has_value());
    CHECK(closed->ok());
    journal.reset();
    env.reset();
  }

  StreamId StreamFor(const std::string& key) {
    if (Stream* stream = journal->streams().Find(key)) return stream->id;
    return journal->CreateStream("counting", key, [](const Status&) {});
  }

  void Append(StreamId stream, uint64_t first, uint32_t count, AppendDone done) {
    Entry entry;
    entry.stream = stream;
    entry.type = kDataType;
    entry.first = first;
    entry.count = count;
    entry.payload = Bytes(PayloadFor(stream.value(), first, count));
    entry.payload_crc = Crc32c(entry.payload.view());
    journal->Append(std::move(entry), EntryClass::kData, std::move(done));
  }

  // Appends and waits.
  Status AppendNow(StreamId stream, uint64_t first, uint32_t count) {
    std::optional<Status> result;
    Append(stream, first, count, [&](Status status) { result = std::move(status); });
    world.RunUntil([&] { return result.has_value(); }, world.now() + std::chrono::minutes(1));
    REQUIRE(result.has_value());
    return *result;
  }

  Status TrimNow(StreamId stream, uint64_t to, EntryClass entry_class = EntryClass::kRelief) {
    Entry entry;
    entry.stream = stream;
    entry.type = kTrimType;
    entry.first = to;
    auto status = RunTask(world, *env, journal->AppendControl(std::move(entry), entry_class));
    journal->ReclaimSoon();
    REQUIRE(status.has_value());
    return *status;
  }

  // Reads [from, to) and checks each entry; returns the lost ranges.
  std::vector<std::pair<uint64_t, uint64_t>> ReadAndCheck(StreamId stream, uint64_t from,
                                                          uint64_t to) {
    std::vector<std::pair<uint64_t, uint64_t>> lost;
    while (from < to) {
      auto read = RunTask(world, *env, journal->Read(stream, from, to, 3000));
      REQUIRE(read.has_value());
      INFO(read->status().ToString());
      REQUIRE(read->ok());
      if ((*read)->entries.empty()) {
        REQUIRE((*read)->lost_end > from);
        lost.emplace_back(from, (*read)->lost_end);
        from = (*read)->lost_end;
      }
      for (const Entry& entry : (*read)->entries) {
        REQUIRE(entry.first <= from);
        REQUIRE(entry.payload.view() == PayloadFor(stream.value(), entry.first, entry.count));
        from = entry.first + entry.count;
      }
    }
    return lost;
  }

  SimWorld world;
  SimDiskImage image;
  std::unique_ptr<SimEnv> env;
  std::unique_ptr<Journal> journal;

 private:
  JournalOptions options_;
};

}  // namespace vlog::storage

#endif  // VLOG_TESTS_UNIT_JOURNAL_NODE_H_
