#include <catch2/catch.hpp>

#include "kv/script/sha1.h"
#include "unit/kv_world.h"

namespace vlog::kv::kv_scripts_test {
namespace {

std::string Eval(World& world, std::string_view body, std::string_view rest = "0") {
  std::string quoted;
  for (char c : body) quoted += c == '"' || c == '\\' ? std::string("\\") + c : std::string(1, c);
  return world.Do("EVAL \"" + quoted + "\" " + std::string(rest));
}

}  // namespace

TEST_CASE("Kv scripts: values go in and out") {
  World world;
  CHECK(Sha1("abc") == "a9993e364706816aba3e25717850c26c9cd0d89d");
  CHECK(Eval(world, "return {KEYS[1], ARGV[1], 3.9, true, false, {1, {'a'}}}", "1 k v") ==
        "[k v 3 1 nil [1 [a]]]");
  CHECK(Eval(world, "return {ok='fine'}") == "fine");
  CHECK(Eval(world, "return redis.error_reply('BAD thing')") == "BAD thing");
  CHECK(Eval(world, "redis.call('set', KEYS[1], 5); return redis.call('incr', KEYS[1])", "1 k") ==
        "6");
  CHECK(Eval(world, "return redis.call('get', 'none') == false") == "1");
  CHECK(Eval(world,
             "redis.call('hset','h','a',1); redis.setresp(3); "
             "return redis.call('hgetall','h').map.a") == "1");
  CHECK(Eval(world, "return redis.call('lpush','k',1)")
            .starts_with(
                "WRONGTYPE Operation against a key holding the wrong kind of value script:"));
  CHECK(Eval(world, "return redis.pcall('lpush','k',1).err") ==
        "WRONGTYPE Operation against a key holding the wrong kind of value");
  CHECK(Eval(world, "return cjson.encode({a={1,2,'x'}, b=cjson.null})").size() == 24);
  CHECK(Eval(world,
             "local t = cjson.decode('{\"a\":[1,{\"b\":\"\\\\u00e4\"}]}'); "
             "return t.a[2].b") == "\xc3\xa4");
  CHECK(Eval(world, "return bit.bor(1, 2, 8)") == "11");
}

TEST_CASE("Kv scripts: no script sees the world, or another script") {
  World world;
  for (const char* name : {"os", "io", "print", "dofile", "debug", "require"}) {
    std::string body = std::string("return ") + name;
    CHECK(Eval(world, body).find("nonexistent global variable") != std::string::npos);
  }
  for (const char* body : {"a = 1", "redis.call = 1", "string.len = 1", "setmetatable(_G, {})"}) {
    CHECK(Eval(world, body).find("readonly table") != std::string::npos);
  }
  CHECK(Eval(world, "return tostring({})") == "table");
  CHECK(Eval(world, "while true do pcall(function() while true do end end) end")
            .find("too many steps") != std::string::npos);
  CHECK(Eval(world, "return redis.call('blpop', 'l', 0)").find("not allowed") != std::string::npos);
}

TEST_CASE("Kv scripts: they are known by their names") {
  World world;
  std::string name = Sha1("return 1");
  CHECK(world.Do("EVALSHA " + name + " 0").starts_with("NOSCRIPT"));
  CHECK(world.Do("SCRIPT LOAD 'return 1'") == name);
  CHECK(world.Do("EVALSHA " + name + " 0") == "1");
  CHECK(world.Do("SCRIPT EXISTS " + name + " x") == "[1 0]");
  CHECK(world.Do("EVAL_RO 'return redis.call(\"set\",\"a\",1)' 0")
            .starts_with("ERR Write commands are not allowed from read-only scripts."));
  CHECK(world.Do("EVAL 'return 1' x") == "ERR value is not an integer or out of range");
  CHECK(world.Do("EVAL 'return 1' 2 a") ==
        "ERR Number of keys can't be greater than number of args");
  CHECK(world.Do("EVAL 'return' 0") == "nil");
  CHECK(world.Do("EVAL 'x x' 0").starts_with("ERR Error compiling script"));
  CHECK(world.Do("SCRIPT FLUSH") == "OK");
  CHECK(world.Do("EVALSHA " + name + " 0").starts_with("NOSCRIPT"));
}

TEST_CASE("Kv scripts: one that goes wrong ends with an error, and the server goes on") {
  using Catch::Contains;
  World world;
  world.data.set_rules(GENERATE(kRulesWithMessagePack, kRulesWithBudgets));
  CHECK_THAT(Eval(world, "error(_G)"), Contains("the script failed"));
  CHECK_THAT(Eval(world, "local t = {} t[1] = t t[2] = t return t"),
             Contains(world.data.rules() < kRulesWithBudgets ? "too large" : "too many steps"));
  CHECK_THAT(Eval(world, "local function f() while true do end end xpcall(f, f)"),
             Contains("too many steps"));
  CHECK(Eval(world, "return {xpcall(function() error('x', 0) end, string.upper)}") == "[nil X]");
  CHECK(Eval(world, "return {xpcall(function() return 2, 3 end, error)}") == "[1 2 3]");
  CHECK(Eval(world, "return {ok = 'a\\r\\n$99'}") == "a  $99");
  std::string wide = "local t = ('x'):rep(1e6) for i = 1, 15 do t = {t, t} end ";
  CHECK_THAT(Eval(world, wide + "cmsgpack.pack(t)"), Contains("not enough memory"));
  CHECK_THAT(Eval(world, wide + "cjson.encode(t)"), Contains("not enough memory"));
  Eval(world, "redis.call('sadd', 's', ('x'):rep(1e6))");
  CHECK(world.Do("SRANDMEMBER s -1000000") == "ERR the answer is larger than 1 GiB");
}

TEST_CASE("Kv scripts: rules 1 do nothing in an order that depends on addresses") {
  World world;
  world.data.set_rules(kRulesWithMessagePack);
  std::string begin = "local t, f = {1, [{}] = 2}, function() redis.call('incr', 'n') end ";
  for (const char* use :
       {"for k in pairs(t) do f() end", "table.foreach(t, f)", "cmsgpack.pack(t)"}) {
    CHECK_THAT(Eval(world, begin + use), Catch::Contains("no order"));
  }
  CHECK(world.Do("GET n") == "nil");
}

TEST_CASE("Kv scripts: MessagePack has the narrowest form of each value, and gives it back") {
  World world;
  Dialog forms = {{"127", "7f"},
                  {"128", "cc80"},
                  {"65536", "ce00010000"},
                  {"-32", "e0"},
                  {"-128", "d080"},
                  {"-129", "d1ff7f"},
                  {"-2^63", "d38000000000000000"},
                  {"1.5", "ca3fc00000"},
                  {"0.1", "cb3fb999999999999a"},
                  {"'ab'", "a26162"},
                  {"{}", "90"},
                  {"{true, {false}}", "92c391c2"},
                  {"{[2] = 1}", "810201"}};
  for (const auto& [value, hex] : forms) {
    CHECK(Eval(world, "local again = cmsgpack.unpack(cmsgpack.pack(" + std::string(value) +
                          ")) return (cmsgpack.pack(again):gsub('.', "
                          "function(c) return ('%02x'):format(c:byte()) end))") == hex);
  }
  CHECK(Eval(world, "return #cmsgpack.unpack(cmsgpack.pack(('x'):rep(70000)))") == "70000");
  CHECK(Eval(world, "return {cmsgpack.unpack_one(cmsgpack.pack(7, 8, 9), 1)}") == "[2 8]");
  CHECK_THAT(Eval(world, "cmsgpack.unpack('\\221\\255\\255\\255\\255')"),
             Catch::Contains("Missing"));
  CHECK_THAT(Eval(world, "cmsgpack.unpack(('\\145'):rep(1e5))"), Catch::Contains("so deep"));
}

}  // namespace vlog::kv::kv_scripts_test
