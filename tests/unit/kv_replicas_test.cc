// Random commands and scripts leave the same state on replicas that differ in all that is local:
// subscribers, heap layout, what else they run, and where they restart.
#include <catch2/catch.hpp>
#include <future>

#include "absl/strings/str_split.h"
#include "kv/call.h"
#include "kv/run.h"
#include "kv/snapshot.h"

namespace vlog::kv::replicas_test {
namespace {

// A word that is a capital letter is drawn: keys by type, M a member, N a number, V a value.
constexpr const char* kTemplates[] = {"set K V",
                                      "set K V px N",
                                      "append K V",
                                      "incrby K N",
                                      "setrange K N V",
                                      "setbit K N 1",
                                      "bitfield K set u8 N 7 incrby i5 N 9",
                                      "bitop xor K K K",
                                      "mset K V K V",
                                      "getdel K",
                                      "del A",
                                      "pexpire A N",
                                      "rename A A",
                                      "copy A A replace",
                                      "rpush L V M M",
                                      "lpush L M V",
                                      "lpop L N",
                                      "lmove L L left right",
                                      "lrem L N M",
                                      "lrem L -2 M",
                                      "linsert L after M V",
                                      "lset L 0 V",
                                      "ltrim L 1 -2",
                                      "sort L alpha store L",
                                      "hset H M V",
                                      "hdel H M",
                                      "hincrby H M N",
                                      "sadd S M M V",
                                      "spop S 2",
                                      "smove S S M",
                                      "sunionstore S S S",
                                      "sdiffstore S S S",
                                      "zadd Z N M N V",
                                      "zpopmin Z",
                                      "zremrangebyrank Z 0 1",
                                      "zunionstore Z 2 Z S",
                                      "zrangestore Z Z 0 5",
                                      "xadd X * M V",
                                      "xadd X maxlen 50 * f V",
                                      "xgroup create X M 0 mkstream",
                                      "xgroup create X g 0",
                                      "xreadgroup group g M count 3 streams X >",
                                      "xreadgroup group g M streams X 0",
                                      "xautoclaim X g M 0 0 count 2",
                                      "xtrim X maxlen 3",
                                      "xgroup delconsumer X g M",
                                      "xgroup createconsumer X g M",
                                      "xgroup destroy X M",
                                      "publish M V"};

constexpr const char* kScripts[] = {
    "return redis.call('rpush', KEYS[1], redis.call('publish', ARGV[1], 'x'))",
    "local t = {} for i = 1, 20 do t[{}] = i t['k' .. i] = i end "
    "for k, i in pairs(t) do redis.call('rpush', KEYS[1], tostring(k) .. i) end",
    "local weak = setmetatable({}, {__mode = 'v'}) for i = 1, 3000 do weak[i] = {ARGV[1]} end "
    "local n = 0 for _ in pairs(weak) do n = n + 1 end return redis.call('rpush', KEYS[1], n)",
    "table.insert(math, 1) return redis.call('rpush', KEYS[1], #math, math.random(1000), "
    "select(2, pcall(function() return _G[{}] end)), tostring(next({[{}] = 1, [type] = 2})))",
    "return redis.call('rpush', KEYS[1], 'x', unpack(redis.call('srandmember', 's1', 3)))",
    "for i = 1, 300 do redis.call('rpush', KEYS[1], ('v'):rep(300)) redis.call('hset', 'h1', i, "
    "('w'):rep(300)) redis.call('xadd', 'x1', '*', i, ('y'):rep(300)) redis.call('zadd', 'z1', i, "
    "('z'):rep(300) .. i) end redis.call('setrange', 'k1', 150000, 'x')",
    "local e = redis.call('xrange', 'x1', '-', '+', 'count', 3)[2] "
    "return e and redis.call('xdel', 'x1', e[1]) + redis.call('xack', 'x1', 'g', e[1])"};

Work RandomWork(Random& random) {
  auto member = [&] { return "m" + std::to_string(random.Below(8)); };
  if (random.Below(8) == 0) {
    return {0, {"eval", kScripts[random.Below(std::size(kScripts))], "1", "l1", member()}};
  }
  Work work{0, absl::StrSplit(kTemplates[random.Below(std::size(kTemplates))], ' ')};
  for (std::string& word : work.words) {
    char kind = word.size() == 1 ? word[0] : ' ';
    if (kind == 'A') kind = "KLHSZX"[random.Below(6)];
    if (kind == 'M') {
      word = member();
    } else if (kind == 'N') {
      word = std::to_string(1 + random.Below(40));
    } else if (kind == 'V') {
      word.assign(random.Below(200), static_cast<char>('a' + random.Below(26)));
    } else if (kind >= 'A' && kind <= 'Z') {
      word = static_cast<char>(kind - 'A' + 'a') + std::to_string(random.Below(3));
    }
  }
  return work;
}

std::vector<std::string> RandomLog(uint64_t seed) {
  Random random(seed);
  std::vector<std::string> log = {SeedRecord(seed)};
  while (log.size() < 2000) {
    uint64_t kind = random.Below(100);
    Listeners listeners;
    listeners.Add(/*pattern=*/true, "m[0-3]", kind);
    if (kind == 0) {
      log.push_back(MaxMemoryRecord(random.Below(4) * 1'000'000));
    } else if (kind < 10) {
      log.push_back(TransactionRecord({}, {RandomWork(random), RandomWork(random)}));
    } else {
      log.push_back(WithListeners(listeners, WriteRecord(RandomWork(random))));
    }
  }
  return log;
}

class Subscribers final : public Observer {
 public:
  explicit Subscribers(uint64_t seed) : random_(seed) {}
  void Changed(int /*database*/, std::string_view /*name*/) override {}
  void Expired(int /*database*/, std::string_view /*name*/) override {}
  void Ran(const Args& /*args*/) override {}
  int64_t Published(std::string_view /*channel*/, std::string_view /*message*/) override {
    return static_cast<int64_t>(random_.Below(20));
  }
  void Replaced() override {}

 private:
  Random random_;
};

struct Result {
  std::vector<uint64_t> memory;  // after each entry
  std::string state;
  size_t largest_piece = 0;
  bool loaded = true;
};

// Unless `local` is 0, it restarts from snapshots that were read while later entries ran.
Result Replay(const std::vector<std::string>& log, uint64_t local) {
  Random random(local);
  Subscribers subscribers(local);
  Database data;
  if (local != 0) data.set_observer(&subscribers);
  std::vector<std::string> clutter(64);
  std::optional<Snapshot> snapshot;
  std::string saved;
  Result result;
  result.memory.resize(log.size());
  for (size_t at = 0; at < log.size(); at = data.position()) {
    data.Advance(static_cast<int64_t>(1'700'000'000'000 + at), at + 1);
    data.DeleteDue(20);
    ApplyRecord(log[at], data);
    result.memory[at] = data.used_memory();
    if (local == 0) continue;
    clutter[random.Below(clutter.size())] = std::string(random.Below(5000), 'x');
    Work read{0, {"eval_ro", "return {{}, " + std::to_string(random.Below(50)) + "}", "0"}};
    RunRead(data, read, random, data.now());
    if (!snapshot && random.Below(100) == 0) snapshot.emplace(data);
    if (!snapshot || random.Below(2) == 0) continue;
    std::string piece = snapshot->Next().value_or("");
    result.largest_piece = std::max(result.largest_piece, piece.size());
    saved += piece;
    if (!piece.empty()) continue;
    snapshot.reset();
    result.loaded = result.loaded && data.Restore(std::exchange(saved, {}));
  }
  snapshot.reset();
  data.Save(&result.state);
  return result;
}

TEST_CASE("kv replicas: the state depends on the log alone") {
  uint64_t seed = GENERATE(range(1, 9));
  CAPTURE(seed);
  std::vector<std::string> log = RandomLog(seed);
  Result plain = Replay(log, 0);
  CHECK(plain.state.size() > 5000);
  for (uint64_t local : {1U, 2U}) {
    // Another thread has another heap, and its Lua state at another address.
    Result other = std::async(std::launch::async, Replay, log, seed * 10 + local).get();
    REQUIRE(other.loaded);
    REQUIRE((other.memory == plain.memory));
    REQUIRE((other.state == plain.state));
    CHECK(other.largest_piece < 160'000);
  }
}

}  // namespace
}  // namespace vlog::kv::replicas_test
