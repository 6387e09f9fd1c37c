// Hashes and sets.
#include <catch2/catch.hpp>
#include <set>

#include "unit/kv_world.h"

namespace vlog::kv::kv_members_test {

TEST_CASE("Kv hashes: fields are set, read and deleted") {
  World world;
  Expect(world, {{"HSET h a 1 b 2", "2"},
                 {"HSET h a 3 c 4", "1"},
                 {"HSET h a", "ERR wrong number of arguments for 'hset' command"},
                 {"HSET h a 1 b", "ERR wrong number of arguments for 'hset' command"},
                 {"HMSET h d 5", "OK"},
                 {"HGET h a", "3"},
                 {"HGET h x", "nil"},
                 {"HMGET h a x d", "[3 nil 5]"},
                 {"HMGET none a", "[nil]"},
                 {"HGETALL h", "{a 3 b 2 c 4 d 5}"},
                 {"HKEYS h", "[a b c d]"},
                 {"HVALS h", "[3 2 4 5]"},
                 {"HLEN h", "4"},
                 {"HSTRLEN h a", "1"},
                 {"HEXISTS h a", "1"},
                 {"HSETNX h a 9", "0"},
                 {"HSETNX h e 9", "1"},
                 {"HDEL h a b x", "2"},
                 {"HDEL h c d e", "3"},
                 {"EXISTS h", "0"},
                 {"HGETALL h", "{}"}});
}

TEST_CASE("Kv hashes: numbers in fields") {
  World world;
  Expect(world, {{"HINCRBY h n 5", "5"},
                 {"HINCRBY h n -7", "-2"},
                 {"HINCRBYFLOAT h f 10.5", "10.5"},
                 {"HINCRBYFLOAT h f 0.1", "10.6"},
                 {"HSET h s x", "1"},
                 {"HINCRBY h s 1", "ERR hash value is not an integer"},
                 {"HINCRBYFLOAT h s 1", "ERR hash value is not a float"},
                 {"HINCRBY h n 9223372036854775807", "9223372036854775805"},
                 {"HINCRBY h n 9223372036854775807", "ERR increment or decrement would overflow"}});
}

TEST_CASE("Kv hashes: random fields") {
  World world;
  Expect(world, {{"HRANDFIELD h", "nil"},
                 {"HRANDFIELD h 3", "[]"},
                 {"HSET h a 1", "1"},
                 {"HRANDFIELD h", "a"},
                 {"HRANDFIELD h 2", "[a]"},
                 {"HRANDFIELD h -2", "[a a]"},
                 {"HRANDFIELD h 1 WITHVALUES", "[[a 1]]"},
                 {"HRANDFIELD h 1 x", "ERR syntax error"}});
}

TEST_CASE("Kv sets: members come, go and move") {
  World world;
  Expect(world, {{"SADD s a b a", "2"},
                 {"SADD s b", "0"},
                 {"SCARD s", "2"},
                 {"SISMEMBER s a", "1"},
                 {"SMISMEMBER s a x", "[1 0]"},
                 {"SMOVE s t a", "1"},
                 {"SMOVE s t a", "0"},
                 {"SMEMBERS t", "[a]"},
                 {"SMOVE s s b", "1"},
                 {"SREM s b x", "1"},
                 {"EXISTS s", "0"},
                 {"SPOP t", "a"},
                 {"SPOP t", "nil"},
                 {"SPOP t 2", "[]"},
                 {"SPOP t -1", "ERR value is out of range, must be positive"},
                 {"SRANDMEMBER t", "nil"},
                 {"SRANDMEMBER t 2", "[]"}});
}

TEST_CASE("Kv sets: SPOP gives every member once") {
  World world;
  std::set<std::string> popped;
  for (int i = 0; i < 100; ++i) world.Do("SADD s " + std::to_string(i));
  for (int i = 0; i < 100; ++i) popped.insert(world.Do("SPOP s"));
  CHECK(popped.size() == 100);
  CHECK(world.Do("EXISTS s") == "0");
}

TEST_CASE("Kv sets: unions, intersections, differences") {
  World world;
  Expect(world,
         {{"SADD a 1 2 3", "3"},
          {"SADD b 2 3 4", "3"},
          {"SUNION a b none", "[1 2 3 4]"},
          {"SINTER a b", "[2 3]"},
          {"SINTER a none", "[]"},
          {"SDIFF a b", "[1]"},
          {"SDIFF none a", "[]"},
          {"SUNIONSTORE c a b", "4"},
          {"SINTERSTORE c a b", "2"},
          {"SMEMBERS c", "[2 3]"},
          {"SDIFFSTORE c a a", "0"},
          {"EXISTS c", "0"},
          {"SINTERCARD 2 a b", "2"},
          {"SINTERCARD 2 a b LIMIT 1", "1"},
          {"SINTERCARD 0 a b", "ERR numkeys should be greater than 0"},
          {"SINTERCARD 3 a b", "ERR Number of keys can't be greater than number of args"},
          {"SINTERCARD 1 a LIMIT -1", "ERR LIMIT can't be negative"},
          {"SET s 1", "OK"},
          {"SINTER none s", "WRONGTYPE Operation against a key holding the wrong kind of value"}});
}

}  // namespace vlog::kv::kv_members_test
