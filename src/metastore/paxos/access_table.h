// Who may do what on a cluster, as its directory holds it. Pure.
//
// A rule gives rights to those whose names it covers, on the logs that it covers. Rules only add:
// what no rule gives is not allowed. Operators may do everything, whatever the rules say.
#ifndef VLOG_METASTORE_PAXOS_ACCESS_TABLE_H_
#define VLOG_METASTORE_PAXOS_ACCESS_TABLE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "rpc/access.h"

namespace vlog::metastore {

// Of rpc::Right, each a bit.
using Rights = uint8_t;
inline constexpr Rights Bit(rpc::Right right) { return static_cast<Rights>(right); }

struct AccessRule {
  std::string who;  // "client/billing"; "client/bill*": all that begin so; "*": everybody
  Rights rights = 0;
  std::string log;  // the same of logs; "" if the rights are on the cluster
  friend bool operator==(const AccessRule&, const AccessRule&) = default;
};

// Bytes a second, of all connections of one name to one node together; 0: as many as there are.
struct AccessRate {
  std::string who;  // one name
  uint64_t append = 0;
  uint64_t read = 0;
  friend bool operator==(const AccessRate&, const AccessRate&) = default;
};

// A certificate that counts for nothing any more.
struct Revoked {
  // "SERIAL", in hexadecimal: every certificate with this serial, of whatever CA.
  // "SERIAL@KEY": the one that also has this key hash, and all that a CA with this key vouches for.
  std::string serial;
  WallTime until;  // nobody would take it after that anyway
  friend bool operator==(const Revoked&, const Revoked&) = default;
};

// What somebody did to the members of the cluster, or to this table.
struct Act {
  WallTime when;
  std::string who;
  NodeId node;  // that did it
  std::string what;
  std::string why;
  friend bool operator==(const Act&, const Act&) = default;
};

inline constexpr size_t kMostRules = 1000;
inline constexpr size_t kMostActs = 200;
// Of the texts of an act; longer ones are cut.
inline constexpr size_t kMostActBytes = 200;

// What a log catalog without a list stands for: each client may use each log.
std::vector<AccessRule> FirstRules();

struct AccessTable {
  std::vector<AccessRule> rules = {};  // by who and log
  std::vector<AccessRate> rates = {};  // by who
  std::vector<Revoked> revoked = {};   // by serial
  std::vector<Act> acts = {};          // oldest first

  void Note(Act act);
  friend bool operator==(const AccessTable&, const AccessTable&) = default;
};

// A checksum of the table. Each change of permissions or members adds an entry to its audit trail,
// even if it has no other effect, so this is the version of both.
uint64_t AuditVersionOf(const AccessTable& table);

// Whether `pattern` is `name`, or a beginning of it that ends with '*'.
bool Covers(std::string_view pattern, std::string_view name);

// The rule that gives `who` the right; null if none does. `log`: a name, rpc::kCluster or
// rpc::kAllLogs, which only a rule for all logs gives.
const AccessRule* FindRule(const AccessTable& table, std::string_view who, rpc::Right right,
                           std::string_view log);
// The same for the owner of a certificate: kPermissionDenied names the command that would allow it.
Status CheckRight(const AccessTable& table, const env::Certificate& who, rpc::Right right,
                  const std::string& log);
AccessRate RateOf(const AccessTable& table, const std::string& who);
bool Revokes(const Revoked& entry, const env::Certificate& who);
// kPermissionDenied if an entry revokes it; says how to get a new one.
Status CheckRevoked(const AccessTable& table, const env::Certificate& who);

// "append,trim"; "none".
std::string RightsText(Rights rights);
// kInvalidArgument names those that there are.
StatusOr<Rights> ParseRights(std::string_view text);
// "billing" is "client/billing". kInvalidArgument: no such name, or pattern, can exist.
StatusOr<std::string> ParseWho(std::string_view text);
// The same of a pattern of logs.
StatusOr<std::string> ParseLogs(std::string_view text);

// What an operator changes. Idempotent.
struct AccessChange {
  std::vector<AccessRule> allow = {};   // adds rights to the rule for this who and log
  std::vector<AccessRule> remove = {};  // takes them from it
  std::vector<AccessRate> rates = {};   // in place of what there was
  std::vector<Revoked> revoke = {};
};
// The table after that; what ended before `now` is forgotten. kInvalidArgument: a name that cannot
// exist, or rights that do not go with it. kResourceExhausted: more than kMostRules.
StatusOr<AccessTable> Change(AccessTable table, const AccessChange& change, WallTime now);
// For people and for the record: "allow client/billing append on orders".
std::string ToString(const AccessChange& change);

void PutAccessTable(std::string* out, const AccessTable& table);
AccessTable GetAccessTable(Decoder& in);
std::string EncodeAccessChange(const AccessChange& change);
// kInvalidArgument; "" changes nothing.
StatusOr<AccessChange> DecodeAccessChange(std::string_view data);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_ACCESS_TABLE_H_
