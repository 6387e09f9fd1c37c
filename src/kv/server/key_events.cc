#include "kv/server/key_events.h"

#include <algorithm>

#include <set>
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

struct NamedEvent {
  std::string_view command;
  char kind;
  std::string_view event;
  std::string_view second = {};  // of the second key, for commands that move something
  // Deletes keys by taking away what they hold: told before "del".
  bool takes = false;
};

constexpr NamedEvent kNamed[] = {{"append", '$', "append"},
                                 {"bitfield", '$', "setbit"},
                                 {"bitop", '$', "set"},
                                 {"blmove", 'l', "", ""},
                                 {"blmpop", 'l', "", "", true},
                                 {"blpop", 'l', "lpop", "", true},
                                 {"brpop", 'l', "rpop", "", true},
                                 {"brpoplpush", 'l', "rpop", "lpush", true},
                                 {"bzmpop", 'z', "", "", true},
                                 {"bzpopmax", 'z', "zpopmax", "", true},
                                 {"bzpopmin", 'z', "zpopmin", "", true},
                                 {"copy", 'g', "copy_to"},
                                 {"decr", '$', "incrby"},
                                 {"decrby", '$', "incrby"},
                                 {"expire", 'g', "expire"},
                                 {"expireat", 'g', "expire"},
                                 {"getex", 'g', "expire"},
                                 {"getset", '$', "set"},
                                 {"hdel", 'h', "hdel", "", true},
                                 {"hincrby", 'h', "hincrby"},
                                 {"hincrbyfloat", 'h', "hincrbyfloat"},
                                 {"hmset", 'h', "hset"},
                                 {"hset", 'h', "hset"},
                                 {"hsetnx", 'h', "hset"},
                                 {"incr", '$', "incrby"},
                                 {"incrby", '$', "incrby"},
                                 {"incrbyfloat", '$', "incrbyfloat"},
                                 {"linsert", 'l', "linsert"},
                                 {"lmove", 'l', "", ""},
                                 {"lmpop", 'l', "", "", true},
                                 {"lpop", 'l', "lpop", "", true},
                                 {"lpush", 'l', "lpush"},
                                 {"lpushx", 'l', "lpush"},
                                 {"lrem", 'l', "lrem", "", true},
                                 {"lset", 'l', "lset"},
                                 {"ltrim", 'l', "ltrim", "", true},
                                 {"mset", '$', "set"},
                                 {"msetnx", '$', "set"},
                                 {"persist", 'g', "persist"},
                                 {"pexpire", 'g', "expire"},
                                 {"pexpireat", 'g', "expire"},
                                 {"psetex", '$', "set"},
                                 {"rename", 'g', "rename_from", "rename_to"},
                                 {"renamenx", 'g', "rename_from", "rename_to"},
                                 {"rpop", 'l', "rpop", "", true},
                                 {"rpoplpush", 'l', "rpop", "lpush", true},
                                 {"rpush", 'l', "rpush"},
                                 {"rpushx", 'l', "rpush"},
                                 {"sadd", 's', "sadd"},
                                 {"sdiffstore", 's', "sdiffstore"},
                                 {"set", '$', "set"},
                                 {"setbit", '$', "setbit"},
                                 {"setex", '$', "set"},
                                 {"setnx", '$', "set"},
                                 {"setrange", '$', "setrange"},
                                 {"sinterstore", 's', "sinterstore"},
                                 {"smove", 's', "srem", "sadd", true},
                                 {"sort", 'l', "sortstore"},
                                 {"spop", 's', "spop", "", true},
                                 {"srem", 's', "srem", "", true},
                                 {"sunionstore", 's', "sunionstore"},
                                 {"zadd", 'z', "zadd"},
                                 {"zdiffstore", 'z', "zdiffstore"},
                                 {"zincrby", 'z', "zincr"},
                                 {"zinterstore", 'z', "zinterstore"},
                                 {"zmpop", 'z', "", "", true},
                                 {"zpopmax", 'z', "zpopmax", "", true},
                                 {"zpopmin", 'z', "zpopmin", "", true},
                                 {"zrangestore", 'z', "zrangestore"},
                                 {"zrem", 'z', "zrem", "", true},
                                 {"zremrangebylex", 'z', "zremrangebylex", "", true},
                                 {"zremrangebyrank", 'z', "zremrangebyrank", "", true},
                                 {"zremrangebyscore", 'z', "zremrangebyscore", "", true},
                                 {"zunionstore", 'z', "zunionstore"}};

bool Says(const Args& args, std::string_view word) {
  return std::any_of(args.begin() + 1, args.end(),
                     [&](std::string_view arg) { return EqualsIgnoreCase(arg, word); });
}

// SET with a time, SETEX, PSETEX: two events.
bool SetsTime(std::string_view name, const Args& args) {
  if (name != "set") return name == "setex" || name == "psetex";
  constexpr std::string_view kTimes[] = {"ex", "px", "exat", "pxat"};
  for (size_t i = 3; i < args.size(); ++i) {
    for (std::string_view time : kTimes) {
      if (EqualsIgnoreCase(args[i], time)) return true;
    }
  }
  return false;
}

// Which end LMOVE, LMPOP and ZMPOP take from.
NamedEvent Chosen(NamedEvent named, const Args& args) {
  if (named.command.ends_with("move") && args.size() >= 5) {
    named.event = EqualsIgnoreCase(args[3], "left") ? "lpop" : "rpop";
    named.second = EqualsIgnoreCase(args[4], "left") ? "lpush" : "rpush";
    named.takes = true;
  } else if (named.kind == 'l') {
    named.event = Says(args, "left") ? "lpop" : "rpop";
  } else {
    named.event = Says(args, "min") ? "zpopmin" : "zpopmax";
  }
  return named;
}

}  // namespace

std::vector<KeyEvent> KeyEvents(const Args& args, const std::vector<ChangedKey>& changed) {
  std::vector<KeyEvent> events;
  std::string name = Lower(args[0]);
  const NamedEvent* found =
      std::find_if(std::begin(kNamed), std::end(kNamed),
                   [&](const NamedEvent& each) { return each.command == name; });
  NamedEvent named{name, 'g', ""};  // other commands report only deletions
  if (found != std::end(kNamed)) named = found->event.empty() ? Chosen(*found, args) : *found;
  if (name == "getex" && args.size() > 2 && EqualsIgnoreCase(args[2], "persist")) {
    named.event = "persist";
  }
  std::set<std::pair<int, std::string_view>> seen;
  for (const ChangedKey& key : changed) {
    if (!seen.emplace(key.database, key.name).second) continue;
    bool second = !named.second.empty() && args.size() > 2 && key.name == args[2];
    bool renamed = named.event == "rename_from";
    if (!named.event.empty() && (!key.gone || named.takes || renamed)) {
      events.push_back({key.database, key.name, named.kind, second ? named.second : named.event});
    }
    if (key.gone && !renamed) events.push_back({key.database, key.name, 'g', "del"});
    if (SetsTime(name, args) && !key.gone) {
      events.push_back({key.database, key.name, 'g', "expire"});
    }
  }
  return events;
}

}  // namespace vlog::kv
