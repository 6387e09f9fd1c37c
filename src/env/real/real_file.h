// A file of the real disk, and the ways in which its blocking calls leave the executor.
#ifndef VLOG_ENV_REAL_REAL_FILE_H_
#define VLOG_ENV_REAL_REAL_FILE_H_

#include <boost/asio/post.hpp>
#include <memory>
#include <string>

#include "async/scheduler.h"
#include "env/disk.h"
#include "env/real/direct_tail.h"
#include "env/real/disk_thread.h"
#include "env/real/run_queue.h"
#include "env/real/write_ring.h"

namespace vlog::env {

// What the files of one disk share. There are two threads: one for what changes the disk, so that
// writes keep their order, and one for reads and look-ups, so that a read never waits for a sync.
struct DiskPaths {
  DiskPaths(async::Scheduler& scheduler, std::shared_ptr<RunQueue> queue)
      : scheduler(scheduler), queue(std::move(queue)) {}

  // Runs `call` on `thread` and completes on the scheduler's executor, whose loop is kept alive.
  template <typename T, typename Call>
  Task<T> RunOn(DiskThread& thread, Call call) {
    auto start = [this, &thread, call = std::move(call)](async::Completer<T> completer) mutable {
      auto executor = boost::asio::prefer(scheduler.executor(),
                                          boost::asio::execution::outstanding_work.tracked);
      // The completer belongs to the executor's thread; the disk thread only carries it there.
      auto carried = std::make_unique<async::Completer<T>>(std::move(completer));
      thread.Submit(
          [executor, work = queue, carried = std::move(carried), call = std::move(call)]() mutable {
            T result = call();
            boost::asio::post(executor, [work = std::move(work), carried = std::move(carried),
                                         result = std::move(result)]() mutable {
              work->OnEvent([&] { (*carried)(std::move(result)); });
            });
          });
    };
    return async::Completer<T>::Await(scheduler, std::move(start));
  }

  async::Scheduler& scheduler;
  const std::shared_ptr<RunQueue> queue;
  DiskThread writer{"vlog-disk"};
  DiskThread reader{"vlog-read"};
  std::unique_ptr<WriteRing> ring;  // for small calls of WriteTail(); null: they use the thread
  std::weak_ptr<DirectTail> tail;   // of the file that the ring has written last
  bool opened_direct = false;       // some file, or that is about to happen
};

// Takes over `fd`. Reads from the page cache run in place. `paths` outlives all calls.
std::shared_ptr<File> NewRealFile(DiskPaths& paths, int fd, std::string name, FileFacts facts);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_REAL_FILE_H_
