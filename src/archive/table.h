// One table in a store, and its state as far as this process has read it.
#ifndef VLOG_ARCHIVE_TABLE_H_
#define VLOG_ARCHIVE_TABLE_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "archive/data_file.h"
#include "archive/delta_log.h"
#include "archive/object_store.h"
#include "archive/workers.h"
#include "virtuallog/keep_service.h"

namespace vlog::archive {

// Runs the task that `read()` returns, and once more after kDataLoss, because a broken reply looks
// like a corrupt object.
template <typename Read>
std::invoke_result_t<Read> RereadIfCorrupt(Read read) {
  auto result = co_await read();
  if (absl::IsDataLoss(internal::ToStatus(result))) result = co_await read();
  co_return result;
}

// Errors name the store and the object. A missing or corrupt object is kDataLoss only while the
// table's marker can be read; all else that goes wrong in the store is kUnavailable.
//
// Thread rule: the Env's executor. Calls overlap, and state() may change during any of them.
class Table {
 public:
  Table(env::Env& env, Workers& compute, std::shared_ptr<ObjectStore> store, std::string store_name,
        std::string name);

  const std::string& name() const { return name_; }
  const std::shared_ptr<ObjectStore>& store() const { return store_; }
  std::string Url(const std::string& object) const { return store_->Url(name_ + "/" + object); }
  const pb::State& state() const { return state_; }
  virtuallog::ArchivedRange Describe() const;
  virtuallog::ArchivedRange Describe(const pb::File& file) const;

  // Brings the state to this commit, or leaves it at a later one. Each commit is checked against
  // the digest in the one after it, and the newest against `digest` unless that is "".
  Task<Status> Advance(uint64_t number, std::string digest);
  // The same for the newest commit in the store. kNotFound: it has no such table.
  Task<Status> AdvanceToNewest();
  // Checks `digest` in the same way. Sets it, if it is "".
  Task<StatusOr<pb::Commit>> ReadCommit(uint64_t number, std::string* digest);

  // Also checks that the store serves ranges.
  Task<Status> Mark();
  // Tries to write the marker.
  Task<bool> IsReadOnly();
  Task<Status> CheckMarker();
  // Of a table without a commit: whether it never had one.
  Task<bool> IsUnfinished();
  Task<StatusOr<Bytes>> Get(std::string object, uint64_t offset = 0, uint64_t length = 0);
  // A whole data file. The caller checks its digest.
  Task<StatusOr<Bytes>> GetFile(pb::File file);
  // Reads a data file, checks its digest and decodes it.
  Task<Status> CheckFile(pb::File file);
  // The same for the row groups with the records [from, to).
  Task<Status> CheckRows(pb::File file, Lsn from, Lsn to);
  // Stores the object and reads it back.
  Task<Status> Put(std::string object, Bytes data);
  // Stores a commit, unless it is there. kAlreadyExists: other bytes are there.
  Task<Status> Publish(uint64_t number, std::string text);
  // Stores a data file under its name for that commit, and returns its entry.
  Task<StatusOr<pb::File>> PutFile(uint64_t commit, DataFile file);
  Task<StatusOr<std::vector<std::string>>> List(std::string folder);
  Task<StatusOr<Listing>> ListSizes(std::string folder);
  Task<Status> Delete(std::string object);

  // Runs `call` off the event loop. It owns what it touches.
  template <typename T, typename Call>
  Task<T> Compute(Call call) {
    return compute_.Run<T>([call = std::move(call)](size_t) mutable { return call(); });
  }
  Status Missing(const std::string& object) const;
  // `status` with the object's URL, if it is kDataLoss.
  Status Corrupt(const Status& status, const std::string& object) const;
  Status Corrupt(const Status& status, const pb::File& file) const;

 private:
  Task<Status> CheckRowsOnce(pb::File file, Lsn from, Lsn to);
  Task<StatusOr<pb::Commit>> ReadCommitOnce(uint64_t number, std::string* digest);
  struct Read {
    pb::Commit commit;
    std::string digest;
  };
  Task<Status> ReadBack(uint64_t number, std::string digest);
  // None: it is missing or corrupt.
  Task<StatusOr<std::optional<pb::State>>> ReadState(uint64_t number, std::string digest);
  Status InStore(const Status& status) const;

  Workers& compute_;
  const std::shared_ptr<ObjectStore> store_;
  const std::string store_name_;
  const std::string name_;
  pb::State state_;  // without a digest until a commit was read
  bool advancing_ = false;
  Status advanced_;
  async::Event advance_ended_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_TABLE_H_
