#include "archive/real/blocking_store.h"

#include <utility>

#include "archive/workers.h"

namespace vlog::archive {
namespace {

constexpr size_t kStoreThreads = 8;
// The size of an object that is read whole, or of a listing, is not known in advance.
constexpr uint64_t kUnknownBytes = 16 << 20;

class ThreadedStore final : public ObjectStore {
 public:
  ThreadedStore(env::Env& env, keep::StoreConfig config)
      : env_(env), url_(config.url), workers_(env, kStoreThreads) {
    if (!url_.ends_with('/')) url_ += '/';
    for (size_t i = 0; i < kStoreThreads; ++i) {
      stores_->push_back(url_.starts_with("s3:")
                             ? NewS3Store(config, stop_)
                             : NewFolderStore(url_.substr(sizeof "file://" - 1)));
    }
  }
  ~ThreadedStore() override { *stop_ = true; }

  Task<Status> Put(std::string name, Bytes data, bool if_absent) override {
    return Run<Status>(data.size(),
                       [=](BlockingStore& store) { return store.Put(name, data, if_absent); });
  }
  Task<StatusOr<Bytes>> Get(std::string name, uint64_t offset, uint64_t length) override {
    return Run<StatusOr<Bytes>>(length == 0 ? kUnknownBytes : length, [=](BlockingStore& store) {
      return store.Get(name, offset, length);
    });
  }
  Task<StatusOr<Listing>> List(std::string folder) override {
    return Run<StatusOr<Listing>>(kUnknownBytes,
                                  [=](BlockingStore& store) { return store.List(folder); });
  }
  Task<Status> Delete(std::string name) override {
    return Run<Status>(0, [=](BlockingStore& store) { return store.Delete(name); });
  }
  std::string Url(const std::string& name) const override { return url_ + name; }
  void Close() override {
    *stop_ = true;
    workers_.Close();
  }

 private:
  template <typename T>
  Task<T> Run(uint64_t bytes, std::function<T(BlockingStore&)> call) {
    auto on_thread = [stores = stores_, call](size_t slot) { return call(*(*stores)[slot]); };
    // The margin lets a request that has its own deadline report why it failed.
    return workers_.Run<T>(on_thread, env_.scheduler().Now() + RequestTime(bytes) + kRepeatWithin);
  }

  using Stores = std::vector<std::unique_ptr<BlockingStore>>;
  env::Env& env_;
  std::string url_;
  const StopFlag stop_ = std::make_shared<std::atomic<bool>>(false);
  const std::shared_ptr<Stores> stores_ = std::make_shared<Stores>();  // one for each thread
  Workers workers_;
};

}  // namespace

Duration RequestTime(uint64_t bytes) {
  constexpr uint64_t kSlowestBytesPerSecond = 256 << 10;
  return std::chrono::seconds(20 + bytes / kSlowestBytesPerSecond);
}

std::shared_ptr<ObjectStore> NewRealStore(env::Env& env, keep::StoreConfig config) {
  return std::make_shared<ThreadedStore>(env, std::move(config));
}

}  // namespace vlog::archive
