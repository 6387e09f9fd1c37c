#include "engine/etcd/etcd_engine.h"

#include "engine/etcd/etcd.pb.h"
#include "engine/etcd/grpc_client.h"

namespace vlog::engine {
namespace {

namespace pb = etcd::pb;

constexpr char kTxnMethod[] = "/etcdserverpb.KV/Txn";
constexpr char kWatchMethod[] = "/etcdserverpb.Watch/Watch";
constexpr int64_t kListPage = 10'000;

// For calls that may be repeated whatever became of them.
Status Repeatable(const Status& status) {
  return absl::IsUnknown(status) ? absl::UnavailableError(Message(status)) : status;
}

class EtcdEngine final : public Engine {
 public:
  EtcdEngine(env::Env& env, Location location)
      : prefix_(location.prefix + "/"), client_(env, std::move(location)) {}

  Task<Status> Commit(Transaction transaction) override {
    Status fits = CheckSize(transaction);
    VLOG_CO_RETURN_IF_ERROR(fits);
    pb::TxnRequest request;
    for (const Check& check : transaction.checks) Expect(check.key, check.version, &request);
    for (Put& put : transaction.puts) {
      Expect(put.key, put.version, &request);
      pb::PutRequest* added = request.add_success()->mutable_put();
      added->set_key(prefix_ + put.key);
      added->set_value(std::move(put.value));
    }
    StatusOr<pb::TxnResponse> reply = co_await Send(std::move(request));
    VLOG_CO_RETURN_IF_ERROR(reply);
    co_return reply->succeeded() ? absl::OkStatus() : absl::AbortedError("a check failed");
  }

  Task<StatusOr<std::vector<Entry>>> Get(std::vector<std::string> keys) override {
    pb::TxnRequest request;
    for (const std::string& key : keys)
      request.add_success()->mutable_range()->set_key(prefix_ + key);
    StatusOr<pb::TxnResponse> reply = co_await Send(std::move(request));
    if (!reply.ok()) co_return Repeatable(reply.status());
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
      StatusOr<pb::TxnResponse> reply = co_await Send(request);
      if (!reply.ok()) co_return Repeatable(reply.status());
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
    StatusOr<pb::TxnResponse> reply = co_await Send(std::move(request));
    co_return Repeatable(reply.status());
  }

  // The first reply of a stream confirms the watch.
  std::shared_ptr<void> Watch(std::string key, std::function<void()> hint) override {
    pb::WatchRequest request;
    request.mutable_create()->set_key(prefix_ + key);
    return client_.Subscribe(kWatchMethod, request.SerializeAsString(), std::move(hint));
  }

 private:
  void Expect(const std::string& key, uint64_t version, pb::TxnRequest* request) const {
    pb::Compare* compare = request->add_compare();
    compare->set_key(prefix_ + key);
    compare->set_version(static_cast<int64_t>(version));
  }

  Task<StatusOr<pb::TxnResponse>> Send(pb::TxnRequest request) {
    StatusOr<std::string> bytes = co_await client_.Call(kTxnMethod, request.SerializeAsString());
    VLOG_CO_RETURN_IF_ERROR(bytes);
    pb::TxnResponse reply;
    bool parsed = reply.ParseFromString(*bytes);
    bool lost = !reply.succeeded() && request.compare_size() > 0;
    if (parsed && (lost || reply.responses_size() == request.success_size())) co_return reply;
    co_return absl::UnknownError("the reply is not that of etcd");
  }

  const std::string prefix_;
  etcd::GrpcClient client_;
};

}  // namespace

std::unique_ptr<Engine> NewEtcdEngine(env::Env& env, Location location) {
  return std::make_unique<EtcdEngine>(env, std::move(location));
}

}  // namespace vlog::engine
