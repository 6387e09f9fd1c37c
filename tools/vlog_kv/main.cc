// vlog-kv: a server that Redis clients talk to. Only this file knows CLI11.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <fstream>

#include "client/home.h"
#include "embedded/home.h"
#include "process_use.h"
#include "program.h"

namespace vlog::kv_program {
namespace {

constexpr char kHelp[] =
    "vlog-kv keeps keys and values in a log and speaks Redis' protocol.\n"
    "\n"
    "Alone, with its data in a folder:\n"
    "\n"
    "  vlog-kv --dir D\n"
    "  redis-cli set greeting hello\n"
    "\n"
    "On a cluster, as many as you like, all with the same data; each takes reads and writes:\n"
    "\n"
    "  vlog-kv --cluster 127.0.0.1:7401 --port 6379\n"
    "  vlog-kv --cluster 127.0.0.1:7401 --port 6380\n"
    "\n"
    "  --dir DIR             the folder; made if it does not exist\n"
    "  --cluster HOST:PORT   some nodes, with commas between them; one that lives is enough\n"
    "  --log NAME            the log of the data (kv)\n"
    "  --port PORT           where clients connect (6379); 0: the system chooses\n"
    "  --bind HOST           the address for clients (127.0.0.1); any other needs a password\n"
    "  --password-file FILE  its first line is the password; or set VLOG_KV_PASSWORD\n"
    "  --max-clients N       connections at once (10000)\n"
    "  --announce HOST:PORT  where Sentinel clients are sent, behind NAT (where they came)\n"
    "  --stale MILLISECONDS  how old reads may be after READONLY (1000)\n"
    "  --upgrade             all servers of the log have this version: use what it has added\n"
    "  --version, --help\n"
    "\n"
    "Exit codes: 0 stopped in good order, 1 failed (standard error says why), 2 wrong arguments.\n";

struct Arguments {
  std::string directory;
  std::string cluster;
  std::string log = "kv";
  std::string host = "127.0.0.1";
  uint16_t port = 6379;
  std::string password_file;
  size_t max_clients = 10000;
  std::string announce;
  uint32_t stale_millis = 1000;
  bool upgrade = false;
  bool help = false;
  bool version = false;
};

int Complain(const std::string& what) {
  std::fprintf(stderr, "vlog-kv: %s\n  'vlog-kv --help' shows how to begin\n", what.c_str());
  return kUsage;
}

void Declare(CLI::App* app, Arguments* arguments) {
  app->set_help_flag();
  app->add_flag("-h,--help", arguments->help);
  app->add_flag("--version", arguments->version);
  app->add_option("--dir", arguments->directory);
  app->add_option("--cluster", arguments->cluster);
  app->add_option("--log", arguments->log);
  app->add_option("--bind", arguments->host);
  app->add_option("--port", arguments->port);
  app->add_option("--password-file", arguments->password_file);
  app->add_option("--max-clients", arguments->max_clients);
  app->add_option("--announce", arguments->announce);
  app->add_option("--stale", arguments->stale_millis);
  app->add_flag("--upgrade", arguments->upgrade);
}

StatusOr<std::string> Password(const std::string& file_name) {
  if (file_name.empty()) {
    const char* given = std::getenv("VLOG_KV_PASSWORD");
    return std::string(given == nullptr ? "" : given);
  }
  std::ifstream file(file_name);
  std::string line;
  std::getline(file, line);
  if (line.ends_with('\r')) line.pop_back();
  if (line.empty()) {
    return absl::InvalidArgumentError(file_name + " has no password in its first line");
  }
  return line;
}

std::unique_ptr<blocking::LogHome> Home(const Arguments& arguments) {
  if (!arguments.directory.empty()) {
    embedded::BlockingOptions options;
    options.log = arguments.log;
    return embedded::NewHome(arguments.directory, options);
  }
  client::BlockingOptions options;
  options.log = arguments.log;
  return client::NewHome(arguments.cluster, options);
}

int Main(int argc, char** argv) {
  CLI::App app;
  Arguments arguments;
  Declare(&app, &arguments);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return Complain(error.what());
  }
  if (arguments.help) return std::printf("%s", kHelp) < 0 ? kFailed : kGood;
  if (arguments.version) return std::printf("vlog-kv %s\n", VLOG_VERSION) < 0 ? kFailed : kGood;
  if (arguments.directory.empty() == arguments.cluster.empty()) {
    return Complain("give --dir or --cluster: where the data are");
  }
  StatusOr<std::string> password = Password(arguments.password_file);
  if (!password.ok()) return Complain(Message(password.status()));
  kv::ServerOptions options;
  options.listen = {arguments.host, arguments.port};
  options.password = *password;
  options.max_clients = arguments.max_clients;
  if (!arguments.announce.empty()) {
    StatusOr<env::Address> address = env::Address::Parse(arguments.announce);
    if (!address.ok()) return Complain("--announce: " + Message(address.status()));
    options.announce = *address;
  }
  options.stale = std::chrono::milliseconds(arguments.stale_millis);
  options.upgrade = arguments.upgrade;
  options.alone = !arguments.directory.empty();
  options.program_version = VLOG_VERSION;
  options.process_use = ReadProcessUse;
  return Run(Home(arguments), std::move(options));
}

}  // namespace
}  // namespace vlog::kv_program

int main(int argc, char** argv) { return vlog::kv_program::Main(argc, argv); }
