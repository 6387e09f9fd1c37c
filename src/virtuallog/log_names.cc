#include "virtuallog/log_names.h"

#include <algorithm>

#include "async/task_group.h"
#include "virtuallog/chain.h"

namespace vlog::virtuallog {
namespace {

constexpr int kReadsAtOnce = 32;
// After this no more registers are read.
constexpr Duration kListTimeout = std::chrono::seconds(2);

// Reads the registers of those that are left, one after the other.
Task<void> Sift(env::Env& env, metastore::Metastore& metastore, Instant until,
                std::vector<std::string>* left, std::vector<std::string>* there) {
  while (!left->empty() && env.scheduler().Now() < until) {
    std::string name = std::move(left->back());
    left->pop_back();
    StatusOr<metastore::Versioned> read = co_await metastore.ReadKnown(name);
    if (!read.ok() || !IsDeleted(read->value)) there->push_back(std::move(name));
  }
}

}  // namespace

Task<std::vector<std::string>> NotDeleted(env::Env& env, metastore::Metastore& metastore,
                                          std::vector<std::string> names) {
  std::vector<std::string> there;
  Instant until = env.scheduler().Now() + kListTimeout;
  async::TaskGroup reading(env.scheduler());
  for (int i = 0; i < kReadsAtOnce; ++i) {
    reading.Spawn(Sift(env, metastore, until, &names, &there));
  }
  co_await reading.Join();
  there.insert(there.end(), names.begin(), names.end());
  std::sort(there.begin(), there.end());
  co_return std::move(there);
}

Task<StatusOr<std::vector<std::string>>> ListLogs(env::Env& env, metastore::Metastore& metastore,
                                                  std::function<bool(const std::string&)> wanted) {
  StatusOr<std::vector<std::string>> names = co_await metastore.List();
  VLOG_CO_RETURN_IF_ERROR(names);
  if (wanted) std::erase_if(*names, std::not_fn(wanted));
  co_return co_await NotDeleted(env, metastore, *std::move(names));
}

bool IsDeleted(const std::string& value) {
  StatusOr<Chain> chain = Chain::Decode(value);
  return chain.ok() && chain->deleted();
}

}  // namespace vlog::virtuallog
