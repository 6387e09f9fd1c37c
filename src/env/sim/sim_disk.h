// A simulated disk: an image that outlives its process, and the Disk through which one life of the
// process sees it.
#ifndef VLOG_ENV_SIM_SIM_DISK_H_
#define VLOG_ENV_SIM_SIM_DISK_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "env/disk.h"
#include "env/sim/sim_world.h"

namespace vlog::env {

inline constexpr size_t kSectorBytes = 512;

// What lies on the platter and in the page cache of one simulated disk. Knobs may be turned at any
// time; each fault that fires is counted by name.
class SimDiskImage {
 public:
  explicit SimDiskImage(SimWorld& world) : world_(world), random_(&world.Stream("disks")) {}

  // From now on chance is that of this host's disk.
  void BelongTo(const std::string& host) { random_ = &world_.Stream("disk of " + host); }

  // What surely survives a crash now, as a disk of its own, without the knobs and counts.
  std::unique_ptr<SimDiskImage> Copy() const { return CopyTo(world_); }
  std::unique_ptr<SimDiskImage> CopyTo(SimWorld& world) const;

  // Power is lost: of what was not synced, a random subset of sectors and a random prefix of the
  // name changes survive.
  void Crash();

  // The next sync fails with EIO: what it covered is lost, though still readable until a crash.
  void FailNextSync(bool fail = true) { fail_next_sync_ = fail; }
  // Total bytes of all files; growth beyond it fails. UINT64_MAX: no limit.
  void SetCapacity(uint64_t bytes) { capacity_ = bytes; }
  uint64_t used() const;
  // How many writes began beyond the end of their file, which a real file system keeps sparse.
  uint64_t holes() const { return holes_; }
  uint64_t free() const { return capacity_ - std::min(capacity_, used()); }
  // Latency of each operation is uniform in [min, max].
  void SetLatency(Duration min, Duration max) { min_latency_ = min, max_latency_ = max; }
  // Operations that begin while it hangs wait until that ends.
  void SetHung(bool hung) { hung_ = hung; }
  // A write also takes the time for its bytes. 0: none.
  void SetBandwidth(uint64_t bytes_per_second) { bandwidth_ = bytes_per_second; }
  // Each read of a file takes this much longer.
  void SetReadDelay(Duration delay) { read_delay_ = delay; }
  // Without the zeros that preallocate a file, which come in large steps.
  uint64_t bytes_written() const { return bytes_written_; }
  // Whether File::WriteTail() writes whole blocks, as a direct write does.
  void SetDirect(bool direct) { direct_ = direct; }
  // Flips one bit at rest. REQUIRES: the file is longer than `offset`.
  void FlipBit(const std::string& name, uint64_t offset);
  // At rest as well: no more than `size` bytes are left of a file; of none, not even its name.
  void Truncate(const std::string& name, uint64_t size);
  // The sector at `to` holds what that at `from` does. REQUIRES: both lie in the file.
  void Misdirect(const std::string& name, uint64_t from, uint64_t to);

  // Replaces bytes at rest. REQUIRES: they lie in the file.
  void Overwrite(const std::string& name, uint64_t offset, std::string_view data);
  // Reads that touch the sector with this byte fail with an I/O error from now on.
  void BreakSector(const std::string& name, uint64_t offset);
  std::vector<std::string> names() const;
  std::string contents(const std::string& name) const;
  const std::map<std::string, uint64_t>& fault_counts() const { return fault_counts_; }

 private:
  friend class SimBlockingFile;
  friend class SimDisk;
  friend class SimFile;
  friend struct SimDiskLock;

  struct Inode {
    std::string current;       // what reads see
    std::string durable;       // what surely survives a crash
    std::set<uint64_t> dirty;  // sectors of `current` written since the last good sync
    bool size_dirty = false;
    std::set<uint64_t> broken;  // sectors
    // Reads see the platter again. REQUIRES: nothing is dirty.
    void DropCache() {
      size_t size = current.size();
      current = durable;
      current.resize(size, '\0');
    }
  };
  using Names = std::map<std::string, std::shared_ptr<Inode>>;
  // Atomic: all of it survives a crash or none.
  struct NameChange {
    std::string directory;  // whose sync makes it durable
    Names now;              // null: the name is gone
  };

  void ChangeNames(const std::string& directory, Names now);
  static void Apply(const NameChange& change, Names& names);
  void SyncNames(const std::string& directory);
  void CrashInode(Inode& inode);
  Status WriteNow(Inode& inode, uint64_t offset, const BytesList& data);
  Status SyncNow(Inode& inode);
  void Count(const std::string& fault) {
    ++fault_counts_[fault];
    world_.TellFault(fault);
  }

  SimWorld& world_;
  RandomStream* random_;
  Names names_;
  Names durable_names_;
  std::vector<NameChange> changes_;  // in order, not yet durable
  std::set<std::string> directories_{""};
  std::set<std::string> locked_;
  bool fail_next_sync_ = false;
  bool direct_ = true;
  bool hung_ = false;
  uint64_t holes_ = 0;
  uint64_t bandwidth_ = 0;
  Duration read_delay_{0};
  uint64_t bytes_written_ = 0;
  uint64_t capacity_ = UINT64_MAX;
  Duration min_latency_{std::chrono::microseconds(50)};
  Duration max_latency_{std::chrono::microseconds(300)};
  std::map<std::string, uint64_t> fault_counts_;
};

// One life's view of an image.
class SimDisk final : public Disk {
 public:
  SimDisk(async::Scheduler& scheduler, SimDiskImage& image)
      : scheduler_(scheduler), image_(image) {}

  Task<StatusOr<std::shared_ptr<File>>> Open(std::string name, OpenMode mode) override;
  Task<Status> MakeDirectory(std::string name) override;
  Task<StatusOr<std::vector<std::string>>> List(std::string directory) override;
  Task<Status> Rename(std::string from, std::string to) override;
  Task<Status> Remove(std::string name) override;
  Task<Status> SyncDirectory(std::string name) override;
  Task<StatusOr<uint64_t>> FreeBytes() override;
  Task<StatusOr<std::unique_ptr<DiskLock>>> Lock(std::string name) override;
  std::string RootName() const override { return "simulated disk"; }

 private:
  friend class SimFile;
  Duration DrawLatency();
  // Waits for the operation's turn and its latency. Operations that change the disk run one after
  // the other, in the order of their calls, like those of a disk thread.
  Task<Status> Turn(uint64_t written_bytes = 0);
  Task<Status> Latency(bool reads = false);
  Task<Status> Occupy(uint64_t written_bytes);
  Task<Status> TurnAfterHang(uint64_t ticket, uint64_t written_bytes);

  async::Scheduler& scheduler_;
  SimDiskImage& image_;
  Instant busy_until_;
  uint64_t tickets_ = 0;  // of operations that met a hang, which keep their order
  uint64_t served_ = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_DISK_H_
