#include "member/config.h"

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/json_text.h"
#include "base/user_text.h"
#include "config/keys.h"
#include "config/stores.h"
#include "env/network.h"
#include "server/kinds.h"

namespace vlog::member {
namespace {

constexpr size_t kMostPeersBytes = size_t{64} << 10;

Status BadPeers(const std::string& why) {
  return absl::InvalidArgumentError("peers: " + Printable(why) +
                                    "; write them as \"1=a:7400,2=b:7400,3=c:7400\"");
}

StatusOr<std::map<uint64_t, std::string>> ParsePeers(const std::string& text) {
  Status fits = CheckLength("peers", text, kMostPeersBytes);
  VLOG_RETURN_IF_ERROR(fits);
  std::map<uint64_t, std::string> peers;
  for (absl::string_view entry : absl::StrSplit(text, ',', absl::SkipWhitespace())) {
    std::pair<std::string, std::string> parts = absl::StrSplit(entry, absl::MaxSplits('=', 1));
    uint64_t id = 0;
    if (!absl::SimpleAtoi(parts.first, &id) || id == 0) {
      return BadPeers(absl::StrCat("'", entry, "' does not begin with a node ID of 1 or more"));
    }
    absl::StripAsciiWhitespace(&parts.second);
    StatusOr<env::Address> address = env::Address::Parse(parts.second);
    if (!address.ok()) return BadPeers(Message(address.status()));
    if (!peers.emplace(id, parts.second).second) {
      return BadPeers(absl::StrCat("node ", id, " is named twice"));
    }
  }
  return peers;
}

StatusOr<std::string> FlagOf(const std::string& setting) {
  for (const auto& row : server::NodeRows()) {
    if (row.key.key == setting) return row.key.FlagName();
  }
  return absl::InvalidArgumentError("settings: there is no setting '" +
                                    Printable(setting.substr(0, 100)) +
                                    "'; docs/node.toml lists them, as in 'limits.record'");
}

constexpr std::string_view kStoreSetting = "stores.";

Status TakeStores(const std::map<std::string, std::string>& settings, keep::Stores* stores) {
  Status taken;
  for (const auto& [setting, value] : settings) {
    if (!setting.starts_with(kStoreSetting)) continue;
    std::string rest = setting.substr(kStoreSetting.size());
    keep::StoreConfig& store = (*stores)[rest.substr(0, rest.find('.'))];
    taken.Update(server::SetStoreKey(rest.substr(rest.find('.') + 1), value, &store));
  }
  for (const auto& [name, store] : *stores) taken.Update(server::CheckStore(name, store));
  return taken;
}

}  // namespace

StatusOr<server::LoadedConfig> ConfigOf(const MemberOptions& options) {
  StatusOr<std::map<uint64_t, std::string>> peers = ParsePeers(options.peers);
  VLOG_RETURN_IF_ERROR(peers);
  if (!peers->contains(options.id)) {
    return BadPeers(absl::StrCat("this node's ID, ", options.id, ", is not among them"));
  }
  if (options.directory.empty())
    return absl::InvalidArgumentError("directory: the path must not be empty");
  if (options.init && options.replace_disk) {
    return absl::InvalidArgumentError(
        "init is for a node that never ran, and replace_disk for one that lost its disk; set one");
  }
  server::ConfigInput input;
  input.kinds = server::NamesOf(server::HostableKinds());
  input.file_name = "peers";
  input.file_text.emplace();
  for (const auto& [id, address] : *peers) {
    absl::StrAppend(&*input.file_text, "[[peers]]\nid = ", id, "\naddress = ", JsonString(address),
                    "\n");
  }
  const std::string& own = peers->at(options.id);
  input.flags = {{"network-listen", own},
                 {"network-advertise", own},
                 {"network-http", options.http},
                 {"logging-level", "warning"}};
  std::map<std::string, std::string> fixed = {{"node-id", std::to_string(options.id)},
                                              {"node-data-dir", options.directory},
                                              {"tls-dir", options.certificates}};
  for (const auto& [setting, value] : options.settings) {
    if (setting.starts_with(kStoreSetting)) continue;
    StatusOr<std::string> flag = FlagOf(setting);
    VLOG_RETURN_IF_ERROR(flag);
    if (fixed.contains(*flag)) {
      return absl::InvalidArgumentError("settings: use id, directory or certificates for " +
                                        setting);
    }
    input.flags[*flag] = value;
  }
  input.flags.merge(fixed);
  StatusOr<server::LoadedConfig> loaded = server::LoadNodeConfig(input);
  VLOG_RETURN_IF_ERROR(loaded);
  Status stores = TakeStores(options.settings, &loaded->config.stores);
  if (!stores.ok()) return Annotate(stores, "settings");
  return loaded;
}

}  // namespace vlog::member
