// What clients send and read, and the parts that commands are made of.
#include <catch2/catch.hpp>

#include "kv/command_table.h"
#include "kv/glob.h"
#include "kv/numbers.h"
#include "kv/reply.h"
#include "kv/request.h"
#include "kv/server/key_events.h"

namespace vlog::kv::kv_protocol_test {
namespace {

using Found = RequestParser::Found;

std::string Rendered(const Reply& reply, Protocol protocol) {
  std::string out;
  Render(reply.text(), protocol, &out);
  return out;
}

Found Feed(RequestParser& parser, std::string_view input,
           const RequestLimits& limits = RequestLimits()) {
  return parser.Next(&input, limits);
}

}  // namespace

TEST_CASE("Kv requests: arrays and typed lines, in pieces of any size") {
  std::string all =
      "*2\r\n$3\r\nGET\r\n$3\r\na\r\n\r\n\r\nSET a \"b \\x41\\n\"\r\n*1\r\n$4\r\nPING\r\n";
  for (size_t piece = 1; piece <= all.size(); ++piece) {
    RequestParser parser;
    std::string held;
    std::vector<Words> found;
    for (size_t at = 0; at < all.size(); at += piece) {
      held += all.substr(at, piece);
      std::string_view input = held;
      while (parser.Next(&input, {}) == Found::kRequest) found.push_back(parser.words());
      held = std::string(input);
    }
    CHECK(held.empty());
    CHECK(found == std::vector<Words>{{"GET", "a\r\n"}, {"SET", "a", "b A\n"}, {"PING"}});
  }
}

TEST_CASE("Kv events: only a key that is gone is reported as deleted") {
  auto events = [](const Args& args, bool gone) {
    std::string names;
    for (const KeyEvent& event : KeyEvents(args, {{0, "k", gone}})) names += event.name;
    return names;
  };
  for (const Command& command : AllCommands()) {
    CAPTURE(command.name);
    CHECK(events({command.name, "k"}, false) != "del");
  }
  CHECK(events({"xadd", "k", "*", "a", "1"}, false).empty());
  CHECK(events({"unlink", "k"}, true) == "del");
  CHECK(events({"bitfield", "k", "set", "u1", "0", "1"}, false) == "setbit");
  CHECK(events({"bitop", "not", "k", "a"}, false) == "set");
  CHECK(events({"sort", "a", "store", "k"}, false) == "sortstore");
  CHECK(events({"getex", "k", "PERSIST"}, false) == "persist");
}

TEST_CASE("Kv requests: limits do not depend on how the bytes arrive") {
  constexpr RequestLimits kLimits = {10, 100, 12, 8};
  RequestParser whole;
  RequestParser pieces;
  CHECK(Feed(whole, "*1\r\n$6\r\nabcdef\r\n", kLimits) == Found::kTooLarge);
  CHECK(Feed(pieces, "*1\r\n$6\r\nabc", kLimits) == Found::kNothing);
  CHECK(Feed(pieces, "def\r\n", kLimits) == Found::kTooLarge);
  CHECK(whole.words() == pieces.words());
  CHECK(Feed(whole, "GET a-long-key\r\n", kLimits) == Found::kError);
}

TEST_CASE("Kv requests: what is broken ends the connection with a reason") {
  struct Case {
    std::string_view input, error;
  };
  for (const Case& each :
       std::initializer_list<Case>{{"*x\r\n", "invalid multibulk length"},
                                   {"*3000000000\r\n", "invalid multibulk length"},
                                   {"*1\r\nfoo\r\n", "expected '$', got 'f'"},
                                   {"*1\r\n$-1\r\n", "invalid bulk length"},
                                   {"*1\r\n$x\r\n", "invalid bulk length"},
                                   {"*1\r\n$2000000000\r\n", "invalid bulk length"},
                                   {"SET a \"b\r\n", "unbalanced quotes in request"}}) {
    RequestParser parser;
    INFO(each.input);
    CHECK(Feed(parser, each.input) == Found::kError);
    CHECK(parser.error() == "ERR Protocol error: " + std::string(each.error));
  }
  RequestParser parser;
  CHECK(Feed(parser, "*11\r\n", kStrangerLimits) == Found::kError);
  CHECK(parser.error() == "ERR Protocol error: unauthenticated multibulk length");
}

TEST_CASE("Kv requests: one that is too large is read to its end, and the next one counts") {
  RequestLimits limits;
  limits.bytes = 100;
  std::string input =
      "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$200\r\n" + std::string(200, 'x') + "\r\n*1\r\n$4\r\nPING\r\n";
  std::string_view rest = input;
  RequestParser parser;
  CHECK(parser.Next(&rest, limits) == Found::kTooLarge);
  CHECK(parser.words() == Words{"SET"});
  CHECK(parser.Next(&rest, limits) == Found::kRequest);
  CHECK(parser.words() == Words{"PING"});
}

TEST_CASE("Kv replies: RESP2 and RESP3 say the same in their own words") {
  Reply reply;
  reply.Map(1);
  reply.Bulk("a");
  reply.Double(1.5);
  reply.Pairs(1);
  reply.Pair();
  reply.Null();
  reply.Bool(true);
  reply.NullArray();
  reply.Verbatim("hi");
  CHECK(FirstElement(reply.text()) == std::string("%1\r\n$1\r\na\r\n,1.5\r\n").size());
  CHECK(Rendered(reply, Protocol::kResp2) ==
        "*2\r\n$1\r\na\r\n$3\r\n1.5\r\n*2\r\n$-1\r\n:1\r\n*-1\r\n$2\r\nhi\r\n");
  CHECK(Rendered(reply, Protocol::kResp3) ==
        "%1\r\n$1\r\na\r\n,1.5\r\n*1\r\n*2\r\n_\r\n#t\r\n_\r\n=6\r\ntxt:hi\r\n");
}

TEST_CASE("Kv patterns") {
  CHECK(GlobMatches("*", ""));
  CHECK(GlobMatches("h?llo", "hello"));
  CHECK(GlobMatches("h[ae]llo", "hallo"));
  CHECK_FALSE(GlobMatches("h[^e]llo", "hello"));
  CHECK(GlobMatches("h[a-f]llo", "hello"));
  CHECK(GlobMatches("a*b*c", "axxbxbxc"));
  CHECK_FALSE(GlobMatches("a*b*c", "axxbxbx"));
  CHECK(GlobMatches("\\*a", "*a"));
  CHECK_FALSE(GlobMatches("\\*a", "ba"));
  CHECK(GlobMatches("HeL*", "hello", true));
  // Takes no time that grows like a power.
  CHECK_FALSE(GlobMatches(std::string(40, '*') + "a*a*a*a*a*a*b", std::string(2000, 'a')));
}

TEST_CASE("Kv numbers: read strictly and written shortly") {
  CHECK(ParseInteger("-12") == -12);
  for (const char* bad : {"", "-", "+1", "01", "-0", " 1", "1 ", "9223372036854775808"}) {
    CHECK_FALSE(ParseInteger(bad));
  }
  CHECK(ParseDouble("+1e3") == 1000);
  CHECK_FALSE(ParseDouble("nan"));
  CHECK_FALSE(ParseDouble("1x"));
  CHECK(FormatDouble(3) == "3");
  CHECK(FormatDouble(0.1) == "0.1");
  CHECK(FormatDouble(-1.5e-7) == "-1.5e-07");
  CHECK(FormatDouble(1e300) == "1e+300");
  CHECK(FormatLongDouble(10.6L) == "10.6");
}

TEST_CASE("Kv commands: sorted, and their keys are found") {
  auto all = AllCommands();
  for (size_t i = 1; i < all.size(); ++i) CHECK(all[i - 1].name < all[i].name);
  auto keys = [](const Args& args) { return KeyPlaces(*FindCommand(args[0]), args); };
  using Places = std::vector<size_t>;
  CHECK(keys({"MSET", "a", "1", "b", "2"}) == Places{1, 3});
  CHECK(keys({"BLPOP", "a", "b", "0"}) == Places{1, 2});
  CHECK(keys({"ZUNIONSTORE", "d", "2", "a", "b"}) == Places{1, 3, 4});
  CHECK(keys({"LMPOP", "2", "a", "b", "LEFT"}) == Places{2, 3});
  CHECK(keys({"BLMPOP", "0", "1", "a", "LEFT"}) == Places{3});
  CHECK(keys({"PING"}) == Places{});
  CHECK_FALSE(keys({"LMPOP", "9", "a", "b", "LEFT"}));
}

}  // namespace vlog::kv::kv_protocol_test
