// vlog flow: lists, starts, signals, cancels and retries the runs of workflows.
#ifndef VLOG_TOOLS_VLOG_FLOW_H_
#define VLOG_TOOLS_VLOG_FLOW_H_

#include <optional>
#include <string>

#include "flow/run_state.h"
#include "shell.h"

namespace vlog::cli {

struct FlowArguments {
  std::string action = "list";
  std::vector<std::string> words;  // after the action
  std::optional<flow::RunStatus> status;
  flow::StartOptions start;
  std::string signal_id;
  bool force = false;
};
// REQUIRES: as many words as the action takes.
Task<int> RunFlowCommand(Shell& shell, FlowArguments arguments);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_FLOW_H_
