// The simplest state machine with a store of its own: a map of strings in one file, for tests of
// what works with any such machine, in the simulator (SimBlockingFile) and on real disks
// (NewRealBlockingFile).
#ifndef VLOG_SIM_WORKLOADS_STORED_MAP_H_
#define VLOG_SIM_WORKLOADS_STORED_MAP_H_

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "env/blocking_file.h"
#include "smr/machine.h"

namespace vlog::testing {

// The command "KEY VALUE" puts, "KEY" alone erases; the result is what was there, or "". The file
// is a whole state and the changes since, each with a checksum; it is replaced once the changes are
// longer than the state.
class StoredMap final : public smr::StoredMachine {
 public:
  using Values = std::map<std::string, std::string>;

  explicit StoredMap(std::unique_ptr<env::BlockingFile> file) : file_(std::move(file)) {}

  std::string Apply(const smr::Entry& entry) override;
  std::unique_ptr<smr::Image> Freeze() override;
  Status Load(smr::Image& image) override;
  StatusOr<smr::Rows> Open() override;
  Status Commit(const smr::Rows& changed) override;
  Status Persist() override { return file_->Sync(); }

  // With what was applied and is not committed: to be read between a Commit() and the next Apply().
  const Values& values() const { return values_; }

 private:
  Status WriteAll();

  const std::unique_ptr<env::BlockingFile> file_;
  Values values_;
  smr::Rows rows_;
  std::string changes_;  // since the last Commit()
  size_t whole_bytes_ = 0;
  size_t file_bytes_ = 0;
  bool replaced_ = false;  // by Load()
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_STORED_MAP_H_
