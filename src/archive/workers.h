// Threads for calls that block or compute.
#ifndef VLOG_ARCHIVE_WORKERS_H_
#define VLOG_ARCHIVE_WORKERS_H_

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "async/event.h"
#include "env/env.h"
#include "env/worker.h"

namespace vlog::archive {

// Thread rule: the Env's executor. Calls overlap, and the threads are made as they are needed.
class Workers {
 public:
  // `begin`, unless it is null, is the first call of each thread.
  Workers(env::Env& env, size_t most, void (*begin)() = nullptr)
      : env_(env), most_(most), begin_(begin), changed_(env.scheduler()) {}

  // What `call` returns; it gets the number of its thread. kUnavailable at `deadline` and after
  // Close(), while the call may go on, so it owns what it touches.
  template <typename T>
  Task<T> Run(absl::AnyInvocable<T(size_t)> call, Instant deadline = Instant::Max()) {
    StatusOr<size_t> slot = co_await Take(deadline);
    VLOG_CO_RETURN_IF_ERROR(slot);
    auto result = std::make_shared<std::optional<T>>();
    auto ended = std::make_shared<bool>(false);
    auto work = [call = std::move(call), result, at = *slot]() mutable { *result = call(at); };
    Start(*slot, std::move(work), ended);
    while (!*ended) {
      Status waited = co_await Wait(deadline);
      if (!waited.ok() && !*ended) co_return waited;
    }
    co_return std::move(**result);
  }
  void Close();

 private:
  Task<StatusOr<size_t>> Take(Instant deadline);
  void Start(size_t slot, async::Work call, std::shared_ptr<bool> ended);
  Task<Status> Wait(Instant deadline);

  env::Env& env_;
  const size_t most_;
  void (*const begin_)();
  bool closed_ = false;
  std::vector<size_t> idle_;
  async::Event changed_;
  std::vector<std::unique_ptr<env::Worker>> workers_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_WORKERS_H_
