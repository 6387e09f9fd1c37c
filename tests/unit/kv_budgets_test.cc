// Rules 2 of vlog-kv: work and memory budgets, and scripts in a reused Lua state.
#include <catch2/catch.hpp>
#include <cstring>
#include <deque>
#include <random>

#include "kv/run.h"
#include "kv/script/arena.h"
#include "unit/kv_world.h"

namespace vlog::kv::budgets_test {
namespace {

using Catch::Contains;

std::string Apply(World& world, const std::string& record) {
  world.data.Advance(world.now, ++world.position);
  std::string answer = ApplyRecord(record, world.data);
  return answer == kAnswerDropped ? answer : Show(answer);
}

std::string Lua(World& world, const std::string& script, const Words& arguments = {}) {
  Work work{0, {"eval", script, "0"}};
  work.words.insert(work.words.end(), arguments.begin(), arguments.end());
  return Apply(world, WriteRecord(work));
}

TEST_CASE("kv budgets: growth past maxmemory is refused before it is allocated") {
  World world;
  world.Do("rpush queue a b c");
  world.Do("setrange big 600000 x");
  world.Do("sadd set a b");
  Apply(world, MaxMemoryRecord(1'000'000));
  uint64_t used = world.data.used_memory();
  for (const char* command :
       {"setbit k 4000000000 1", "setrange k 500000000 x", "bitfield k set u8 4000000000 1",
        "copy big k", "bitop not k big", "eval \"return redis.call('copy', 'big', 'k')\" 0"}) {
    CHECK_THAT(world.Do(command), Contains("OOM"));
  }
  world.Do("script flush");
  CHECK(world.data.used_memory() == used);

  Apply(world, MaxMemoryRecord(1000));
  for (const char* command : {"set k v", "sunionstore k set", "sort queue alpha store k",
                              "script load 'return 1'", "xgroup create k g $ mkstream"}) {
    CHECK_THAT(world.Do(command), Contains("OOM"));
  }
  // No command of the transaction runs.
  CHECK_THAT(Apply(world, TransactionRecord({}, {{0, {"lpop", "queue"}}, {0, {"set", "k", "v"}}})),
             Contains("OOM"));
  Expect(world, {{"lmove queue work left left", "a"}, {"lpop queue", "b"}, {"flushall", "OK"}});
  CHECK(world.data.used_memory() == 0);
}

TEST_CASE("kv budgets: a script that has written may overshoot, but not without end") {
  World world;
  Apply(world, MaxMemoryRecord(10'000));
  CHECK_THAT(Lua(world, "local s = ('x'):rep(2^20) while true do redis.call('rpush', 'l', s) end"),
             Contains("OOM"));
  CHECK(world.data.size(0) == 0);
  CHECK_THAT(Lua(world,
                 "local s = 'x' while true do redis.call('rpush', 'l', s) s = "
                 "#s > 1 and s or s:rep(2^20) end"),
             Contains("OOM"));
  CHECK(world.data.used_memory() > kOvershootBytes - (2 << 20));
  CHECK(world.data.used_memory() <= kOvershootBytes + 10'000);
}

TEST_CASE("kv budgets: no loop outlasts the work limit, and pcall does not catch it") {
  World world;
  Lua(world, "for i = 1, 5000 do redis.call('set', i, i) redis.call('rpush', 'l', i) end");
  std::string loop = GENERATE(
      "redis.call('keys', 'none')", "redis.call('lpos', 'l', 'none')", "pcall(error)",
      "redis.call('copy', 'l', 'm', 'replace')", "(''):rep(2^31 - 1)", "table.insert({}, -2^30, 1)",
      "pcall(string.find, ('a'):rep(40), ('a*'):rep(20) .. 'b')", "pcall(cjson.decode, ARGV[1])");
  CAPTURE(loop);
  CHECK_THAT(Lua(world, "redis.call('incr', 'n') while true do local _ = 0; " + loop + " end",
                 {std::string(100'000, ' ')}),
             Contains("too many steps"));
  CHECK(world.Do("get n") == "1");
}

TEST_CASE("kv budgets: a command whose work is not linear in the data fails before it writes") {
  World world;
  world.Do("sadd s a");
  world.Do("set " + std::string(60'000, 'a') + " 1");
  CHECK_THAT(world.Do("srandmember s -60000000"), Contains("work limit"));
  CHECK_THAT(world.Do("keys *" + std::string(30'000, 'a') + "b"), Contains("work limit"));
  CHECK_THAT(Lua(world, "return string.find(('b '):rep(200000), ('a-b '):rep(200000))"),
             Contains("pattern too complex"));
}

TEST_CASE("kv budgets: an entry with too large an answer still runs") {
  World world;
  world.Do("setrange big 20000000 x");
  std::vector<Work> works(30, {0, {"get", "big"}});
  works.push_back({0, {"incr", "n"}});
  CHECK(Apply(world, TransactionRecord({}, works)) == kAnswerDropped);
  CHECK(world.Do("get n") == "1");
}

TEST_CASE("kv rules 2: PUBLISH in a script counts the subscribers that its record names") {
  World world;
  Listeners listeners;
  listeners.Add(false, "jobs", 2);
  listeners.Add(true, "j*", 1);
  Work work{
      0, {"eval", "return {redis.call('publish', 'jobs', 1), redis.call('publish', 'x', 1)}", "0"}};
  CHECK(Apply(world, WithListeners(listeners, WriteRecord(work))) == "[3 0]");
  CHECK(Apply(world, WriteRecord(work)) == "[0 0]");
}

TEST_CASE("kv rules 2: a script leaves no trace, and shows no address") {
  World world;
  CHECK(Lua(world, "table.insert(math, 1) cjson.encode_max_depth(1) return rawget(math, 1)") ==
        "1");
  CHECK(Lua(world, "return {rawget(math, 1) or 'none', cjson.encode({{1}})}") == "[none [[1]]]");
  CHECK(Lua(world, "return tostring(setmetatable({}, {__metatable = {__tostring = 1}}))") ==
        "table");
  CHECK_THAT(Lua(world, "return _G[{}]"), Contains("variable 'table'"));
}

// If this fails, stored entries replay differently: the sandbox, the arena or the Lua build has
// changed, and that needs new rules.
TEST_CASE("kv rules 2: table order and the points of exhaustion are fixed") {
  World world;
  CHECK(Lua(world,
            "local t, order = {}, {} for i = 1, 12 do t[{}] = i end "
            "for _, i in pairs(t) do order[#order + 1] = i end return order") ==
        "[3 7 4 2 6 12 1 5 11 10 9 8]");
  Lua(world,
      "local t = {} for i = 1, 1e9 do t[i % 100] = ('x'):rep(i % 3000):gsub('x', 'y', 3) "
      "redis.call('incr', 'steps') end");
  CHECK(world.Do("get steps") == "92945");
  CHECK_THAT(Lua(world,
                 "local s, t = ('x'):rep(1e6), {} for i = 1, 1e9 do t[i] = s .. i "
                 "redis.call('incr', 'bytes') end"),
             Contains("not enough memory"));
  CHECK(world.Do("get bytes") == "261");
}

TEST_CASE("kv rules 2: patterns match as Lua's own do") {
  const std::string script = R"lua(
    local text, pattern, with, from = ARGV[1], ARGV[2], ARGV[3], tonumber(ARGV[4])
    local function all() local t = {} for a, b in text:gmatch(pattern) do t[#t + 1] = {a, b} end return t end
    local results = {{pcall(string.find, text, pattern, from)}, {pcall(string.match, text, pattern, from)},
      {pcall(string.gsub, text, pattern, with)}, {pcall(string.gsub, text, pattern, {a = 1, b = false}, 2)},
      {pcall(string.gsub, text, pattern, function(a) return a ~= 'a' and a .. a end)}, {pcall(all)}}
    return cjson.encode(results))lua";
  const Words items = {"a",
                       "b",
                       ".",
                       "%d",
                       "%A",
                       "[ab]",
                       "[^a-c]",
                       "[%s]]",
                       "[a-]",
                       "(",
                       ")",
                       "()",
                       "*",
                       "+",
                       "-",
                       "?",
                       "^",
                       "$",
                       "%1",
                       "%2",
                       "%",
                       "[",
                       "%.",
                       "%z",
                       "(a)",
                       "%b()",
                       "%f[a]",
                       "(.-)",
                       std::string(1, '\0')};
  const Words letters = {"a", "a", "b", "1", " ", "(", ")", ".", "-", "]", std::string(1, '\0')};
  World own;
  World stock;
  stock.data.set_rules(kRulesWithMessagePack);
  std::mt19937 random(7);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  auto join = [&random](const Words& parts, size_t most) {
    std::string text;
    for (size_t left = random() % most; left > 0; --left) text += parts[random() % parts.size()];
    return text;
  };
  for (int round = 0; round < 6000; ++round) {
    Words arguments = {join(letters, 9), join(items, 6), join({"x", "%0", "%1", "%2", "%"}, 3),
                       std::to_string(static_cast<int>(random() % 14) - 4)};
    CAPTURE(arguments);
    REQUIRE(Lua(own, script, arguments) == Lua(stock, script, arguments));
  }
}

TEST_CASE("kv arena: blocks keep their bytes, and freed space is merged") {
  Arena arena;
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  std::vector<std::pair<char*, std::string>> blocks(300);
  for (int round = 0; round < 50'000; ++round) {
    auto& [at, content] = blocks[random() % blocks.size()];
    size_t size = random() % 4 == 0 ? 0 : random() % (size_t{2} << random() % 13);
    at = static_cast<char*>(arena.Resize(at, size));
    size_t kept = std::min(size, content.size());
    REQUIRE(std::string_view(at, kept) == content.substr(0, kept));
    content.assign(size, static_cast<char>(round));
    content.copy(at, size);
  }
  for (auto& [at, content] : blocks) arena.Resize(at, 0);
  CHECK(arena.Resize(nullptr, Arena::kBytes) == nullptr);
  CHECK(arena.Resize(nullptr, Arena::kBytes - 1024) != nullptr);
}

TEST_CASE("kv lists: they behave as a deque, and a copy keeps its elements") {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  List list;
  std::deque<std::string> model;
  auto same = [](const List& a, const std::deque<std::string>& b) {
    bool equal = a.size() == b.size();
    for (size_t i = 0; equal && i < b.size(); ++i) equal = a[i] == b[i];
    return equal;
  };
  for (int round = 0; round < 300; ++round) {
    List copy(list);
    std::deque<std::string> before = model;
    bool front = random() % 2 == 0;
    for (size_t left = random() % 150; left > 0; --left) {
      std::string item = std::to_string(random() % 50);
      list.Push(front, item);
      model.insert(front ? model.begin() : model.end(), item);
    }
    size_t place = random() % (model.size() + 1);
    list.Insert(place, "x");
    model.insert(model.begin() + static_cast<ptrdiff_t>(place), "x");
    size_t visited = 0;
    front = random() % 2 == 0;
    for (size_t left = list.Remove(front, "7", random() % 4, &visited); left > 0; --left) {
      model.erase(front ? std::find(model.begin(), model.end(), "7")
                        : std::find(model.rbegin(), model.rend(), "7").base() - 1);
    }
    for (size_t left = std::min<size_t>(model.size(), random() % 150); left > 0; --left) {
      REQUIRE(list.Pop(front) == (front ? model.front() : model.back()));
      front ? model.pop_front() : model.pop_back();
    }
    REQUIRE(same(list, model));
    REQUIRE(same(copy, before));
  }
}

TEST_CASE("kv: a clock that is set back leaves each key and delivery the time that it had") {
  World world;
  Expect(world,
         {{"set k v px 5000", "OK"}, {"xadd s 1-1 f v", "1-1"}, {"xgroup create s g 0", "OK"}});
  world.Do("xreadgroup group g c streams s >");
  world.Wait(1000);
  world.Do("set other v");
  world.data.Rebase(86'400'000);
  world.Wait(-86'400'000);
  Expect(world, {{"pttl k", "4000"}, {"xpending s g - + 1", "[[1-1 c 1000 1]]"}});
  CHECK(world.data.next_due() == world.now + 4000);
}

}  // namespace
}  // namespace vlog::kv::budgets_test
