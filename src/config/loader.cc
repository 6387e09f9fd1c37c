#include "config/loader.h"

#include <algorithm>

#include "base/check.h"
#include "base/user_text.h"
#include "config/peer_list.h"
#include "config/values.h"

namespace vlog::server {

void ConfigLoader::Report(ConfigProblem where, std::string text) {
  // The text may quote a huge key or value; the advice is at its end.
  constexpr size_t kEnds = 250;
  if (text.size() > 3 * kEnds) text.replace(kEnds, text.size() - 2 * kEnds, "...");
  where.text = Printable(text);
  problems_.push_back(std::move(where));
}

void ConfigLoader::ReportKey(const std::string& key, const std::string& text) {
  ConfigProblem where;
  where.place = OriginOf(key);
  Report(std::move(where), key + " " + text);
}

std::string ConfigLoader::OriginOf(const std::string& key) const {
  auto it = loaded_.origins.find(key);
  return it == loaded_.origins.end() ? "default" : it->second;
}

void ConfigLoader::SetNodeKey(const ConfigRow<NodeConfig>& row, std::string_view text,
                              ConfigProblem where) {
  Status set = SetConfigField(row.key, text, row.field(loaded_.config));
  if (set.ok()) {
    loaded_.origins[row.key.key] = where.place;
  } else if (row.key.type == ConfigType::kEngineUrl) {
    Report(std::move(where), row.key.key + " " + Message(set));  // It may contain a password.
  } else {
    Report(std::move(where), row.key.key + ": \"" + std::string(text) + "\" " + Message(set));
  }
}

void ConfigLoader::SetPeers(const std::string& text, const std::string& place) {
  StatusOr<std::vector<PeerConfig>> peers = ParsePeerList(text);
  if (!peers.ok()) {
    unparsed_ = true;
    return Report({.place = place}, Message(peers.status()));
  }
  loaded_.config.peers = *std::move(peers);
  std::erase_if(loaded_.origins, [](const auto& each) { return each.first.starts_with("peers."); });
  for (size_t i = 0; i < loaded_.config.peers.size(); ++i) {
    for (const auto& row : PeerRows())
      loaded_.origins[absl::StrCat("peers.", i, ".", row.key.key)] = place;
  }
}

void ConfigLoader::TakeDefaults() {
  for (const auto& row : NodeRows()) {
    if (row.key.required) continue;
    Status set = SetConfigField(row.key, row.key.fallback, row.field(loaded_.config));
    VLOG_CHECK(set.ok(), "every default is a value that a file may hold");
    loaded_.origins[row.key.key] = "default";
  }
}

void ConfigLoader::TakeEnvironment(const std::map<std::string, std::string>& environment) {
  std::vector<std::string> names;
  for (const auto& row : NodeRows()) names.push_back(row.key.VariableName());
  names.emplace_back(kPeersVariable);
  std::vector<std::string> strangers;
  for (const auto& [variable, text] : environment) {
    bool for_clients = variable == "VLOG_DIR" || variable == "VLOG_CLUSTER" ||
                       variable == "VLOG_CERTS" || variable == "VLOG_AS" ||
                       variable == "VLOG_LIBRARY" || variable == "VLOG_ENGINE";
    if (variable.rfind("VLOG_", 0) != 0 || for_clients) continue;
    if (variable == kPeersVariable) {
      SetPeers(text, variable);
      continue;
    }
    auto row = std::find(names.begin(), names.end(), variable);
    if (row != names.end()) {
      ConfigProblem where;
      where.place = variable;
      SetNodeKey(NodeRows()[static_cast<size_t>(row - names.begin())], text, std::move(where));
      continue;
    }
    // Not an error: orchestrators set variables of such names on their own.
    std::optional<std::string> meant;
    bool for_others = text.find("://") != std::string::npos;  // as Kubernetes sets them
    if (!for_others) meant = ClosestName(variable, names);
    if (!meant) strangers.push_back(variable);
    if (!meant) continue;
    loaded_.warnings.push_back("the environment variable " + variable +
                               " matches no setting; did you mean " + *meant + "?");
  }
  if (strangers.empty()) return;
  // Kubernetes makes seven for each port of a service.
  size_t more = strangers.size() - 1;
  loaded_.warnings.push_back(
      "the environment variable " + strangers.front() +
      (more == 0 ? " matches no setting" : absl::StrCat(" and ", more, " more match no setting")));
}

void ConfigLoader::TakeFlags(const std::map<std::string, std::string>& flags) {
  std::vector<std::string> names;
  for (const auto& row : NodeRows()) names.push_back(row.key.FlagName());
  for (const auto& [flag, text] : flags) {
    ConfigProblem where;
    where.place = "--" + flag;
    if (flag == kPeersFlag) {
      SetPeers(text, where.place);
      continue;
    }
    auto row = std::find(names.begin(), names.end(), flag);
    if (row != names.end()) {
      SetNodeKey(NodeRows()[static_cast<size_t>(row - names.begin())], text, std::move(where));
      continue;
    }
    std::optional<std::string> meant = ClosestName(flag, names);
    Report(std::move(where),
           "there is no such flag" + (meant ? "; did you mean --" + *meant + "?" : std::string()));
  }
}

void ConfigLoader::FindMissing() {
  for (const auto& row : NodeRows()) {
    bool wrong = std::any_of(problems_.begin(), problems_.end(), [&](const ConfigProblem& p) {
      return p.text.rfind(row.key.key, 0) == 0;
    });
    if (!row.key.required || wrong || loaded_.origins.contains(row.key.key)) continue;
    ConfigProblem where;
    where.place = file_name_.empty() ? "configuration" : file_name_;
    Report(std::move(where), row.key.key + " is not set: write it into the file, or give --" +
                                 row.key.FlagName() + " or " + row.key.VariableName());
  }
}

StatusOr<LoadedConfig> ConfigLoader::Finish(const std::vector<std::string>& kinds) && {
  if (!unparsed_) DeriveFromPeers();
  if (!unparsed_) FindMissing();
  if (problems_.empty()) {
    FillIn();
    CheckSizes();
    CheckKind(kinds);
    CheckTimes();
    CheckAddresses();
    CheckTls();
    CheckPeers();
    DropOwnPeer();
  }
  if (problems_.empty()) return std::move(loaded_);
  // Those of the file in its order, then the rest.
  auto before = [](const ConfigProblem& a, const ConfigProblem& b) {
    if ((a.line == 0) != (b.line == 0)) return b.line == 0;
    return std::pair(a.line, a.column) < std::pair(b.line, b.column);
  };
  std::stable_sort(problems_.begin(), problems_.end(), before);
  std::string message;
  constexpr size_t kMostProblems = 50;
  if (problems_.size() > kMostProblems) problems_.resize(kMostProblems);
  for (const ConfigProblem& problem : problems_) {
    message += (message.empty() ? "" : "\n") + problem.place + ": " + problem.text;
  }
  return absl::InvalidArgumentError(message);
}

std::optional<ClusterId> ConfiguredCluster(const NodeConfig& config) {
  if (config.cluster.id.empty()) return std::nullopt;
  StatusOr<uint64_t> id = ParseHexId(config.cluster.id);
  VLOG_CHECK(id.ok(), "a loaded configuration holds no malformed id");
  return ClusterId(*id);
}

StatusOr<LoadedConfig> LoadNodeConfig(const ConfigInput& input) {
  ConfigLoader loader;
  loader.TakeDefaults();
  if (input.file_text) loader.TakeFile(input.file_name, *input.file_text);
  loader.TakeEnvironment(input.environment);
  loader.TakeFlags(input.flags);
  return std::move(loader).Finish(input.kinds);
}

}  // namespace vlog::server
