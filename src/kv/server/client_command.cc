// CLIENT: names, the list, and the end of connections.
#include "kv/numbers.h"
#include "kv/server/local_commands.h"

namespace vlog::kv {
namespace {

int64_t Seconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

std::string Line(Session& session, Instant now) {
  const Client& client = session.client;
  std::string flags;
  if (client.subscriptions() > 0) flags += 'P';
  if (client.transaction.open) flags += 'x';
  if (session.blocked()) flags += 'b';
  if (flags.empty()) flags = "N";
  int64_t multi =
      client.transaction.open ? static_cast<int64_t>(client.transaction.queued.size()) : -1;
  return absl::StrCat("id=", client.id, " addr=", client.remote, " laddr=", client.local,
                      " fd=8 name=", client.name, " age=", Seconds(now - client.since),
                      " idle=", Seconds(now - client.active), " flags=", flags,
                      " db=", client.database, " sub=", client.channels.size(),
                      " psub=", client.patterns.size(), " ssub=0 multi=", multi,
                      " qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0",
                      " tot-mem=0 events=r cmd=", client.last_command,
                      " user=default redir=-1 resp=", static_cast<int>(client.protocol),
                      " lib-name=", client.library, " lib-ver=", client.library_version, "\n");
}

// Which clients LIST and KILL mean.
struct Filter {
  std::optional<uint64_t> id;
  std::string remote, local, type;
  bool not_me = true;  // of KILL with filters

  bool Takes(const Client& client) const {
    if (id && *id != client.id) return false;
    if (!remote.empty() && remote != client.remote) return false;
    if (!local.empty() && local != client.local) return false;
    if (type == "pubsub") return client.subscriptions() > 0;
    if (type == "normal") return client.subscriptions() == 0;
    return type.empty();
  }
};

bool ReadType(const std::string& text, Filter* filter, Reply& reply) {
  filter->type = Lower(text);
  for (const char* known : {"normal", "pubsub", "master", "replica", "slave"}) {
    if (filter->type == known) return true;
  }
  reply.Error("ERR Unknown client type '" + text + "'");
  return false;
}

void ListClients(Session& session, const Words& words, Reply& reply) {
  std::vector<Filter> filters(1);
  if (words.size() > 3 && EqualsIgnoreCase(words[2], "id")) {
    filters.clear();
    for (size_t i = 3; i < words.size(); ++i) {
      std::optional<int64_t> id = ParseInteger(words[i]);
      if (!id || *id < 1) return reply.Error("ERR Invalid client ID");
      filters.emplace_back().id = static_cast<uint64_t>(*id);
    }
  } else if (words.size() == 4 && EqualsIgnoreCase(words[2], "type")) {
    if (!ReadType(words[3], &filters[0], reply)) return;
  } else if (words.size() > 2) {
    return reply.Error(kSyntax);
  }
  std::string text;
  Instant now = session.shared().env.scheduler().Now();
  for (const auto& [id, other] : session.shared().sessions) {
    bool wanted = false;
    for (const Filter& filter : filters) wanted = wanted || filter.Takes(other->client);
    if (wanted) text += Line(*other, now);
  }
  reply.Verbatim(text);
}

bool ReadKill(const Words& words, Filter* filter, Reply& reply) {
  for (size_t i = 2; i < words.size(); i += 2) {
    if (i + 1 == words.size()) {
      reply.Error(kSyntax);
      return false;
    }
    const std::string& value = words[i + 1];
    if (EqualsIgnoreCase(words[i], "id")) {
      std::optional<int64_t> id = ParseInteger(value);
      if (!id || *id < 1) {
        reply.Error("ERR client-id should be greater than 0");
        return false;
      }
      filter->id = static_cast<uint64_t>(*id);
    } else if (EqualsIgnoreCase(words[i], "addr")) {
      filter->remote = value;
    } else if (EqualsIgnoreCase(words[i], "laddr")) {
      filter->local = value;
    } else if (EqualsIgnoreCase(words[i], "type")) {
      if (!ReadType(value, filter, reply)) return false;
    } else if (EqualsIgnoreCase(words[i], "user")) {
      if (value == "default") continue;
      reply.Error("ERR No such user '" + value + "'");
      return false;
    } else if (EqualsIgnoreCase(words[i], "skipme") &&
               (EqualsIgnoreCase(value, "no") || EqualsIgnoreCase(value, "yes"))) {
      filter->not_me = EqualsIgnoreCase(value, "yes");
    } else {
      reply.Error(kSyntax);
      return false;
    }
  }
  return true;
}

void Kill(Session& session, const Words& words, Reply& reply) {
  Filter filter;
  bool by_address = words.size() == 3;
  if (by_address) {
    filter.remote = words[2];
    filter.not_me = false;
  } else if (!ReadKill(words, &filter, reply)) {
    return;
  }
  std::vector<Session::Ptr> killed;
  for (const auto& [id, other] : session.shared().sessions) {
    bool spared = filter.not_me && other.get() == &session;
    if (!spared && filter.Takes(other->client)) killed.push_back(other);
  }
  if (by_address && killed.empty()) return reply.Error("ERR No such client");
  by_address ? reply.Ok() : reply.Integer(static_cast<int64_t>(killed.size()));
  for (const Session::Ptr& other : killed) {
    if (other.get() != &session) {
      other->End();
      continue;
    }
    // Hears of it first.
    session.Answer(reply.Take());
    session.End();
  }
}

void Unblock(Session& session, const Words& words, Reply& reply) {
  std::optional<int64_t> id = ParseInteger(words[2]);
  if (!id) return reply.Error(kNoInteger);
  bool error = words.size() == 4 && EqualsIgnoreCase(words[3], "error");
  bool valid = words.size() == 3 || error || EqualsIgnoreCase(words[3], "timeout");
  if (!valid) return reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  auto found = session.shared().sessions.find(static_cast<uint64_t>(*id));
  bool waited = found != session.shared().sessions.end() && found->second->Unblock(error);
  reply.Integer(waited ? 1 : 0);
}

void SetReplies(Session& session, const Words& words, Reply& reply) {
  bool on = EqualsIgnoreCase(words[2], "on"), off = EqualsIgnoreCase(words[2], "off");
  if (!on && !off && !EqualsIgnoreCase(words[2], "skip")) return reply.Error(kSyntax);
  session.client.replies = on ? Replies::kOn : off ? Replies::kOff : Replies::kSkipNext;
  if (on) reply.Ok();
}

void SetName(Session& session, const Words& words, Reply& reply) {
  for (char c : words[2]) {
    if (c > ' ' && c <= '~') continue;
    return reply.Error("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  session.client.name = words[2];
  reply.Ok();
}

void SetInfo(Session& session, const Words& words, Reply& reply) {
  bool name = EqualsIgnoreCase(words[2], "lib-name");
  if (!name && !EqualsIgnoreCase(words[2], "lib-ver")) {
    return reply.Error("ERR Unrecognized option '" + words[2] + "'");
  }
  (name ? session.client.library : session.client.library_version) = words[3];
  reply.Ok();
}

void TellId(Session& session, const Words&, Reply& reply) {
  reply.Integer(static_cast<int64_t>(session.client.id));
}
void TellName(Session& session, const Words&, Reply& reply) {
  session.client.name.empty() ? reply.Null() : reply.Bulk(session.client.name);
}
void TellInfo(Session& session, const Words&, Reply& reply) {
  reply.Verbatim(Line(session, session.shared().env.scheduler().Now()));
}
// Nothing is evicted, and no key is touched by a read.
void Accept(Session&, const Words&, Reply& reply) { reply.Ok(); }

struct Subcommand {
  std::string_view name;
  size_t least, most;  // words
  LocalCommand run;
};
constexpr Subcommand kSubcommands[] = {
    {"getname", 2, 2, TellName}, {"id", 2, 2, TellId},           {"info", 2, 2, TellInfo},
    {"kill", 3, 99, Kill},       {"list", 2, 9999, ListClients}, {"no-evict", 3, 3, Accept},
    {"no-touch", 3, 3, Accept},  {"reply", 3, 3, SetReplies},    {"setinfo", 4, 4, SetInfo},
    {"setname", 3, 3, SetName},  {"unblock", 3, 4, Unblock}};

}  // namespace

void TellOfClients(Session& session, const Words& words, Reply& reply) {
  for (const Subcommand& each : kSubcommands) {
    if (!EqualsIgnoreCase(words[1], each.name)) continue;
    if (words.size() >= each.least && words.size() <= each.most) {
      return each.run(session, words, reply);
    }
    return reply.Error("ERR wrong number of arguments for 'client|" + Lower(words[1]) +
                       "' command");
  }
  UnknownSubcommand(words, reply);
}

}  // namespace vlog::kv
