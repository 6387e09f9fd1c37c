// The flags of vlog flow.
#include <array>

#include "absl/strings/ascii.h"
#include "command_line.h"
#include "exit_code.h"
#include "flow.h"
#include "time_text.h"

namespace vlog::cli {
namespace {

struct FlowAction {
  const char* name;
  size_t least_words;
  size_t most_words;
  const char* flag;  // that only this action takes
  const char* usage;
};
constexpr std::array<FlowAction, 6> kFlowActions = {{
    {"list", 0, 0, "--status", "list [--status STATUS]"},
    {"show", 1, 1, nullptr, "show RUN"},
    {"start", 2, 3, "--keep", "start WORKFLOW RUN [INPUT] [--keep TIME]"},
    {"signal", 2, 3, "--id", "signal RUN SIGNAL [VALUE] [--id ID]"},
    {"cancel", 1, 1, "--force", "cancel RUN [--force]"},
    {"retry", 1, 1, nullptr, "retry RUN"},
}};

int RunFlow(Shell& shell, const CLI::App& command, FlowArguments arguments) {
  for (std::string& word : arguments.words) {
    if (word == kTerminatorStandIn || word == kDashStandIn) word.erase(0, 1);
  }
  for (const FlowAction& action : kFlowActions) {
    size_t count = arguments.words.size();
    bool wrong = arguments.action == action.name
                     ? count < action.least_words || count > action.most_words
                     : action.flag != nullptr && command.count(action.flag) > 0;
    if (!wrong) continue;
    std::string advice = arguments.action == action.name
                             ? "write it as"
                             : "omit " + std::string(action.flag) + ", which belongs to";
    return Fail(absl::InvalidArgumentError(advice + ": vlog flow " + action.usage));
  }
  // Other text than JSON arrives as a string, and the string "False" is true.
  const std::string value = arguments.words.size() == 3 ? arguments.words[2] : "";
  const std::string lower = absl::AsciiStrToLower(value);
  if (value == "None" || (value != lower && (lower == "true" || lower == "false"))) {
    return Fail(absl::InvalidArgumentError(
        value + " is not JSON; write true, false or null, or '\"" + value + "\"' for the text"));
  }
  if (!shell.arguments().log_named) {
    return Fail(absl::InvalidArgumentError("name the log of the workflows with --log"));
  }
  return shell.Run(RunFlowCommand(shell, std::move(arguments)));
}

template <typename T>
T OrInvalid(const char* flag, StatusOr<T> parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(flag, Message(parsed.status()));
  return *parsed;
}

}  // namespace

void AddFlowCommand(CommandLine& line) {
  auto arguments = std::make_shared<FlowArguments>();
  CLI::App* command = line.Add(
      "flow", "List, start, signal, cancel or retry workflow runs",
      "  vlog --cluster localhost:7400 --log shop flow list --status parked\n"
      "  vlog --cluster localhost:7400 --log shop flow start order o-17 '\"lamp\"'\n"
      "  vlog --cluster localhost:7400 --log shop flow signal o-17 approved true\n"
      "  vlog --cluster localhost:7400 --log shop flow show o-17\n\n"
      "Actions: list; show RUN; start WORKFLOW RUN [INPUT]; signal RUN SIGNAL [VALUE];\n"
      "cancel RUN; retry RUN. Workers, which are C++ or Python programs, execute the runs.\n"
      "Python decodes INPUT and VALUE as JSON, and takes other text as a string. The default\n"
      "VALUE is true. Put -- before a word that begins with a dash.\n",
      [arguments, &line](Shell& shell) {
        return RunFlow(shell, *line.app().get_subcommand("flow"), *arguments);
      });
  std::vector<std::string> names;
  names.reserve(kFlowActions.size());
  for (const FlowAction& action : kFlowActions) names.emplace_back(action.name);
  command->add_option("ACTION", arguments->action, "What to do (default: list)")
      ->check(CLI::IsMember(names));
  // One option for each word, because CLI11 would split a JSON array in a list of words.
  for (const char* name : {"ARG1", "ARG2", "VALUE"}) {
    auto take = [arguments](const std::string& word) { arguments->words.push_back(word); };
    command->add_option_function<std::string>(name, take, "See the actions below")->type_name("");
  }
  auto status = [arguments](const std::string& text) {
    arguments->status = OrInvalid("--status", flow::ParseRunStatus(text));
  };
  command->add_option_function<std::string>("--status", status, "list: only runs with this status")
      ->type_name("STATUS");
  auto keep = [arguments](const std::string& text) {
    arguments->start.keep = OrInvalid("--keep", ParseSpan(text));
  };
  command
      ->add_option_function<std::string>(
          "--keep", keep, "start: how long the finished run is remembered (default: 1d)")
      ->type_name("TIME");
  command->add_option("--id", arguments->signal_id, "signal: drop it if it was sent with this ID")
      ->type_name("ID");
  command->add_flag("--force", arguments->force, "cancel: end the run at once, without its undos");
  line.AddFormat(command, "table");
}

}  // namespace vlog::cli
