#include "env/trust.h"

#include <algorithm>
#include <charconv>

#include "absl/time/time.h"

namespace vlog::env {
namespace {

constexpr char kScheme[] = "vlog://";
constexpr size_t kSchemeBytes = sizeof kScheme - 1;
constexpr size_t kClusterDigits = 16;
constexpr size_t kMostNameBytes = 64;

struct KindName {
  PeerKind kind;
  const char* text;
};
constexpr KindName kKinds[] = {
    {PeerKind::kNode, "node"}, {PeerKind::kOperator, "operator"}, {PeerKind::kClient, "client"}};

const char* ToString(PeerKind kind) {
  for (const KindName& known : kKinds) {
    if (known.kind == kind) return known.text;
  }
  return "?";
}

// The whole of `text` as a number; 0 if it is none, or not written as numbers are.
uint64_t NumberOf(const std::string& text, int base) {
  uint64_t number = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  bool whole = error == std::errc() && end == text.data() + text.size();
  return whole ? number : 0;
}

int64_t Millis(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

Status NoName(const std::string& what) {
  return absl::InvalidArgumentError(
      what +
      "; expected a URI such as vlog://0123456789abcdef/node/3, .../operator/ann, .../client/app");
}

bool Ended(const Certificate& certificate, const TrustRules& rules, WallTime now) {
  int64_t grace = certificate.kind == PeerKind::kNode ? Millis(rules.node_grace) : 0;
  return now.unix_millis - grace > certificate.ends.unix_millis;
}

}  // namespace

std::string NameOf(const Certificate& certificate) {
  return std::string(ToString(certificate.kind)) + "/" + certificate.name;
}

std::string UriOf(const Certificate& certificate) {
  return absl::StrFormat("vlog://%016x/%s", certificate.cluster.value(), NameOf(certificate));
}

Status CheckName(PeerKind kind, const std::string& name) {
  if (kind == PeerKind::kNode) {
    uint64_t number = NumberOf(name, 10);
    if (number > 0 && number <= UINT32_MAX && std::to_string(number) == name) {
      return absl::OkStatus();
    }
    return absl::InvalidArgumentError("'" + name + "' is not a valid node ID");
  }
  auto fits = [](char c) {
    bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    return letter || c == '.' || c == '_' || c == '-' || c == '@';
  };
  bool sized = !name.empty() && name.size() <= kMostNameBytes;
  if (sized && name[0] != '.' && std::all_of(name.begin(), name.end(), fits)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "'", name.substr(0, kMostNameBytes), "' is not a valid name: use 1 to ", kMostNameBytes,
      " letters, digits, '.', '_', '-' and '@', not starting with '.'"));
}

StatusOr<Certificate> ParseUri(const std::string& uri) {
  std::string shown = "'" + uri.substr(0, 128) + "'";
  if (uri.rfind(kScheme, 0) != 0) return NoName(shown + " does not start with vlog://");
  size_t slash = uri.find('/', kSchemeBytes);
  size_t second = slash == std::string::npos ? slash : uri.find('/', slash + 1);
  if (second == std::string::npos) return NoName(shown + " is incomplete");
  std::string cluster = uri.substr(kSchemeBytes, slash - kSchemeBytes);
  std::string kind = uri.substr(slash + 1, second - slash - 1);
  Certificate certificate;
  certificate.cluster = ClusterId(NumberOf(cluster, 16));
  if (cluster.size() != kClusterDigits || certificate.cluster == ClusterId()) {
    return NoName(shown + " has no valid cluster ID");
  }
  auto known = std::find_if(std::begin(kKinds), std::end(kKinds),
                            [&](const KindName& each) { return kind == each.text; });
  if (known == std::end(kKinds)) return NoName(shown + " names neither node, operator nor client");
  certificate.kind = known->kind;
  certificate.name = uri.substr(second + 1);
  Status named = CheckName(certificate.kind, certificate.name);
  if (!named.ok()) return NoName(Message(named));
  if (certificate.kind == PeerKind::kNode) {
    certificate.node = NodeId(NumberOf(certificate.name, 10));
  }
  return certificate;
}

StatusOr<Certificate> ParseUris(const std::vector<std::string>& uris) {
  if (uris.empty()) return NoName("it has no URI as a subject alternative name");
  if (uris.size() > 1) return NoName("it has several URIs, but must have exactly one");
  return ParseUri(uris.front());
}

StatusOr<Certificate> Judge(const Presented& shown, const TrustRules& rules, WallTime now) {
  StatusOr<Certificate> named = ParseUris(shown.uris);
  std::string whose = named.ok() ? " of " + NameOf(*named) : "";
  auto refuse = [&](const std::string& why) {
    return absl::PermissionDeniedError(
        "the certificate" + whose + " was rejected: " + why +
        (shown.serial.empty() ? "" : " (serial " + shown.serial + ")"));
  };
  // A stranger's names and dates are of no interest.
  if (!shown.flaw.empty()) return refuse(shown.flaw);
  if (!named.ok()) return refuse(Message(named.status()));
  Certificate certificate = *std::move(named);
  certificate.serial = shown.serial;
  certificate.ends = shown.ends;
  certificate.keys = shown.keys;
  if (rules.cluster != ClusterId() && certificate.cluster != rules.cluster) {
    return refuse(absl::StrFormat("it is for cluster %016x, but this cluster is %016x",
                                  certificate.cluster.value(), rules.cluster.value()));
  }
  if (rules.nodes_only && certificate.kind != PeerKind::kNode) return refuse("it names no node");
  if (now < shown.begins) {
    return refuse("it is not valid before " + DateText(shown.begins) +
                  ", and the time on this host is " + DateText(now) + "; check the clocks");
  }
  if (Ended(certificate, rules, now)) {
    return refuse("it expired at " + DateText(shown.ends) + ", and the time on this host is " +
                  DateText(now) + "; 'vlog cert make' renews it");
  }
  return certificate;
}

bool Lasts(const Certificate& certificate, const TrustRules& rules, WallTime now) {
  return !Ended(certificate, rules, now);
}

std::string DateText(WallTime time) {
  return absl::FormatTime("%E4Y-%m-%d %H:%M UTC", absl::FromUnixMillis(time.unix_millis),
                          absl::UTCTimeZone());
}

}  // namespace vlog::env
