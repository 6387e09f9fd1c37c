// The flags of the commands that append and read records.
#include <map>
#include <memory>

#include "command_line.h"
#include "commands.h"
#include "exit_code.h"
#include "time_text.h"

namespace vlog::cli {
namespace {

int RunAppend(Shell& shell, const AppendArguments& arguments) {
  if (arguments.source == AppendArguments::Source::kNone) {
    return Fail(
        absl::InvalidArgumentError("nothing to append; specify TEXT, --lines FILE or --file FILE"));
  }
  return shell.Run(Append(shell, arguments));
}

void AddAppend(CommandLine& line) {
  auto arguments = std::make_shared<AppendArguments>();
  CLI::App* command = line.Add("append", "Append records and print the first and last LSN",
                               "  vlog --dir d append '[1,2]'\n"
                               "  vlog --dir d append -- --starts-with-a-dash\n"
                               "  journalctl -f | vlog --dir d append --lines - --acks\n"
                               "  vlog --dir d append --file picture.png\n"
                               "  vlog --dir d append --at \"$(vlog --dir d tail)\" 'seat 12A'\n",
                               [arguments](Shell& shell) { return RunAppend(shell, *arguments); });
  using Source = AppendArguments::Source;
  auto take = [arguments](Source source) {
    return [arguments, source](const std::string& text) {
      if (source == Source::kText && text == "-") {
        throw CLI::ValidationError(
            "'-' is ambiguous; to read standard input, use '--lines -' (one record per line) or "
            "'--file -' (a single record); to append a dash, use '-- -'");
      }
      arguments->source = source;
      arguments->text = text;
      if (text == kTerminatorStandIn) arguments->text = kTerminator;
      if (text == kDashStandIn) arguments->text = "-";
    };
  };
  // Not in an option group: CLI11 would not see that "--" stands before a TEXT.
  CLI::Option* text = command->add_option_function<std::string>("TEXT", take(Source::kText),
                                                                "Text to append as one record");
  CLI::Option* lines = command->add_option_function<std::string>(
      "--lines", take(Source::kLines),
      "Append each line of FILE as a record (- for standard input)");
  CLI::Option* file = command->add_option_function<std::string>(
      "--file", take(Source::kFile), "Append all of FILE as one record (- for standard input)");
  lines->type_name("FILE");
  file->type_name("FILE");
  text->type_name("")->excludes(lines)->excludes(file);
  lines->excludes(file);
  command->add_flag("--acks", arguments->acks, "Print each LSN as soon as its record is durable");
  AddNumber(command, "--at", &arguments->at,
            "Append only if the log's tail is at this LSN, and stop as soon as\n"
            "another writer appends");
  using Missing = GlobalArguments::Missing;
  Missing& missing = line.arguments().missing;
  CLI::Option* make = command->add_flag_callback(
      "--create", [&missing] { missing = Missing::kMake; },
      "Create a missing log silently (default: create it with a notice)");
  command
      ->add_flag_callback(
          "--no-create", [&missing] { missing = Missing::kRefuse; },
          "Fail if the log does not exist")
      ->excludes(make);
  line.AddFormat(command);
}

int RunRead(Shell& shell, const ReadArguments& arguments) {
  if (arguments.from && arguments.to && *arguments.to < *arguments.from) {
    return Fail(absl::InvalidArgumentError("--to must not be less than --from"));
  }
  return shell.Run(Read(shell, arguments));
}

void AddRead(CommandLine& line) {
  auto arguments = std::make_shared<ReadArguments>();
  CLI::App* command = line.Add("read", "Print records",
                               "  vlog --dir d read --from 100 --to 200\n"
                               "  vlog --dir d read --since 2h --follow --format json\n"
                               "  vlog --dir d read --from 7 --to 8 --format raw > picture.png\n",
                               [arguments](Shell& shell) { return RunRead(shell, *arguments); });
  CLI::Option* from =
      AddNumber(command, "--from", &arguments->from, "First LSN to read (default: the trim point)");
  auto since = [arguments](const std::string& text) {
    StatusOr<WallTime> time = ParseMoment(text);
    if (!time.ok()) throw CLI::ValidationError(Message(time.status()));
    arguments->since = *time;
  };
  command
      ->add_option_function<std::string>(
          "--since", since, "Begin at this RFC 3339 time or duration ago, or somewhat earlier")
      ->type_name("TIME")
      ->excludes(from);
  AddNumber(command, "--to", &arguments->to, "Stop before this LSN (default: the tail)");
  command->add_flag("--follow", arguments->follow, "Wait for new records at the tail");
  using Format = ReadArguments::Format;
  std::map<std::string, Format> formats = {
      {"lines", Format::kLines}, {"json", Format::kJson}, {"raw", Format::kRaw}};
  command
      ->add_option_function<std::string>(
          "--format",
          [arguments, formats](const std::string& name) { arguments->format = formats.at(name); },
          "Output format: lines, json (one object per line) or raw (record bytes\n"
          "only)")
      ->check(CLI::IsMember({"lines", "json", "raw"}));
}

}  // namespace

void AddRecordCommands(CommandLine& line) {
  AddAppend(line);
  AddRead(line);
}

}  // namespace vlog::cli
