// The layout of --help, from which the manual pages are generated. CLI11 reflows descriptions and
// examples since version 2.5; this formatter keeps them as they are written.
#ifndef VLOG_TOOLS_HELP_LAYOUT_H_
#define VLOG_TOOLS_HELP_LAYOUT_H_

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"

namespace vlog::tools {

class HelpLayout final : public CLI::Formatter {
 public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    std::string usage(absl::StripAsciiWhitespace(make_usage(app, name)));
    if (!usage.starts_with("Usage:")) usage = "Usage: " + usage;
    std::string lists =
        make_positionals(app) + make_groups(app, mode) + make_subcommands(app, mode);
    lists = absl::StrReplaceAll(lists, {{"\nPOSITIONALS:", "\nPositionals:"},
                                        {"\nOPTIONS:", "\nOptions:"},
                                        {"\nSUBCOMMANDS:", "\nSubcommands:"}});
    std::string footer = app->get_footer().empty() ? "" : app->get_footer() + "\n";
    return app->get_description() + "\n" + usage + "\n" + lists + "\n" + footer;
  }

  std::string make_option(const CLI::Option* option, bool positional) const override {
    std::string term = make_option_name(option, positional) + make_option_opts(option);
    return Entry(term, make_option_desc(option));
  }

  std::string make_subcommand(const CLI::App* command) const override {
    return Entry(command->get_name(), command->get_description());
  }

  // One list, in which a command's group is a subheading.
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode /*mode*/) const override {
    std::vector<std::pair<std::string, std::string>> groups;
    for (const CLI::App* command : app->get_subcommands({})) {
      const std::string& name = command->get_group();
      if (name.empty() || command->get_name().empty()) continue;
      auto group = std::find_if(groups.begin(), groups.end(),
                                [&](const auto& each) { return each.first == name; });
      if (group == groups.end()) group = groups.emplace(group, name, "");
      group->second += make_subcommand(command);
    }
    std::string text = groups.empty() ? "" : "\nSubcommands:\n";
    for (const auto& [name, entries] : groups) {
      if (groups.size() > 1) text += name + ":\n";
      text += entries;
    }
    return text;
  }

 private:
  std::string Entry(const std::string& term, const std::string& text) const {
    const std::string margin(column_width_, ' ');
    std::string line = "  " + term;
    if (text.empty()) return line + "\n";
    line += line.size() < margin.size() ? margin.substr(line.size()) : "\n" + margin;
    return line + absl::StrReplaceAll(text, {{"\n", "\n" + margin}}) + "\n";
  }
};

}  // namespace vlog::tools

#endif  // VLOG_TOOLS_HELP_LAYOUT_H_
