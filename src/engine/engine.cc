#include "engine/engine.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vlog::engine {
namespace {

constexpr size_t kMostPrefixBytes = 128;

Status BadUrl(const std::string& why) {
  return absl::InvalidArgumentError("the engine's URL " + why +
                                    "; write it as etcd://HOST:2379,HOST:2379/PREFIX or "
                                    "zk://HOST:2181,HOST:2181/PREFIX");
}

bool IsPrefixPart(const std::string& part) {
  auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-'; };
  return !part.empty() && part[0] != '.' && std::ranges::all_of(part, allowed);
}

}  // namespace

StatusOr<Location> ParseUrl(const std::string& url) {
  // No message repeats such a URL.
  if (url.find('@') != std::string::npos) {
    return absl::InvalidArgumentError(
        "the engine's URL must not hold a login; put user and password into the engine "
        "configuration file");
  }
  std::pair<std::string, std::string> parts = absl::StrSplit(url, absl::MaxSplits("://", 1));
  auto& [scheme, rest] = parts;
  if (scheme == "zks") {
    return absl::InvalidArgumentError(
        "zks:// is not supported, because Debian's libzookeeper has no TLS; use zk:// through a "
        "TLS tunnel");
  }
  if (scheme != "etcd" && scheme != "etcds" && scheme != "zk") {
    return BadUrl("does not begin with etcd://, etcds:// or zk://");
  }
  if (IsUrl(rest)) return BadUrl("names its scheme more than once");
  Location location;
  location.kind = scheme == "zk" ? kZooKeeper : kEtcd;
  location.tls = scheme == "etcds";
  if (rest.ends_with('/')) rest.pop_back();
  size_t slash = rest.find('/');
  if (slash == std::string::npos) return BadUrl("has no prefix");
  location.prefix = rest.substr(slash);
  std::vector<std::string> folders = absl::StrSplit(location.prefix.substr(1), '/');
  if (location.prefix.size() > kMostPrefixBytes || !std::ranges::all_of(folders, IsPrefixPart)) {
    return BadUrl("needs a prefix of at most 128 letters, digits, '.', '_', '-' and single '/'");
  }
  location.members = absl::StrSplit(rest.substr(0, slash), ',');
  for (const std::string& member : location.members) {
    StatusOr<env::Address> address = env::Address::Parse(member);
    if (!address.ok()) return BadUrl("has an invalid server address: " + Message(address.status()));
  }
  return location;
}

StatusOr<std::shared_ptr<Engine>> Open(env::Env& env, const std::string& url,
                                       const Access& access) {
  if (access.driver != nullptr) return access.driver(env, url, access.config_file);
  return absl::InvalidArgumentError(
      "this program has no engine drivers; link VirtualLog::engines and set the option "
      "engine.driver to vlog::engine::Connect");
}

Status CheckSize(const Transaction& transaction) {
  constexpr size_t kOperationBytes = 300;  // with the prefix
  size_t operations = transaction.checks.size() + transaction.puts.size();
  size_t bytes = operations * kOperationBytes;
  for (const Check& check : transaction.checks) bytes += check.key.size();
  for (const Put& put : transaction.puts) bytes += put.key.size() + put.value.size();
  if (operations <= kMostOperations && bytes <= kMostTransactionBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("a transaction of ", operations, " operations and ", bytes,
                   " bytes is too large for an engine (etcd or ZooKeeper)"));
}

Task<Status> DeleteAll(Engine* engine, std::vector<std::string> keys) {
  for (auto next = keys.begin(); next != keys.end();) {
    auto end = next + std::min<std::ptrdiff_t>(keys.end() - next, kMostOperations);
    std::vector<std::string> some(std::exchange(next, end), end);
    Status deleted = co_await engine->Delete(std::move(some));
    VLOG_CO_RETURN_IF_ERROR(deleted);
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::engine
