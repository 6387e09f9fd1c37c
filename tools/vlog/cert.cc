// vlog cert: makes, renews and shows the certificates by which nodes and clients know each other.
#include <unistd.h>

#include <algorithm>

#include "base/user_text.h"
#include "client/credentials.h"
#include "commands.h"
#include "config/values.h"
#include "env/real/real_env.h"
#include "env/real/tls/tls_files.h"
#include "env/real/tls/tls_folder.h"
#include "env/trust.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

constexpr char kNoDisk[] = "/nonexistent";
constexpr char kWhere[] =
    "set --certs or VLOG_CERTS to the directory with ca.crt and ca.key; 'vlog cert make' creates "
    "them";

void Print(Shell& shell, const env::CertificateFolder::Made& made) {
  JsonObject json;
  json.Text("file", made.path).Text("ends", env::DateText(made.ends)).Bool("fresh", made.fresh);
  shell.Answer(made.path + (made.fresh ? " is new, and expires on " : " expires on ") +
                   env::DateText(made.ends),
               json);
}

StatusOr<std::optional<ClusterId>> ClusterIn(const CertArguments& arguments) {
  if (arguments.cluster.empty()) return std::optional<ClusterId>();
  StatusOr<uint64_t> id = server::ParseHexId(arguments.cluster);
  if (!id.ok()) return Annotate(id.status(), "--cluster-id " + arguments.cluster);
  return std::optional<ClusterId>(*id);
}

// Who types it: there is one operator from the start.
std::string OwnName() {
  std::string name = env::Variable("USER");
  return env::CheckName(env::PeerKind::kOperator, name).ok() ? name : "admin";
}

bool HasOperator(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (name.starts_with("operator/")) return true;
  }
  return false;
}

Status Make(Shell& shell, const CertArguments& arguments) {
  constexpr uint64_t kMostNodes = 1000;
  if (arguments.nodes > kMostNodes) {
    return absl::InvalidArgumentError(
        absl::StrCat("--nodes is at most ", kMostNodes,
                     "; for a node with a higher ID, run 'vlog cert client node/ID'"));
  }
  StatusOr<std::optional<ClusterId>> cluster = ClusterIn(arguments);
  VLOG_RETURN_IF_ERROR(cluster);
  StatusOr<env::CertificateFolder> folder =
      env::CertificateFolder::OpenOrMake(arguments.what, *cluster);
  VLOG_RETURN_IF_ERROR(folder);
  StatusOr<bool> renewed = folder->RenewAuthority();
  VLOG_RETURN_IF_ERROR(renewed);
  if (*renewed) Say("renewed the CA; copy ca.crt to all nodes and clients");
  StatusOr<std::vector<std::string>> names = folder->Names();
  VLOG_RETURN_IF_ERROR(names);
  if (!HasOperator(*names)) names->push_back("operator/" + OwnName());
  for (uint64_t node = 1; node <= arguments.nodes; ++node) {
    std::string name = "node/" + std::to_string(node);
    if (std::find(names->begin(), names->end(), name) == names->end()) names->push_back(name);
  }
  for (const std::string& name : *names) {
    StatusOr<env::CertificateFolder::Made> made = folder->Provide(name);
    VLOG_RETURN_IF_ERROR(made);
    Print(shell, *made);
  }
  Say("cluster " + server::HexIdText(folder->cluster().value()) + "; its CA, " + arguments.what +
      "/ca.key, expires on " + env::DateText(folder->authority_ends()) +
      ": keep that file secret, because it can issue certificates");
  return absl::OkStatus();
}

Status MakeClient(Shell& shell, const CertArguments& arguments, const std::string& where) {
  StatusOr<env::CertificateFolder> folder = env::CertificateFolder::Open(where);
  VLOG_RETURN_IF_ERROR(folder);
  StatusOr<env::CertificateFolder::Made> made = folder->Provide(arguments.what, arguments.replace);
  VLOG_RETURN_IF_ERROR(made);
  Print(shell, *made);
  if (!made->fresh) Say("kept the existing certificate; if it is revoked, add --replace");
  return absl::OkStatus();
}

Status MakeRequest(Shell& shell, const CertArguments& arguments, const std::string& where) {
  StatusOr<std::optional<ClusterId>> told = ClusterIn(arguments);
  VLOG_RETURN_IF_ERROR(told);
  StatusOr<ClusterId> cluster = *told ? StatusOr<ClusterId>(**told) : env::ClusterOf(where);
  VLOG_RETURN_IF_ERROR(cluster);
  std::string uri = absl::StrFormat("vlog://%016x/%s", cluster->value(), arguments.what);
  StatusOr<env::Certificate> whose = env::ParseUri(uri);
  VLOG_RETURN_IF_ERROR(whose);
  std::string path = where + "/" + env::FileNameOf(*whose);
  // A key that is there stays: its certificate is in use until the new one comes.
  StatusOr<std::string> key = env::ReadSmallFile(path + ".key");
  if (arguments.replace) key = absl::NotFoundError("--replace discards the existing private key");
  if (key.ok()) Say("reusing " + path + ".key; if it was stolen, add --replace");
  if (!key.ok() && !absl::IsNotFound(key.status())) return key.status();
  StatusOr<env::Request> made = key.ok() ? env::NewRequest(uri, *key) : env::NewRequest(uri);
  if (!made.ok()) return Annotate(made.status(), path + ".key");
  Status written;
  if (!key.ok()) written = env::WriteSmallFile(path + ".key", made->key, 0600);
  if (written.ok()) written = env::WriteSmallFile(path + ".csr", made->request, 0644);
  VLOG_RETURN_IF_ERROR(written);
  shell.Answer(path + ".csr", JsonObject().Text("file", path + ".csr"));
  Say("run 'vlog cert sign' on this request on the host that has ca.key, and copy the certificate "
      "back; the key stays here");
  return absl::OkStatus();
}

Status Sign(Shell& shell, const CertArguments& arguments, const std::string& where) {
  StatusOr<env::CertificateFolder> folder = env::CertificateFolder::Open(where);
  VLOG_RETURN_IF_ERROR(folder);
  StatusOr<std::string> request = env::ReadSmallFile(arguments.what);
  VLOG_RETURN_IF_ERROR(request);
  StatusOr<env::Certificate> whose = env::NameIn(*request);
  if (!whose.ok()) return Annotate(whose.status(), arguments.what);
  // Whoever signs has seen no more than the name of the file.
  std::string expected = env::FileNameOf(*whose) + ".csr";
  if (whose->kind != env::PeerKind::kClient && !("/" + arguments.what).ends_with("/" + expected)) {
    return absl::InvalidArgumentError(
        arguments.what + " requests the identity " + env::NameOf(*whose) +
        ", which has all permissions; if that is intended, rename the file to " + expected);
  }
  StatusOr<std::string> signed_now = folder->Sign(*request);
  if (!signed_now.ok()) return Annotate(signed_now.status(), arguments.what);
  env::CertificateFolder::Made made;
  made.path = arguments.what.substr(0, arguments.what.rfind(".csr")) + ".crt";
  made.ends = env::DescribeText(*signed_now)->ends;
  made.fresh = true;
  Status written = env::WriteSmallFile(made.path, *signed_now, 0644);
  VLOG_RETURN_IF_ERROR(written);
  Print(shell, made);
  Say("the certificate authenticates its holder as " + env::NameOf(*whose));
  return absl::OkStatus();
}

void PrintShown(Shell& shell, const std::string& name, const std::string& serial, WallTime ends) {
  JsonObject json;
  json.Text("name", name).Text("serial", serial).Text("ends", env::DateText(ends));
  shell.Answer(name + "  serial " + serial + "  expires on " + env::DateText(ends), json);
}

Status ShowFile(Shell& shell, const std::string& path) {
  StatusOr<std::string> text = env::ReadSmallFile(path);
  VLOG_RETURN_IF_ERROR(text);
  StatusOr<env::Presented> shown = env::DescribeText(*text);
  if (!shown.ok()) return Annotate(shown.status(), path);
  std::string names;
  for (const std::string& uri : shown->uris) names += (names.empty() ? "" : " ") + uri;
  PrintShown(shell, names.empty() ? "nobody" : Printable(names), shown->serial, shown->ends);
  return absl::OkStatus();
}

Task<int> ShowServed(Shell& shell, env::Address address) {
  StatusOr<std::shared_ptr<env::Security>> security = client::SecurityOf(shell.credentials());
  if (!security.ok()) co_return Fail(security.status());
  if (*security == nullptr)
    co_return Fail(absl::InvalidArgumentError("a client certificate is needed to connect"), kWhere);
  std::unique_ptr<env::Env> env = env::NewRealEnv(shell.executor(), kNoDisk, *std::move(security));
  Instant deadline = env->scheduler().Now() + std::chrono::seconds(3);
  StatusOr<std::shared_ptr<env::Connection>> connected =
      co_await env->network().Connect(std::move(address), deadline);
  if (!connected.ok()) co_return Fail(connected.status());
  std::shared_ptr<const env::Certificate> node = (*connected)->certificate();
  PrintShown(shell, env::UriOf(*node), node->serial, node->ends);
  *connected = nullptr;
  co_return kDone;
}

}  // namespace

int Cert(Shell& shell, CertArguments arguments) {
  StatusOr<env::Address> address = env::Address::Parse(arguments.what);
  if (arguments.action == "show" && address.ok() && ::access(arguments.what.c_str(), F_OK) != 0) {
    return shell.Run(ShowServed(shell, *std::move(address)));
  }
  std::string where = shell.credentials().folder;
  bool named = arguments.what.find('/') != std::string::npos;
  if (arguments.action == "client" || arguments.action == "request") {
    if (!named) arguments.what = "client/" + arguments.what;
  }
  Status done;
  if (arguments.action == "make") {
    done = Make(shell, arguments);
  } else if (arguments.action == "show") {
    done = ShowFile(shell, arguments.what);
  } else if (where.empty()) {
    return Fail(absl::InvalidArgumentError("no certificate directory was given"), kWhere);
  } else if (arguments.action == "client") {
    done = MakeClient(shell, arguments, where);
  } else if (arguments.action == "request") {
    done = MakeRequest(shell, arguments, where);
  } else {
    done = Sign(shell, arguments, where);
  }
  shell.out().Flush();
  if (absl::IsNotFound(done)) return Fail(done, kWhere);
  return done.ok() ? kDone : Fail(done);
}

}  // namespace vlog::cli
