// A cluster with a simulated object store.
#ifndef VLOG_TESTS_SCENARIO_ARCHIVE_WORLD_H_
#define VLOG_TESTS_SCENARIO_ARCHIVE_WORLD_H_

#include <functional>
#include <map>
#include <set>

#include "archive/archiver.h"
#include "embedded/directory.h"
#include "scenario/operator_world.h"
#include "sim/world/sim_store.h"

namespace vlog::testing {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;

inline KeepRequest RequestTo(KeepRequest::What what, std::string table = "") {
  KeepRequest request;
  request.what = what;
  request.archive.store = "cold";
  request.table = std::move(table);
  return request;
}

// Records by LSN, up to the tail; a gap shows as "trimmed" or "lost".
using Contents = std::map<uint64_t, std::string>;
inline Task<StatusOr<Contents>> ContentsOf(virtuallog::SharedLog* log,
                                           std::optional<Lsn> from = {}) {
  StatusOr<Lsn> first = co_await log->TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  StatusOr<Lsn> tail = co_await log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  Contents contents;
  std::unique_ptr<virtuallog::Reader> reader = log->NewReader(from.value_or(*first));
  while (reader->position() < *tail) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
    VLOG_CO_RETURN_IF_ERROR(item);
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn lsn, std::string_view payload) { contents[lsn.value()] = payload; });
    }
    if (!item->gap) continue;
    bool trimmed = item->gap->why == virtuallog::Gap::Why::kTrimmed;
    for (Lsn lsn = item->gap->begin; lsn < item->gap->end; lsn += 1) {
      contents[lsn.value()] = trimmed ? "trimmed" : "lost";
    }
  }
  co_return contents;
}

// All steps of a restore, a repair or a recall.
inline Task<Status> RunRestore(virtuallog::KeepService* service, KeepRequest request) {
  for (;;) {
    StatusOr<KeepReply> reply = co_await service->Serve(request);
    if (!reply.ok() || reply->done) co_return reply.status();
    if (reply->ranges.empty()) continue;
    request.from = reply->ranges.at(0).begin;
    request.until = reply->ranges.at(0).end;
  }
}

inline void FlipByte(Bytes* object, size_t at) {
  std::string data(object->view());
  data.at(at) ^= 1;
  *object = Bytes(std::move(data));
}

// A process with a directory of its own.
struct Embedded : Person {
  Embedded(NodeWorld& nodes, Bucket& bucket) : Person(nodes, "embedded") {
    embedded::DirectoryOptions options;
    options.journal.segment_bytes = 256 << 10;
    options.archive_driver = DriverOf(bucket, SmallLimits());
    directory = *Run(embedded::Directory::OpenOn(env, options));
  }
  ~Embedded() { env->Crash(); }
  std::unique_ptr<embedded::Directory> directory;
};

// Three nodes and the log "a".
struct ArchiveWorld {
  explicit ArchiveWorld(uint64_t seed, archive::Limits limits = SmallLimits(), uint64_t count = 3)
      : nodes(seed, count), bucket(std::make_unique<Bucket>(nodes.world)), user(nodes, "user") {
    nodes.SetArchiveDriver(DriverOf(*bucket, std::move(limits)));
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    user.Connect(1);
    Create();
  }
  ~ArchiveWorld() {
    user.env->Crash();
    for (uint64_t node = 1; node <= 3 || nodes.IsUp(node); ++node) nodes.Crash(node);
  }

  // Repeats a call while the cluster or the store is unavailable.
  template <typename Call>
  auto Retry(Call call) {
    auto result = user.Run(call());
    for (int tried = 0; tried < 300; ++tried) {
      Status status = vlog::internal::ToStatus(result);
      if (!absl::IsUnavailable(status) && !absl::IsUnknown(status) && !absl::IsAborted(status))
        break;
      nodes.RunFor(milliseconds(300));
      result = user.Run(call());
    }
    INFO(vlog::internal::ToStatus(result).ToString());
    REQUIRE(result.ok());
    return result;
  }

  void Create() {
    if (appender != nullptr) retired.push_back(std::move(appender));
    log = *Retry([this] { return user.cluster->OpenOrCreateLog("a"); });
    appender = log->NewAppender();
    written.clear();
  }
  void TurnOn(Duration history = virtuallog::kForever, Duration local_for = Duration(0)) {
    virtuallog::ArchiveOptions options{"cold", seconds(1), local_for, 0, history};
    (void)Retry([&] { return log->SetArchive(options); });
  }
  // A record whose outcome is unknown is looked up.
  void Append(int count, size_t bytes = 200) {
    for (int i = 0; i < count; ++i) {
      std::string text = absl::StrCat("record ", ++appends, " ");
      text.resize(bytes, 'x');
      StatusOr<Lsn> at = user.Run(appender->Append(text));
      if (absl::IsUnknown(at.status())) {
        retired.push_back(std::exchange(appender, log->NewAppender()));
        if (Tail() == Lsn(written.size())) continue;
      } else {
        INFO(at.status().ToString());
        REQUIRE(at.value_or(kMaxLsn) == Lsn(written.size()));
      }
      written.emplace(written.size(), text);
    }
  }
  void Swap(const std::string& kind) { (void)user.Run(log->Reconfigure(kind, "test")); }
  Lsn Tail() {
    return *Retry([this] { return log->CheckTail(); });
  }
  Lsn Trim(uint64_t to) {
    return *Retry([&] { return log->TrimToCursors(Lsn(to)); });
  }
  void ArchiveNow() {
    (void)Retry([this] { return log->ArchiveNow(); });
  }
  virtuallog::Keeping Kept() {
    auto chain = *Retry([this] { return log->ReadChain(); });
    return chain->keeping() == nullptr ? virtuallog::Keeping() : *chain->keeping();
  }
  StatusOr<KeepReply> Ask(KeepRequest::What what) {
    return user.Run(log->AskKeeper(RequestTo(what)));
  }
  // A repair or a recall.
  Task<Status> Transfer(KeepRequest::What what, bool force = false) {
    KeepRequest request = RequestTo(what, Kept().archive.value_or(virtuallog::Archive()).table);
    request.log = "a";
    request.force = force;
    return RunRestore(user.cluster->keep_service(), std::move(request));
  }
  std::vector<std::string> Verify() {
    std::vector<std::string> problems;
    KeepRequest request = RequestTo(KeepRequest::What::kVerify);
    for (KeepReply reply; request.from == std::nullopt || !reply.done; request.from = reply.next) {
      reply = *Retry([&] { return log->AskKeeper(request); });
      problems.insert(problems.end(), reply.notes.begin(), reply.notes.end());
    }
    return problems;
  }

  Contents Written(uint64_t begin, uint64_t end = UINT64_MAX) const {
    return {written.lower_bound(begin), written.lower_bound(end)};
  }
  void CheckReads(uint64_t trim_point) {
    REQUIRE(*Retry([this] { return ContentsOf(log); }) == Written(trim_point));
  }
  // Into an empty directory, from a copy of the store.
  StatusOr<Contents> Restore(KeepRequest request) {
    Bucket copy(nodes.world);
    copy.objects = bucket->objects;
    Embedded target(nodes, copy);
    request.log = "restored";
    Status restored = target.Run(RunRestore(target.directory->keep_service(), std::move(request)));
    if (!restored.ok()) return restored;
    return target.Run(ContentsOf(*target.Run(target.directory->OpenLog("restored", false))));
  }
  KeepRequest FromTable(std::optional<Lsn> from = {}) {
    KeepRequest request = RequestTo(KeepRequest::What::kRestore, Kept().archive->table);
    request.from = from;
    return request;
  }
  // The store alone has every record from `begin` up to what the chain calls archived.
  void CheckStore(uint64_t begin) {
    virtuallog::Keeping kept = Kept();
    REQUIRE(kept.evicted <= kept.archive->end);
    KeepRequest request = FromTable(Lsn(begin));
    StatusOr<Contents> restored = Restore(request);
    INFO(restored.status().ToString());
    REQUIRE(restored.ok());
    uint64_t end = begin + restored->size();
    REQUIRE(Lsn(end) >= kept.archive->end);
    REQUIRE(*restored == Written(begin, end));
  }
  void MoveClocks(Duration by) {
    clock_error += by;
    for (uint64_t node : {1, 2, 3}) nodes.SetWallClockError(node, clock_error);
    user.env->SetWallClockError(clock_error);
  }
  WallTime Now() { return user.env->WallNow(); }

  NodeWorld nodes;
  std::unique_ptr<Bucket> bucket;
  Person user;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
  std::vector<std::unique_ptr<virtuallog::Appender>> retired;
  Contents written;
  uint64_t appends = 0;
  Duration clock_error{0};
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_ARCHIVE_WORLD_H_
