#include <catch2/catch.hpp>

#include "unit/kv_world.h"

namespace vlog::kv::kv_strings_test {

TEST_CASE("Kv strings: SET with its conditions, GET and the old value") {
  World world;
  Expect(world, {{"GET a", "nil"},
                 {"SET a 1", "OK"},
                 {"GET a", "1"},
                 {"SET a 2 NX", "nil"},
                 {"SET a 2 XX", "OK"},
                 {"SET b 2 XX", "nil"},
                 {"SET a 3 GET", "2"},
                 {"SET a 4 NX GET", "3"},
                 {"GET a", "3"},
                 {"SET b 1 NX GET", "nil"},
                 {"GET b", "1"},
                 {"SET a 1 NX XX", "ERR syntax error"},
                 {"SET a 1 EX", "ERR syntax error"},
                 {"SET a 1 EX 5 PX 5", "ERR syntax error"},
                 {"SET a 1 EX 5 KEEPTTL", "ERR syntax error"},
                 {"SET a 1 EX 0", "ERR invalid expire time in 'set' command"},
                 {"SET a 1 EX x", "ERR value is not an integer or out of range"},
                 {"SET a 1 EX 9223372036854775807", "ERR invalid expire time in 'set' command"},
                 {"GETSET a 5", "3"},
                 {"GETDEL a", "5"},
                 {"GETDEL a", "nil"},
                 {"SETNX a 6", "1"},
                 {"SETNX a 7", "0"},
                 {"GET a b", "ERR wrong number of arguments for 'get' command"}});
}

TEST_CASE("Kv strings: times are set, kept, read and taken away") {
  World world;
  Expect(world, {{"SET a 1 EX 10", "OK"},
                 {"TTL a", "10"},
                 {"PTTL a", "10000"},
                 {"SET a 2 KEEPTTL", "OK"},
                 {"TTL a", "10"},
                 {"SET a 3", "OK"},
                 {"TTL a", "-1"},
                 {"SETEX a 5 x", "OK"},
                 {"PSETEX b 1500 y", "OK"},
                 {"PTTL b", "1500"},
                 {"SETEX a 0 x", "ERR invalid expire time in 'setex' command"},
                 {"GETEX a PERSIST", "x"},
                 {"TTL a", "-1"},
                 {"GETEX a EX 20", "x"},
                 {"TTL a", "20"},
                 {"GETEX a", "x"},
                 {"TTL a", "20"},
                 {"GETEX a EX", "ERR syntax error"},
                 {"GETEX a PXAT 1700000000001", "x"},
                 {"PTTL a", "1"},
                 {"GETEX a PXAT 1", "x"},
                 {"EXISTS a", "0"}});
  world.Wait(1500);
  CHECK(world.Do("GET b") == "nil");
}

TEST_CASE("Kv strings: several at once") {
  World world;
  Expect(world, {{"MSET a 1 b 2", "OK"},
                 {"MGET a c b", "[1 nil 2]"},
                 {"MSET a 1 b", "ERR wrong number of arguments for 'mset' command"},
                 {"MSETNX c 3 a 4", "0"},
                 {"EXISTS c", "0"},
                 {"MSETNX c 3 d 4", "1"},
                 {"RPUSH l 1", "1"},
                 {"MGET a l", "[1 nil]"}});
}

TEST_CASE("Kv strings: numbers") {
  World world;
  Expect(world, {{"INCR n", "1"},
                 {"INCRBY n 41", "42"},
                 {"DECR n", "41"},
                 {"DECRBY n 1", "40"},
                 {"SET n 9223372036854775807", "OK"},
                 {"INCR n", "ERR increment or decrement would overflow"},
                 {"DECRBY n -9223372036854775808", "ERR decrement would overflow"},
                 {"SET n ' 1'", "OK"},
                 {"INCR n", "ERR value is not an integer or out of range"},
                 {"SET f 10.50", "OK"},
                 {"INCRBYFLOAT f 0.1", "10.6"},
                 {"INCRBYFLOAT f -5", "5.6"},
                 {"SET f 5.0e3", "OK"},
                 {"INCRBYFLOAT f 2.0e2", "5200"},
                 {"INCRBYFLOAT f x", "ERR value is not a valid float"},
                 {"INCRBYFLOAT f inf", "ERR increment would produce NaN or Infinity"},
                 {"GET f", "5200"}});
}

TEST_CASE("Kv strings: changed in place") {
  World world;
  Expect(world, {{"APPEND s Hello", "5"},
                 {"APPEND s ' World'", "11"},
                 {"STRLEN s", "11"},
                 {"STRLEN none", "0"},
                 {"GETRANGE s 0 4", "Hello"},
                 {"GETRANGE s -5 -1", "World"},
                 {"GETRANGE s 5 3", "\"\""},
                 {"GETRANGE s 0 -1", "Hello World"},
                 {"SETRANGE s 6 Redis", "11"},
                 {"GET s", "Hello Redis"},
                 {"SETRANGE t 2 x", "3"},
                 {"SETRANGE s -1 x", "ERR offset is out of range"},
                 {"SETRANGE none 3 ''", "0"},
                 {"EXISTS none", "0"},
                 {"SETRANGE s 536870911 xx",
                  "ERR string exceeds maximum allowed size (proto-max-bulk-len)"},
                 {"SETBIT bits 7 1", "0"},
                 {"GETBIT bits 7", "1"},
                 {"GETBIT bits 100", "0"},
                 {"STRLEN bits", "1"},
                 {"SETBIT bits 7 2", "ERR bit is not an integer or out of range"},
                 {"SETBIT bits -1 0", "ERR bit offset is not an integer or out of range"}});
}

TEST_CASE("Kv strings: the longest common subsequence") {
  World world;
  Expect(world, {{"MSET a ohmytext b mynewtext", "OK"},
                 {"LCS a b", "mytext"},
                 {"LCS a b LEN", "6"},
                 {"LCS a b IDX", "{matches [[[4 7] [5 8]] [[2 3] [0 1]]] len 6}"},
                 {"LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN", "{matches [[[4 7] [5 8] 4]] len 6}"},
                 {"LCS a b LEN IDX",
                  "ERR If you want both the length and indexes, please just use IDX."}});
}

TEST_CASE("Kv strings: another type is refused and stays") {
  World world;
  Expect(world,
         {{"RPUSH l 1", "1"},
          {"GET l", "WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"INCR l", "WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"SET l 1 GET", "WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"LLEN l", "1"},
          {"SET l 1", "OK"},
          {"TYPE l", "string"}});
}

}  // namespace vlog::kv::kv_strings_test
