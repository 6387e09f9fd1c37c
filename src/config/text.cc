// What people read, made from the same table that the parser uses.
#include <algorithm>

#include "base/json_text.h"
#include "config/keys.h"
#include "config/stores.h"
#include "config/values.h"

namespace vlog::server {
namespace {

constexpr size_t kFileWidth = 100;

// Appends `text` in lines of at most `width` columns, each after `prefix`.
void AppendWrapped(std::string_view text, const std::string& prefix, size_t width,
                   std::string* out) {
  std::string line = prefix;
  bool empty = true;
  while (!text.empty()) {
    size_t space = std::min(text.find(' '), text.size());
    std::string_view word = text.substr(0, space);
    if (!empty && line.size() + 1 + word.size() > width) {
      *out += line + "\n";
      line = prefix;
      empty = true;
    }
    if (!empty) line += " ";
    line += word;
    empty = false;
    text.remove_prefix(std::min(space + 1, text.size()));
  }
  if (!empty) *out += line + "\n";
}

std::string SectionOf(const std::string& key) { return key.substr(0, key.find('.')); }
std::string NameOf(const std::string& key) { return key.substr(key.find('.') + 1); }

// The default, or an example where there is none, as a TOML file has it.
std::string ShownValue(const ConfigKey& key) {
  const std::string& text = key.required ? key.example : key.fallback;
  return key.type == ConfigType::kInteger ? text : JsonString(text);
}

std::string RangeText(const ConfigKey& key) {
  bool ranged = key.type == ConfigType::kInteger || key.type == ConfigType::kSize ||
                key.type == ConfigType::kDuration || key.type == ConfigType::kChoice;
  return ranged ? " Accepts " + DescribeConfigType(key) + "." : "";
}

void AppendSetting(const ConfigKey& key, std::string* out) {
  AppendWrapped(key.help + RangeText(key), "# ", kFileWidth, out);
  *out += NameOf(key.key) + " = " + ShownValue(key) + "\n";
}

constexpr char kExampleHead[] =
    "# All node settings, with their defaults. Only node.id is required.\n"
    "# Precedence, highest first: flag (--node-id 3), environment variable (VLOG_NODE_ID=3),\n"
    "# this file, default. Flag and variable names are derived from the keys in this file.\n"
    "# 'vlogd --check-config' prints the effective value and the source of each setting.\n";
constexpr char kStoresExample[] =
    "\n# Object stores for archives; see docs/operate/archive.md. SIGHUP applies changes.\n"
    "# [stores.cold]\n"
    "# url = \"s3://bucket/prefix\"   # or \"file:///mnt/backup\", which needs no other setting\n"
    "# endpoint = \"https://s3.example.com\"\n"
    "# credentials_file = \"/etc/vlog/cold.keys\"\n"
    "# region = \"us-east-1\"\n"
    "# path_style = true\n"
    "# ca_file = \"\"\n";
constexpr char kPeersHead[] =
    "\n# The nodes to contact at startup in a cluster of more than one node. The list may include\n"
    "# this node, so that all nodes can share it. The flag --peers or the variable VLOG_PEERS "
    "replaces\n"
    "# the list, and is written as \"1=a:7400,2=b:7400,3=c:7400\".\n";

}  // namespace

std::string ExampleConfigText() {
  std::string out = kExampleHead;
  std::string table;
  for (const auto& row : NodeRows()) {
    if (SectionOf(row.key.key) != table) {
      table = SectionOf(row.key.key);
      out += "\n[" + table + "]\n";
    }
    AppendSetting(row.key, &out);
  }
  out += kPeersHead;
  out += "[[peers]]\n";
  for (const auto& row : PeerRows()) AppendSetting(row.key, &out);
  return out + kStoresExample;
}

std::string ConfigHelpText(size_t width) {
  std::string out;
  for (const auto& row : NodeRows()) {
    const ConfigKey& key = row.key;
    out +=
        "  --" + key.FlagName() + "  (" + key.VariableName() + ", " + key.key + " in the file)\n";
    std::string fallback = key.required ? " Required." : " Default: " + ShownValue(key) + ".";
    AppendWrapped(key.help + RangeText(key) + fallback, "      ", width, &out);
  }
  return out;
}

std::string EffectiveConfigText(const LoadedConfig& loaded) {
  NodeConfig config = loaded.config;
  auto origin = [&](const std::string& key) {
    auto it = loaded.origins.find(key);
    return it == loaded.origins.end() ? std::string("default") : it->second;
  };
  std::string out;
  std::string table;
  auto append = [&](const std::string& name, const std::string& value, const std::string& from) {
    out += absl::StrFormat("%-40s # %s\n", name + " = " + value, from);
  };
  for (const auto& row : NodeRows()) {
    if (SectionOf(row.key.key) != table) {
      out += table.empty() ? "" : "\n";
      table = SectionOf(row.key.key);
      out += "[" + table + "]\n";
    }
    append(NameOf(row.key.key), ConfigFieldText(row.key, row.field(config)), origin(row.key.key));
  }
  for (size_t i = 0; i < config.peers.size(); ++i) {
    out += "\n[[peers]]\n";
    for (const auto& row : PeerRows()) {
      append(row.key.key, ConfigFieldText(row.key, row.field(config.peers[i])),
             origin(absl::StrCat("peers.", i, ".", row.key.key)));
    }
  }
  return out + StoresText(config.stores);
}

}  // namespace vlog::server
