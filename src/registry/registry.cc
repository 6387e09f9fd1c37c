#include "registry/registry.h"
#include <algorithm>
#include <set>
#include "absl/strings/ascii.h"
#include "base/user_text.h"
#include "loglets/sequencer/params.h"
#include "registry/built_in.h"
#include "registry/lookup.h"

namespace vlog::registry {
namespace {

struct Registry {
  std::deque<LogletType> types = BuiltInTypes();
  size_t built_in = types.size();
  loglets::Replicators protocols;
};

// Threads of the library may outlive main(), so it is never destroyed.
Registry& TheRegistry() {
  static auto* registry = new Registry;
  return *registry;
}

Status CheckNewName(const std::string& name) {
  const std::set<std::string> reserved = {"any", "etcd", "local", "marker", "memory", "zookeeper"};
  const bool valid =
      !name.empty() && name.size() <= 32 &&
      absl::ascii_islower(static_cast<unsigned char>(name[0])) &&
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == std::string::npos;
  if (!valid) {
    return absl::InvalidArgumentError(
        "'" + Printable(name) +
        "' is no valid name of a loglet type; use up to 32 lower-case letters, digits, '-' and "
        "'_', beginning with a letter");
  }
  if (Find(name) == nullptr && !reserved.contains(name)) return absl::OkStatus();
  return absl::InvalidArgumentError("the name '" + name +
                                    "' is taken; choose another one for the loglet type");
}

}  // namespace

Status RegisterType(LogletType type) {
  Status valid = CheckNewName(type.name);
  VLOG_RETURN_IF_ERROR(valid);
  if (!type.client)
    return absl::InvalidArgumentError("the loglet type '" + type.name +
                                      "' needs a `client` function");
  if (const auto host = type.host ? type.host() : nullptr;
      type.host && !(host && host->Serves(type.name)))
    return absl::InvalidArgumentError("the host of the loglet type '" + type.name +
                                      "' must list that name in names()");
  TheRegistry().types.push_back(std::move(type));
  return absl::OkStatus();
}

Status RegisterProtocol(const std::string& name, loglets::Quorum quorum,
                        loglets::NewReplicator make) {
  if (!make)
    return absl::InvalidArgumentError("a protocol needs a function that creates its Replicator");
  Status added = RegisterType(ProtocolType(name, quorum));
  if (added.ok()) TheRegistry().protocols[name] = std::move(make);
  return added;
}

const std::deque<LogletType>& Types() { return TheRegistry().types; }
const loglets::Replicators& Protocols() { return TheRegistry().protocols; }

const LogletType* Find(const std::string& name) {
  const auto found = std::ranges::find(Types(), name, &LogletType::name);
  return found == Types().end() ? nullptr : &*found;
}

std::vector<std::string> Names() {
  std::vector<std::string> names;
  for (const LogletType& type : Types()) names.push_back(type.name);
  return names;
}

bool IsBuiltIn(const std::string& name) {
  return std::cmp_less(std::ranges::find(Types(), name, &LogletType::name) - Types().begin(),
                       TheRegistry().built_in);
}

std::vector<std::unique_ptr<loglets::HostableKind>> NewHosts() {
  std::vector<std::unique_ptr<loglets::HostableKind>> hosts;
  for (const LogletType& type : Types()) {
    if (type.host) hosts.push_back(type.host());
  }
  std::swap(hosts[1], hosts[2]);  // The run of each seed depends on the order of the hosts.
  return hosts;
}

std::optional<LogletType> TypeOf(const std::string& name, const std::string& params) {
  if (const LogletType* type = Find(name)) return *type;
  const auto decoded = loglets::sequencer::DecodeParams(params);
  if (!decoded.ok() || !decoded->routed() || decoded->protocol != name) return std::nullopt;
  return ProtocolType(
      name, decoded->min_in_sync > 0 ? loglets::Quorum::kAll : loglets::Quorum::kMajority);
}

Traits TraitsOf(const std::string& name, const std::string& params) {
  return TypeOf(name, params).value_or(LogletType()).traits;
}

}  // namespace vlog::registry
