#include <catch2/catch.hpp>

#include "kv/sorted_set.h"
#include "unit/kv_world.h"

namespace vlog::kv::kv_sorted_test {

TEST_CASE("Kv sorted sets: ZADD and its conditions") {
  World world;
  Expect(world,
         {{"ZADD z 1 a 2 b", "2"},
          {"ZADD z 3 a 3 c", "1"},
          {"ZADD z CH 4 a 3 c", "1"},
          {"ZADD z NX 9 a 5 d", "1"},
          {"ZADD z XX 6 d 7 e", "0"},
          {"ZADD z GT CH 1 d 9 b", "1"},
          {"ZADD z LT CH 1 d 10 b", "1"},
          {"ZADD z INCR 2 d", "3"},
          {"ZADD z NX INCR 2 d", "nil"},
          {"ZSCORE z a", "4"},
          {"ZADD z NX XX 1 a", "ERR XX and NX options at the same time are not compatible"},
          {"ZADD z GT LT 1 a", "ERR GT, LT, and/or NX options at the same time are not compatible"},
          {"ZADD z INCR 1 a 2 b", "ERR INCR option supports a single increment-element pair"},
          {"ZADD z 1 a 2", "ERR syntax error"},
          {"ZADD z x a", "ERR value is not a valid float"},
          {"ZADD z inf i", "1"},
          {"ZINCRBY z -inf i", "ERR resulting score is not a number (NaN)"},
          {"ZADD none XX 1 a", "0"},
          {"EXISTS none", "0"}});
}

TEST_CASE("Kv sorted sets: ranks, scores, removal") {
  World world;
  Expect(world, {{"ZADD z 1 a 2 b 3 c 2.5 d", "4"},
                 {"ZRANK z d", "2"},
                 {"ZREVRANK z d", "1"},
                 {"ZRANK z x", "nil"},
                 {"ZMSCORE z a x d", "[1 nil 2.5]"},
                 {"ZCARD z", "4"},
                 {"ZINCRBY z 5 a", "6"},
                 {"ZRANGE z 0 -1", "[b d c a]"},
                 {"ZREM z a x", "1"},
                 {"ZPOPMIN z", "[b 2]"},
                 {"ZPOPMAX z 5", "[[c 3] [d 2.5]]"},
                 {"ZPOPMIN z", "[]"},
                 {"EXISTS z", "0"},
                 {"ZRANDMEMBER z", "nil"},
                 {"ZADD z 1 a", "1"},
                 {"ZRANDMEMBER z 5 WITHSCORES", "[[a 1]]"}});
}

TEST_CASE("Kv sorted sets: ranges by rank, score and name") {
  World world;
  Expect(world,
         {{"ZADD z 1 a 2 b 3 c 4 d", "4"},
          {"ZRANGE z 1 2 WITHSCORES", "[[b 2] [c 3]]"},
          {"ZREVRANGE z 0 1", "[d c]"},
          {"ZRANGE z 0 1 REV", "[d c]"},
          {"ZRANGEBYSCORE z (1 3", "[b c]"},
          {"ZRANGEBYSCORE z -inf +inf LIMIT 1 2", "[b c]"},
          {"ZREVRANGEBYSCORE z 3 1", "[c b a]"},
          {"ZREVRANGEBYSCORE z +inf 1 LIMIT 1 2", "[c b]"},
          {"ZRANGE z 3 1 BYSCORE REV", "[c b a]"},
          {"ZRANGE z 0 1 LIMIT 0 1",
           "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"},
          {"ZCOUNT z 2 (4", "2"},
          {"ZCOUNT z x 4", "ERR min or max is not a float"},
          {"ZADD n 0 a 0 b 0 c 0 d", "4"},
          {"ZRANGEBYLEX n [b (d", "[b c]"},
          {"ZRANGEBYLEX n - + LIMIT 1 1", "[b]"},
          {"ZREVRANGEBYLEX n (d -", "[c b a]"},
          {"ZLEXCOUNT n - [b", "2"},
          {"ZRANGEBYLEX n b d", "ERR min or max not valid string range item"},
          {"ZRANGESTORE s z 2 3 BYSCORE", "2"},
          {"ZRANGE s 0 -1", "[b c]"},
          {"ZREMRANGEBYSCORE z 1 1", "1"},
          {"ZREMRANGEBYRANK z 0 0", "1"},
          {"ZREMRANGEBYLEX n - [c", "3"},
          {"ZRANGE z 0 -1", "[c d]"}});
}

TEST_CASE("Kv sorted sets: unions, intersections, differences") {
  World world;
  Expect(world, {{"ZADD a 1 x 2 y", "2"},
                 {"ZADD b 10 y 20 z", "2"},
                 {"SADD s x z", "2"},
                 {"ZUNION 2 a b WITHSCORES", "[[x 1] [y 12] [z 20]]"},
                 {"ZUNION 2 a b WEIGHTS 2 1 AGGREGATE MAX WITHSCORES", "[[x 2] [y 10] [z 20]]"},
                 {"ZUNIONSTORE c 2 a s", "3"},
                 {"ZRANGE c 0 -1 WITHSCORES", "[[z 1] [x 2] [y 2]]"},
                 {"ZINTER 2 a b WITHSCORES", "[[y 12]]"},
                 {"ZINTERSTORE c 2 a b AGGREGATE MIN", "1"},
                 {"ZSCORE c y", "2"},
                 {"ZINTERCARD 2 a b", "1"},
                 {"ZDIFF 2 a b", "[x]"},
                 {"ZDIFFSTORE c 2 a a", "0"},
                 {"EXISTS c", "0"},
                 {"ZUNION 0 a", "ERR at least 1 input key is needed for 'zunion' command"},
                 {"ZUNION 3 a b", "ERR syntax error"},
                 {"ZUNION 1 a WEIGHTS x", "ERR weight value is not a float"}});
}

TEST_CASE("Kv sorted sets: pops from the first of several keys that has something") {
  World world;
  Expect(world, {{"ZADD b 1 x 2 y 3 z", "3"},
                 {"ZMPOP 2 a b MIN COUNT 2", "[b [[x 1] [y 2]]]"},
                 {"BZPOPMAX a b 0", "[b z 3]"},
                 {"BZPOPMIN a b 0", "none"},
                 {"ZMPOP 1 a MAX", "none"}});
}

TEST_CASE("Kv sorted sets: many members keep their order") {
  SortedSet set;
  Random random(3);
  std::vector<std::pair<double, std::string>> model;
  for (int i = 0; i < 5000; ++i) {
    std::string name = std::to_string(random.Below(2000));
    auto same = [&](const auto& item) { return item.second == name; };
    auto known = std::find_if(model.begin(), model.end(), same);
    bool erase = random.Below(3) == 0;
    auto score = static_cast<double>(random.Below(100));
    CHECK((erase ? set.Erase(name) : !set.Set(name, score)) == (known != model.end()));
    if (known != model.end()) model.erase(known);
    if (!erase) model.emplace_back(score, name);
  }
  std::sort(model.begin(), model.end());
  REQUIRE(set.size() == model.size());
  size_t rank = 0;
  set.Visit(0, set.size(), false, [&](const SortedSet::Element& element) {
    CHECK(element.name == model[rank].second);
    CHECK(element.score == model[rank].first);
    CHECK(set.Rank(element.name) == rank);
    ++rank;
  });
  CHECK(rank == model.size());
}

}  // namespace vlog::kv::kv_sorted_test
