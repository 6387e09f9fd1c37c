#include "kv/glob.h"
#include "kv/numbers.h"
#include "kv/server/local_commands.h"

namespace vlog::kv {
namespace {

void ShowSettings(const Settings& settings, const Words& words, Reply& reply) {
  std::vector<std::string_view> found;
  for (const auto& [name, value] : settings.all()) {
    for (size_t i = 2; i < words.size(); ++i) {
      if (!GlobMatches(words[i], name, true)) continue;
      found.push_back(name);
      found.push_back(value);
      break;
    }
  }
  reply.Map(found.size() / 2);
  for (std::string_view text : found) reply.Bulk(text);
}

// "100", "5k", "200mb": with a b the units are powers of 1,024, as in Redis.
std::optional<uint64_t> ParseMemory(std::string_view text) {
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {
      {"", 1},          {"b", 1},        {"k", 1000},          {"kb", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30}};
  size_t digits = std::min(text.size(), text.find_first_not_of("0123456789"));
  std::optional<int64_t> number = ParseInteger(text.substr(0, digits));
  for (const auto& [name, factor] : kUnits) {
    bool valid =
        number && *number <= INT64_MAX / factor && EqualsIgnoreCase(text.substr(digits), name);
    if (valid) return *number * factor;
  }
  return std::nullopt;
}

// "": the limit can be set, or is that already.
std::string MaxMemoryRefusal(Session& session, std::optional<uint64_t> bytes) {
  const std::string failed = "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - ";
  Database& data = session.shared().data();
  if (!bytes) return failed + "argument must be a memory value";
  if (session.shared().log->replica() == nullptr)
    return failed + "the server is still loading the dataset";
  if (*bytes == data.max_memory()) return "";
  if (!session.may_answer_later()) return failed + "it cannot change inside a transaction";
  if (data.rules() < kRulesWithBudgets)
    return failed +
           "this database has not enabled the feature yet; start one server with --upgrade first";
  return "";
}

// All or nothing. `maxmemory` goes through the log, because it holds for every server.
void ChangeSettings(Session& session, const Words& words, Reply& reply) {
  Settings changed = session.shared().settings;
  std::optional<uint64_t> max_memory;
  for (size_t i = 2; i + 1 < words.size(); i += 2) {
    bool is_limit = EqualsIgnoreCase(words[i], "maxmemory");
    if (is_limit) max_memory = ParseMemory(words[i + 1]);
    std::string error =
        is_limit ? MaxMemoryRefusal(session, max_memory) : changed.Set(words[i], words[i + 1]);
    if (!error.empty()) return reply.Error(error);
  }
  session.shared().settings = std::move(changed);
  bool logs = max_memory && session.may_answer_later() &&
              session.shared().data().rules() >= kRulesWithBudgets;
  logs ? session.SetMaxMemory(*max_memory) : reply.Ok();
}

}  // namespace

void Configure(Session& session, const Words& words, Reply& reply) {
  Shared& shared = session.shared();
  if (EqualsIgnoreCase(words[1], "get") && words.size() > 2) {
    shared.settings.Fix("maxmemory", std::to_string(shared.data().max_memory()));
    ShowSettings(shared.settings, words, reply);
  } else if (EqualsIgnoreCase(words[1], "set") && words.size() > 3 && words.size() % 2 == 0) {
    ChangeSettings(session, words, reply);
  } else if (EqualsIgnoreCase(words[1], "resetstat")) {
    shared.counts = {};
    reply.Ok();
  } else if (EqualsIgnoreCase(words[1], "get") || EqualsIgnoreCase(words[1], "set")) {
    reply.Error("ERR wrong number of arguments for 'config|" + Lower(words[1]) + "' command");
  } else if (EqualsIgnoreCase(words[1], "rewrite")) {
    reply.Error("ERR The server is running without a config file");
  } else {
    UnknownSubcommand(words, reply);
  }
}

}  // namespace vlog::kv
