// A simulated object store that loses replies and applies writes late, and a cluster that uses it.
#ifndef VLOG_TESTS_SCENARIO_ARCHIVE_WORLD_H_
#define VLOG_TESTS_SCENARIO_ARCHIVE_WORLD_H_

#include <functional>
#include <map>
#include <set>

#include "archive/archiver.h"
#include "embedded/directory.h"
#include "scenario/operator_world.h"

namespace vlog::testing {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;

struct Bucket {
  explicit Bucket(env::SimWorld& world) : world(world), life(world.BeginLife()) {}
  ~Bucket() { world.EndLife(life); }

  std::vector<std::string> Named(const std::string& part) const {
    std::vector<std::string> names;
    for (const auto& [name, data] : objects) {
      if (name.find(part) != std::string::npos) names.push_back(name);
    }
    return names;
  }

  env::SimWorld& world;
  const env::LifeId life;
  std::map<std::string, Bytes> objects;
  std::set<std::string> refused;  // hosts, or "*" for all
  std::set<std::string> hung;
  double unreliable = 0;  // the share of requests that fail, and may take effect later
  bool conditional = true;
  bool read_only = false;
  uint64_t requests = 0;
  // Runs when a request has taken effect, and returns how long its reply takes.
  std::function<Duration(const std::string& host, const std::string& object)> hook;
};

class SimStore final : public archive::ObjectStore {
 public:
  SimStore(env::Env& env, Bucket& bucket, std::string host)
      : env_(env), bucket_(bucket), host_(std::move(host)), closed_(env.scheduler()) {}

  Task<Status> Put(std::string name, Bytes data, bool if_absent) override {
    return Request(name, [&bucket = bucket_, name, data, if_absent] {
      if (bucket.read_only) return absl::PermissionDeniedError(name);
      if (if_absent && bucket.conditional && bucket.objects.contains(name)) {
        return absl::AlreadyExistsError(name);
      }
      bucket.objects[name] = data;
      return absl::OkStatus();
    });
  }
  Task<StatusOr<Bytes>> Get(std::string name, uint64_t offset, uint64_t length) override {
    auto data = std::make_shared<Bytes>();
    std::function<Status()> get = [&bucket = bucket_, name, data] {
      if (!bucket.objects.contains(name)) return absl::NotFoundError(name);
      *data = bucket.objects.at(name);
      return absl::OkStatus();
    };
    Status got = co_await Request(name, get);
    VLOG_CO_RETURN_IF_ERROR(got);
    if (length == 0) co_return *data;
    co_return Bytes::CopyOf(data->view().substr(std::min(offset, data->size()), length));
  }
  Task<StatusOr<archive::Listing>> List(std::string folder) override {
    auto names = std::make_shared<archive::Listing>();
    std::function<Status()> list = [&bucket = bucket_, folder, names] {
      for (const auto& [name, data] : bucket.objects) {
        if (!name.starts_with(folder)) continue;
        names->emplace(name.substr(folder.size(), name.find('/', folder.size()) - folder.size()),
                       data.size());
      }
      return absl::OkStatus();
    };
    Status listed = co_await Request(folder, list);
    VLOG_CO_RETURN_IF_ERROR(listed);
    co_return *names;
  }
  Task<Status> Delete(std::string name) override {
    return Request(name, [&bucket = bucket_, name] {
      bucket.objects.erase(name);
      return absl::OkStatus();
    });
  }
  std::string Url(const std::string& name) const override { return "sim://" + name; }
  void Close() override { closed_.NotifyAll(); }

 private:
  Task<Status> Request(std::string name, std::function<Status()> effect) {
    env::SimWorld& world = bucket_.world;
    ++bucket_.requests;
    Duration delay =
        bucket_.hung.contains(host_) ? seconds(20) : milliseconds(world.RandomBelow(5));
    Status waited = co_await closed_.Wait(world.now() + delay);
    if (!absl::IsDeadlineExceeded(waited) || delay == seconds(20)) {
      co_return absl::UnavailableError("no answer in time");
    }
    if (bucket_.refused.contains(host_) || bucket_.refused.contains("*")) {
      co_return absl::UnavailableError("connection refused");
    }
    if (world.Chance(bucket_.unreliable)) {
      Instant late = world.now() + milliseconds(world.RandomBelow(2) * world.RandomBelow(20'000));
      world.StartTimer(bucket_.life, late, [effect] { (void)effect(); });
      co_return absl::UnavailableError("the reply was lost");
    }
    Status result = effect();
    if (bucket_.hook) delay = bucket_.hook(host_, name);
    (void)co_await closed_.Wait(world.now() + delay);
    co_return result;
  }

  env::Env& env_;
  Bucket& bucket_;
  const std::string host_;
  async::Event closed_;
};

// So that a few records lead to several files, merges and checkpoints.
inline archive::Limits SmallLimits() {
  archive::Limits limits;
  limits.file_bytes = 4000;
  limits.checkpoint_every = 4;
  limits.merge_files = 3;
  limits.step = milliseconds(10);
  return limits;
}

inline keep::Driver DriverOf(Bucket& bucket, archive::Limits limits, std::string host = "") {
  return [&bucket, limits, host](env::Env& env, const keep::Stores*) {
    std::shared_ptr<archive::ObjectStore> store =
        std::make_shared<SimStore>(env, bucket, host.empty() ? env.ProcessName() : host);
    auto find =
        [store](const std::string& name) -> StatusOr<std::shared_ptr<archive::ObjectStore>> {
      if (name == "cold") return store;
      return absl::InvalidArgumentError("no such store");
    };
    return archive::NewArchiver(env, find, limits);
  };
}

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
  explicit ArchiveWorld(uint64_t seed, archive::Limits limits = SmallLimits())
      : nodes(seed), bucket(std::make_unique<Bucket>(nodes.world)), user(nodes, "user") {
    nodes.SetArchiveDriver(DriverOf(*bucket, std::move(limits)));
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    user.Connect(1);
    Create();
  }
  ~ArchiveWorld() {
    user.env->Crash();
    for (uint64_t node : {1, 2, 3}) nodes.Crash(node);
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
