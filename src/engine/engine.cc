#include "engine/engine.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vlog::engine {

Status CheckSize(const Transaction& transaction) {
  constexpr size_t kOperationBytes = 300;  // with the prefix
  size_t operations = transaction.checks.size() + transaction.puts.size();
  size_t bytes = operations * kOperationBytes;
  for (const Check& check : transaction.checks) bytes += check.key.size();
  for (const Put& put : transaction.puts) bytes += put.key.size() + put.value.size();
  if (operations <= kMostOperations && bytes <= kMostTransactionBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("a transaction of ", operations,
                                                 " operations and ", bytes,
                                                 " bytes is too large for an engine"));
}

Task<Status> DeleteAll(Engine* engine, std::vector<std::string> keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    auto end = next + std::min<std::ptrdiff_t>(keys.end() - next, kMostOperations);
    std::vector<std::string> some(std::exchange(next, end), end);
    Status deleted = co_await engine->Delete(std::move(some));
    VLOG_CO_RETURN_IF_ERROR(deleted);
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::engine
