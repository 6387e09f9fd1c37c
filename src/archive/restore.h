// Reads a table up to a cut, and copies it into a new table. It never writes to the source.
//
// The new table's name follows from what is restored, so a repeated restore finds the files that
// are there. Its first commit is written last, and claims the table for one log.
#ifndef VLOG_ARCHIVE_RESTORE_H_
#define VLOG_ARCHIVE_RESTORE_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "archive/archiver.h"
#include "archive/file_survey.h"
#include "archive/table.h"

namespace vlog::archive {

class Restoration final : public keep::TableRestore {
 public:
  // Returns a table of the source's store.
  using OpenTable = std::function<std::shared_ptr<Table>(std::string name)>;
  struct Tools {
    env::Env& env;
    ColdReader& reader;
    Limits limits;
    OpenTable open;
  };
  // As keep::Archiver::NewRestore().
  Restoration(Tools tools, virtuallog::KeepRequest request, const virtuallog::Chain* chain)
      : tools_(std::move(tools)),
        request_(std::move(request)),
        chain_(chain == nullptr ? std::nullopt : std::optional(*chain)) {}

  Task<StatusOr<bool>> Plan() override;
  Task<StatusOr<bool>> Copy() override;
  const keep::Restored& restored() const override { return restored_; }
  Task<StatusOr<Extent>> Measure() override;
  Task<StatusOr<virtuallog::ReadItem>> Next() override;
  void Seek(Lsn to) override { next_ = to; }

 private:
  bool repairs() const { return request_.what == virtuallog::KeepRequest::What::kRepair; }
  Instant Now() const { return tools_.env.scheduler().Now(); }
  void Note(std::string text) { restored_.reply.notes.push_back(std::move(text)); }

  // In restore_plan.cc.
  Task<Status> OpenSource();
  Task<StatusOr<Lsn>> FindCut();
  Task<StatusOr<pb::Trim>> FindFloor(Lsn cut);
  Task<StatusOr<bool>> IsOfMachine();
  Task<Status> ChooseRange();
  Status ChooseFiles();
  void ChooseSettings();
  void DescribeLog();

  void AddGap(uint64_t begin, uint64_t end);
  Task<Status> ChooseTarget();
  Task<Status> CopyFile(pb::File* file, Lsn cut);
  Task<Status> Finish();

  const Tools tools_;
  const virtuallog::KeepRequest request_;
  const std::optional<virtuallog::Chain> chain_;
  std::shared_ptr<Table> source_;
  std::optional<FileSurvey> survey_;
  std::shared_ptr<Table> target_;  // null: the store is only read
  pb::Commit commit_;  // of the target; files from `copied_` on still have the source's paths
  int copied_ = 0;
  std::set<std::string> present_;  // the target's data files when this began
  keep::Restored restored_;
  Lsn next_;
};

std::string RangeText(uint64_t begin, uint64_t end);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_RESTORE_H_
