#include "config/stores.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/json_text.h"
#include "config/values.h"

namespace vlog::server {
namespace {

using StoreText = std::string keep::StoreConfig::*;
constexpr std::array<std::pair<const char*, StoreText>, 5> kStoreTexts{
    {{"url", &keep::StoreConfig::url},
     {"endpoint", &keep::StoreConfig::endpoint},
     {"region", &keep::StoreConfig::region},
     {"ca_file", &keep::StoreConfig::ca_file},
     {"credentials_file", &keep::StoreConfig::credentials_file}}};

// Letters, digits and the characters of `more`.
bool IsMadeOf(std::string_view text, std::string_view more) {
  return !text.empty() && std::ranges::all_of(text, [more](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || more.find(c) != more.npos;
  });
}

std::string_view S3Problem(const keep::StoreConfig& store) {
  std::string_view path = std::string_view(store.url).substr(sizeof "s3://" - 1);
  if (!IsMadeOf(path, "-_./=") || path.starts_with('/') || path.find("//") != path.npos ||
      path.find("/.") != path.npos) {
    return "url must be s3://BUCKET/PREFIX, of letters, digits and -_.=";
  }
  std::string_view host = store.endpoint;
  bool http = host.starts_with("https://") || host.starts_with("http://");
  if (http) host.remove_prefix(host.find("//") + 2);
  if (host.ends_with('/')) host.remove_suffix(1);
  if (!http || !IsMadeOf(host, "-_.:[]")) {
    return "set endpoint to \"https://HOST\" or \"http://HOST:PORT\", without a path or a login";
  }
  if (!IsMadeOf(store.region, "-_")) return "region must be a name such as \"us-east-1\"";
  if (!store.credentials_file.starts_with('/')) {
    return "set credentials_file to the absolute path of a file with key and secret";
  }
  if (store.ca_file.empty()) return "";
  if (!store.endpoint.starts_with("https://")) return "ca_file needs an https:// endpoint";
  return store.ca_file.starts_with('/') ? "" : "ca_file must be an absolute path";
}

}  // namespace

Status SetStoreKey(const std::string& key, const std::string& value, keep::StoreConfig* store) {
  for (const auto& [name, field] : kStoreTexts) {
    if (key != name) continue;
    store->*field = value;
    return absl::OkStatus();
  }
  if (key != "path_style") {
    return absl::InvalidArgumentError(
        "a store has no setting " + key +
        "; the settings are url, endpoint, region, path_style, ca_file and credentials_file");
  }
  store->path_style = value == "true";
  if (store->path_style || value == "false") return absl::OkStatus();
  return absl::InvalidArgumentError("path_style must be true or false");
}

Status CheckStore(const std::string& name, const keep::StoreConfig& store) {
  constexpr size_t kMostNameBytes = 64;
  std::string_view problem;
  if (!IsMadeOf(name, "-_") || name.size() > kMostNameBytes) {
    problem = "the name must be 1 to 64 letters, digits, '-' or '_'";
  } else if (store.url.starts_with("s3://")) {
    problem = S3Problem(store);
  } else if (!store.url.starts_with("file:///")) {
    problem = "set url to \"file:///ABSOLUTE/FOLDER\" or \"s3://BUCKET/PREFIX\"";
  } else if (store != keep::StoreConfig{store.url}) {
    problem = "a file:// store accepts only the setting url";
  }
  if (problem.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("[stores." + name + "]: " + std::string(problem));
}

std::string StoresText(const keep::Stores& stores) {
  std::string text;
  for (const auto& [name, store] : stores) {
    text += "\n[stores." + name + "]\n";
    for (const auto& [key, field] : kStoreTexts) {
      if (store.*field == keep::StoreConfig().*field) continue;
      absl::StrAppend(&text, key, " = ", JsonString(store.*field), "\n");
    }
    if (!store.path_style) text += "path_style = false\n";
  }
  return text;
}

}  // namespace vlog::server
