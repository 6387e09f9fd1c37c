// vlog: parses the command line, says what is wrong with it, and runs the command.
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "absl/strings/str_join.h"
#include "base/near_words.h"
#include "base/user_text.h"
#include "command_line.h"
#include "completion.h"
#include "engine/drivers/drivers.h"
#include "engine/engine.h"
#include "exit_code.h"
#include "registry/programs.h"
#include "stop_signals/stop_signals.h"

namespace vlog::cli {
namespace {

constexpr std::pair<std::string_view, std::string_view> kFlagSynonyms[] = {{"--to", "--type"},
                                                                           {"--kind", "--type"}};

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// --help, --version
int PrintHelp(const CLI::App& app, const CLI::ParseError& wish) {
  std::ostringstream text;
  app.exit(wish, text, text);
  Output out(STDOUT_FILENO);
  out.Write(text.str());
  out.Flush();
  return out.status().ok() ? kDone : kNotDone;
}

int PrintLines(const std::vector<std::string>& lines) {
  Output out(STDOUT_FILENO);
  for (const std::string& line : lines) out.Line(line);
  out.Flush();
  return out.status().ok() ? kDone : kNotDone;
}

// Where no flag says which logs are meant. Demo and bench write only where they are told to.
Status TakeVariables(CommandLine& line) {
  GlobalArguments& arguments = line.arguments();
  bool named =
      !arguments.directory.empty() || !arguments.cluster.empty() || !arguments.engine.empty();
  bool told = line.app().got_subcommand("demo") || line.app().got_subcommand("bench");
  if (named || told) return absl::OkStatus();
  std::string directory = Variable("VLOG_DIR");
  std::string cluster = Variable("VLOG_CLUSTER");
  if (!directory.empty() && !cluster.empty()) {
    return absl::InvalidArgumentError(
        "VLOG_DIR and VLOG_CLUSTER are both set; choose one with --dir or --cluster");
  }
  arguments.engine = Variable("VLOG_ENGINE");
  if (!arguments.engine.empty() && !(directory + cluster).empty()) {
    return absl::InvalidArgumentError(
        "VLOG_ENGINE is set together with VLOG_DIR or VLOG_CLUSTER; choose one with --engine, "
        "--dir or --cluster");
  }
  arguments.directory = std::move(directory);
  arguments.cluster = std::move(cluster);
  return absl::OkStatus();
}

// The bench also takes the name of an engine, whose servers it then starts.
Status TakeEngine(CommandLine& line) {
  GlobalArguments& arguments = line.arguments();
  bool own = line.app().got_subcommand("bench") && engine::IsEngineKind(arguments.engine);
  if (arguments.engine.empty() || own) return absl::OkStatus();
  arguments.cluster = arguments.engine;
  return engine::ParseUrl(arguments.engine).status();
}

void TakeCredentials(client::Credentials* credentials) {
  client::Credentials usual = client::CredentialsOfEnvironment();
  if (credentials->folder.empty()) credentials->folder = usual.folder;
  if (credentials->name.empty()) credentials->name = usual.name;
}

// "" unless there was a flag that does not exist. It may have led to any other error: what stands
// behind it was taken for something else.
std::string UnknownFlag(const CLI::App& app) {
  std::vector<std::string> left = app.remaining(true);
  bool no_command = app.get_subcommands().empty();
  if (no_command && !left.empty() && !left.front().starts_with("-")) return "";
  for (const std::string& word : left) {
    if (word == "--") break;
    if (!word.starts_with("--")) continue;
    std::string name = word.substr(0, word.find('='));
    std::vector<std::string> flags = FlagsOf(app);
    std::string command = "vlog";
    for (const CLI::App* parsed : app.get_subcommands()) {
      command += " " + parsed->get_name();
      for (const std::string& flag : FlagsOf(*parsed)) flags.push_back(flag);
    }
    std::vector<std::string> near = NearWords(name, flags);
    for (const auto& [typed, meant] : kFlagSynonyms) {
      if (name == typed && std::ranges::count(flags, meant) > 0) near = {std::string(meant)};
    }
    std::string hint = "; '" + command + " --help' lists them";
    if (!near.empty()) hint = "; did you mean " + absl::StrJoin(near, " or ") + "?";
    return "there is no flag '" + name + "' of '" + command + "'" + hint;
  }
  return "";
}

// Why no command was found, if that is the error; else "".
std::string UnknownCommand(const CLI::App& app, const CLI::ParseError& error) {
  bool none = error.get_exit_code() == static_cast<int>(CLI::ExitCodes::RequiredError) &&
              app.get_subcommands().empty();
  if (!none) return "";
  std::vector<std::string> commands;
  for (const CLI::App* each : app.get_subcommands({})) commands.push_back(each->get_name());
  std::vector<std::string> words = app.remaining();
  std::erase_if(words, [](const std::string& word) { return word.empty() || word[0] == '-'; });
  if (words.empty()) return "no command was given; choose one of: " + absl::StrJoin(commands, ", ");
  std::vector<std::string> near = NearWords(words.front(), commands);
  if (words.front() == "swap") near = {"reconfigure"};
  std::string hint = "; there are: " + absl::StrJoin(commands, ", ");
  if (!near.empty()) hint = "; did you mean " + absl::StrJoin(near, " or ") + "?";
  return "there is no command '" + words.front() + "'" + hint;
}

// A word that no flag precedes was probably meant as a log or as a loglet type.
std::string WithHint(const CLI::App& app, const CLI::ParseError& error) {
  std::string text = error.what();
  if (error.get_exit_code() != static_cast<int>(CLI::ExitCodes::ExtrasError)) return text;
  if (app.got_subcommand("reconfigure"))
    return text + "; name a loglet type with --to, and a log with --log";
  for (const char* command : {"read", "tail", "chain", "seal"}) {
    if (app.got_subcommand(command)) return text + "; name a log with --log";
  }
  return text;
}

// Records and the values of workflows have their own limits.
Status CheckValueLengths(const CLI::App& command) {
  for (const CLI::Option* option : command.get_options()) {
    if (command.get_name() == "append" && option->get_name() == "TEXT") continue;
    if (command.get_name() == "flow" && option->get_name() == "VALUE") continue;
    for (const std::string& value : option->results()) {
      Status fits = CheckLength(option->get_name(), value, kMostArgumentBytes);
      VLOG_RETURN_IF_ERROR(fits);
    }
  }
  for (const CLI::App* inner : command.get_subcommands()) {
    Status fits = CheckValueLengths(*inner);
    VLOG_RETURN_IF_ERROR(fits);
  }
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  CommandLine line;
  CLI::App& app = line.app();
  std::vector<std::string> words(argv + 1, argv + argc);
  if (!words.empty() && words.front() == "--complete") {
    words.erase(words.begin());
    return PrintLines(Complete(app, words));
  }
  if (!words.empty() && words.front() == "help") {
    words.erase(words.begin());
    words.emplace_back("--help");
  }
  line.arguments().words = words;
  std::replace(words.begin(), words.end(), std::string(kTerminator),
               std::string(kTerminatorStandIn));
  std::replace(std::find(words.begin(), words.end(), "--"), words.end(), std::string("-"),
               std::string(kDashStandIn));
  std::reverse(words.begin(), words.end());  // as CLI11 wants it
  app.name("vlog");
  try {
    app.parse(std::move(words));
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return PrintHelp(app, error);
    if (Status fits = CheckArgumentLengths(argc, argv); !fits.ok()) return Fail(fits);
    std::string unknown = UnknownFlag(app);
    if (unknown.empty()) unknown = UnknownCommand(app, error);
    return Fail(absl::InvalidArgumentError(unknown.empty() ? WithHint(app, error) : unknown));
  }
  if (Status fits = CheckValueLengths(app); !fits.ok()) return Fail(fits);
  line.arguments().command = app.get_subcommands().front()->get_name();
  AdvisePermissionsOf(line.arguments().command);
  line.arguments().log_named = app.count("--log") > 0;
  TakeCredentials(&line.arguments().credentials);
  Status named = TakeVariables(line);
  if (named.ok()) named = TakeEngine(line);
  if (!named.ok()) return Fail(named);
  engine::SilenceDrivers();
  Shell shell(line.arguments());
  return line.run()(shell);
}

}  // namespace
}  // namespace vlog::cli

int vlog::VlogMain(int argc, char** argv) {
  vlog::tools::LeavePidOne();
  vlog::tools::CatchSignals();
  return vlog::cli::Main(argc, argv);
}
