// The flags of 'vlog serve'.
#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "base/units.h"
#include "vlog/command_line.h"
#include "vlog/serve/command.h"

namespace vlog::cli {
namespace {

// As a browser sends it.
std::string ParseOrigin(const std::string& text) {
  std::string origin = absl::AsciiStrToLower(absl::StripSuffix(text, "/"));
  const size_t scheme = origin.find("://");
  if (scheme == std::string::npos || origin.size() == scheme + 3 ||
      origin.find_first_of("/*?, ", scheme + 3) != std::string::npos)
    throw CLI::ValidationError(
        "--allow-origin takes one scheme, host and port, as in https://app.example:8443");
  return std::string(absl::StripSuffix(origin, origin.starts_with("https:") ? ":443" : ":80"));
}

Duration ParseServeTimeout(const std::string& text) {
  const StatusOr<Duration> time = units::ParseDuration(text);
  if (!time.ok() || *time < std::chrono::milliseconds(10) || *time > std::chrono::hours(1))
    throw CLI::ValidationError("--timeout takes a duration from 10ms to 1h");
  return *time;
}

}  // namespace

void AddServeCommand(CommandLine& line) {
  auto arguments = std::make_shared<serve::ServeArguments>();
  serve::GatewayOptions* gateway = &arguments->gateway;
  CLI::App* command = line.Add(
      "serve", "Serve the logs over HTTP, for any language or a browser",
      "  vlog --dir d serve\n"
      "  vlog --cluster localhost:7400 serve --read-only --allow-origin http://localhost:5173\n\n"
      "Prints its URL and runs until SIGTERM or SIGINT. See docs/develop/http.md.\n",
      [arguments](Shell& shell) { return shell.Run(serve::Serve(&shell, *arguments)); });
  command
      ->add_option("--listen", arguments->listen, "Address to listen on (default: 127.0.0.1:7490)")
      ->type_name("HOST:PORT");
  command
      ->add_option("--token-file", arguments->token_file,
                   "File with the bearer token that requests must send")
      ->type_name("FILE")
      ->check(CLI::ExistingFile.description(""));
  CLI::Option* certificate = command
                                 ->add_option("--tls-cert", arguments->tls_certificate,
                                              "Certificate chain for HTTPS, in PEM format")
                                 ->type_name("FILE");
  certificate->needs(
      command->add_option("--tls-key", arguments->tls_key, "Private key of that certificate")
          ->type_name("FILE")
          ->check(CLI::ExistingFile.description(""))
          ->needs(certificate));
  command
      ->add_option("--host", arguments->hosts,
                   "Host name under which clients reach the gateway; can be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  command
      ->add_option_function<std::vector<std::string>>(
          "--allow-origin",
          [gateway](const std::vector<std::string>& origins) {
            for (const std::string& origin : origins)
              gateway->access.origins.insert(ParseOrigin(origin));
          },
          "Origin whose pages may use the gateway; can be repeated")
      ->type_name("ORIGIN")
      ->allow_extra_args(false);
  command->add_flag("--read-only", gateway->access.read_only,
                    "Refuse to create, delete and append");
  command
      ->add_option_function<std::string>(
          "--timeout",
          [gateway](const std::string& text) { gateway->timeout = ParseServeTimeout(text); },
          "How long each step of a request waits for the log (default: 10s)")
      ->type_name("DURATION");
  command
      ->add_option("--max-connections", gateway->connections,
                   "Connections that are served at once (default: 4096)")
      ->check(CLI::Range(4, 1'000'000));
  line.AddFormat(command);
}

}  // namespace vlog::cli
