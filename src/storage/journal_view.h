// A journal as a reader in another process sees it, with or without a live writer.
#ifndef VLOG_STORAGE_JOURNAL_VIEW_H_
#define VLOG_STORAGE_JOURNAL_VIEW_H_

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "async/event.h"
#include "storage/journal_contents.h"
#include "storage/journal_reader.h"

namespace vlog::storage {

// Shows everything that was acknowledged, and nothing that could vanish. A group is certain once a
// later one calls it synced. The last one may wait for that for ever: its writer has ended, was
// killed, or has no room for a mark. So what stays in doubt is settled here: the file is synced and
// the group read again, from the medium. The next writer decides alike about whole groups, so what
// was shown stays. A record may show a moment before the writing process itself has heard of its
// sync.
//
// Changes nothing on the disk. Thread rule: the Env's executor.
class JournalView {
 public:
  // kNotFound: there is no journal.
  static Task<StatusOr<std::unique_ptr<JournalView>>> Open(env::Env& env, std::string directory,
                                                           StateFactory factory);
  // Takes what became durable since; what is in doubt may take some calls, kPatience apart.
  // kUnavailable: the writer recycled what this view stood on; open a new one.
  Task<Status> Refresh();
  Task<StatusOr<JournalRead>> Read(StreamId stream, uint64_t from, uint64_t to, size_t max_bytes);
  const StreamTable& streams() const { return contents_.streams; }
  JournalId id() const { return contents_.id; }
  const std::vector<Damage>& damage() const { return contents_.damage; }
  // Reads every segment from its start, and its index, and reports all damage below what is
  // durable, also where opening did not look. It also fills Stream::corrupt.
  Task<StatusOr<std::vector<Damage>>> Verify();

 private:
  JournalView(env::Env& env, std::string directory, StateFactory factory);
  struct Seen {
    Frame frame;
    uint64_t group_offset;
  };
  // The frames of the whole group at `at` in file_; none if there is none yet.
  Task<StatusOr<std::vector<Seen>>> ReadGroup(JournalPosition at);
  Task<StatusOr<bool>> TakeGroup();
  Task<StatusOr<bool>> EnterNextSegment();
  // Lists the directory again, to learn of new packs. Returns the segments.
  Task<StatusOr<std::vector<uint64_t>>> Relist();
  Task<Status> TakeNew();
  Task<Status> SettleDoubt();
  bool in_doubt() const { return synced_ < doubt_end_; }
  Status ApplyDurable();

  async::Scheduler& scheduler_;
  JournalContents contents_;
  JournalReader reader_;
  bool refreshing_ = false;
  async::Event refreshed_;
  std::shared_ptr<env::File> file_;
  JournalPosition scan_end_;   // everything below was looked at
  JournalPosition last_end_;   // of the last whole group, maybe in a segment before
  JournalPosition synced_;     // everything below is durable
  std::deque<Seen> seen_;      // not yet known to be durable
  JournalPosition doubt_end_;  // of the last group when it was first seen without a mark behind it
  Instant doubt_since_;
};

// Whether a view has failed because the file that it stood on is gone or is not what it was.
bool IsFileGone(const Status& status);

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_JOURNAL_VIEW_H_
