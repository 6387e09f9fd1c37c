// Bounded concurrency.
#ifndef VLOG_ASYNC_FOR_EACH_H_
#define VLOG_ASYNC_FOR_EACH_H_

#include <functional>

#include "async/task_group.h"

namespace vlog::async {

using IndexedWork = std::function<Task<void>(size_t index)>;

inline Task<void> WorkThrough(size_t* next, size_t count, const IndexedWork* work) {
  while (*next < count) co_await (*work)((*next)++);
}

// Runs `work` for each index below `count`, at most `width` at a time.
inline Task<void> ForEach(Scheduler* scheduler, size_t count, size_t width, IndexedWork work) {
  TaskGroup workers(*scheduler);
  size_t next = 0;
  for (size_t i = 0; i < width && i < count; ++i) workers.Spawn(WorkThrough(&next, count, &work));
  co_await workers.Join();
}

}  // namespace vlog::async

#endif  // VLOG_ASYNC_FOR_EACH_H_
