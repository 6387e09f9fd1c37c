#include "archive/inspect.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "archive/digest.h"

namespace vlog::archive {
namespace {

using virtuallog::KeepReply;

constexpr size_t kFilesPerReply = 2000;
constexpr size_t kMostGapsShown = 100;

// Corruption becomes a note, and other errors end the request.
Status Note(const Status& status, KeepReply* reply) {
  if (!absl::IsDataLoss(status)) return status;
  reply->notes.push_back(Message(status));
  return absl::OkStatus();
}

Task<Status> CheckObject(std::shared_ptr<Table> table, std::string object, std::string digest) {
  StatusOr<Bytes> data = co_await table->Get(object);
  if (data.ok() && Sha256(data->view()) != digest) data = co_await table->Get(object);
  VLOG_CO_RETURN_IF_ERROR(data);
  if (Sha256(data->view()) == digest) co_return absl::OkStatus();
  co_return table->Corrupt(absl::DataLossError("its SHA-256 does not match the recorded digest"),
                           object);
}

}  // namespace

KeepReply DescribeTable(const Table& table) {
  const pb::State& state = table.state();
  KeepReply reply;
  reply.ranges.push_back(table.Describe());
  reply.next = Lsn(state.trims().empty() ? state.end() : state.trims(0).tail());
  for (const pb::Gap& gap : state.gaps()) {
    if (reply.gaps.size() == kMostGapsShown) break;
    reply.gaps.push_back({gap.lost() ? "lost" : "skipped", "", Lsn(gap.begin()), Lsn(gap.end())});
  }
  return reply;
}

KeepReply ListFiles(const Table& table, Lsn from) {
  KeepReply reply;
  for (const pb::File& file : table.state().files()) {
    if (Lsn(file.end()) <= from) continue;
    reply.done = reply.ranges.size() < kFilesPerReply;
    if (!reply.done) break;
    reply.ranges.push_back(table.Describe(file));
    reply.next = Lsn(file.end());
  }
  return reply;
}

Task<StatusOr<KeepReply>> VerifyCommits(std::shared_ptr<Table> table, virtuallog::Archive archive) {
  KeepReply reply;
  Status done = co_await table->Advance(archive.commit, archive.digest);
  reply.done = !done.ok();  // without the list of files there is nothing more to check
  if (reply.done) {
    done = Note(done, &reply);
    VLOG_CO_RETURN_IF_ERROR(done);
    co_return reply;
  }
  // Commits before the oldest of two checkpoints may have been deleted.
  const auto& checkpoints = table->state().checkpoints();
  bool pruned = checkpoints.size() > 1 && checkpoints[1].time() <= table->state().time();
  uint64_t first = pruned ? checkpoints[0].number() : 0;
  std::string digest = archive.digest;
  for (uint64_t number = archive.commit + 1; number-- > first;) {
    StatusOr<pb::Commit> commit = co_await table->ReadCommit(number, &digest);
    done = Note(commit.status(), &reply);
    VLOG_CO_RETURN_IF_ERROR(done);
    if (!commit.ok()) break;
    digest = commit->previous();
    if (commit->state_digest().empty() || number == first) continue;
    Status own = co_await CheckObject(table, StateName(number - 1), commit->state_digest());
    Status delta =
        co_await CheckObject(table, CheckpointName(number - 1), commit->checkpoint_digest());
    done = Note(own, &reply);
    done.Update(Note(delta, &reply));
    VLOG_CO_RETURN_IF_ERROR(done);
  }
  co_return reply;
}

Task<StatusOr<KeepReply>> VerifyFiles(env::Env* env, std::shared_ptr<Table> table, Lsn from,
                                      Instant until) {
  KeepReply reply;
  reply.next = from;
  do {
    const auto& files = table->state().files();
    auto file = std::partition_point(files.begin(), files.end(), [&reply](const pb::File& each) {
      return Lsn(each.end()) <= reply.next;
    });
    reply.done = file == files.end();
    if (reply.done) break;
    reply.next = Lsn(file->end());
    Status checked = co_await table->CheckFile(*file);
    checked = Note(checked, &reply);
    VLOG_CO_RETURN_IF_ERROR(checked);
  } while (env->scheduler().Now() < until);
  for (const pb::File& file : table->state().files()) {
    reply.total += file.size();
    if (Lsn(file.end()) <= reply.next) reply.worked += file.size();
  }
  co_return reply;
}

Task<StatusOr<KeepReply>> Purge(env::Env* env, std::shared_ptr<Table> table, Instant until) {
  std::vector<std::string> objects;
  for (const char* folder : kTableFolders) {
    StatusOr<std::vector<std::string>> names = co_await table->List(folder);
    VLOG_CO_RETURN_IF_ERROR(names);
    for (const std::string& name : *names) objects.push_back(folder + name);
  }
  std::stable_partition(objects.begin(), objects.end(),
                        [](const std::string& object) { return object != kTableMarker; });
  KeepReply reply;
  reply.total = objects.size();
  // Listing takes time too, so a step deletes a fair share in any case.
  while (reply.worked < reply.total &&
         (reply.worked <= reply.total / 100 || env->scheduler().Now() < until)) {
    Status deleted = co_await table->Delete(objects[reply.worked++]);
    VLOG_CO_RETURN_IF_ERROR(deleted);
  }
  reply.done = reply.worked == reply.total;
  co_return reply;
}

}  // namespace vlog::archive
