// A folder of the file system as a Disk.
#ifndef VLOG_ENV_REAL_REAL_DISK_H_
#define VLOG_ENV_REAL_REAL_DISK_H_

#include <memory>
#include <optional>
#include <string>

#include "async/scheduler.h"
#include "env/disk.h"
#include "env/real/descriptor_reserve.h"
#include "env/real/real_file.h"

namespace vlog::env {

class RealDisk final : public Disk {
 public:
  // `root` need not exist yet; see MakeDirectory("").
  RealDisk(async::Scheduler& scheduler, std::shared_ptr<RunQueue> queue, std::string root);
  ~RealDisk() override;

  Task<StatusOr<std::shared_ptr<File>>> Open(std::string name, OpenMode mode) override;
  Task<Status> MakeDirectory(std::string name) override;
  Task<StatusOr<std::vector<std::string>>> List(std::string directory) override;
  Task<Status> Rename(std::string from, std::string to) override;
  Task<Status> Remove(std::string name) override;
  Task<Status> SyncDirectory(std::string name) override;
  Task<StatusOr<uint64_t>> FreeBytes() override;
  Task<StatusOr<std::unique_ptr<DiskLock>>> Lock(std::string name) override;
  std::string RootName() const override { return name_; }
  RealDisk* real() override { return this; }

  // Small calls of File::WriteTail() go through `ring` from now on, as direct writes, where the
  // file system has them. A second ring is not taken.
  void UseRing(std::unique_ptr<WriteRing> ring) {
    if (paths_.ring == nullptr) paths_.ring = std::move(ring);
  }

 private:
  std::string Path(const std::string& name) const;
  // On the writer's thread. kInternal if the locked directory was renamed and another has its path.
  Status CheckSameRoot() const;

  std::string name_;  // as the caller gave it
  std::string root_;  // absolute, so that chdir() does not move an open directory
  std::optional<std::pair<uint64_t, uint64_t>> locked_root_;  // device and inode
  DescriptorReserve descriptors_;                             // before the threads, which use it
  DiskPaths paths_;
  bool locks_ = false;  // it has asked for a lock, so no other process writes here
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_REAL_DISK_H_
