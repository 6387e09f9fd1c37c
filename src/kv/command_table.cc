// All commands, sorted by name.
#include "kv/command_table.h"

#include <algorithm>

#include "kv/commands/all.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

// name, arity, flags, first key, last key, step, function
constexpr Command kCommands[] = {
    {"append", 3, kWrites | kGrows, 1, 1, 1, Append},
    {"auth", -2, kStranger | kNoTransaction, 0, 0, 0, nullptr},
    {"bgrewriteaof", 1, kNoTransaction, 0, 0, 0, nullptr},
    {"bgsave", -1, kNoTransaction, 0, 0, 0, nullptr},
    {"bitcount", -2, kReads, 1, 1, 1, BitCount},
    {"bitfield", -2, kWrites, 1, 1, 1, BitField},
    {"bitfield_ro", -2, kReads, 1, 1, 1, BitFieldRo},
    {"bitop", -4, kWrites, 2, -1, 1, BitOp},
    {"bitpos", -3, kReads, 1, 1, 1, BitPos},
    {"blmove", 6, kWrites | kBlocks, 1, 2, 1, LMove},
    {"blmpop", -5, kWrites | kBlocks, 0, 0, 0, BLMPop},
    {"blpop", -3, kWrites | kBlocks, 1, -2, 1, BLPop},
    {"brpop", -3, kWrites | kBlocks, 1, -2, 1, BRPop},
    {"brpoplpush", 4, kWrites | kBlocks, 1, 2, 1, RPopLPush},
    {"bzmpop", -5, kWrites | kBlocks, 0, 0, 0, BZMPop},
    {"bzpopmax", -3, kWrites | kBlocks, 1, -2, 1, BZPopMax},
    {"bzpopmin", -3, kWrites | kBlocks, 1, -2, 1, BZPopMin},
    {"client", -2, 0, 0, 0, 0, nullptr},
    {"command", -1, 0, 0, 0, 0, nullptr},
    {"config", -2, 0, 0, 0, 0, nullptr},
    {"copy", -3, kWrites, 1, 2, 1, Copy},
    {"dbsize", 1, kReads, 0, 0, 0, DbSize},
    {"debug", -2, 0, 0, 0, 0, nullptr},
    {"decr", 2, kWrites | kGrows, 1, 1, 1, Decr},
    {"decrby", 3, kWrites | kGrows, 1, 1, 1, DecrBy},
    {"del", -2, kWrites, 1, -1, 1, Del},
    {"discard", 1, kAtOnce, 0, 0, 0, nullptr},
    {"echo", 2, 0, 0, 0, 0, nullptr},
    {"eval", -3, kWrites, 0, 0, 0, Eval},
    {"eval_ro", -3, kReads, 0, 0, 0, EvalRo},
    {"evalsha", -3, kWrites, 0, 0, 0, EvalSha},
    {"evalsha_ro", -3, kReads, 0, 0, 0, EvalShaRo},
    {"exec", 1, kWrites | kAtOnce, 0, 0, 0, nullptr},
    {"exists", -2, kReads, 1, -1, 1, Exists},
    {"expire", -3, kWrites, 1, 1, 1, Expire},
    {"expireat", -3, kWrites, 1, 1, 1, ExpireAt},
    {"expiretime", 2, kReads, 1, 1, 1, ExpireTime},
    {"failover", -1, kNoTransaction, 0, 0, 0, nullptr},
    {"flushall", -1, kWrites, 0, 0, 0, FlushAll},
    {"flushdb", -1, kWrites, 0, 0, 0, FlushDb},
    {"function", -2, 0, 0, 0, 0, nullptr},
    {"get", 2, kReads, 1, 1, 1, Get},
    {"getbit", 3, kReads, 1, 1, 1, GetBit},
    {"getdel", 2, kWrites, 1, 1, 1, GetDel},
    {"getex", -2, kWrites, 1, 1, 1, GetEx},
    {"getrange", 4, kReads, 1, 1, 1, GetRange},
    {"getset", 3, kWrites | kGrows, 1, 1, 1, GetSet},
    {"hdel", -3, kWrites, 1, 1, 1, HDel},
    {"hello", -1, kStranger | kNoTransaction, 0, 0, 0, nullptr},
    {"hexists", 3, kReads, 1, 1, 1, HExists},
    {"hget", 3, kReads, 1, 1, 1, HGet},
    {"hgetall", 2, kReads, 1, 1, 1, HGetAll},
    {"hincrby", 4, kWrites | kGrows, 1, 1, 1, HIncrBy},
    {"hincrbyfloat", 4, kWrites | kGrows, 1, 1, 1, HIncrByFloat},
    {"hkeys", 2, kReads, 1, 1, 1, HKeys},
    {"hlen", 2, kReads, 1, 1, 1, HLen},
    {"hmget", -3, kReads, 1, 1, 1, HMGet},
    {"hmset", -4, kWrites | kGrows, 1, 1, 1, HMSet},
    {"hrandfield", -2, kReads, 1, 1, 1, HRandField},
    {"hscan", -3, kReads, 1, 1, 1, HScan},
    {"hset", -4, kWrites | kGrows, 1, 1, 1, HSet},
    {"hsetnx", 4, kWrites | kGrows, 1, 1, 1, HSetNx},
    {"hstrlen", 3, kReads, 1, 1, 1, HStrLen},
    {"hvals", 2, kReads, 1, 1, 1, HVals},
    {"incr", 2, kWrites | kGrows, 1, 1, 1, Incr},
    {"incrby", 3, kWrites | kGrows, 1, 1, 1, IncrBy},
    {"incrbyfloat", 3, kWrites | kGrows, 1, 1, 1, IncrByFloat},
    {"info", -1, 0, 0, 0, 0, nullptr},
    {"keys", 2, kReads, 0, 0, 0, Keys},
    {"lastsave", 1, 0, 0, 0, 0, nullptr},
    {"latency", -2, 0, 0, 0, 0, nullptr},
    {"lcs", -3, kReads, 1, 2, 1, Lcs},
    {"lindex", 3, kReads, 1, 1, 1, LIndex},
    {"linsert", 5, kWrites | kGrows, 1, 1, 1, LInsert},
    {"llen", 2, kReads, 1, 1, 1, LLen},
    {"lmove", 5, kWrites, 1, 2, 1, LMove},
    {"lmpop", -4, kWrites, 0, 0, 0, LMPop},
    {"lolwut", -1, 0, 0, 0, 0, nullptr},
    {"lpop", -2, kWrites, 1, 1, 1, LPop},
    {"lpos", -3, kReads, 1, 1, 1, LPos},
    {"lpush", -3, kWrites | kGrows, 1, 1, 1, LPush},
    {"lpushx", -3, kWrites | kGrows, 1, 1, 1, LPushX},
    {"lrange", 4, kReads, 1, 1, 1, LRange},
    {"lrem", 4, kWrites, 1, 1, 1, LRem},
    {"lset", 4, kWrites | kGrows, 1, 1, 1, LSet},
    {"ltrim", 4, kWrites, 1, 1, 1, LTrim},
    {"memory", -2, 0, 0, 0, 0, nullptr},
    {"mget", -2, kReads, 1, -1, 1, MGet},
    {"migrate", -6, kNoTransaction, 0, 0, 0, nullptr},
    {"module", -2, kNoTransaction, 0, 0, 0, nullptr},
    {"mset", -3, kWrites | kGrows, 1, -1, 2, MSet},
    {"msetnx", -3, kWrites | kGrows, 1, -1, 2, MSetNx},
    {"multi", 1, kNoTransaction | kAtOnce, 0, 0, 0, nullptr},
    {"object", -2, kReads, 2, 2, 1, Object},
    {"persist", 2, kWrites, 1, 1, 1, Persist},
    {"pexpire", -3, kWrites, 1, 1, 1, PExpire},
    {"pexpireat", -3, kWrites, 1, 1, 1, PExpireAt},
    {"pexpiretime", 2, kReads, 1, 1, 1, PExpireTime},
    {"ping", -1, kSubscribed, 0, 0, 0, nullptr},
    {"psetex", 4, kWrites | kGrows, 1, 1, 1, PSetEx},
    {"psubscribe", -2, kReads | kSubscribed | kNoTransaction, 0, 0, 0, nullptr},
    {"psync", -3, kNoTransaction, 0, 0, 0, nullptr},
    {"pttl", 2, kReads, 1, 1, 1, PTtl},
    {"publish", 3, kWrites, 0, 0, 0, Publish},
    {"pubsub", -2, 0, 0, 0, 0, nullptr},
    {"punsubscribe", -1, kSubscribed | kNoTransaction, 0, 0, 0, nullptr},
    {"quit", -1, kStranger | kSubscribed | kAtOnce, 0, 0, 0, nullptr},
    {"randomkey", 1, kReads, 0, 0, 0, RandomKey},
    {"readonly", 1, 0, 0, 0, 0, nullptr},
    {"readwrite", 1, 0, 0, 0, 0, nullptr},
    {"rename", 3, kWrites, 1, 2, 1, Rename},
    {"renamenx", 3, kWrites, 1, 2, 1, RenameNx},
    {"replicaof", 3, kNoTransaction, 0, 0, 0, nullptr},
    {"reset", 1, kStranger | kSubscribed | kAtOnce, 0, 0, 0, nullptr},
    {"role", 1, 0, 0, 0, 0, nullptr},
    {"rpop", -2, kWrites, 1, 1, 1, RPop},
    {"rpoplpush", 3, kWrites, 1, 2, 1, RPopLPush},
    {"rpush", -3, kWrites | kGrows, 1, 1, 1, RPush},
    {"rpushx", -3, kWrites | kGrows, 1, 1, 1, RPushX},
    {"sadd", -3, kWrites | kGrows, 1, 1, 1, SAdd},
    {"save", 1, kNoTransaction, 0, 0, 0, nullptr},
    {"scan", -2, kReads, 0, 0, 0, Scan},
    {"scard", 2, kReads, 1, 1, 1, SCard},
    {"script", -2, kWrites, 0, 0, 0, ScriptCommand},
    {"sdiff", -2, kReads, 1, -1, 1, SDiff},
    {"sdiffstore", -3, kWrites, 1, -1, 1, SDiffStore},
    {"select", 2, 0, 0, 0, 0, nullptr},
    {"sentinel", -2, 0, 0, 0, 0, nullptr},
    {"set", -3, kWrites | kGrows, 1, 1, 1, SetString},
    {"setbit", 4, kWrites, 1, 1, 1, SetBit},
    {"setex", 4, kWrites | kGrows, 1, 1, 1, SetEx},
    {"setnx", 3, kWrites | kGrows, 1, 1, 1, SetNx},
    {"setrange", 4, kWrites, 1, 1, 1, SetRange},
    {"shutdown", -1, kNoTransaction, 0, 0, 0, nullptr},
    {"sinter", -2, kReads, 1, -1, 1, SInter},
    {"sintercard", -3, kReads, 0, 0, 0, SInterCard},
    {"sinterstore", -3, kWrites, 1, -1, 1, SInterStore},
    {"sismember", 3, kReads, 1, 1, 1, SIsMember},
    {"slaveof", 3, kNoTransaction, 0, 0, 0, nullptr},
    {"slowlog", -2, 0, 0, 0, 0, nullptr},
    {"smembers", 2, kReads, 1, 1, 1, SMembers},
    {"smismember", -3, kReads, 1, 1, 1, SMIsMember},
    {"smove", 4, kWrites, 1, 2, 1, SMove},
    {"sort", -2, kWrites, 1, 1, 1, Sort},
    {"sort_ro", -2, kReads, 1, 1, 1, SortRo},
    {"spop", -2, kWrites, 1, 1, 1, SPop},
    {"srandmember", -2, kReads, 1, 1, 1, SRandMember},
    {"srem", -3, kWrites, 1, 1, 1, SRem},
    {"sscan", -3, kReads, 1, 1, 1, SScan},
    {"strlen", 2, kReads, 1, 1, 1, StrLen},
    {"subscribe", -2, kReads | kSubscribed | kNoTransaction, 0, 0, 0, nullptr},
    {"substr", 4, kReads, 1, 1, 1, GetRange},
    {"sunion", -2, kReads, 1, -1, 1, SUnion},
    {"sunionstore", -3, kWrites, 1, -1, 1, SUnionStore},
    {"sync", 1, kNoTransaction, 0, 0, 0, nullptr},
    {"time", 1, 0, 0, 0, 0, nullptr},
    {"touch", -2, kReads, 1, -1, 1, Exists},
    {"ttl", 2, kReads, 1, 1, 1, Ttl},
    {"type", 2, kReads, 1, 1, 1, TypeOf},
    {"unlink", -2, kWrites, 1, -1, 1, Del},
    {"unsubscribe", -1, kSubscribed | kNoTransaction, 0, 0, 0, nullptr},
    {"unwatch", 1, 0, 0, 0, 0, nullptr},
    {"wait", 3, kNoTransaction, 0, 0, 0, nullptr},
    {"watch", -2, kReads | kNoTransaction | kAtOnce, 1, -1, 1, nullptr},
    {"xack", -4, kWrites, 1, 1, 1, XAck},
    {"xadd", -5, kWrites | kGrows, 1, 1, 1, XAdd},
    {"xautoclaim", -6, kWrites, 1, 1, 1, XAutoClaim},
    {"xclaim", -6, kWrites, 1, 1, 1, XClaim},
    {"xdel", -3, kWrites, 1, 1, 1, XDel},
    {"xgroup", -2, kWrites, 2, 2, 1, XGroup},
    {"xinfo", -2, kReads, 2, 2, 1, XInfo},
    {"xlen", 2, kReads, 1, 1, 1, XLen},
    {"xpending", -3, kReads, 1, 1, 1, XPending},
    {"xrange", -4, kReads, 1, 1, 1, XRange},
    {"xread", -4, kReads, 0, 0, 0, XRead},
    {"xreadgroup", -7, kReads | kWrites, 0, 0, 0, XReadGroup},
    {"xrevrange", -4, kReads, 1, 1, 1, XRevRange},
    {"xsetid", -3, kWrites, 1, 1, 1, XSetId},
    {"xtrim", -4, kWrites, 1, 1, 1, XTrim},
    {"zadd", -4, kWrites | kGrows, 1, 1, 1, ZAdd},
    {"zcard", 2, kReads, 1, 1, 1, ZCard},
    {"zcount", 4, kReads, 1, 1, 1, ZCount},
    {"zdiff", -3, kReads, 0, 0, 0, ZDiff},
    {"zdiffstore", -4, kWrites, 1, 1, 1, ZDiffStore},
    {"zincrby", 4, kWrites | kGrows, 1, 1, 1, ZIncrBy},
    {"zinter", -3, kReads, 0, 0, 0, ZInter},
    {"zintercard", -3, kReads, 0, 0, 0, ZInterCard},
    {"zinterstore", -4, kWrites, 1, 1, 1, ZInterStore},
    {"zlexcount", 4, kReads, 1, 1, 1, ZLexCount},
    {"zmpop", -4, kWrites, 0, 0, 0, ZMPop},
    {"zmscore", -3, kReads, 1, 1, 1, ZMScore},
    {"zpopmax", -2, kWrites, 1, 1, 1, ZPopMax},
    {"zpopmin", -2, kWrites, 1, 1, 1, ZPopMin},
    {"zrandmember", -2, kReads, 1, 1, 1, ZRandMember},
    {"zrange", -4, kReads, 1, 1, 1, ZRange},
    {"zrangebylex", -4, kReads, 1, 1, 1, ZRangeByLex},
    {"zrangebyscore", -4, kReads, 1, 1, 1, ZRangeByScore},
    {"zrangestore", -5, kWrites, 1, 2, 1, ZRangeStore},
    {"zrank", 3, kReads, 1, 1, 1, ZRank},
    {"zrem", -3, kWrites, 1, 1, 1, ZRem},
    {"zremrangebylex", 4, kWrites, 1, 1, 1, ZRemRangeByLex},
    {"zremrangebyrank", 4, kWrites, 1, 1, 1, ZRemRangeByRank},
    {"zremrangebyscore", 4, kWrites, 1, 1, 1, ZRemRangeByScore},
    {"zrevrange", -4, kReads, 1, 1, 1, ZRevRange},
    {"zrevrangebylex", -4, kReads, 1, 1, 1, ZRevRangeByLex},
    {"zrevrangebyscore", -4, kReads, 1, 1, 1, ZRevRangeByScore},
    {"zrevrank", 3, kReads, 1, 1, 1, ZRevRank},
    {"zscan", -3, kReads, 1, 1, 1, ZScan},
    {"zscore", 3, kReads, 1, 1, 1, ZScore},
    {"zunion", -3, kReads, 0, 0, 0, ZUnion},
    {"zunionstore", -4, kWrites, 1, 1, 1, ZUnionStore},
};

}  // namespace

std::span<const Command> AllCommands() { return kCommands; }

const Command* FindCommand(std::string_view name) {
  char lower[32];
  if (name.size() > sizeof lower) return nullptr;
  std::transform(name.begin(), name.end(), lower,
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; });
  std::string_view wanted(lower, name.size());
  auto before = [](const Command& command, std::string_view other) { return command.name < other; };
  auto found = std::lower_bound(std::begin(kCommands), std::end(kCommands), wanted, before);
  return found != std::end(kCommands) && found->name == wanted ? found : nullptr;
}

uint64_t GrowthBound(const Command& command, const Args& args) {
  if ((command.flags & kGrows) == 0) return 0;
  // MSET makes a key of every second argument.
  uint64_t bytes = Database::kKeyBytes + args.size() * kMostElementBytes;
  for (std::string_view arg : args) bytes += arg.size();
  return bytes;
}

void RunCommand(const Command& command, Call& call) {
  if (!call.entry.budget.limited()) {
    if ((command.flags & kWrites) != 0) return command.run(call);
    size_t begin = call.reply.text().size();
    call.reply.BeginLimit(kMostReadBytes);
    command.run(call);
    if (!call.reply.EndLimit(begin)) call.reply.Error(kReadTooLarge);
    return;
  }
  if ((command.flags & kGrows) != 0 && !call.Reserve(GrowthBound(command, call.args))) return;
  uint64_t before = call.reply.units();
  command.run(call);
  uint64_t bytes = 0;
  for (std::string_view arg : call.args) bytes += arg.size();
  call.entry.budget.Spend(call.reply.units() - before + bytes / kBytesPerUnit);
}

bool ArityFits(const Command& command, size_t words) {
  auto given = static_cast<int>(words);
  return command.arity >= 0 ? given == command.arity : given >= -command.arity;
}

std::optional<std::vector<size_t>> KeyPlaces(const Command& command, const Args& args) {
  std::vector<size_t> places;
  auto count = static_cast<int>(args.size());
  int last = command.last_key < 0 ? count + command.last_key : command.last_key;
  if (command.first_key > 0) {
    for (int i = command.first_key; i <= last && i < count; i += command.key_step) {
      places.push_back(static_cast<size_t>(i));
    }
  }
  if (command.name == "sort") {  // the last of several STORE counts
    for (size_t i = args.size() - 1; i > 2; --i) {
      if (!EqualsIgnoreCase(args[i - 1], "store")) continue;
      places.push_back(i);
      break;
    }
    return places;
  }
  if (command.name.starts_with("xread")) {
    auto word = [](std::string_view arg) { return EqualsIgnoreCase(arg, "streams"); };
    auto streams = std::find_if(args.begin() + 1, args.end(), word);
    if (streams == args.end()) return std::nullopt;
    auto first = static_cast<size_t>(streams - args.begin()) + 1;
    for (size_t i = 0; i < (args.size() - first) / 2; ++i) places.push_back(first + i);
    return places;
  }
  // "numkeys key [key ...]", behind a timeout, behind a key that is stored, or at once.
  bool stores = command.name.starts_with('z') && command.name.ends_with("store") &&
                command.name != "zrangestore";
  bool counted = command.run != nullptr && (command.flags & (kReads | kWrites)) != 0 &&
                 command.first_key == 0 && command.arity <= -3 && command.name != "scan";
  if (!counted && !stores) return places;
  bool second = stores || (command.flags & kBlocks) != 0 || command.name.starts_with("eval");
  size_t at = second ? 2 : 1;
  std::optional<int64_t> keys = at < args.size() ? ParseInteger(args[at]) : std::nullopt;
  if (keys == 0 && command.name.starts_with("eval")) return places;
  if (!keys || *keys <= 0 || static_cast<size_t>(*keys) >= args.size() - at) return std::nullopt;
  for (size_t i = 1; i <= static_cast<size_t>(*keys); ++i) places.push_back(at + i);
  return places;
}

}  // namespace vlog::kv
