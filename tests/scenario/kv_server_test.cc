// Two servers on one log, and their clients.
#include <catch2/catch.hpp>

#include "kv/run.h"
#include "scenario/kv_world.h"

namespace vlog::testing::kv_server_test {

using std::chrono::seconds;

TEST_CASE("Kv servers: what one has answered, the other one knows") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  for (int i = 0; i < 20; ++i) {
    std::string value = std::to_string(i);
    CHECK(world.Ask("ann", "a", "SET k " + value) == "+OK");
    CHECK(world.Ask("bob", "b", "GET k") == "$" + value);
    if (i % 5 == 0) world.w.Swap("c");
  }
}

TEST_CASE("Kv servers: the commands of a pipeline take effect in their order") {
  KvWorld world;
  world.Start("a");
  world.Send("ann", "a",
             "SET k 1\r\nGET k\r\nDEL k\r\nGET k\r\nPING\r\nINCR n\r\nINCR n\r\nNONE\r\nGET n\r\n");
  for (const char* answer : {"+OK", "$1", ":1", "$-1", "+PONG", ":1", ":2"}) {
    CHECK(world.Hear("ann") == answer);
  }
  CHECK(world.Hear("ann").starts_with("-ERR unknown command 'NONE'"));
  CHECK(world.Hear("ann") == "$2");
}

TEST_CASE("Kv servers: a transaction does all or nothing, whoever changed what it watches") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  CHECK(world.Ask("ann", "a", "SET k 1") == "+OK");
  for (bool changed : {true, false}) {
    CHECK(world.Ask("ann", "a", "WATCH k") == "+OK");
    if (changed) CHECK(world.Ask("bob", "b", "SET k 5") == "+OK");
    CHECK(world.Ask("ann", "a", "MULTI") == "+OK");
    CHECK(world.Ask("ann", "a", "INCR k") == "+QUEUED");
    CHECK(world.Ask("ann", "a", "PING") == "+QUEUED");
    CHECK(world.Ask("ann", "a", "LPOP k") == "+QUEUED");
    std::string answer = world.Ask("ann", "a", "EXEC");
    CHECK((changed ? answer == "*-1" : answer.starts_with("*3 :6 +PONG -WRONGTYPE")));
  }
  // In one pipeline, too.
  world.Send("ann", "a", "SET k 1\r\nWATCH k\r\nMULTI\r\nGET k\r\nEXEC\r\n");
  for (const char* answer : {"+OK", "+OK", "+OK", "+QUEUED", "*1 $1"}) {
    CHECK(world.Hear("ann") == answer);
  }
}

TEST_CASE("Kv servers: who waits for an element gets it, first come first served") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  world.Send("ann", "b", "BLPOP k 0\r\nPING\r\n");
  CHECK(world.Hear("ann").empty());
  world.Send("bob", "b", "BLPOP other k 0\r\n");
  CHECK(world.Hear("bob").empty());
  CHECK(world.Ask("cat", "a", "RPUSH k x y z") == ":3");
  CHECK(world.Hear("ann") == "*2 $k $x");
  CHECK(world.Hear("ann") == "+PONG");
  CHECK(world.Hear("bob") == "*2 $k $y");
  CHECK(world.Ask("cat", "a", "LRANGE k 0 -1") == "*1 $z");
  CHECK(world.Ask("bob", "b", "BLMOVE k other LEFT LEFT 0") == "$z");
  CHECK(world.Ask("bob", "b", "BLPOP k 0.5") == "*-1");
  CHECK(world.Ask("bob", "b", "BRPOP k -1") == "-ERR timeout is negative");
}

TEST_CASE("Kv servers: an element that nobody takes any more goes back") {
  KvWorld world;
  world.Start("a");
  world.Send("ann", "a", "BLPOP k 0\r\n");
  CHECK(world.Hear("ann").empty());
  CHECK(world.Ask("bob", "a", "CLIENT UNBLOCK 1 ERROR") == ":1");
  CHECK(world.Hear("ann") == "-UNBLOCKED client unblocked via CLIENT UNBLOCK");
  world.Send("ann", "a", "BLPOP k 0\r\n");
  CHECK(world.Hear("ann").empty());
  world.Leave("ann");
  CHECK(world.Ask("bob", "a", "RPUSH k x") == ":1");
  CHECK(world.Ask("bob", "a", "LLEN k") == ":1");
}

TEST_CASE("Kv servers: an element on its way to a client that is killed is not lost") {
  int heard = 0;
  constexpr int kMoments = 100;
  for (int moment = 0; moment < kMoments; ++moment) {
    CAPTURE(moment);
    KvWorld world;
    world.Start("a");
    world.Start("b");
    world.Send("ann", "a", "BLPOP k 0\r\n");
    CHECK(world.Hear("ann").empty());
    CHECK(world.Ask("bob", "a", "CLIENT ID") == ":2");
    world.Send("cat", "b", "RPUSH k x\r\n");
    world.w.Pass(std::chrono::microseconds(200 * moment));
    CHECK(world.Ask("bob", "a", "CLIENT KILL ID 1") == ":1");
    std::string got = world.Hear("ann");
    CHECK((got == "*2 $k $x" || got == "closed"));
    heard += got != "closed";
    world.w.Pass(seconds(1));
    CHECK(world.Ask("bob", "a", "LLEN k") == (got == "closed" ? ":1" : ":0"));
  }
  CHECK(heard > 0);
  CHECK(heard < kMoments);
}

TEST_CASE("Kv servers: a message reaches the subscribers of all") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  CHECK(world.Ask("ann", "a", "SUBSCRIBE news") == "*3 $subscribe $news :1");
  CHECK(world.Ask("bob", "b", "PSUBSCRIBE n*") == "*3 $psubscribe $n* :1");
  CHECK(world.Ask("cat", "a", "PUBLISH news hello") == ":1");
  CHECK(world.Hear("ann") == "*3 $message $news $hello");
  CHECK(world.Hear("bob") == "*4 $pmessage $n* $news $hello");
  CHECK(world.Ask("ann", "a", "GET k").starts_with("-ERR Can't execute 'get'"));
}

TEST_CASE("Kv servers: who waits for a stream reads what others add") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  world.Send("ann", "a", "XREAD BLOCK 0 STREAMS s $\r\n");
  CHECK(world.Hear("ann").empty());
  CHECK(world.Ask("bob", "b", "XADD s 5-1 f v") == "$5-1");
  CHECK(world.Hear("ann") == "*1 *2 $s *1 *2 $5-1 *2 $f $v");
  CHECK(world.Ask("bob", "b", "XGROUP CREATE s g $") == "+OK");
  world.Send("ann", "a", "XREADGROUP GROUP g ann BLOCK 0 STREAMS s >\r\n");
  CHECK(world.Hear("ann").empty());
  world.Send("cat", "a", "XREADGROUP GROUP g cat BLOCK 0 STREAMS s >\r\n");
  CHECK(world.Hear("ann").empty());
  CHECK(world.Ask("bob", "b", "XADD s 6-1 f v") == "$6-1");
  CHECK(world.Hear("ann") == "*1 *2 $s *1 *2 $6-1 *2 $f $v");
  CHECK(world.Hear("cat").empty());
}

TEST_CASE("Kv servers: maxmemory and the subscribers of a script are the same on all") {
  KvWorld world;
  world.Start("a");
  world.Start("b");
  world.Ask("cat", "a", "SUBSCRIBE jobs");
  std::string script =
      "EVAL \"return redis.call('incrby', 'n', redis.call('publish', 'jobs', 1))\" 0";
  CHECK(world.Ask("ann", "a", script) == ":1");
  CHECK(world.Ask("bob", "b", script) == ":1");
  for (int limit = 1; limit < 10; ++limit) {
    CHECK(world.Ask("ann", "a", "CONFIG SET maxmemory " + std::to_string(limit)) == "+OK");
    CHECK(world.Ask("bob", "b", "CONFIG GET maxmemory") ==
          "*2 $maxmemory $" + std::to_string(limit));
  }
  CHECK(world.Ask("bob", "b", "SET k v").starts_with("-OOM"));
}

TEST_CASE("Kv servers: times end without anybody's help") {
  KvWorld world;
  world.Start("a");
  CHECK(world.Ask("ann", "a", "SET k 1 PX 500") == "+OK");
  CHECK(world.Ask("ann", "a", "DBSIZE") == ":1");
  world.w.Pass(seconds(1));
  CHECK(world.Ask("ann", "a", "DBSIZE") == ":0");
  CHECK(world.Ask("ann", "a", "GET k") == "$-1");
}

TEST_CASE("Kv servers: a new one begins where the others are, whoever has died") {
  KvWorld world;
  world.Start("a");
  CHECK(world.Ask("ann", "a", "RPUSH k 1 2 3") == ":3");
  world.w.fabric.SetCrashNews(env::CrashNews::kReset);
  world.Kill("a");
  CHECK(world.Hear("ann") == "closed");
  world.Start("b");
  CHECK(world.Ask("bob", "b", "LRANGE k 0 -1") == "*3 $1 $2 $3");
}

TEST_CASE("Kv servers: strangers say who they are first") {
  KvWorld world;
  kv::ServerOptions options = KvWorld::Options();
  options.password = "secret";
  world.Start("a", options);
  CHECK(world.Ask("ann", "a", "GET k") == "-NOAUTH Authentication required.");
  CHECK(world.Ask("ann", "a", "AUTH wrong").starts_with("-WRONGPASS"));
  CHECK(world.Ask("ann", "a", "AUTH secret") == "+OK");
  CHECK(world.Ask("ann", "a", "GET k") == "$-1");
  world.Send("bob", "a", "*100\r\n");
  CHECK(world.Hear("bob") == "-ERR Protocol error: unauthenticated multibulk length");
  CHECK(world.Hear("bob") == "closed");
}

TEST_CASE("Kv servers: what follows AUTH in one pipeline is no stranger's") {
  KvWorld world;
  kv::ServerOptions options = KvWorld::Options();
  options.password = "secret";
  world.Start("a", options);
  std::string large = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$20000\r\n" + std::string(20000, 'v');
  CHECK(world.Ask("ann", "a", "AUTH secret\r\n" + large) == "+OK");
  CHECK(world.Hear("ann") == "+OK");
}

TEST_CASE("Kv servers: a transaction over 64 MiB is refused while it grows") {
  KvWorld world;
  world.Start("a");
  CHECK(world.Ask("ann", "a", "MULTI") == "+OK");
  std::string last;
  for (int i = 0; i < 1200; ++i) last = world.Ask("ann", "a", "SET k " + std::string(60'000, 'v'));
  CHECK(last.starts_with("-ERR the transaction exceeds the limit of"));
  CHECK(world.Ask("ann", "a", "EXEC").starts_with("-EXECABORT"));
  CHECK(world.Ask("ann", "a", "GET k") == "$-1");
}

TEST_CASE(
    "Kv servers: without the log only READONLY is answered, and refused writes are not done") {
  KvWorld world;
  world.Start("a");
  CHECK(world.Ask("ann", "a", "SET k 1") == "+OK");
  CHECK(world.Ask("ann", "a", "GET k") == "$1");
  world.w.PauseNodes(seconds(8));
  world.Send("bob", "a", "INCR k\r\n");
  world.Send("ann", "a", "READONLY\r\nGET k\r\nREADWRITE\r\nGET k\r\n");
  for (const char* answer : {"+OK", "$1", "+OK"}) CHECK(world.Hear("ann") == answer);
  CHECK(world.Hear("bob").empty());
  CHECK(world.Hear("ann").starts_with("-TRYAGAIN"));
  CHECK(world.Ask("ann", "a", "SET k 7").starts_with("-TRYAGAIN"));
  world.w.Pass(seconds(10));
  CHECK(world.Hear("bob") == ":2");
  CHECK(world.Ask("ann", "a", "GET k") == "$2");
}

TEST_CASE("Kv servers: one that has not read its data says so") {
  KvWorld world;
  auto server = world.w.Run("a", kv::Server::Listen(world.w.Env("a"), KvWorld::Options()));
  REQUIRE(server.ok());
  CHECK(world.Ask("ann", "a", "GET k").starts_with("-LOADING"));
  CHECK(world.Ask("ann", "a", "SET k 1").starts_with("-LOADING"));
}

TEST_CASE("Kv servers: an old log keeps its rules until it is upgraded, its records for ever") {
  KvWorld world;
  world.w.Append("old",
                 smr::EncodeRecord(smr::RecordKind::kCommand, WallTime{1}, kv::SeedRecord(7)));
  world.Start("a");
  std::string script = "EVAL \"return redis.call('incrby', 'n', #cmsgpack.pack(1))\" 0";
  CHECK(world.Ask("ann", "a", script).starts_with("-ERR"));
  kv::ServerOptions options = KvWorld::Options();
  options.upgrade = true;
  world.Start("b", options);
  CHECK(world.Ask("ann", "a", script) == ":1");
  CHECK(world.Ask("bob", "b", script) == ":2");
}

}  // namespace vlog::testing::kv_server_test
