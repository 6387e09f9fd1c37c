#include "kv/server/settings.h"

#include <algorithm>

#include "kv/numbers.h"

namespace vlog::kv {
namespace {

// In force as long as the server runs.
constexpr std::string_view kFixed[] = {"bind",
                                       "databases",
                                       "maxmemory-policy",
                                       "port",
                                       "requirepass",
                                       "maxclients",
                                       "proto-max-bulk-len",
                                       "min-replicas-to-write",
                                       "min-slaves-to-write"};

// As Redis writes them: the classes first, "A" for all.
std::string OrderedEvents(std::string_view given) {
  constexpr std::string_view kAll = "g$lshzxetd";
  std::string classes;
  for (char each : kAll) {
    if (given.find_first_of(std::string{each, 'A'}) != given.npos) classes += each;
  }
  std::string ordered = classes == kAll ? "A" : classes;
  for (char each : std::string_view("nKEm")) {
    if (given.find(each) != given.npos) ordered += each;
  }
  return ordered;
}

}  // namespace

Settings::Settings()
    : values_{{"active-defrag-threshold-lower", "10"},
              {"active-expire-effort", "1"},
              {"activedefrag", "no"},
              {"activerehashing", "yes"},
              {"appendfsync", "always"},
              {"appendonly", "yes"},
              {"bind", "127.0.0.1"},
              {"busy-reply-threshold", "5000"},
              {"client-output-buffer-limit",
               "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60"},
              {"client-query-buffer-limit", "536870912"},
              {"databases", "16"},
              {"hash-max-listpack-entries", "128"},
              {"hash-max-listpack-value", "64"},
              {"hash-max-ziplist-entries", "128"},
              {"hash-max-ziplist-value", "64"},
              {"hz", "10"},
              {"latency-monitor-threshold", "0"},
              {"lazyfree-lazy-expire", "no"},
              {"lazyfree-lazy-server-del", "no"},
              {"lazyfree-lazy-user-del", "no"},
              {"lazyfree-lazy-user-flush", "no"},
              {"list-compress-depth", "0"},
              {"list-max-listpack-size", "-2"},
              {"list-max-ziplist-size", "-2"},
              {"lua-time-limit", "5000"},
              {"maxclients", "10000"},
              {"maxmemory", "0"},
              {"maxmemory-policy", "noeviction"},
              {"min-replicas-to-write", "0"},
              {"min-slaves-to-write", "0"},
              {"notify-keyspace-events", ""},
              {"port", "6379"},
              {"proto-max-bulk-len", "67108864"},
              {"requirepass", ""},
              {"save", ""},
              {"set-max-intset-entries", "512"},
              {"set-max-listpack-entries", "128"},
              {"slowlog-log-slower-than", "10000"},
              {"slowlog-max-len", "128"},
              {"stream-node-max-bytes", "4096"},
              {"stream-node-max-entries", "100"},
              {"timeout", "0"},
              {"tracking-table-max-keys", "1000000"},
              {"zset-max-listpack-entries", "128"},
              {"zset-max-listpack-value", "64"},
              {"zset-max-ziplist-entries", "128"},
              {"zset-max-ziplist-value", "64"}} {}

std::string Settings::Set(std::string_view name, std::string_view value) {
  std::string wanted = Lower(name);
  auto found = values_.find(wanted);
  if (found == values_.end()) {
    return "ERR Unknown option or number of arguments for CONFIG SET - '" + wanted + "'";
  }
  bool fixed = std::find(std::begin(kFixed), std::end(kFixed), wanted) != std::end(kFixed);
  if (fixed && found->second != value) {
    return "ERR CONFIG SET failed (possibly related to argument '" + wanted +
           "') - can't set immutable config";
  }
  if (wanted != "notify-keyspace-events") {
    found->second = value;
    return "";
  }
  if (value.find_first_not_of("KEg$lshzxetdmnA") != std::string_view::npos) {
    return "ERR CONFIG SET failed (possibly related to argument '" + wanted +
           "') - Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  }
  found->second = OrderedEvents(value);
  return "";
}

}  // namespace vlog::kv
