#include "engine/etcd/etcd_engine.h"

#include <grpc/grpc.h>
#include <unistd.h>

#include <atomic>
#include "absl/strings/match.h"
#include "async/event.h"
#include "engine/etcd/etcd.pb.h"
#include "engine/etcd/grpc_client.h"
#include "env/real/quiet_thread.h"
#include "env/retry.h"

#if GRPC_CPP_VERSION_MAJOR * 1000 + GRPC_CPP_VERSION_MINOR >= 1065
#define VLOG_GRPC_LOGS_WITH_ABSEIL
#include "absl/log/globals.h"
#endif

namespace vlog::engine {
namespace {

namespace pb = etcd::pb;

constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
constexpr char kRangeMethod[] = "/etcdserverpb.KV/Range";
constexpr char kPutMethod[] = "/etcdserverpb.KV/Put";
constexpr char kDeleteMethod[] = "/etcdserverpb.KV/DeleteRange";
constexpr char kStatusMethod[] = "/etcdserverpb.Maintenance/Status";
constexpr char kWatchMethod[] = "/etcdserverpb.Watch/Watch";
constexpr int64_t kListPage = 10'000;
// The size of the database is read again after this time, or after so many bytes were written.
constexpr Duration kSizeAge = std::chrono::seconds(1);
constexpr Duration kDeniedAge = std::chrono::seconds(30);
constexpr uint64_t kSizeBytes = 16 << 20;
constexpr int64_t kManyRevisions = 100'000;

bool Says(const Status& status, const char* text) {
  return absl::StrContains(status.message(), text);
}

bool NeedsLogin(const Status& status) {
  return absl::IsUnauthenticated(status) || Says(status, "user name is empty") ||
         Says(status, "revision of auth store is old");
}

Status Denied(const Status& status) {
  return absl::PermissionDeniedError(
      Message(status) +
      "; check user and password in the engine configuration file, and that the user may read "
      "and write the prefix");
}

class EtcdEngine final : public Engine {
 public:
  EtcdEngine(env::Env& env, Location where)
      : Engine(std::move(where)),
        env_(env),
        scheduler_(env.scheduler()),
        prefix_(location().prefix + "/"),
        client_(env, location()),
        needs_login_(!location().user.empty()),
        logged_in_(scheduler_) {}

  Task<Status> Commit(Transaction transaction) override {
    Status fits = CheckSize(transaction);
    if (fits.ok()) fits = co_await CheckRoom(Write::kControl);
    VLOG_CO_RETURN_IF_ERROR(fits);
    pb::TxnRequest request;
    for (const Check& check : transaction.checks) Expect(check.key, check.version, &request);
    for (Put& put : transaction.puts) {
      Expect(put.key, put.version, &request);
      pb::PutRequest* added = request.add_success()->mutable_put();
      added->set_key(prefix_ + put.key);
      added->set_value(std::move(put.value));
    }
    unmeasured_bytes_ += request.ByteSizeLong();
    pb::TxnResponse reply;
    Status sent = co_await Send(kTxnMethod, request.SerializeAsString(), &reply);
    if (sent.ok())
      co_return reply.succeeded() ? sent
                                  : absl::AbortedError("transaction conflict: a key has changed");
    if (absl::IsUnavailable(sent) || absl::IsPermissionDenied(sent)) co_return sent;
    // etcd and its gRPC server check the size before they propose anything.
    if (Says(sent, "request is too large") || Says(sent, "larger than max")) {
      co_return absl::ResourceExhaustedError(
          Message(sent) + "; run etcd with --max-request-bytes of at least 1MiB, or its default");
    }
    if (Says(sent, "too many operations")) {
      co_return absl::ResourceExhaustedError(
          Message(sent) + "; run etcd with --max-txn-ops of at least 128, its default");
    }
    if (Says(sent, "database space exceeded")) {
      if (measured_.ok()) measured_at_.reset();
      refusal_ = sent;
      refused_at_ = scheduler_.Now();
    }
    co_return absl::UnknownError(Message(sent));
  }

  Task<StatusOr<std::vector<Entry>>> Get(std::vector<std::string> keys) override {
    pb::TxnRequest request;
    for (const std::string& key : keys)
      request.add_success()->mutable_range()->set_key(prefix_ + key);
    StatusOr<pb::TxnResponse> reply = co_await RunAll(std::move(request));
    VLOG_CO_RETURN_IF_ERROR(reply);
    std::vector<Entry> entries;
    for (pb::ResponseOp& each : *reply->mutable_responses()) {
      Entry& entry = entries.emplace_back();
      for (pb::KeyValue& found : *each.mutable_range()->mutable_kvs()) {
        entry = {static_cast<uint64_t>(found.version()), std::move(*found.mutable_value())};
      }
    }
    co_return entries;
  }

  Task<StatusOr<std::vector<std::string>>> List(std::string folder) override {
    std::string begin = prefix_ + folder;
    pb::TxnRequest request;
    pb::RangeRequest* range = request.add_success()->mutable_range();
    range->set_key(begin);
    range->set_range_end(begin.substr(0, begin.size() - 1) + "0");  // '0' follows '/'
    range->set_limit(kListPage);
    range->set_keys_only(true);
    for (std::vector<std::string> names;;) {
      StatusOr<pb::TxnResponse> reply = co_await RunAll(request);
      VLOG_CO_RETURN_IF_ERROR(reply);
      const pb::RangeResponse& page = reply->responses(0).range();
      for (const pb::KeyValue& found : page.kvs())
        names.push_back(found.key().substr(begin.size()));
      if (!page.more() || names.empty()) co_return names;
      range->set_key(begin + names.back() + '\0');
    }
  }

  Task<Status> Delete(std::vector<std::string> keys) override {
    pb::TxnRequest request;
    for (const std::string& key : keys) {
      request.add_success()->mutable_delete_range()->set_key(prefix_ + key);
    }
    StatusOr<pb::TxnResponse> reply = co_await RunAll(std::move(request));
    co_return reply.status();
  }

  // The first reply of a stream confirms the watch.
  std::shared_ptr<void> Watch(std::string key, std::function<void()> hint) override {
    pb::WatchRequest request;
    request.mutable_create()->set_key(prefix_ + key);
    auto replied = [hint = std::move(hint)](const std::string& bytes) {
      hint();
      pb::WatchResponse reply;
      return reply.ParseFromString(bytes) && !reply.canceled();
    };
    return client_.Subscribe(kWatchMethod, request.SerializeAsString(), std::move(replied));
  }

  Task<Status> CheckRoom(Write write) override {
    Instant now = scheduler_.Now();
    // Each denied request costs a login.
    bool denied = absl::IsPermissionDenied(measured_);
    if (!measured_at_ || now - *measured_at_ > (denied ? kDeniedAge : kSizeAge) ||
        (!denied && unmeasured_bytes_ > kSizeBytes)) {
      // Until there is a first answer, every caller asks.
      if (measured_at_) measured_at_ = now;
      unmeasured_bytes_ = 0;
      Status asked = co_await Send(kStatusMethod, "", &status_);
      measured_ = asked;
      measured_at_ = now;
      if (!asked.ok() && !absl::IsPermissionDenied(asked)) measured_at_.reset();
      if (absl::IsUnavailable(asked)) co_return asked;
      if (!asked.ok()) status_.Clear();
      // etcd counts the pages that a compaction has freed only at a later write.
      if (status_.db_size_in_use() > location().max_db_bytes) (void)co_await Overwrite("probe", "");
    }
    auto is_alarm = [](const std::string& error) { return absl::StrContains(error, "NOSPACE"); };
    bool refuses = !measured_.ok() && !refusal_.ok() && now - refused_at_ < kSizeAge;
    if (refuses || std::ranges::any_of(status_.errors(), is_alarm)) {
      co_return absl::ResourceExhaustedError(
          "etcd has exceeded its quota and refuses all writes; run 'etcdctl compact', 'etcdctl "
          "defrag' on each member and 'etcdctl alarm disarm', or raise --quota-backend-bytes first "
          "if the logs need all that space");
    }
    if (write == Write::kControl || location().max_db_bytes == UINT64_MAX)
      co_return absl::OkStatus();
    if (absl::IsPermissionDenied(measured_)) {
      co_return absl::PermissionDeniedError(
          Message(measured_) +
          ". Without the size of its database, which some versions report only to root, "
          "max_db_bytes cannot be enforced; grant the user that role, or set max_db_bytes = "
          "\"unlimited\"");
    }
    if (!measured_.ok()) co_return absl::UnavailableError(Message(measured_));
    if (status_.db_size_in_use() <= location().max_db_bytes) co_return absl::OkStatus();
    co_return absl::ResourceExhaustedError(absl::StrCat(
        "etcd uses ", status_.db_size_in_use(), " bytes, and max_db_bytes is ",
        location().max_db_bytes, "; trim the logs and let etcd compact, or swap them to nodes"));
  }

  Task<Health> Inspect() override {
    Health health;
    for (const std::string& address : location().members) {
      StatusOr<std::string> bytes =
          co_await client_.CallMember(health.members.size(), kStatusMethod, "");
      pb::StatusResponse status;
      if (bytes.ok() && !status.ParseFromString(*bytes)) bytes = NotEtcd();
      bool only_root = absl::IsPermissionDenied(bytes.status());
      if (only_root) health.warning = "etcd reports its version and size only to root";
      health.members.push_back({address, only_root ? absl::OkStatus() : bytes.status(),
                                bytes.ok() && status.leader() == status.header().member_id(),
                                status.version(), status.db_size(), status.db_size_in_use()});
      if (status.header().revision() < kManyRevisions || !health.warning.empty()) continue;
      pb::RangeRequest oldest;
      oldest.set_key(prefix_);
      oldest.set_revision(1);
      bytes = co_await client_.Call(kRangeMethod, oldest.SerializeAsString());
      if (!bytes.ok()) continue;
      health.warning =
          "etcd has never compacted, so trims free no space; set --auto-compaction-retention";
    }
    co_return health;
  }

  Task<Status> Overwrite(std::string key, std::string value) override {
    pb::PutRequest request;
    request.set_key(prefix_ + key);
    request.set_value(std::move(value));
    pb::KeyRequest unused;
    co_return co_await Send(kPutMethod, request.SerializeAsString(), &unused);
  }

  void Close() override { client_.Close(); }

 private:
  void Expect(const std::string& key, uint64_t version, pb::TxnRequest* request) const {
    pb::Compare* compare = request->add_compare();
    compare->set_key(prefix_ + key);
    compare->set_version(static_cast<int64_t>(version));
  }

  static Status NotEtcd() {
    return absl::UnknownError("malformed reply; check that the server is etcd");
  }

  // One at a time. Other calls keep the old token meanwhile, because without one etcd would take
  // the name in the client's certificate for the user.
  Task<Status> LogIn() {
    while (logging_in_) {
      Status waited = co_await logged_in_.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    if (!needs_login_) co_return absl::OkStatus();
    pb::AuthenticateRequest request;
    request.set_name(location().user);
    request.set_password(location().password);
    logging_in_ = true;
    StatusOr<std::string> bytes =
        co_await client_.Call(etcd::kLoginMethod, request.SerializeAsString());
    logging_in_ = false;
    logged_in_.NotifyAll();
    if (absl::IsInvalidArgument(bytes.status())) co_return Denied(bytes.status());
    pb::AuthenticateResponse reply;
    if (bytes.ok() && !reply.ParseFromString(*bytes)) bytes = NotEtcd();
    if (!bytes.ok() && !Says(bytes.status(), "authentication is not enabled"))
      co_return bytes.status();
    client_.set_token(reply.token());
    needs_login_ = false;
    ++logins_;
    co_return absl::OkStatus();
  }

  // etcd checks the token and the permissions before it does anything, so a request that they stop
  // is sent once more after a new login.
  Task<Status> Send(const char* method, std::string request, google::protobuf::MessageLite* reply) {
    for (bool again = !location().user.empty();; again = false) {
      Status login;
      if (needs_login_) login = co_await LogIn();
      VLOG_CO_RETURN_IF_ERROR(login);
      uint64_t logins = logins_;
      StatusOr<std::string> bytes = co_await client_.Call(method, request);
      if (bytes.ok()) co_return reply->ParseFromString(*bytes) ? absl::OkStatus() : NotEtcd();
      bool expired = NeedsLogin(bytes.status());
      if (!expired && !absl::IsPermissionDenied(bytes.status())) co_return bytes.status();
      if (location().user.empty() || (!again && !expired)) co_return Denied(bytes.status());
      needs_login_ = needs_login_ || logins == logins_;
      if (!again) co_return absl::UnknownError(Message(bytes.status()));
    }
  }

  // For requests that may be repeated whatever became of them.
  Task<Status> Repeat(const char* method, std::string request,
                      google::protobuf::MessageLite* reply) {
    Instant deadline = scheduler_.Now() + location().patience();
    for (env::Retry retry(env_);;) {
      Status sent = co_await Send(method, request, reply);
      if (!absl::IsUnknown(sent)) co_return sent;
      if (scheduler_.Now() >= deadline) co_return absl::UnavailableError(Message(sent));
      sent = co_await retry.Pause(deadline);
      VLOG_CO_RETURN_IF_ERROR(sent);
    }
  }

  // Reads and deletions. Above its quota etcd refuses all transactions, but not single ones.
  Task<StatusOr<pb::TxnResponse>> RunAll(pb::TxnRequest request) {
    pb::TxnResponse reply;
    Status done = co_await Repeat(kTxnMethod, request.SerializeAsString(), &reply);
    if (absl::IsResourceExhausted(done)) {
      for (const pb::RequestOp& each : request.success()) {
        pb::RangeResponse* range = reply.add_responses()->mutable_range();
        if (each.has_range()) {
          done = co_await Repeat(kRangeMethod, each.range().SerializeAsString(), range);
        } else {
          done = co_await Repeat(kDeleteMethod, each.delete_range().SerializeAsString(), range);
        }
        if (!done.ok()) break;
      }
    }
    if (done.ok() && reply.responses_size() == request.success_size()) co_return reply;
    if (absl::IsPermissionDenied(done) || absl::IsCancelled(done)) co_return done;
    co_return absl::UnavailableError(Message(done.ok() ? NotEtcd() : done));
  }

  env::Env& env_;
  async::Scheduler& scheduler_;
  const std::string prefix_;
  etcd::GrpcClient client_;
  bool needs_login_;
  bool logging_in_ = false;
  uint64_t logins_ = 0;
  async::Event logged_in_;
  pb::StatusResponse status_;
  Status measured_;
  Status refusal_;  // the last time that etcd answered a write with its quota, and when
  Instant refused_at_;
  std::optional<Instant> measured_at_;
  uint64_t unmeasured_bytes_ = 0;
};

}  // namespace

std::unique_ptr<Engine> NewEtcdEngine(env::Env& env, Location location) {
  env::BlockedSignals quiet;  // gRPC starts its threads here
  return std::make_unique<EtcdEngine>(env, std::move(location));
}

Status CheckGrpcIsOwn() {
  static std::atomic<pid_t> owner = 0;
  const pid_t self = ::getpid();
  pid_t first = 0;
  if (owner.compare_exchange_strong(first, self) || first == self) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "etcd cannot be used in this process, because it was forked after its parent had opened a "
      "store on etcd; open the store only after the fork, or start the worker as a new program (in "
      "Python, with the start method 'spawn')");
}

void SilenceGrpc() {
#ifdef VLOG_GRPC_LOGS_WITH_ABSEIL
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kInfinity);
#else
  gpr_set_log_function([](gpr_log_func_args*) {});
#endif
}

}  // namespace vlog::engine
