#include "metastore/paxos/access_table.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/crc64.h"
#include "env/trust.h"
#include "metastore/paxos/access_denial.h"

namespace vlog::metastore {
namespace {

using rpc::Right;

constexpr std::array<Right, 6> kRights = {Right::kRead, Right::kAppend,      Right::kOwn,
                                          Right::kTrim, Right::kReconfigure, Right::kOperate};
constexpr Rights kLogRights = Bit(Right::kRead) | Bit(Right::kAppend) | Bit(Right::kOwn) |
                              Bit(Right::kTrim) | Bit(Right::kReconfigure);
constexpr char kClients[] = "client/";
constexpr size_t kMostNameBytes = 100;

bool Gives(Rights rights, Right wanted) {
  if (rights & Bit(Right::kOperate)) return true;
  bool implied = wanted == Right::kRead && (rights & Bit(Right::kAppend)) != 0;
  return implied || (rights & Bit(wanted)) != 0;
}

// What `rule` says of a log that it names by its pattern, or of all logs.
bool CoversLog(const AccessRule& rule, std::string_view log) {
  if (rule.rights & Bit(Right::kOperate)) return true;
  if (log == rpc::kCluster) return false;
  return log == rpc::kAllLogs ? rule.log == rpc::kAllLogs : Covers(rule.log, log);
}

bool IsPattern(std::string_view text) {
  if (text.empty() || text.size() > kMostNameBytes) return false;
  if (text.back() == '*') text.remove_suffix(1);
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return c > ' ' && c < 0x7F && c != '*' && c != ','; });
}

Status CheckRule(const AccessRule& rule) {
  StatusOr<std::string> who = ParseWho(rule.who);
  VLOG_RETURN_IF_ERROR(who);
  if (*who != rule.who)
    return absl::InvalidArgumentError("'" + rule.who +
                                      "' is not a full client name such as 'client/billing'");
  if (rule.rights == Bit(Right::kOperate) && rule.log == rpc::kCluster) return absl::OkStatus();
  bool on_logs = rule.rights != 0 && (rule.rights & ~kLogRights) == 0 && IsPattern(rule.log);
  if (on_logs) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "'operate' applies to the cluster and cannot be combined with a log or other permissions; "
      "all others need a log");
}

template <typename T, typename Key>
T& Find(std::vector<T>& list, T fresh, const Key& key) {
  auto less = [&key](const T& a, const T& b) { return key(a) < key(b); };
  auto at = std::lower_bound(list.begin(), list.end(), fresh, less);
  bool there = at != list.end() && key(*at) == key(fresh);
  return there ? *at : *list.insert(at, std::move(fresh));
}

std::string PlaceText(const AccessRule& rule) {
  return rule.log == rpc::kCluster ? "" : " on " + rule.log;
}

void Cut(std::string* text) { text->resize(std::min(text->size(), kMostActBytes)); }

}  // namespace

std::vector<AccessRule> FirstRules() {
  Rights all = Bit(Right::kAppend) | Bit(Right::kTrim) | Bit(Right::kReconfigure);
  return {{"client/*", all, "*"}};
}

void AccessTable::Note(Act act) {
  for (std::string* text : {&act.who, &act.what, &act.why}) Cut(text);
  acts.push_back(std::move(act));
  if (acts.size() > kMostActs) {
    acts.erase(acts.begin(), acts.end() - static_cast<std::ptrdiff_t>(kMostActs));
  }
}

uint64_t AuditVersionOf(const AccessTable& table) {
  std::string encoded;
  PutAccessTable(&encoded, table);
  return Crc64(encoded);
}

bool Covers(std::string_view pattern, std::string_view name) {
  if (pattern.empty() || pattern.back() != '*') return pattern == name;
  pattern.remove_suffix(1);
  return name.substr(0, pattern.size()) == pattern;
}

const AccessRule* FindRule(const AccessTable& table, std::string_view who, Right right,
                           std::string_view log) {
  for (const AccessRule& rule : table.rules) {
    bool gives = Gives(rule.rights, right) && Covers(rule.who, who) && CoversLog(rule, log);
    if (gives) return &rule;
  }
  bool implied = right == Right::kOwn && FindRule(table, who, Right::kAppend, log) != nullptr;
  return implied ? FindRule(table, who, Right::kReconfigure, log) : nullptr;
}

Status CheckRight(const AccessTable& table, const env::Certificate& who, Right right,
                  const std::string& log) {
  std::string name = env::NameOf(who);
  Status valid = CheckRevoked(table, who);
  VLOG_RETURN_IF_ERROR(valid);
  if (who.kind != env::PeerKind::kClient) return absl::OkStatus();
  if (FindRule(table, name, right, log) != nullptr) return absl::OkStatus();
  return absl::PermissionDeniedError(Denial(who, right, log));
}

AccessRate RateOf(const AccessTable& table, const std::string& who) {
  for (const AccessRate& rate : table.rates) {
    if (rate.who == who) return rate;
  }
  return AccessRate();
}

bool Revokes(const Revoked& entry, const env::Certificate& who) {
  auto number = [](std::string_view serial) {
    return serial.substr(std::min(serial.find_first_not_of('0'), serial.size()));
  };
  std::string_view text = entry.serial;
  size_t at = text.find('@');
  bool same = number(text.substr(0, at)) == number(who.serial);
  if (at == text.npos) return same;
  auto key = std::find(who.keys.rbegin(), who.keys.rend(), text.substr(at + 1));
  bool own = key != who.keys.rend() && std::next(key) == who.keys.rend();
  return own ? same : key != who.keys.rend();
}

Status CheckRevoked(const AccessTable& table, const env::Certificate& who) {
  auto revokes = [&who](const Revoked& each) { return Revokes(each, who); };
  if (std::none_of(table.revoked.begin(), table.revoked.end(), revokes)) return absl::OkStatus();
  return absl::PermissionDeniedError("the certificate " + who.serial + " of " + env::NameOf(who) +
                                     " was revoked: it needs a new one ('vlog cert client " +
                                     env::NameOf(who) + " --replace')");
}

std::string RightsText(Rights rights) {
  std::vector<std::string> names;
  for (Right right : kRights) {
    if (rights & Bit(right)) names.emplace_back(ToString(right));
  }
  return names.empty() ? "none" : absl::StrJoin(names, ",");
}

StatusOr<Rights> ParseRights(std::string_view text) {
  Rights rights = 0;
  std::vector<std::string> words = absl::StrSplit(std::string(text), ',');
  for (const std::string& word : words) {
    auto same = [&word](Right right) { return word == ToString(right); };
    auto found = std::find_if(kRights.begin(), kRights.end(), same);
    if (found == kRights.end()) {
      return absl::InvalidArgumentError("unknown permission '" + word + "'; valid permissions: " +
                                        RightsText(kLogRights | Bit(Right::kOperate)));
    }
    rights |= Bit(*found);
  }
  return rights;
}

StatusOr<std::string> ParseWho(std::string_view text) {
  std::string who(text);
  if (who.find('/') == std::string::npos) who = kClients + who;
  bool named = who.starts_with(kClients) && who.size() > sizeof kClients - 1;
  if (named && IsPattern(who)) return who;
  return absl::InvalidArgumentError("'" + std::string(text) +
                                    "' is not a client name or a prefix such as 'billing*'; "
                                    "operators always have all permissions");
}

StatusOr<std::string> ParseLogs(std::string_view text) {
  if (IsPattern(text)) return std::string(text);
  return absl::InvalidArgumentError("'" + std::string(text) +
                                    "' is not a log name or a prefix such as 'orders*'");
}

StatusOr<AccessTable> Change(AccessTable table, const AccessChange& change, WallTime now) {
  for (const auto* rules : {&change.allow, &change.remove}) {
    for (const AccessRule& rule : *rules) {
      Status fine = CheckRule(rule);
      VLOG_RETURN_IF_ERROR(fine);
    }
  }
  auto place = [](const AccessRule& rule) { return std::tie(rule.who, rule.log); };
  for (const AccessRule& rule : change.allow) {
    Find(table.rules, AccessRule{rule.who, 0, rule.log}, place).rights |= rule.rights;
  }
  for (const AccessRule& rule : change.remove) {
    Find(table.rules, AccessRule{rule.who, 0, rule.log}, place).rights &=
        static_cast<Rights>(~rule.rights);
  }
  std::erase_if(table.rules, [](const AccessRule& rule) { return rule.rights == 0; });
  auto owner = [](const AccessRate& rate) { return std::tie(rate.who); };
  for (const AccessRate& rate : change.rates) Find(table.rates, rate, owner) = rate;
  std::erase_if(table.rates, [](const AccessRate& rate) { return !rate.append && !rate.read; });
  auto serial = [](const Revoked& revoked) { return std::tie(revoked.serial); };
  for (const Revoked& revoked : change.revoke) Find(table.revoked, revoked, serial) = revoked;
  std::erase_if(table.revoked, [now](const Revoked& revoked) { return revoked.until < now; });
  size_t most = std::max({table.rules.size(), table.rates.size(), table.revoked.size()});
  if (most <= kMostRules) return table;
  return absl::ResourceExhaustedError(absl::StrCat(
      "nothing was changed: a cluster has at most ", kMostRules,
      " ACL entries, rate limits and revoked certificates each; use names that end with '*'"));
}

std::string ToString(const AccessChange& change) {
  std::vector<std::string> parts;
  for (const AccessRule& rule : change.allow) {
    parts.push_back("allow " + rule.who + " " + RightsText(rule.rights) + PlaceText(rule));
  }
  for (const AccessRule& rule : change.remove) {
    parts.push_back("remove " + rule.who + " " + RightsText(rule.rights) + PlaceText(rule));
  }
  for (const AccessRate& rate : change.rates) {
    parts.push_back(
        absl::StrCat("limit ", rate.who, " append ", rate.append, " B/s read ", rate.read, " B/s"));
  }
  for (const Revoked& revoked : change.revoke) parts.push_back("revoke " + revoked.serial);
  return parts.empty() ? "keep the ACL" : absl::StrJoin(parts, "; ");
}

void PutAccessTable(std::string* out, const AccessTable& table) {
  PutFixed(out, static_cast<uint32_t>(table.rules.size()));
  for (const AccessRule& rule : table.rules) {
    PutString(out, rule.who);
    PutFixed(out, rule.rights);
    PutString(out, rule.log);
  }
  PutFixed(out, static_cast<uint32_t>(table.rates.size()));
  for (const AccessRate& rate : table.rates) {
    PutString(out, rate.who);
    PutFixed(out, rate.append);
    PutFixed(out, rate.read);
  }
  PutFixed(out, static_cast<uint32_t>(table.revoked.size()));
  for (const Revoked& revoked : table.revoked) {
    PutString(out, revoked.serial);
    PutFixed(out, revoked.until.unix_millis);
  }
  PutFixed(out, static_cast<uint32_t>(table.acts.size()));
  for (const Act& act : table.acts) {
    PutFixed(out, act.when.unix_millis);
    PutString(out, act.who);
    PutFixed(out, act.node.value());
    PutString(out, act.what);
    PutString(out, act.why);
  }
}

AccessTable GetAccessTable(Decoder& in) {
  AccessTable table;
  auto rules = in.Fixed<uint32_t>();
  for (uint32_t i = 0; i < rules && in.ok(); ++i) {
    AccessRule& rule = table.rules.emplace_back();
    rule.who = std::string(in.String());
    rule.rights = in.Fixed<Rights>();
    rule.log = std::string(in.String());
  }
  auto rates = in.Fixed<uint32_t>();
  for (uint32_t i = 0; i < rates && in.ok(); ++i) {
    AccessRate& rate = table.rates.emplace_back();
    rate.who = std::string(in.String());
    rate.append = in.Fixed<uint64_t>();
    rate.read = in.Fixed<uint64_t>();
  }
  auto revoked = in.Fixed<uint32_t>();
  for (uint32_t i = 0; i < revoked && in.ok(); ++i) {
    Revoked& each = table.revoked.emplace_back();
    each.serial = std::string(in.String());
    each.until = WallTime{in.Fixed<int64_t>()};
  }
  auto acts = in.Fixed<uint32_t>();
  for (uint32_t i = 0; i < acts && in.ok(); ++i) {
    Act& act = table.acts.emplace_back();
    act.when = WallTime{in.Fixed<int64_t>()};
    act.who = std::string(in.String());
    act.node = NodeId(in.Fixed<uint64_t>());
    act.what = std::string(in.String());
    act.why = std::string(in.String());
  }
  return table;
}

// Two tables: what is added or set, and what is taken away.
std::string EncodeAccessChange(const AccessChange& change) {
  std::string out;
  PutAccessTable(&out, AccessTable{change.allow, change.rates, change.revoke});
  PutAccessTable(&out, AccessTable{change.remove});
  return out;
}

StatusOr<AccessChange> DecodeAccessChange(std::string_view data) {
  AccessChange change;
  if (data.empty()) return change;
  Decoder in(data);
  AccessTable set = GetAccessTable(in);
  AccessTable gone = GetAccessTable(in);
  if (!in.done()) return absl::InvalidArgumentError("malformed permission change");
  change.allow = std::move(set.rules);
  change.rates = std::move(set.rates);
  change.revoke = std::move(set.revoked);
  change.remove = std::move(gone.rules);
  return change;
}

}  // namespace vlog::metastore
