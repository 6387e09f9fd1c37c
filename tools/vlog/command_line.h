// The command line as it is declared: the flags that all commands share, and each command with its
// own. main.cc parses it, completion.cc reads the completion of words off it; what the commands do
// is in commands.h. Only who includes this file, and completion.cc, knows CLI11.
#ifndef VLOG_TOOLS_VLOG_COMMAND_LINE_H_
#define VLOG_TOOLS_VLOG_COMMAND_LINE_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <type_traits>

#include "shell.h"

namespace vlog::cli {

// CLI11 takes this word for the end of a subcommand's arguments; a record may be just that.
inline constexpr char kTerminator[] = "++";
inline constexpr char kTerminatorStandIn[] = "\x01++";
// A "-" that stands behind "--", and so is a record.
inline constexpr char kDashStandIn[] = "\x01-";

class CommandLine {
 public:
  // What is to be done; returns the exit code.
  using Run = std::function<int(Shell&)>;

  CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  // `run` must own what the command's flags are parsed into.
  CLI::App* Add(const std::string& name, const std::string& what, const std::string& examples,
                Run run);
  // --format; `people`: what the form for people is called.
  void AddFormat(CLI::App* command, const std::string& people = "text");

  CLI::App& app() { return app_; }
  GlobalArguments& arguments() { return arguments_; }
  // Of the command that was typed. REQUIRES: the app has parsed one.
  const Run& run() const { return run_; }

 private:
  void AddSize(const std::string& name, uint64_t* bytes, const std::string& what);

  CLI::App app_;
  GlobalArguments arguments_;
  Run run_;
};

// A whole number from 0 up. Throws CLI::ValidationError.
uint64_t ParseNumber(const std::string& text);
// Bytes, as "4MiB", "4M" or "4096". Throws CLI::ValidationError.
uint64_t ParseSize(std::string text);

// Nothing is cut to what fits.
template <typename T>
T ParseNumberAs(const std::string& text) {
  uint64_t value = ParseNumber(text);
  if constexpr (std::is_integral_v<T>) {
    if (value > static_cast<uint64_t>(std::numeric_limits<T>::max())) {
      throw CLI::ValidationError("'" + text + "' is too large");
    }
  }
  return T(value);
}

template <typename T>
CLI::Option* AddNumber(CLI::App* command, const std::string& name, T* number,
                       const std::string& what) {
  return command
      ->add_option_function<std::string>(
          name, [number](const std::string& text) { *number = ParseNumberAs<T>(text); }, what)
      ->type_name("NUMBER");
}

// The commands by their families, in the order of --help.
void AddRecordCommands(CommandLine& line);
void AddConsumerCommands(CommandLine& line);
void AddFlowCommand(CommandLine& line);
void AddLogCommands(CommandLine& line);
void AddArchiveCommands(CommandLine& line);
void AddNodeCommands(CommandLine& line);
void AddEngineCommand(CommandLine& line);
void AddAccessCommands(CommandLine& line);
void AddOtherCommands(CommandLine& line);
void AddBenchCommand(CommandLine& line);
void AddConsoleCommand(CommandLine& line);
void AddServeCommand(CommandLine& line);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_COMMAND_LINE_H_
