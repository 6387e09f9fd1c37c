// SCAN, SSCAN, HSCAN, ZSCAN.
#include <charconv>
#include <optional>

#include "kv/commands/all.h"
#include "kv/glob.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

struct ScanOptions {
  uint64_t cursor = 0;
  std::optional<std::string_view> pattern;
  std::string type;
  int64_t count = 10;

  GlobSteps steps;
  uint64_t visited = 0;

  bool Wants(std::string_view name) { return !pattern || GlobMatches(*pattern, name, steps); }
};

// The cursor is argument `at`, options follow.
bool ReadScan(Call& call, size_t at, ScanOptions* options) {
  options->steps.most = call.Allowance();
  std::string_view cursor = call.arg(at);
  auto [end, error] =
      std::from_chars(cursor.data(), cursor.data() + cursor.size(), options->cursor);
  if (error != std::errc() || end != cursor.data() + cursor.size()) {
    call.reply.Error("ERR invalid cursor");
    return false;
  }
  for (size_t i = at + 1; i < call.size(); i += 2) {
    bool valued = i + 1 < call.size();
    if (valued && call.Is(i, "match")) {
      options->pattern = call.arg(i + 1);
    } else if (valued && call.Is(i, "type") && at == 1) {
      options->type = Lower(call.arg(i + 1));
    } else if (valued && call.Is(i, "count")) {
      if (!call.Integer(call.arg(i + 1), &options->count)) return false;
      if (options->count > 0) continue;
      call.reply.Error(kSyntax);
      return false;
    } else {
      call.reply.Error(kSyntax);
      return false;
    }
  }
  return true;
}

void Tell(Call& call, const ScanOptions& options, uint64_t next, size_t count, const Reply& items) {
  if (!call.Afford(options.steps.taken)) return;
  call.Visited(options.visited);
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(next));
  call.reply.Array(count);
  call.reply.Append(items.text());
}

// `tell(item)` writes what is said of one member, in `parts` elements.
template <typename Collection, typename TellItem>
void ScanMembers(Call& call, const Collection* members, size_t parts, TellItem tell) {
  ScanOptions options;
  if (!ReadScan(call, 2, &options)) return;
  Reply items;
  size_t count = 0, at = 0;
  if (members != nullptr) {
    at = options.cursor == 0 ? members->size() : std::min(options.cursor, members->size());
    for (; at > 0 && options.count > 0; --options.count) {
      const auto& item = members->at(--at);
      ++options.visited;
      if (!options.Wants(item.name)) continue;
      tell(&items, item);
      count += parts;
    }
  }
  Tell(call, options, at, count, items);
}

}  // namespace

void Scan(Call& call) {
  ScanOptions options;
  if (!ReadScan(call, 1, &options)) return;
  Reply items;
  size_t count = 0;
  auto see = [&](std::string_view key, const Database::Entry& entry) {
    ++options.visited;
    bool wanted = options.type.empty() || options.type == TypeName(entry.value);
    if (!wanted || !options.Wants(key)) return;
    items.Bulk(key);
    ++count;
  };
  uint64_t next =
      call.data.Scan(call.database, options.cursor, static_cast<size_t>(options.count), see);
  Tell(call, options, next, count, items);
}

void SScan(Call& call) {
  Set* set = nullptr;
  if (!call.Look(call.arg(1), &set)) return;
  ScanMembers(call, set, 1, [](Reply* out, const Set::Item& item) { out->Bulk(item.name); });
}

void HScan(Call& call) {
  Hash* hash = nullptr;
  if (!call.Look(call.arg(1), &hash)) return;
  ScanMembers(call, hash, 2, [](Reply* out, const Hash::Item& item) {
    out->Bulk(item.name);
    out->Bulk(item.value);
  });
}

void ZScan(Call& call) {
  SortedSet* sorted = nullptr;
  if (!call.Look(call.arg(1), &sorted)) return;
  const DenseMap<double>* members = sorted == nullptr ? nullptr : &sorted->members();
  ScanMembers(call, members, 2, [](Reply* out, const DenseMap<double>::Item& item) {
    out->Bulk(item.name);
    out->Bulk(FormatDouble(item.value));
  });
}

}  // namespace vlog::kv
