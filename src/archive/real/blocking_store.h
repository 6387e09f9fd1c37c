// The real stores, whose calls block, and the threads that run them.
#ifndef VLOG_ARCHIVE_REAL_BLOCKING_STORE_H_
#define VLOG_ARCHIVE_REAL_BLOCKING_STORE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "archive/object_store.h"
#include "env/env.h"
#include "keep/driver.h"

namespace vlog::archive {

// As ObjectStore, one call at a time.
class BlockingStore {
 public:
  virtual ~BlockingStore() = default;
  virtual Status Put(const std::string& name, const Bytes& data, bool if_absent) = 0;
  virtual StatusOr<Bytes> Get(const std::string& name, uint64_t offset, uint64_t length) = 0;
  virtual StatusOr<Listing> List(const std::string& folder) = 0;
  virtual Status Delete(const std::string& name) = 0;
};

using StopFlag = std::shared_ptr<std::atomic<bool>>;

// How long a request that moves so many bytes may take.
Duration RequestTime(uint64_t bytes);
// A request is repeated for so long, which covers one attempt that gets no reply.
inline constexpr Duration kRepeatWithin = std::chrono::seconds(28);

std::unique_ptr<BlockingStore> NewFolderStore(std::string root);
std::unique_ptr<BlockingStore> NewS3Store(keep::StoreConfig config, StopFlag stop);
// REQUIRES: server::CheckStore() accepts `config`.
std::shared_ptr<ObjectStore> NewRealStore(env::Env& env, keep::StoreConfig config);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_REAL_BLOCKING_STORE_H_
