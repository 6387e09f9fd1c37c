// Commands that take keys of any type.
#include <algorithm>

#include "kv/commands/all.h"
#include "kv/glob.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

void RenameTo(Call& call, bool only_if_free) {
  Database::Entry* entry = call.data.Find(call.database, call.arg(1));
  if (entry == nullptr) return call.reply.Error(kNoSuchKey);
  bool same = call.arg(1) == call.arg(2);
  bool taken = only_if_free && (same || call.data.Find(call.database, call.arg(2)) != nullptr);
  if (!taken && !same) {
    Value value = std::move(entry->value);
    int64_t expires = entry->expires;
    call.data.Erase(call.database, call.arg(1));
    call.data.Put(call.database, call.arg(2), std::move(value), expires);
  }
  only_if_free ? call.reply.Integer(taken ? 0 : 1) : call.reply.Ok();
}

// ASYNC and SYNC mean the same here.
bool ReadFlushOption(Call& call) {
  bool valid =
      call.size() == 1 || (call.size() == 2 && (call.Is(1, "async") || call.Is(1, "sync")));
  if (!valid) call.reply.Error(kSyntax);
  return valid;
}

}  // namespace

void Del(Call& call) {
  int64_t deleted = 0;
  for (size_t i = 1; i < call.size(); ++i) {
    deleted += call.data.Erase(call.database, call.arg(i)) ? 1 : 0;
  }
  call.reply.Integer(deleted);
}

void Exists(Call& call) {
  int64_t found = 0;
  for (size_t i = 1; i < call.size(); ++i) {
    found += call.data.Find(call.database, call.arg(i)) != nullptr ? 1 : 0;
  }
  call.reply.Integer(found);
}

void TypeOf(Call& call) {
  const Database::Entry* entry = call.data.Find(call.database, call.arg(1));
  call.reply.Simple(entry == nullptr ? "none" : TypeName(entry->value));
}

void Rename(Call& call) { RenameTo(call, false); }
void RenameNx(Call& call) { RenameTo(call, true); }

void Copy(Call& call) {
  int64_t database = call.database;
  bool replace = false;
  for (size_t i = 3; i < call.size(); ++i) {
    if (call.Is(i, "replace")) {
      replace = true;
    } else if (call.Is(i, "db") && i + 1 < call.size()) {
      if (!call.Integer(call.arg(++i), &database)) return;
      if (database < 0 || database >= kDatabases) {
        return call.reply.Error("ERR DB index is out of range");
      }
    } else {
      return call.reply.Error(kSyntax);
    }
  }
  auto to = static_cast<int>(database);
  if (to == call.database && call.arg(1) == call.arg(2)) {
    return call.reply.Error("ERR source and destination objects are the same");
  }
  const Database::Entry* entry = call.data.Find(call.database, call.arg(1));
  bool taken = !replace && call.data.Find(to, call.arg(2)) != nullptr;
  if (entry == nullptr || taken) return call.reply.Integer(0);
  if (!call.Reserve(entry->memory + call.arg(2).size())) return;
  call.entry.budget.Spend(entry->memory);
  int64_t expires = entry->expires;
  call.data.Put(to, call.arg(2), Clone(entry->value), expires);
  call.reply.Integer(1);
}

void RandomKey(Call& call) {
  const std::string* key = call.data.Any(call.database, call.random.Next());
  key == nullptr ? call.reply.Null() : call.reply.Bulk(*key);
}

void Keys(Call& call) {
  std::vector<std::string_view> found;
  GlobSteps steps{call.Allowance()};
  auto see = [&](std::string_view key, const Database::Entry&) {
    if (GlobMatches(call.arg(1), key, steps)) found.push_back(key);
  };
  call.data.Scan(call.database, 0, SIZE_MAX, see);
  if (!call.Afford(steps.taken)) return;
  call.Visited(call.data.size(call.database));
  call.reply.Array(found.size());
  for (std::string_view key : found) call.reply.Bulk(key);
}

void DbSize(Call& call) { call.reply.Integer(static_cast<int64_t>(call.data.size(call.database))); }

void FlushDb(Call& call) {
  if (!ReadFlushOption(call)) return;
  call.data.Clear(call.database);
  call.reply.Ok();
}

void FlushAll(Call& call) {
  if (!ReadFlushOption(call)) return;
  for (int database = 0; database < kDatabases; ++database) call.data.Clear(database);
  call.reply.Ok();
}

void Object(Call& call) {
  if (call.size() == 2 && call.Is(1, "help")) {
    call.reply.Array(4);
    call.reply.Simple("OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    call.reply.Simple("ENCODING <key>: how Redis would hold a value of this size.");
    call.reply.Simple("IDLETIME <key>: 0, since reads are not written down.");
    return call.reply.Simple("REFCOUNT <key>: 1.");
  }
  bool encoding = call.Is(1, "encoding"), frequency = call.Is(1, "freq");
  bool known = encoding || frequency || call.Is(1, "refcount") || call.Is(1, "idletime");
  if (!known || call.size() != 3) {
    return call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                            std::string(call.arg(1)) + "'. Try OBJECT HELP.");
  }
  const Database::Entry* entry = call.data.Find(call.database, call.arg(2));
  if (entry == nullptr) return call.reply.Null();
  if (encoding) return call.reply.Bulk(EncodingName(entry->value));
  if (frequency) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
  }
  call.reply.Integer(call.Is(1, "refcount") ? 1 : 0);
}

}  // namespace vlog::kv
