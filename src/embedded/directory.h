// A folder that holds logs: the embedded use of the project, on the caller's Asio executor.
//
//   DIR/LOCK            held by the one process that writes
//   DIR/journal/        the records of all logs: *.seg, *.idx, meta
//   DIR/stores.toml     optional: the object stores for archives
//   DIR/chains/         one file a log: its chain
#ifndef VLOG_EMBEDDED_DIRECTORY_H_
#define VLOG_EMBEDDED_DIRECTORY_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "env/env.h"
#include "keep/driver.h"
#include "loglets/factory.h"
#include "metastore/file/file_metastore.h"
#include "storage/journal.h"
#include "storage/journal_view.h"
#include "virtuallog/log_store.h"
#include "virtuallog/shared_log.h"

namespace vlog::keep {
class Keepers;
}  // namespace vlog::keep

namespace vlog::embedded {

struct DirectoryOptions {
  enum class Access {
    kReadWrite,  // creates the folder if it does not exist and locks it
    kRead,       // with or without a live writer: shows what is durable, changes nothing
  };
  Access access = Access::kReadWrite;
  storage::JournalOptions journal;
  keep::Driver archive_driver = nullptr;  // for archives; DIR/stores.toml names the stores
};

// Thread rule: everything on `executor`, which must be serial: an io_context run by one thread, or
// a strand. Await Close() before destroying it.
class Directory : public virtuallog::LogStore {
 public:
  // kAlreadyExists: another process writes; the message names it. kNotFound (kRead): there is no
  // log directory. kDataLoss, kInvalidArgument: which file is damaged or of another version, what
  // to do.
  static Task<StatusOr<std::unique_ptr<Directory>>> Open(boost::asio::any_io_executor executor,
                                                         std::string path,
                                                         DirectoryOptions options);
  static Task<StatusOr<std::unique_ptr<Directory>>> Open(boost::asio::any_io_executor executor,
                                                         std::string path);
  // The same on another world; for the simulator.
  static Task<StatusOr<std::unique_ptr<Directory>>> OpenOn(std::shared_ptr<env::Env> env,
                                                           DirectoryOptions options);
  ~Directory() override;

  // The log of this name, opened once and owned by the directory. With `create`, a log that does
  // not exist is made; without, kNotFound.
  Task<StatusOr<virtuallog::SharedLog*>> OpenLog(std::string name, bool create) override;
  Task<StatusOr<virtuallog::HeldLog>> HoldLog(std::string name, Condition* create) override;
  virtuallog::LogTable* open_logs() override { return logs_.get(); }
  // As OpenLog(), but the caller owns the object, and closes it before this one.
  Task<StatusOr<std::unique_ptr<virtuallog::SharedLog>>> OpenOwnedLog(std::string name,
                                                                      bool create);
  Task<StatusOr<std::vector<std::string>>> Logs() override;
  Task<StatusOr<std::vector<std::string>>> LogsNamed(virtuallog::NameFilter wanted) override;
  // See SharedLog::Delete(). REQUIRES: kReadWrite.
  Task<Status> DeleteLog(std::string name, virtuallog::DeleteOrder order) override;
  Task<Status> DeleteLog(std::string name) override;
  virtuallog::KeepService* keep_service() override;
  // The writing process applies the retention and fills the archives of the logs that it has open.
  // This does all that is due for every log now; Close() comes next. REQUIRES: kReadWrite.
  Task<Status> KeepAll();
  // Reads everything that is stored and reports what is damaged. Only with kRead.
  Task<StatusOr<std::vector<storage::Damage>>> Verify();
  // Damage that was met when the journal was opened.
  const std::vector<storage::Damage>& damage() const;
  // Random, and made with the directory.
  uint64_t id() const { return (journal_ != nullptr ? journal_->id() : view_->id()).value(); }
  // What the journal did since it was opened; REQUIRES: kReadWrite.
  const storage::JournalStats& stats() const { return journal_->stats(); }

  // Close the handles first. The status tells whether the journal stopped in good order.
  Task<Status> Close();
  env::Env& env() override { return *env_; }
  uint64_t lock_id() const override;

 private:
  Directory(std::shared_ptr<env::Env> env, DirectoryOptions options);
  Task<Status> OpenForWriting();
  Task<Status> OpenForReading();
  void MakeKeepers();
  Task<StatusOr<virtuallog::HeldLog>> OpenShared(std::string name, virtuallog::OpenOptions options);
  Task<StatusOr<std::shared_ptr<virtuallog::SharedLog>>> OpenKept(std::string name,
                                                                  std::optional<SegmentIndex> born);

  std::shared_ptr<env::Env> env_;
  DirectoryOptions options_;
  std::unique_ptr<env::DiskLock> lock_;
  mutable uint64_t lock_id_ = 0;                // drawn when it is first needed
  std::unique_ptr<storage::Journal> journal_;   // kReadWrite
  std::unique_ptr<storage::JournalView> view_;  // kRead
  std::unique_ptr<metastore::FileMetastore> metastore_;
  loglets::LogletFactory factory_;
  std::unique_ptr<virtuallog::LogTable> logs_;
  std::unique_ptr<keep::Keepers> keepers_;
};

}  // namespace vlog::embedded

#endif  // VLOG_EMBEDDED_DIRECTORY_H_
