// What is done with keys of any type; transactions, images.
#include <catch2/catch.hpp>
#include <set>

#include "kv/snapshot.h"
#include "unit/kv_world.h"

namespace vlog::kv::kv_keys_test {

TEST_CASE("Kv keys: deleted, renamed, copied") {
  World world;
  Expect(world, {{"MSET a 1 b 2", "OK"},
                 {"EXISTS a a x", "2"},
                 {"DEL a x", "1"},
                 {"RENAME a c", "ERR no such key"},
                 {"RENAME b c", "OK"},
                 {"RENAMENX c c", "0"},
                 {"GET c", "2"},
                 {"SET d 4 EX 5", "OK"},
                 {"RENAMENX c d", "0"},
                 {"RENAME d c", "OK"},
                 {"TTL c", "5"},
                 {"COPY c e", "1"},
                 {"COPY c e", "0"},
                 {"COPY c e REPLACE", "1"},
                 {"TTL e", "5"},
                 {"COPY c c", "ERR source and destination objects are the same"},
                 {"COPY c c DB 3", "1"},
                 {"COPY c c DB 16", "ERR DB index is out of range"},
                 {"DBSIZE", "2"},
                 {"TYPE none", "none"},
                 {"OBJECT ENCODING c", "int"},
                 {"FLUSHDB", "OK"},
                 {"DBSIZE", "0"},
                 {"RANDOMKEY", "nil"}});
  world.database = 3;
  CHECK(world.Do("DBSIZE") == "1");
  CHECK(world.Do("FLUSHALL ASYNC") == "OK");
  CHECK(world.Do("DBSIZE") == "0");
}

TEST_CASE("Kv keys: a key is gone when its time has come, deleted or not") {
  World world;
  Expect(world, {{"SET a 1", "OK"},
                 {"EXPIRE a 10", "1"},
                 {"EXPIRE a 5 GT", "0"},
                 {"EXPIRE a 20 GT", "1"},
                 {"EXPIRE a 30 NX", "0"},
                 {"EXPIRE a 10 LT", "1"},
                 {"EXPIRE a 30 XX", "1"},
                 {"EXPIRE a 1 NX XX",
                  "ERR NX and XX, GT or LT options at the same time are not compatible"},
                 {"EXPIRE a 1 GT LT", "ERR GT and LT options at the same time are not compatible"},
                 {"EXPIRE a 1 YY", "ERR Unsupported option YY"},
                 {"EXPIRE a 9223372036854775807", "ERR invalid expire time in 'expire' command"},
                 {"EXPIRE none 1", "0"},
                 {"EXPIRETIME a", "1700000030"},
                 {"PERSIST a", "1"},
                 {"PERSIST a", "0"},
                 {"TTL a", "-1"},
                 {"TTL none", "-2"},
                 {"PEXPIRE a 100", "1"}});
  world.Wait(99);
  CHECK(world.Do("GET a") == "1");
  CHECK(world.data.next_due() == world.now + 1);
  world.Wait(1);
  Expect(world, {{"GET a", "nil"},
                 {"DEL a", "0"},
                 {"SET b 1", "OK"},
                 {"EXPIRE b 0", "1"},
                 {"EXISTS b", "0"},
                 {"DBSIZE", "0"}});
  CHECK(world.data.next_due() == kNever);
}

TEST_CASE("Kv keys: SCAN meets every key that stays") {
  World world;
  for (int i = 0; i < 300; ++i) world.Do("SET k" + std::to_string(i) + " 1");
  std::set<std::string> met;
  std::string cursor = "0";
  int steps = 0;
  do {
    std::string answer = world.Do("SCAN " + cursor + " COUNT 20");
    cursor = answer.substr(1, answer.find(' ') - 1);
    Words words;
    std::string names = answer.substr(answer.find(' ') + 2);
    REQUIRE(SplitLine(names.substr(0, names.find(']')), &words));
    met.insert(words.begin(), words.end());
    if (steps++ == 3) {
      for (int i = 0; i < 100; ++i) world.Do("DEL k" + std::to_string(i));
      for (int i = 0; i < 100; ++i) world.Do("SET new" + std::to_string(i) + " 1");
    }
  } while (cursor != "0");
  for (int i = 100; i < 300; ++i) CHECK(met.count("k" + std::to_string(i)) == 1);
  Expect(world, {{"SCAN 0 COUNT 0", "ERR syntax error"},
                 {"SCAN x", "ERR invalid cursor"},
                 {"SCAN 0 COUNT 1000 TYPE list", "[0 []]"},
                 {"SCAN 0 COUNT 1000 MATCH k10[01]", "[0 [k100 k101]]"},
                 {"SADD s 1", "1"},
                 {"SSCAN s 0", "[0 [1]]"},
                 {"ZADD z 1.5 a", "1"},
                 {"ZSCAN z 0", "[0 [a 1.5]]"},
                 {"HSET h a 1", "1"},
                 {"HSCAN h 0 MATCH b*", "[0 []]"}});
}

TEST_CASE("Kv transactions: a watched key that was changed stops all of it") {
  World world;
  world.Do("SET a 1");
  uint64_t seen = world.position;
  std::vector<Work> works = {{0, {"INCR", "a"}}, {0, {"LPOP", "a"}}, {0, {"GET", "a"}}};
  auto run = [&](std::vector<Watched> watched) {
    world.data.Advance(world.now, ++world.position);
    return Show(ApplyRecord(TransactionRecord(watched, works), world.data));
  };
  constexpr std::string_view kWrong =
      " WRONGTYPE Operation against a key holding the wrong kind of value ";
  CHECK(run({{0, "a", seen}}) == "1 2" + std::string(kWrong) + "2");
  CHECK(run({{0, "a", seen}}) == "0");
  CHECK(run({{0, "b", seen}, {0, "a", world.position}}) == "1 3" + std::string(kWrong) + "3");
  SECTION("also by its end") {
    world.Do("PEXPIRE a 5");
    seen = world.position;
    world.Wait(5);
    CHECK(run({{0, "a", seen}}) == "0");
    CHECK(run({{0, "a", world.position}}) == "1 1 " + std::string(kWrong).substr(1) + "1");
  }
  SECTION("not by the deletion of others") {
    seen = world.position;
    world.Do("FLUSHALL");
    CHECK(run({{0, "none", seen}}).starts_with("1"));
  }
}

TEST_CASE("Kv images: hold all, and are the same however the state came about") {
  World world;
  Expect(world, {{"SET s 1 EX 100", "OK"},
                 {"RPUSH l a b", "2"},
                 {"HSET h a 1 b 2", "2"},
                 {"SADD m a b c", "3"},
                 {"ZADD z 1 a 2 b", "2"}});
  for (int i = 0; i < 50; ++i) world.Do("SADD many " + std::to_string(i));
  for (int i = 0; i < 50; i += 3) world.Do("SREM many " + std::to_string(i));
  std::string image;
  world.data.Save(&image);
  World other;
  other.position = world.position;
  REQUIRE(other.data.Restore(image));
  std::string again;
  other.data.Save(&again);
  CHECK(again == image);
  for (const char* line : {"SPOP many 5", "SSCAN many 0", "KEYS *", "TTL s", "ZRANGE z 0 -1"}) {
    CHECK(world.Do(line) == other.Do(line));
  }
  CHECK(other.data.next_due() == world.data.next_due());
  CHECK_FALSE(other.data.Restore(image.substr(0, image.size() - 1)));
}

TEST_CASE("Kv images: hold what was there, whatever happens while they are taken") {
  World world;
  auto do_some = [&](uint64_t random) {
    constexpr const char* kLines[] = {"SET % 1",     "RPUSH l% a b", "LPOP l%",    "DEL %",
                                      "SADD s% %",   "SPOP s%",      "RENAME % x", "PEXPIRE % 50",
                                      "HSET h% % 1", "GET %",        "EXPIRE l% 9"};
    std::string line = kLines[random % std::size(kLines)];
    std::string name = std::to_string(random / 16 % 3000);
    for (size_t at; (at = line.find('%')) != std::string::npos;) line.replace(at, 1, name);
    world.Do(line);
  };
  Random random(5);
  for (int i = 0; i < 8000; ++i) do_some(random.Next());
  for (int round = 0; round < 5; ++round) {
    std::string before, taken;
    world.data.Save(&before);
    Snapshot snapshot(world.data);
    for (std::string piece = *snapshot.Next(); !piece.empty(); piece = *snapshot.Next()) {
      taken += piece;
      for (int i = 0; i < 300; ++i) do_some(random.Next());
      world.Wait(10);
      if (round == 4) world.Do("FLUSHALL");
    }
    CHECK(taken == before);
  }
}

}  // namespace vlog::kv::kv_keys_test
