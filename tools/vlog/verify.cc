// vlog verify: reads every byte of the journal and every record of every log.
#include "backup/stopped_node.h"
#include "commands.h"
#include "env/real/real_env.h"
#include "exit_code.h"
#include "server/foreign_streams.h"
#include "server/node_identity_core.h"

#include <filesystem>

namespace vlog::cli {
namespace {

constexpr char kReplaceIt[] =
    "keep this directory, start the node on an empty disk, and run 'vlog replace-disk'";

class VerifyRun {
 public:
  explicit VerifyRun(Shell& shell) : shell_(shell) {}

  Task<int> Run() {
    StatusOr<embedded::Directory*> opened = co_await shell_.OpenDirectory(Shell::Access::kRead);
    if (!opened.ok()) co_return Fail(opened.status());
    directory_ = *opened;
    StatusOr<std::vector<storage::Damage>> damage = co_await directory_->Verify();
    if (!damage.ok()) co_return Fail(damage.status());
    for (const storage::Damage& range : *damage) PrintDamage(range);
    if (damage->empty()) Print("journal: every segment read, no damage");
    StatusOr<std::vector<std::string>> logs = co_await directory_->Logs();
    if (!logs.ok()) co_return Fail(logs.status());
    for (const std::string& name : *logs) {
      Status read = co_await VerifyLog(name);
      if (read.ok()) continue;
      damaged_ |= absl::IsDataLoss(read);
      failed_ |= !absl::IsDataLoss(read);
      Print("log " + name + ": " + Message(read));
      logs_.Raw(JsonObject().Text("log", name).Text("problem", Message(read)).Finish());
    }
    if (shell_.json()) {
      JsonObject json;
      json.Bool("ok", !damaged_ && !failed_).Raw("damage", damage_.Finish());
      shell_.out().Line(json.Raw("logs", logs_.Finish()).Finish());
    }
    if (!damaged_) co_return failed_ ? kNotDone : kDone;
    Say("damage was found; restore the files named above from a copy if you have one");
    co_return kDamage;
  }

  Task<int> RunOnNode() {
    const std::string& path = shell_.arguments().directory;
    if (backup::IsInUse(path)) {
      co_return Fail(absl::InvalidArgumentError(path + " belongs to a running node"),
                     "stop the node, or run 'vlog --cluster HOST:PORT verify'");
    }
    std::unique_ptr<env::Env> disk = env::NewRealEnv(shell_.executor(), path);
    StatusOr<backup::StoppedNode> node = co_await backup::ReadStoppedNode(disk.get());
    if (absl::IsDataLoss(node.status())) co_return Fail(node.status(), kReplaceIt);
    if (!node.ok()) co_return Fail(node.status());
    for (const storage::Damage& range : node->damage) PrintDamage(range);
    const bool replace = node->lost_entries() || !node->lost_file.empty();
    bool repair = false;
    for (const auto& [id, count] : node->corrupt_records) {
      if (count == 0) continue;
      repair = true;
      Print(absl::StrCat("log ", id.log, ": segment ", id.segment.value(),
                         ": corrupt or missing records: ", count));
      JsonObject json;
      json.Text("log", id.log).Number("segment", id.segment.value());
      logs_.Raw(json.Number("corrupt_records", count).Finish());
    }
    if (auto skipped = server::DescribeForeignStreams(node->journal->streams()); !skipped.empty())
      Say(skipped + "; missing records of that type are not detected");
    std::string damage = node->DescribeDamage();
    JsonObject json;
    json.Bool("ok", !replace && !repair).Number("node", node->identity.node.value());
    json.Bool("lost_entries", node->lost_entries());
    json.Raw("damage", damage_.Finish()).Raw("logs", logs_.Finish());
    shell_.Answer(absl::StrCat("node ", node->identity.node.value(), ": ",
                               damage.empty() ? "every journal file read, no damage" : damage),
                  json);
    if (!replace && !repair) co_return kDone;
    Say(replace ? kReplaceIt
                : "start the node and run 'vlog verify' on the cluster, which repairs "
                  "records from other replicas");
    co_return kDamage;
  }

 private:
  void Print(const std::string& line) {
    if (!shell_.json()) shell_.out().Line(line);
  }

  void PrintDamage(const storage::Damage& range) {
    damaged_ = true;
    if (!range.file.empty()) {
      Print("damage: journal/" + range.file + "; this file holds no records");
      damage_.Raw(JsonObject().Text("file", "journal/" + range.file).Finish());
      return;
    }
    std::string file = "journal/" + range.data_file;
    JsonObject json;
    json.Text("file", file).Number("from_byte", range.begin.offset).Text("end_file", file);
    damage_.Raw(json.Number("end_byte", range.end.offset).Finish());
    Print(absl::StrCat("damage: ", file, " bytes [", range.begin.offset, ", ", range.end.offset,
                       ")"));
  }

  Task<Status> VerifyLog(std::string name) {
    StatusOr<virtuallog::SharedLog*> log = co_await directory_->OpenLog(name, false);
    VLOG_CO_RETURN_IF_ERROR(log);
    StatusOr<Lsn> from = co_await (*log)->TrimPoint();
    VLOG_CO_RETURN_IF_ERROR(from);
    StatusOr<Lsn> to = co_await (*log)->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(to);
    std::unique_ptr<virtuallog::Reader> reader = (*log)->NewReader(*from);
    uint64_t records = 0;
    uint64_t bytes = 0;
    JsonArray gaps;
    while (reader->position() < *to) {
      StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
      VLOG_CO_RETURN_IF_ERROR(item);
      for (const virtuallog::RecordRun& run : item->runs) {
        run.ForEach([&](Lsn, std::string_view payload) {
          ++records;
          bytes += payload.size();
        });
      }
      if (item->gap) gaps.Raw(PrintGap(name, *item->gap));
    }
    StatusOr<std::shared_ptr<const virtuallog::Chain>> chain = co_await (*log)->ReadChain();
    VLOG_CO_RETURN_IF_ERROR(chain);
    if ((*chain)->archive() != nullptr) {
      Say("log " + name + " has an archive, whose digests 'vlog archive verify' checks");
    }
    uint64_t segments = (*chain)->segments().size();
    Print(absl::StrCat("log ", name, ": [", from->value(), ", ", to->value(), "), ", records,
                       " records, ", bytes, " bytes, ", segments, " segments"));
    JsonObject json;
    json.Text("log", name).Number("begin", from->value()).Number("end", to->value());
    json.Number("records", records).Number("bytes", bytes).Number("segments", segments);
    logs_.Raw(json.Raw("gaps", gaps.Finish()).Finish());
    co_return absl::OkStatus();
  }

  // The gap as JSON.
  std::string PrintGap(const std::string& name, const virtuallog::Gap& gap) {
    bool lost = gap.why == virtuallog::Gap::Why::kDataLoss;
    damaged_ |= lost;
    Print(absl::StrCat("log ", name, ": records [", gap.begin.value(), ", ", gap.end.value(), ") ",
                       lost ? "are lost" : "were trimmed during the check"));
    JsonObject json;
    json.Number("begin", gap.begin.value()).Number("end", gap.end.value());
    return json.Text("why", lost ? "data_loss" : "trimmed").Finish();
  }

  Shell& shell_;
  embedded::Directory* directory_ = nullptr;
  JsonArray damage_;
  JsonArray logs_;
  bool damaged_ = false;
  bool failed_ = false;
};

}  // namespace

Task<int> Verify(Shell& shell, uint64_t rate) {
  if (shell.on_cluster()) co_return co_await VerifyCluster(shell, rate);
  if (rate > 0)
    co_return Fail(absl::InvalidArgumentError("--rate applies only to a cluster; use --cluster"));
  VerifyRun run(shell);
  std::filesystem::path directory = shell.arguments().directory;
  std::error_code error;
  if (!directory.empty() && std::filesystem::exists(directory / server::kIdentityFile, error))
    co_return co_await run.RunOnNode();
  co_return co_await run.Run();
}

}  // namespace vlog::cli
