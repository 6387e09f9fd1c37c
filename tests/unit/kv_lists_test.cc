#include <catch2/catch.hpp>

#include "unit/kv_world.h"

namespace vlog::kv::kv_lists_test {

TEST_CASE("Kv lists: pushed, popped, looked at") {
  World world;
  Expect(world, {{"RPUSH l b c", "2"},
                 {"LPUSH l a", "3"},
                 {"LPUSHX none a", "0"},
                 {"RPUSHX l d", "4"},
                 {"LRANGE l 0 -1", "[a b c d]"},
                 {"LRANGE l -2 100", "[c d]"},
                 {"LRANGE l 3 1", "[]"},
                 {"LINDEX l -1", "d"},
                 {"LINDEX l 4", "nil"},
                 {"LPOP l", "a"},
                 {"RPOP l 2", "[d c]"},
                 {"LPOP l 0", "[]"},
                 {"LPOP l -1", "ERR value is out of range, must be positive"},
                 {"LPOP l 9", "[b]"},
                 {"EXISTS l", "0"},
                 {"LPOP l", "nil"},
                 {"LPOP l 1", "none"},
                 {"LLEN l", "0"}});
}

TEST_CASE("Kv lists: changed in the middle") {
  World world;
  Expect(world, {{"RPUSH l a b a c a", "5"},
                 {"LSET l 1 B", "OK"},
                 {"LSET l 9 x", "ERR index out of range"},
                 {"LSET none 0 x", "ERR no such key"},
                 {"LINSERT l BEFORE c x", "6"},
                 {"LINSERT l AFTER none x", "-1"},
                 {"LINSERT none AFTER a x", "0"},
                 {"LINSERT l BESIDE a x", "ERR syntax error"},
                 {"LRANGE l 0 -1", "[a B a x c a]"},
                 {"LREM l -2 a", "2"},
                 {"LRANGE l 0 -1", "[a B x c]"},
                 {"LREM l 0 a", "1"},
                 {"LTRIM l 1 1", "OK"},
                 {"LRANGE l 0 -1", "[x]"},
                 {"LTRIM l 5 6", "OK"},
                 {"EXISTS l", "0"}});
}

TEST_CASE("Kv lists: LPOS") {
  World world;
  Expect(world, {{"RPUSH l a b c 1 2 3 c c", "8"},
                 {"LPOS l c", "2"},
                 {"LPOS l c RANK 2", "6"},
                 {"LPOS l c RANK -1", "7"},
                 {"LPOS l c COUNT 2", "[2 6]"},
                 {"LPOS l c COUNT 0", "[2 6 7]"},
                 {"LPOS l c COUNT 0 MAXLEN 3", "[2]"},
                 {"LPOS l c RANK -1 COUNT 2", "[7 6]"},
                 {"LPOS l x", "nil"},
                 {"LPOS l x COUNT 1", "[]"},
                 {"LPOS l c COUNT -1", "ERR COUNT can't be negative"},
                 {"LPOS l c RANK 0",
                  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second "
                  "... or use negative to start from the end of the list"}});
}

TEST_CASE("Kv lists: elements move, also within one list") {
  World world;
  Expect(world, {{"RPUSH l a b c", "3"},
                 {"RPOPLPUSH l m", "c"},
                 {"LMOVE l m LEFT RIGHT", "a"},
                 {"LRANGE m 0 -1", "[c a]"},
                 {"LMOVE m m RIGHT LEFT", "a"},
                 {"LRANGE m 0 -1", "[a c]"},
                 {"LMOVE l l LEFT LEFT", "b"},
                 {"LLEN l", "1"},
                 {"LMOVE l m LEFT LEFT", "b"},
                 {"EXISTS l", "0"},
                 {"LMOVE l m LEFT LEFT", "nil"},
                 {"LMOVE l m UP LEFT", "ERR syntax error"},
                 {"SET s 1", "OK"},
                 {"LMOVE m s LEFT LEFT",
                  "WRONGTYPE Operation against a key holding the wrong kind of value"},
                 {"LLEN m", "3"}});
}

TEST_CASE("Kv lists: pops from the first of several keys that has something") {
  World world;
  Expect(world, {{"RPUSH b 1 2 3", "3"},
                 {"LMPOP 2 a b LEFT COUNT 2", "[b [1 2]]"},
                 {"LMPOP 1 a RIGHT", "none"},
                 {"LMPOP 0 a RIGHT", "ERR numkeys should be greater than 0"},
                 {"LMPOP 1 a UP", "ERR syntax error"},
                 {"LMPOP 1 a LEFT COUNT 0", "ERR count should be greater than 0"},
                 {"BLPOP a b 0", "[b 3]"},
                 {"BRPOP a b 0", "none"},
                 {"RPUSH a x", "1"},
                 {"BLMPOP 0 2 a b RIGHT", "[a [x]]"}});
}

}  // namespace vlog::kv::kv_lists_test
