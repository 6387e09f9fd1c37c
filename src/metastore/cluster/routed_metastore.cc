#include "metastore/cluster/routed_metastore.h"

namespace vlog::metastore {

// From the nodes to the engine and back, and once more for a detach that ends meanwhile.
constexpr int kMostHops = 4;

// `left`: the metastore was given up during the call, and may have been closed.
static bool GoesOn(const Status& status, bool left) {
  return IsElsewhere(status) || (left && absl::IsUnavailable(status));
}

template <typename T, typename... Arguments>
Task<T> RoutedMetastore::Route(bool writes, Task<T> (Metastore::*call)(std::string, Arguments...),
                               std::string log, Arguments... arguments) {
  Metastore* first = &First();
  StatusOr<Metastore*> home = first;
  uint64_t ends = EndsOf(log);
  for (int hops = 0; home.ok(); ++hops) {
    Task<T> task = ((*home)->*call)(log, arguments...);
    T result = co_await std::move(task);
    if (result.ok()) Served(*home, log);
    if (!GoesOn(internal::ToStatus(result), *home == first && first != &First()) ||
        hops == kMostHops)
      co_return result;
    home = co_await Next(*home, log, writes);
    // The next one has not heard that this wait was ended.
    bool waits = (std::is_same_v<Arguments, Instant> || ...);
    if (waits && EndsOf(log) != ends)
      co_return absl::DeadlineExceededError("this process cancelled its wait for a chain update");
  }
  co_return home.status();
}

Task<StatusOr<Versioned>> RoutedMetastore::Read(std::string log) {
  return Route(/*writes=*/false, &Metastore::Read, std::move(log));
}

Task<StatusOr<Versioned>> RoutedMetastore::ReadKnown(std::string log) {
  return Route(/*writes=*/false, &Metastore::ReadKnown, std::move(log));
}

Task<StatusOr<Version>> RoutedMetastore::Write(std::string log, std::string value,
                                               Version expected) {
  return Route(/*writes=*/true, &Metastore::Write, std::move(log), std::move(value), expected);
}

Task<Status> RoutedMetastore::Reserve(std::string log, Version expected) {
  return Route(/*writes=*/true, &Metastore::Reserve, std::move(log), expected);
}

Task<StatusOr<Version>> RoutedMetastore::AwaitChange(std::string log, Version known,
                                                     Instant deadline) {
  return Route(/*writes=*/false, &Metastore::AwaitChange, std::move(log), known, deadline);
}

Task<StatusOr<Versioned>> RoutedMetastore::AwaitNewer(std::string log, Version known,
                                                      Instant deadline) {
  return Route(/*writes=*/false, &Metastore::AwaitNewer, std::move(log), known, deadline);
}

Task<StatusOr<std::vector<std::string>>> RoutedMetastore::List() {
  Metastore* first = &First();
  StatusOr<std::vector<std::string>> names = co_await first->List();
  if (!GoesOn(names.status(), first != &First())) co_return names;
  StatusOr<Metastore*> next = co_await Next(first, std::string(), /*writes=*/false);
  VLOG_CO_RETURN_IF_ERROR(next);
  co_return co_await (*next)->List();
}

}  // namespace vlog::metastore
