#include "server/own_lives.h"

#include <utility>

namespace vlog::server {
namespace {

// So the record always fits the room that the file has from the start, on a full disk too.
constexpr size_t kMostRefusedBytes = 1000;
constexpr char kAdvice[] =
    ": this disk is unsafe to use. Empty the directory, run 'vlogd --init' and then, on a healthy "
    "node, 'vlog replace-disk NODE'";

}  // namespace

// No segment is longer than 4 GiB.
uint64_t ReachOf(const storage::JournalPosition& position) {
  return (position.segment << 32) + position.offset;
}

Task<StatusOr<std::unique_ptr<OwnLives>>> OwnLives::Open(env::Env& env) {
  std::unique_ptr<OwnLives> lives(new OwnLives(env));
  StatusOr<std::shared_ptr<env::File>> peers =
      co_await env.disk().Open(kPeersFile, env::OpenMode::kReadWrite);
  lives->without_peers_ = absl::IsNotFound(peers.status());
  std::string name = env.disk().RootName() + "/" + kLivesFile;
  StatusOr<std::unique_ptr<storage::StateFile>> file =
      co_await storage::StateFile::Open(env, kLivesFile, env::OpenMode::kReadWrite);
  if (absl::IsNotFound(file.status())) co_return std::move(lives);
  if (absl::IsDataLoss(file.status()))
    co_return absl::DataLossError(name + " is corrupt" + kAdvice);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<LivesRecord> record = DecodeLives((*file)->value());
  if (absl::IsDataLoss(record.status()))
    co_return absl::DataLossError(name + " is corrupt" + kAdvice);
  if (!record.ok()) co_return Annotate(record.status(), name);
  bool stale = record->refused.find(kRefusedAsStale) != std::string::npos;
  if (!record->refused.empty() && !(stale && lives->without_peers_)) {
    const char* how = stale ? " was refused as stale" : " was refused for good";
    co_return absl::DataLossError(env.disk().RootName() + how +
                                  " in an earlier run: " + record->refused);
  }
  lives->record_ = *std::move(record);
  lives->file_ = *std::move(file);
  co_return std::move(lives);
}

Task<Status> OwnLives::Write(LivesRecord next) {
  std::string value = EncodeLives(next);
  Status written;
  if (file_ == nullptr) {
    StatusOr<std::unique_ptr<storage::StateFile>> file =
        co_await storage::StateFile::Create(env_, kLivesFile, std::move(value));
    written = file.status();
    if (file.ok()) file_ = *std::move(file);
  } else {
    written = co_await file_->Write(std::move(value));
  }
  if (!written.ok())
    co_return Annotate(written, std::string("cannot write the file ") + kLivesFile);
  record_ = std::move(next);
  co_return absl::OkStatus();
}

Task<Status> OwnLives::Begin(storage::JournalId journal, uint64_t reached) {
  // Where another journal stood that lay here by mistake says nothing about this one.
  if (record_.past.begin == 0 || record_.journal != journal.value()) {
    LivesRecord next = record_;
    next.past.begin = reached;
    next.journal = journal.value();
    Status written = co_await Write(std::move(next));
    if (file_ == nullptr && absl::IsResourceExhausted(written)) co_return absl::OkStatus();
    VLOG_CO_RETURN_IF_ERROR(written);
  }
  past_ = record_.past;
  co_return absl::OkStatus();
}

Task<Status> OwnLives::Serve(Incarnation incarnation, uint64_t instance) {
  if (file_ == nullptr) co_return absl::OkStatus();
  LivesRecord next = record_;
  std::vector<rpc::PastLife>& lives = next.past.lives;
  lives.push_back({incarnation, instance, std::exchange(next.past.begin, 0)});
  if (lives.size() > kMostPastLives) {
    next.past.forgotten = lives.front().incarnation;
    lives.erase(lives.begin());
  }
  co_return co_await Write(std::move(next));
}

Task<Status> OwnLives::Refuse(std::string why) {
  LivesRecord next = record_;
  next.refused = why.substr(0, kMostRefusedBytes);
  co_return co_await Write(std::move(next));
}

}  // namespace vlog::server
