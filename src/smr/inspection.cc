#include "smr/inspection.h"

#include "absl/strings/str_cat.h"
#include "env/inspector.h"
#include "smr/owner.h"

namespace vlog::smr {
namespace {

env::Inspector* WatcherOf(env::Env& env) {
  env::Inspector* inspector = env.inspector();
  return inspector != nullptr && inspector->WatchesReplicasOf(env.ProcessName()) ? inspector
                                                                                 : nullptr;
}

}  // namespace

std::function<void(const Applied&)> InspectEntries(virtuallog::SharedLog& log, Machine& machine) {
  env::Inspector* inspector = WatcherOf(log.env());
  if (inspector == nullptr) return nullptr;
  env::AppliedEntry entry;
  entry.process = log.env().ProcessName();
  entry.machine = absl::StrCat(DescribeMachine(machine.name()), " on the log '", log.name(), "'");
  if (const uint64_t born = log.known_chain()->born().value(); born != 0)
    absl::StrAppend(&entry.machine, " from segment ", born);
  // Other machines may allow only one frozen state at a time.
  const auto* small = dynamic_cast<const SmallMachine*>(&machine);
  if (small != nullptr && small->has_comparable_images())
    entry.save = [small] { return small->Save(); };
  return [inspector, entry](const Applied& applied) mutable {
    entry.lsn = applied.lsn;
    entry.result = applied.result;
    inspector->OnApplied(entry);
  };
}

void InspectStop(virtuallog::SharedLog& log, const Status& why) {
  if (env::Inspector* inspector = WatcherOf(log.env()))
    inspector->OnReplicaStopped(log.env().ProcessName(), Annotate(why, "log " + log.name()));
}

}  // namespace vlog::smr
