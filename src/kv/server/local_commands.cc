#include "kv/server/local_commands.h"

#include <algorithm>

#include "kv/numbers.h"

namespace vlog::kv {
namespace {

void Ping(Session& session, const Words& words, Reply& reply) {
  bool pushed = session.client.protocol == Protocol::kResp2 && session.client.subscriptions() > 0;
  if (words.size() > 2) {
    return reply.Error("ERR wrong number of arguments for 'ping' command");
  }
  std::string_view said = words.size() == 2 ? std::string_view(words[1]) : "";
  if (pushed) {
    reply.Array(2);
    reply.Bulk("pong");
    return reply.Bulk(said);
  }
  words.size() == 2 ? reply.Bulk(said) : reply.Simple("PONG");
}

void Echo(Session&, const Words& words, Reply& reply) { reply.Bulk(words[1]); }

void Quit(Session& session, const Words&, Reply&) {
  Reply bye;
  bye.Ok();
  session.Answer(bye.Take());
  session.End();
}

void Time(Session& session, const Words&, Reply& reply) {
  int64_t now = session.shared().now();
  reply.Array(2);
  reply.Bulk(std::to_string(now / 1000));
  reply.Bulk(std::to_string(now % 1000 * 1000));
}

void Role(Session& session, const Words&, Reply& reply) {
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(static_cast<int64_t>(session.shared().data().position()));
  reply.Array(0);
}

// Each write is on a write quorum before it is answered, and one of those replicas is the master.
void Wait(Session& session, const Words& words, Reply& reply) {
  std::optional<int64_t> wanted = ParseInteger(words[1]), timeout = ParseInteger(words[2]);
  if (!wanted || !timeout) return reply.Error(kNoInteger);
  if (*timeout < 0) return reply.Error("ERR timeout is negative");
  const auto quorum = static_cast<int64_t>(session.shared().log->QuorumFrom(session.client.joined));
  reply.Integer(std::max<int64_t>(0, std::min(*wanted, quorum - 1)));
}

void Multi(Session& session, const Words&, Reply& reply) {
  if (session.client.transaction.open) return reply.Error("ERR MULTI calls can not be nested");
  session.client.transaction = {};
  session.client.transaction.open = true;
  reply.Ok();
}

void Discard(Session& session, const Words&, Reply& reply) {
  if (!session.client.transaction.open) return reply.Error("ERR DISCARD without MULTI");
  session.client.transaction = {};
  session.client.watched.clear();
  reply.Ok();
}

void Watch(Session& session, const Words& words, Reply& reply) {
  if (session.client.transaction.open) {
    return reply.Error("ERR WATCH inside MULTI is not allowed");
  }
  uint64_t position = session.shared().data().position();
  for (size_t i = 1; i < words.size(); ++i) {
    session.client.watched.push_back({session.client.database, words[i], position});
  }
  reply.Ok();
}

void Unwatch(Session& session, const Words&, Reply& reply) {
  session.client.watched.clear();
  reply.Ok();
}

void ReadOnly(Session& session, const Words&, Reply& reply) {
  session.client.stale = true;
  reply.Ok();
}

void ReadWrite(Session& session, const Words&, Reply& reply) {
  session.client.stale = false;
  reply.Ok();
}

// INFO tells the outcome.
Task<void> SaveInBackground(std::shared_ptr<Shared> shared) {
  (void)co_await Shared::Save(std::move(shared));
}

void BgSave(Session& session, const Words&, Reply& reply) {
  session.shared().tasks.Spawn(SaveInBackground(session.shared().shared_from_this()));
  reply.Simple("Background saving started");
}

void Save(Session& session, const Words&, Reply&) { session.Save(); }

// A snapshot is what shortens the log.
void BgRewriteAof(Session& session, const Words&, Reply& reply) {
  session.shared().tasks.Spawn(SaveInBackground(session.shared().shared_from_this()));
  reply.Simple("Background append only file rewriting started");
}

void LastSave(Session& session, const Words&, Reply& reply) {
  smr::Replica* replica = session.shared().log->replica();
  reply.Integer(replica == nullptr ? 0 : replica->status().image_time.unix_millis / 1000);
}

// There are none; libraries and test programs ask for an empty list.
void Function(Session&, const Words& words, Reply& reply) {
  if (EqualsIgnoreCase(words[1], "flush")) return reply.Ok();
  if (EqualsIgnoreCase(words[1], "list")) return reply.Array(0);
  UnknownSubcommand(words, reply);
}

void SlowLog(Session&, const Words& words, Reply& reply) {
  if (EqualsIgnoreCase(words[1], "get")) return reply.Array(0);
  if (EqualsIgnoreCase(words[1], "len")) return reply.Integer(0);
  if (EqualsIgnoreCase(words[1], "reset")) return reply.Ok();
  UnknownSubcommand(words, reply);
}

void Latency(Session&, const Words& words, Reply& reply) {
  if (EqualsIgnoreCase(words[1], "reset")) return reply.Integer(0);
  if (EqualsIgnoreCase(words[1], "latest")) return reply.Array(0);
  if (EqualsIgnoreCase(words[1], "history")) return reply.Array(0);
  UnknownSubcommand(words, reply);
}

void Debug(Session&, const Words& words, Reply& reply) {
  if (EqualsIgnoreCase(words[1], "log")) return reply.Ok();
  reply.Error("ERR DEBUG " + words[1] + " is not supported: vlog-kv keeps its data in a log");
}

// What it counts for `maxmemory`: what the allocator adds differs between servers.
void TellMemoryOf(Session& session, const std::string& key, Reply& reply) {
  const Database::Entry* entry =
      std::as_const(session.shared().data()).Find(session.client.database, key);
  if (entry == nullptr) return reply.Null();
  reply.Integer(static_cast<int64_t>(entry->memory));
}

void Memory(Session& session, const Words& words, Reply& reply) {
  if (EqualsIgnoreCase(words[1], "purge")) return reply.Ok();
  if (EqualsIgnoreCase(words[1], "usage") && words.size() > 2) {
    return TellMemoryOf(session, words[2], reply);
  }
  UnknownSubcommand(words, reply);
}

void LolWut(Session&, const Words&, Reply& reply) { reply.Verbatim("vlog-kv\n"); }

void NotHere(Session&, const Words& words, Reply& reply) {
  reply.Error("ERR " + Lower(words[0]) +
              " is not supported: the log replicates, and every server takes writes");
}

struct Named {
  std::string_view name;
  LocalCommand run;
};

constexpr Named kLocal[] = {{"auth", Auth},
                            {"bgrewriteaof", BgRewriteAof},
                            {"bgsave", BgSave},
                            {"client", TellOfClients},
                            {"command", TellOfCommands},
                            {"config", Configure},
                            {"debug", Debug},
                            {"discard", Discard},
                            {"echo", Echo},
                            {"failover", NotHere},
                            {"function", Function},
                            {"hello", Hello},
                            {"info", Info},
                            {"lastsave", LastSave},
                            {"latency", Latency},
                            {"lolwut", LolWut},
                            {"memory", Memory},
                            {"migrate", NotHere},
                            {"module", NotHere},
                            {"multi", Multi},
                            {"ping", Ping},
                            {"psubscribe", PSubscribe},
                            {"psync", NotHere},
                            {"pubsub", PubSub},
                            {"punsubscribe", PUnsubscribe},
                            {"quit", Quit},
                            {"readonly", ReadOnly},
                            {"readwrite", ReadWrite},
                            {"replicaof", NotHere},
                            {"reset", Reset},
                            {"role", Role},
                            {"save", Save},
                            {"select", Select},
                            {"sentinel", Sentinel},
                            {"shutdown", NotHere},
                            {"slaveof", NotHere},
                            {"slowlog", SlowLog},
                            {"subscribe", Subscribe},
                            {"sync", NotHere},
                            {"time", Time},
                            {"unsubscribe", Unsubscribe},
                            {"unwatch", Unwatch},
                            {"wait", Wait},
                            {"watch", Watch}};

}  // namespace

LocalCommand FindLocal(std::string_view name) {
  auto found = std::find_if(std::begin(kLocal), std::end(kLocal),
                            [&](const Named& each) { return each.name == name; });
  return found == std::end(kLocal) ? nullptr : found->run;
}

void UnknownSubcommand(const Words& words, Reply& reply) {
  std::string upper = words[0];
  for (char& c : upper) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
  reply.Error("ERR unknown subcommand '" + words[1] + "'. Try " + upper + " HELP.");
}

}  // namespace vlog::kv
