// A worker with a thread.
#ifndef VLOG_ENV_REAL_REAL_WORKER_H_
#define VLOG_ENV_REAL_REAL_WORKER_H_

#include <memory>
#include <optional>
#include <vector>

#include "env/real/disk_thread.h"
#include "env/worker.h"

namespace vlog::env {

class RealWorker final : public Worker {
 public:
  explicit RealWorker(async::Scheduler& scheduler);
  ~RealWorker() override;
  void Start(async::Work call, async::Work ended) override;
  std::shared_ptr<Feed> NewFeed() override;
  Task<void> Stop() override;

 private:
  struct Jobs;
  void DropWaiting();

  std::shared_ptr<Jobs> jobs_;
  std::vector<std::weak_ptr<Feed>> feeds_;  // a call may wait for one
  std::optional<DiskThread> thread_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_REAL_WORKER_H_
