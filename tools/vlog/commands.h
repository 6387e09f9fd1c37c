// The commands of vlog. Each returns the exit code of the process (exit_code.h).
#ifndef VLOG_TOOLS_VLOG_COMMANDS_H_
#define VLOG_TOOLS_VLOG_COMMANDS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "backup/manifest.h"
#include "client/rehome.h"
#include "shell.h"
#include "store/swap.h"
#include "vlog/console/wish.h"

namespace vlog::cli {

struct AppendArguments {
  enum class Source { kNone, kText, kLines, kFile };
  Source source = Source::kNone;
  std::string text;  // the record, or the name of the file
  bool acks = false;
  std::optional<Lsn> at;  // the tail that the first record expects
};
// REQUIRES: a source.
Task<int> Append(Shell& shell, AppendArguments arguments);

struct ReadArguments {
  enum class Format { kLines, kJson, kRaw };
  std::optional<Lsn> from;  // none: the trim point
  std::optional<WallTime> since;
  std::optional<Lsn> to;  // exclusive; none: the tail now, or never with follow
  bool follow = false;
  Format format = Format::kLines;
};
Task<int> Read(Shell& shell, ReadArguments arguments);

Task<int> Tail(Shell& shell);
Task<int> Trim(Shell& shell, Lsn to, bool force);
// vlog smr: the status or a repair of the state machine on the log.
struct MachineArguments {
  std::string what;
  std::vector<std::string> words;
  bool yes = false;
};
Task<int> RunMachineCommand(Shell& shell, MachineArguments arguments);

struct ReconfigureArguments {
  virtuallog::ReconfigureRequest request{"", "vlog reconfigure"};
  // Only on a cluster.
  bool dry_run = false;
  uint32_t copies = 0;              // N of --replication W/N; 0: not given
  uint32_t least_copies = 0;        // 0: not given
  bool allow_fewer_copies = false;  // the write quorum may become smaller
  std::optional<bool> strict_zones = {};
};
Task<int> Reconfigure(Shell& shell, ReconfigureArguments arguments);
Task<int> ReconfigureOnCluster(Shell& shell, ReconfigureArguments arguments);
// Prints "INDEX BASE TYPE" of the new segment, and on standard error how long the steps took.
int ReportSwap(Shell& shell, const StatusOr<SwapResult>& result);
Task<int> Seal(Shell& shell, std::string reason, bool yes);
Task<int> ShowChain(Shell& shell, bool json);
Task<int> Explain(Shell& shell, Lsn lsn, bool json);
Task<int> ListLogs(Shell& shell);
struct DeleteArguments {
  std::string name;
  bool yes = false;  // without a question
  virtuallog::DeleteOrder order{"vlog delete"};
};
Task<int> DeleteLog(Shell& shell, DeleteArguments arguments);
// `rate`: bytes a second on each node of a cluster; 0: as they are configured.
Task<int> Verify(Shell& shell, uint64_t rate);
Task<int> VerifyCluster(Shell& shell, uint64_t rate);
// Into a new directory, or else into the archives in a store.
int BackUp(Shell& shell, const std::string& path, const std::string& store);
void PrintSaved(Shell& shell, const backup::SavedLog& log);

// Only on a cluster.
struct CreateArguments {
  std::string name;
  client::NewLog made;
  uint32_t copies = 0;        // N of --replication W/N; 0: not given
  uint32_t least_copies = 0;  // 0: not given
  std::optional<bool> strict_zones = {};
};
Task<int> CreateLog(Shell& shell, CreateArguments arguments);
Task<int> ShowStatus(Shell& shell, bool json, bool check);
Task<int> DrainNode(Shell& shell, NodeId node);
Task<int> UndrainNode(Shell& shell, NodeId node);
Task<int> RemoveNode(Shell& shell, NodeId node, bool allow_fewer_copies);
Task<int> ReplaceDisk(Shell& shell, NodeId node);
Task<int> RebalanceLogs(Shell& shell, bool dry_run);
Task<int> PurgeNames(Shell& shell, bool dry_run);
Task<int> RehomeSegments(Shell& shell, client::RehomeOptions options);

// `action`: init, status, attach or detach. `nodes`: the addresses for attach.
Task<int> RunEngineCommand(Shell& shell, std::string action, std::string nodes);

struct AccessArguments {
  std::string action;  // list, allow, remove, explain, limit, revoke
  std::string who;     // revoke: a file, or a serial
  std::string rights;
  std::string log;
  std::string append;  // rates, as they were typed
  std::string read;
  std::string why;
  bool force = false;
};
Task<int> Access(Shell& shell, AccessArguments arguments);
Task<int> ShowAudit(Shell& shell);

struct CheckArguments {
  std::string history;
  bool allow_data_loss = false;
};
// Needs no directory.
int Check(Shell& shell, const CheckArguments& arguments);

struct ReportArguments {
  std::string run;     // a file, or what a demo kept
  std::string older;   // to compare with; "": nothing
  std::string output;  // "": beside the run; "-": standard output
};
// Needs no directory.
int Report(Shell& shell, const ReportArguments& arguments);

struct CertArguments {
  std::string action;  // make, client, show, request, sign
  std::string what;    // a folder, a name, a file or an address; by the action
  uint64_t nodes = 0;
  std::string cluster;  // its id; "": a new one, or that of ca.crt
  bool replace = false;
};
int Cert(Shell& shell, CertArguments arguments);

struct DemoArguments {
  std::string file;
  uint64_t writers = 8;
  uint64_t swaps = 50;
  std::string keep;
  bool embedded = false;
  ConsoleWish console = {};
  bool events = false;
};
// On the log that the shell's arguments name. Without one, embedded in a temporary directory, or
// else on a cluster of its own, of which a node is killed.
Task<int> Demo(Shell& shell, DemoArguments arguments);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_COMMANDS_H_
