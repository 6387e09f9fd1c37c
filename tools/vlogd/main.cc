// vlogd: one node of a cluster. Only this file knows CLI11.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <optional>

#include "base/user_text.h"
#include "config/keys.h"
#include "config/node_config.h"
#include "config/peer_list.h"
#include "config/stores.h"
#include "config/values.h"
#include "env/real/text_file.h"
#include "env/start_threads.h"
#include "program.h"
#include "recovery.h"
#include "registry/programs.h"
#include "server/kinds.h"
#include "server/node.h"
#include "stop_signals/stop_signals.h"

extern char** environ;

namespace vlog::vlogd {
namespace {

constexpr char kHelpHead[] =
    "vlogd runs one node of a VirtualLog cluster.\n"
    "\n"
    "Usage: vlogd [--config FILE] [settings]            run the node until SIGTERM or SIGINT\n"
    "       vlogd [--config FILE] [settings] --init     initialize the data directory (once)\n"
    "       vlogd [--config FILE] [settings] --init-if-empty\n"
    "                                                   initialize the data directory if it is\n"
    "                                                   empty, and then run the node\n"
    "       vlogd [--config FILE] [settings] --check-config\n"
    "                                                   print the effective settings and\n"
    "                                                   their sources, then exit\n"
    "       vlogd [--config FILE] [settings] --init --restore DIR\n"
    "                                                   initialize the first node of a new\n"
    "                                                   cluster from the backup in DIR\n"
    "       vlogd [--config FILE] --recover DIR DATA_DIR...\n"
    "                                                   write a backup to DIR from the data\n"
    "                                                   directories of stopped nodes, and\n"
    "                                                   from the archives in FILE's stores\n"
    "       vlogd --help | --version\n"
    "\n"
    "To run three nodes with mutual TLS on one machine, first create the certificates, which\n"
    "also contain the cluster ID, and initialize a data directory for each node:\n"
    "\n"
    "  vlog cert make v/certs --nodes 3\n"
    "  for n in 1 2 3; do vlogd --init --node-id $n --node-data-dir v/$n --tls-dir v/certs; done\n"
    "\n"
    "Without certificates, --init prints a cluster ID on the first node; pass it to the\n"
    "others with --cluster-id. Next, list the node addresses in a shared configuration file:\n"
    "\n"
    "  printf '[tls]\\ndir = \"v/certs\"\\n' > v/nodes.toml\n"
    "  printf '[[peers]]\\nid = %d\\naddress = \"127.0.0.1:740%d\"\\n' 1 1 2 2 3 3 >> "
    "v/nodes.toml\n"
    "\n"
    "Start the nodes. A new cluster needs all of them to form; later, a majority suffices:\n"
    "\n"
    "  for n in 1 2 3; do\n"
    "    vlogd --config v/nodes.toml --node-id $n --node-data-dir v/$n \\\n"
    "          --network-listen 127.0.0.1:740$n --network-http 127.0.0.1:748$n &\n"
    "  done\n"
    "  curl http://127.0.0.1:7481/readyz       # also /livez, /status, /metrics\n"
    "\n"
    "Exit codes: 0 clean shutdown, 1 failure (see the log output), 2 invalid arguments,\n"
    "configuration or certificates, 4 the backup of --recover is incomplete.\n"
    "A second SIGTERM or SIGINT stops the process immediately\n"
    "without losing acknowledged records. SIGHUP reloads the certificates, tls.mode,\n"
    "monitor.rehome_rate and the tables [stores.NAME], which only the file can hold.\n"
    "\n"
    "Settings are taken from flags, environment variables, the configuration file and the\n"
    "defaults, in that order of precedence. See docs/node.toml for a complete example.\n"
    "\n"
    "  --peers  (VLOG_PEERS, [[peers]] in the file)\n"
    "      The nodes to contact at startup, as in \"1=a:7400,2=b:7400,3=c:7400\".\n";

// CLI11 takes an empty value for a missing one; "" turns a setting off.
constexpr char kEmptyStandIn[] = "\x01";

struct Arguments {
  std::string config_file;
  std::map<std::string, std::string> flags;
  std::string restore;
  std::vector<std::string> recover;  // the target, then the data directories
  bool init = false;
  bool init_if_empty = false;
  bool check_config = false;
  bool help = false;
  bool version = false;
};

int Complain(const std::string& what) {
  std::fprintf(stderr, "vlogd: %s\n", PrintableLines(what).c_str());
  return kUsage;
}

void Declare(CLI::App* app, Arguments* arguments) {
  app->set_help_flag();
  app->add_flag("-h,--help", arguments->help);
  app->add_flag("--version", arguments->version);
  app->add_flag("--init", arguments->init);
  app->add_flag("--init-if-empty", arguments->init_if_empty)->excludes("--init");
  app->add_flag("--check-config", arguments->check_config);
  // Of a flag that is given twice the last one counts, so that scripts can add to what they got.
  auto last = CLI::MultiOptionPolicy::TakeLast;
  app->add_option("--config", arguments->config_file)->multi_option_policy(last);
  app->add_option("--restore", arguments->restore)->multi_option_policy(last);
  app->add_option("--recover", arguments->recover)->excludes("--init-if-empty");
  std::vector<std::string> settings = {server::kPeersFlag};
  for (const auto& row : server::NodeRows()) settings.push_back(row.key.FlagName());
  for (const std::string& name : settings) {
    auto take = [arguments, name](const std::string& text) {
      arguments->flags[name] = text == kEmptyStandIn ? "" : text;
    };
    app->add_option_function<std::string>("--" + name, take)->multi_option_policy(last);
  }
}

std::map<std::string, std::string> Environment() {
  std::map<std::string, std::string> variables;
  for (char** each = environ; *each != nullptr; ++each) {
    std::string text = *each;
    size_t equals = text.find('=');
    if (text.rfind("VLOG_", 0) != 0 || equals == std::string::npos) continue;
    variables[text.substr(0, equals)] = text.substr(equals + 1);
  }
  return variables;
}

StatusOr<server::LoadedConfig> Load(const Arguments& arguments) {
  server::ConfigInput input;
  input.flags = arguments.flags;
  input.environment = Environment();
  input.kinds = server::NamesOf(server::HostableKinds());
  if (!arguments.config_file.empty()) {
    StatusOr<std::string> text = env::ReadUserFile(arguments.config_file, /*most_mib=*/1);
    if (!text.ok()) return Annotate(text.status(), "--config");
    input.file_name = arguments.config_file;
    input.file_text = *std::move(text);
  }
  return server::LoadNodeConfig(input);
}

StatusOr<keep::Stores> LoadStores(const std::string& file) {
  if (file.empty()) return keep::Stores();
  StatusOr<std::string> text = env::ReadUserFile(file, /*most_mib=*/1);
  if (!text.ok()) return Annotate(text.status(), "--config");
  return server::ParseStoresFile(file, *text, /*only_stores=*/false);
}

int Run(const Arguments& arguments) {
  if (arguments.help) {
    std::printf("%s%s", kHelpHead, server::ConfigHelpText().c_str());
    return kGood;
  }
  if (arguments.version) {
    std::printf("vlogd %s\n", VLOG_VERSION);
    return kGood;
  }
  if (arguments.init && arguments.check_config) {
    return Complain("--init and --check-config cannot be used together");
  }
  if (!arguments.recover.empty()) {
    const std::vector<std::string>& paths = arguments.recover;
    bool other = arguments.init || arguments.check_config || !arguments.restore.empty();
    if (other || paths.size() < 2 || std::count(paths.begin(), paths.end(), kEmptyStandIn) > 0) {
      return Complain("use 'vlogd --recover DIR DATA_DIR...', where DIR is the backup to write");
    }
    StatusOr<keep::Stores> stores = LoadStores(arguments.config_file);
    if (!stores.ok()) return Complain(Message(stores.status()));
    return RecoverDisks(paths[0], {paths.begin() + 1, paths.end()}, *stores);
  }
  if (!arguments.restore.empty() && (!arguments.init || arguments.restore == kEmptyStandIn)) {
    return Complain("use 'vlogd --init --restore DIR', which formats an empty data directory");
  }
  StatusOr<server::LoadedConfig> loaded = Load(arguments);
  if (!loaded.ok()) {
    return Complain(Message(loaded.status()) +
                    "\n  'vlogd --help' lists the settings and shows how to begin");
  }
  if (arguments.check_config) {
    server::LoadedConfig checked = *loaded;
    Status usable = server::CheckCertificates(&checked.config, &checked.warnings);
    if (!usable.ok()) checked.warnings.push_back("the node will not start: " + Message(usable));
    for (const std::string& warning : checked.warnings) Complain("warning: " + warning);
    std::printf("%s", server::EffectiveConfigText(*loaded).c_str());
    return kGood;
  }
  if (arguments.init) return FormatNode(*loaded, arguments.restore);
  if (arguments.init_if_empty) {
    if (ExitCode formatted = FormatIfEmpty(*loaded); formatted != kGood) return formatted;
  }
  return RunNode(*loaded, [arguments] { return Load(arguments); });
}

// The arguments as CLI11 wants them: the last one first.
std::vector<std::string> Words(int argc, char** argv) {
  std::vector<std::string> words(argv + 1, argv + argc);
  for (std::string& word : words) {
    bool ends_empty = word.rfind("--", 0) == 0 && word.back() == '=';
    if (word.empty() || ends_empty) word += kEmptyStandIn;
  }
  std::reverse(words.begin(), words.end());
  return words;
}

// "" unless there was a flag that does not exist.
std::string UnknownFlag(const CLI::App& app) {
  std::vector<std::string> flags;
  for (const CLI::Option* option : app.get_options()) {
    for (const std::string& name : option->get_lnames()) flags.push_back("--" + name);
  }
  for (const std::string& word : app.remaining()) {
    if (!word.starts_with("--")) continue;
    std::string name = word.substr(0, word.find('='));
    std::optional<std::string> meant = server::ClosestName(name, flags);
    return "there is no flag " + name + (meant ? "; did you mean " + *meant + "?" : "");
  }
  return "";
}

int Main(int argc, char** argv) {
  if (Status fits = CheckArgumentLengths(argc, argv); !fits.ok()) return Complain(Message(fits));
  CLI::App app;
  app.name("vlogd");
  Arguments arguments;
  Declare(&app, &arguments);
  try {
    app.parse(Words(argc, argv));
  } catch (const CLI::ParseError& error) {
    std::string unknown = UnknownFlag(app);
    return Complain((unknown.empty() ? error.what() : unknown) +
                    "\n  'vlogd --help' lists the flags and shows how to begin");
  }
  int code = kFailed;
  const Status started = env::StartThreads([&] { code = Run(arguments); });
  if (!started.ok()) Complain(Message(started));
  return code;
}

}  // namespace
}  // namespace vlog::vlogd

int vlog::VlogdMain(int argc, char** argv) {
  vlog::tools::LeavePidOne();
  return vlog::vlogd::Main(argc, argv);
}
