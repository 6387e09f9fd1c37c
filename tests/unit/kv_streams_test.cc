#include <catch2/catch.hpp>

#include "unit/kv_world.h"

namespace vlog::kv::kv_streams_test {

TEST_CASE("Kv streams: entries come in the order of their ids") {
  World world;
  Expect(world,
         {{"XADD s 5-1 a 1", "5-1"},
          {"XADD s 5-* b 2", "5-2"},
          {"XADD s 5-2 c 3",
           "ERR The ID specified in XADD is equal or smaller than the target stream top item"},
          {"XADD s 0-0 c 3", "ERR The ID specified in XADD must be greater than 0-0"},
          {"XADD s * c 3", "1700000000000-0"},
          {"XADD s * d 4", "1700000000000-1"},
          {"XADD s * d", "ERR wrong number of arguments for 'xadd' command"},
          {"XADD none NOMKSTREAM * a 1", "nil"},
          {"XLEN s", "4"},
          {"XRANGE s - + COUNT 2", "[[5-1 [a 1]] [5-2 [b 2]]]"},
          {"XRANGE s (5-1 5", "[[5-2 [b 2]]]"},
          {"XREVRANGE s 5 -", "[[5-2 [b 2]] [5-1 [a 1]]]"},
          {"XDEL s 5-1 9-9", "1"},
          {"XTRIM s MAXLEN 2", "1"},
          {"XTRIM s MAXLEN ~ 0", "0"},
          {"XTRIM s MINID 1700000000000-1", "1"},
          {"XRANGE s x +", "ERR Invalid stream ID specified as stream command argument"},
          {"XREAD STREAMS s none 5 5", "[[s [[1700000000000-1 [d 4]]]]]"},
          {"XREAD STREAMS s $", "none"}});
}

TEST_CASE("Kv streams: a group shares the entries out") {
  World world;
  Expect(world, {{"XGROUP CREATE s g 0",
                  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you "
                  "may want to use the MKSTREAM option to create an empty stream automatically."},
                 {"XGROUP CREATE s g 0 MKSTREAM", "OK"},
                 {"XGROUP CREATE s g 0", "BUSYGROUP Consumer Group name already exists"},
                 {"XADD s 1-1 a 1", "1-1"},
                 {"XADD s 1-2 b 2", "1-2"},
                 {"XREADGROUP GROUP g ann COUNT 1 STREAMS s >", "[[s [[1-1 [a 1]]]]]"},
                 {"XREADGROUP GROUP g bob STREAMS s >", "[[s [[1-2 [b 2]]]]]"},
                 {"XREADGROUP GROUP g bob STREAMS s >", "none"},
                 {"XREADGROUP GROUP g ann STREAMS s 0", "[[s [[1-1 [a 1]]]]]"},
                 {"XREADGROUP GROUP x ann STREAMS s 0",
                  "NOGROUP No such key 's' or consumer group 'x' in XREADGROUP with GROUP option"},
                 {"XPENDING s g", "[2 1-1 1-2 [[ann 1] [bob 1]]]"},
                 {"XPENDING s g - + 10 ann", "[[1-1 ann 0 2]]"},
                 {"XACK s g 1-1 5-5", "1"}});
  world.Wait(1000);
  Expect(world, {{"XCLAIM s g ann 5000 1-2", "[]"},
                 {"XCLAIM s g ann 500 1-2", "[[1-2 [b 2]]]"},
                 {"XPENDING s g - + 10", "[[1-2 ann 0 2]]"},
                 {"XAUTOCLAIM s g cat 0 0 JUSTID", "[0-0 [1-2] []]"},
                 {"XGROUP DELCONSUMER s g cat", "1"},
                 {"XPENDING s g", "[0 nil nil none]"},
                 {"XINFO GROUPS s",
                  "[{name g consumers 2 pending 0 last-delivered-id 1-2 entries-read 2 lag 0}]"},
                 {"XGROUP DESTROY s g", "1"}});
}

}  // namespace vlog::kv::kv_streams_test
