#include "admin/act_table.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "metastore/paxos/cluster_metastore.h"
#include "virtuallog/chain.h"

namespace vlog::server {
namespace act_table {
namespace {

using What = ActRequest::What;
using Keep = virtuallog::KeepRequest::What;
using H = ActHandler;
using R = RepeatRule;
using P = ActRight;
using A = Audited;

bool OnlyPlans(const ActRequest& request) { return request.only_plan; }
bool Seals(const ActRequest& request) { return request.kind == virtuallog::kMarkerKind; }
bool OfCatalog(const ActRequest& request) { return request.log == metastore::kDirectoryLog; }
bool SavesSettings(const ActRequest& request) { return request.keep && request.keep->force; }

constexpr ActKey Keeps(Keep what) { return {kKeepMethod, What::kDo, what}; }

constexpr const char* kHelps = "helps to replace segment {segment}";
constexpr const char* kUses = "uses an archive";
constexpr const char* kTurnsOff = "turns the archive off";

// clang-format off
constexpr auto kRows = std::to_array<ActRow>({
    {{kReadChainMethod, What::kLook},                       H::kReadChain,     R::kReads,            P::kLook,         A::kNever,             ""},
    {{kListLogsMethod, What::kLook},                        H::kListLogs,      R::kReads,            P::kNone,         A::kNever,             ""},
    {{kListLogsMethod, What::kDo},                          H::kListLogs,      R::kReads,            P::kNone,         A::kNever,             ""},
    {{kListLogsMethod, What::kDelete},                      H::kListLogs,      R::kReads,            P::kNone,         A::kNever,             ""},
    // Help only completes what has begun.
    {{kHelpMethod, What::kDo},                              H::kHelp,          R::kHarmless,         P::kAppendOrRead, A::kOfLog,             kHelps},
    {{kHelpMethod, What::kCopies},                          H::kHelp,          R::kHarmless,         P::kAppendOrRead, A::kNever,             ""},
    {{kHelpMethod, What::kClaim},                           H::kClaim,         R::kIfSegment,        P::kAppendAndOwn, A::kOfLog,             kHelps},
    {{kTrimMethod, What::kLook, {}, OnlyPlans},             H::kTrim,          R::kReads,            P::kTrim,         A::kOfLogIfDenied,     "plans a trim"},
    {{kTrimMethod, What::kLook},                            H::kTrim,          R::kReads,            P::kLook,         A::kNever,             ""},
    {{kTrimMethod, What::kDo},                              H::kTrim,          R::kIfLog,            P::kTrim,         A::kOfLog,             "trims to {lsn}"},
    {{kReconfigureMethod, What::kDo, {}, Seals},            H::kSwap,          R::kIfLog,            P::kReconfigure,  A::kOfLog,             "seals"},
    {{kReconfigureMethod, What::kDo},                       H::kSwap,          R::kIfSegment,        P::kReconfigure,  A::kOfLog,             "reconfigures"},
    {{kReconfigureMethod, What::kCreate},                   H::kCreate,        R::kIfName,           P::kReconfigure,  A::kOfLog,             "creates"},
    {{kReconfigureMethod, What::kDelete},                   H::kDelete,        R::kIfLog,            P::kReconfigure,  A::kOfLog,             "deletes"},
    // A change begins by asking for a placement, and may be denied there.
    {{kReconfigureMethod, What::kPropose},                  H::kPropose,       R::kReads,            P::kReconfigure,  A::kOfLogIfDenied,     "plans a change"},
    {{kReconfigureMethod, What::kRehome, {}, OnlyPlans},    H::kRehome,        R::kReads,            P::kReconfigure,  A::kOfLogIfDenied,     "plans a change"},
    {{kReconfigureMethod, What::kRehome},                   H::kRehome,        R::kIfSegmentVersion, P::kReconfigure,  A::kOfLog,             "moves copies"},
    {{kMembersActMethod, What::kLook},                      H::kReadCatalog,   R::kReads,            P::kNone,         A::kNever,             ""},
    {{kMembersActMethod, What::kAcceptors, {}, OfCatalog},  H::kReadVoters,    R::kReads,            P::kNone,         A::kNever,             ""},
    {{kMembersActMethod, What::kAcceptors},                 H::kReadVoters,    R::kReads,            P::kLook,         A::kNever,             ""},
    {{kMembersActMethod, What::kChangeAcceptors},           H::kChangeVoters,  R::kCompareAndSet,    P::kOperate,      A::kOfLog,             "moves the votes"},
    {{kMembersActMethod, What::kDelete},                    H::kPurgeNames,    R::kNever,            P::kOperate,      A::kOfCluster,         "purges the names of deleted logs"},
    {{kMembersActMethod, What::kDo},                        H::kChangeMembers, R::kIfVersion,        P::kOperate,      A::kOfCluster,         "{members}"},
    {{kAccessMethod, What::kLook},                          H::kReadAccess,    R::kReads,            P::kNone,         A::kNever,             ""},
    {{kAccessMethod, What::kDo},                            H::kChangeAccess,  R::kNever,            P::kOperate,      A::kOfCluster,         "{access}"},
    {{kEngineMethod, What::kLook},                          H::kCheckEngine,   R::kReads,            P::kOperate,      A::kOfClusterIfDenied, "checks the engine"},
    {{kEngineMethod, What::kDo},                            H::kAttachEngine,  R::kNever,            P::kOperate,      A::kOfCluster,         "attaches an engine"},
    {{kEngineMethod, What::kDelete},                        H::kDetachEngine,  R::kNever,            P::kOperate,      A::kOfCluster,         "detaches the engine"},
    {Keeps(Keep::kRead),                                    H::kKeep,          R::kReads,            P::kRead,         A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kExplain),                                 H::kKeep,          R::kReads,            P::kRead,         A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kFiles),                                   H::kKeep,          R::kReads,            P::kRead,         A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kVerify),                                  H::kKeep,          R::kReads,            P::kRead,         A::kOfLogIfDenied,     kUses},
    {{kKeepMethod, What::kDo, Keep::kDescribe, SavesSettings}, H::kKeep,       R::kReads,            P::kAppend,       A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kDescribe),                                H::kKeep,          R::kReads,            P::kLook,         A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kArchiveSoon),                             H::kKeep,          R::kHarmless,         P::kAppend,       A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kListTables),                              H::kKeep,          R::kReads,            P::kOperate,      A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kDescribeTable),                           H::kKeep,          R::kReads,            P::kOperate,      A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kProbe),                                   H::kKeep,          R::kHarmless,         P::kOperate,      A::kOfLogIfDenied,     kUses},
    {Keeps(Keep::kSetRetention),                            H::kKeep,          R::kIfVersion,        P::kTrim,         A::kOfLog,             "sets the retention"},
    {Keeps(Keep::kSetArchive),                              H::kKeep,          R::kIfVersion,        P::kOperate,      A::kOfLog,             "archives to {store}"},
    {Keeps(Keep::kArchiveOff),                              H::kKeep,          R::kIfTable,          P::kOperate,      A::kOfLog,             kTurnsOff},
    {Keeps(Keep::kRecall),                                  H::kKeep,          R::kIfTable,          P::kOperate,      A::kOfLog,             kTurnsOff},
    {Keeps(Keep::kRepair),                                  H::kKeep,          R::kIfTable,          P::kOperate,      A::kOfLog,             "repairs the archive"},
    {Keeps(Keep::kSkip),                                    H::kKeep,          R::kNever,            P::kOperate,      A::kOfLog,             "skips records that are not archived"},
    {Keeps(Keep::kPurge),                                   H::kKeep,          R::kNever,            P::kOperate,      A::kOfCluster,         "purges {table}"},
    {Keeps(Keep::kRestore),                                 H::kKeep,          R::kIfName,           P::kOperate,      A::kOfLog,             "restores {table}"},
    {Keeps(Keep::kRestoreReadOnly),                         H::kKeep,          R::kIfName,           P::kOperate,      A::kOfLog,             "restores {table}"},
});
// clang-format on

Repeat RepeatIf(bool conditional) { return conditional ? Repeat::kUnderCondition : Repeat::kNever; }

}  // namespace
}  // namespace act_table

std::span<const ActRow> ActRows() { return act_table::kRows; }

const ActRow* FindAct(rpc::Method method, const ActRequest& request) {
  const std::span<const ActRow> rows = ActRows();
  const auto found = std::ranges::find_if(rows, [&](const ActRow& row) {
    const ActKey& key = row.key;
    return key.method == method && key.what == request.what &&
           (!key.keep || (request.keep && request.keep->what == *key.keep)) &&
           (key.when == nullptr || key.when(request));
  });
  return found == rows.end() ? nullptr : &*found;
}

const ActRow* FindKeepAct(const virtuallog::KeepRequest& keep) {
  ActRequest request;
  request.keep = keep;
  return FindAct(kKeepMethod, request);
}

std::string AuditTextOf(const ActRow& row, const ActRequest& request) {
  const std::string_view text = row.text;
  if (text == "{members}") return metastore::ToString(request.members);
  if (text == "{access}") return metastore::ToString(request.access);
  return absl::StrReplaceAll(
      row.text, {{"{segment}", absl::StrCat(request.segment.value_or(SegmentIndex()).value())},
                 {"{lsn}", absl::StrCat(request.lsn.value())},
                 {"{store}", request.keep ? request.keep->archive.store : ""},
                 {"{table}", request.keep ? request.keep->table : ""}});
}

const std::string& LogOf(const ActRow& row, const ActRequest& request) {
  return row.key.keep && request.keep ? request.keep->log : request.log;
}

Repeat RepeatOf(rpc::Method method, const ActRequest& request) {
  using act_table::RepeatIf;
  const ActRow* row = FindAct(method, request);
  if (row == nullptr) return Repeat::kNever;
  const bool versioned = request.condition.version.has_value();
  const bool of_segment = request.born && request.segment;
  switch (row->repeat) {
    case RepeatRule::kReads:
    case RepeatRule::kHarmless:
      return Repeat::kAlways;
    case RepeatRule::kNever:
      break;
    case RepeatRule::kIfLog:
      return RepeatIf(request.born.has_value());
    case RepeatRule::kIfSegment:
      return RepeatIf(of_segment);
    case RepeatRule::kIfSegmentVersion:
      return RepeatIf(of_segment && versioned);
    case RepeatRule::kIfVersion:
    case RepeatRule::kIfName:
      return RepeatIf(versioned);
    case RepeatRule::kIfTable:
      return RepeatIf(request.keep && request.keep->born && !request.keep->table.empty());
    case RepeatRule::kCompareAndSet:
      return Repeat::kUnderCondition;
  }
  return Repeat::kNever;
}

}  // namespace vlog::server
