// XINFO.
#include "kv/commands/all.h"
#include "kv/commands/stream_ids.h"

namespace vlog::kv {
namespace {

void Name(Reply& reply, std::string_view name) { reply.Bulk(name); }

void Number(Reply& reply, std::string_view name, int64_t value) {
  Name(reply, name);
  reply.Integer(value);
}

void Id(Reply& reply, std::string_view name, StreamId id) {
  Name(reply, name);
  reply.Bulk(id.ToString());
}

void Maybe(Reply& reply, std::string_view name, std::optional<int64_t> value) {
  Name(reply, name);
  value ? reply.Integer(*value) : reply.Null();
}

template <typename Collection>
int64_t Size(const Collection& items) {
  return static_cast<int64_t>(items.size());
}

void TellConsumers(Call& call, const StreamGroup& group) {
  call.reply.Array(group.consumers.size());
  for (const auto& [name, consumer] : group.consumers) {
    call.reply.Map(3);
    Name(call.reply, "name");
    call.reply.Bulk(name);
    Number(call.reply, "pending", Size(consumer.pending));
    Number(call.reply, "idle", std::max<int64_t>(0, call.clock - consumer.seen));
  }
}

void TellGroups(Reply& reply, const Stream& stream) {
  reply.Array(stream.groups.size());
  for (const auto& [name, group] : stream.groups) {
    reply.Map(6);
    Name(reply, "name");
    reply.Bulk(name);
    Number(reply, "consumers", Size(group.consumers));
    Number(reply, "pending", Size(group.pending));
    Id(reply, "last-delivered-id", group.last);
    Maybe(reply, "entries-read", group.read);
    Maybe(reply, "lag", stream.Lag(group));
  }
}

void TellFullConsumer(Reply& reply, const std::string& name, const StreamGroup& group,
                      const StreamConsumer& consumer, size_t count) {
  reply.Map(4);
  Name(reply, "name");
  reply.Bulk(name);
  Number(reply, "seen-time", consumer.seen);
  Number(reply, "pel-count", Size(consumer.pending));
  Name(reply, "pending");
  size_t left = std::min(count, consumer.pending.size());
  reply.Array(left);
  for (auto at = consumer.pending.begin(); left > 0; ++at, --left) {
    const PendingEntry& pending = group.pending.at(*at);
    reply.Array(3);
    reply.Bulk(at->ToString());
    reply.Integer(pending.delivered);
    reply.Integer(pending.deliveries);
  }
}

void TellFullGroup(Reply& reply, const std::string& name, const Stream& stream,
                   const StreamGroup& group, size_t count) {
  reply.Map(7);
  Name(reply, "name");
  reply.Bulk(name);
  Id(reply, "last-delivered-id", group.last);
  Maybe(reply, "entries-read", group.read);
  Maybe(reply, "lag", stream.Lag(group));
  Number(reply, "pel-count", Size(group.pending));
  Name(reply, "pending");
  size_t left = std::min(count, group.pending.size());
  reply.Array(left);
  for (auto at = group.pending.begin(); left > 0; ++at, --left) {
    reply.Array(4);
    reply.Bulk(at->first.ToString());
    reply.Bulk(at->second.consumer);
    reply.Integer(at->second.delivered);
    reply.Integer(at->second.deliveries);
  }
  Name(reply, "consumers");
  reply.Array(group.consumers.size());
  for (const auto& [consumer_name, consumer] : group.consumers) {
    TellFullConsumer(reply, consumer_name, group, consumer, count);
  }
}

void TellHead(Reply& reply, const Stream& stream, bool full) {
  reply.Map(full ? 9 : 10);
  Number(reply, "length", Size(stream.entries));
  // There is no such tree here.
  // As Redis would need for so many.
  constexpr size_t kEntriesOfNode = 100;
  size_t keys = (stream.entries.size() + kEntriesOfNode - 1) / kEntriesOfNode;
  Number(reply, "radix-tree-keys", keys);
  Number(reply, "radix-tree-nodes", keys + 1);
  Id(reply, "last-generated-id", stream.last);
  Id(reply, "max-deleted-entry-id", stream.max_deleted);
  Number(reply, "entries-added", static_cast<int64_t>(stream.added));
  Id(reply, "recorded-first-entry-id", stream.first());
}

void TellStream(Reply& reply, const Stream& stream) {
  TellHead(reply, stream, false);
  Number(reply, "groups", Size(stream.groups));
  bool empty = stream.entries.empty();
  Name(reply, "first-entry");
  empty ? reply.Null()
        : TellStreamEntry(reply, stream.entries.begin()->first, *stream.entries.begin()->second);
  Name(reply, "last-entry");
  empty ? reply.Null()
        : TellStreamEntry(reply, stream.entries.rbegin()->first, *stream.entries.rbegin()->second);
}

void TellFullStream(Reply& reply, const Stream& stream, size_t count) {
  TellHead(reply, stream, true);
  Name(reply, "entries");
  size_t left = std::min(count, stream.entries.size());
  reply.Array(left);
  for (auto at = stream.entries.begin(); left > 0; ++at, --left) {
    TellStreamEntry(reply, at->first, *at->second);
  }
  Name(reply, "groups");
  reply.Array(stream.groups.size());
  for (const auto& [name, group] : stream.groups) TellFullGroup(reply, name, stream, group, count);
}

}  // namespace

void XInfo(Call& call) {
  auto malformed = [&] {
    call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                     std::string(call.arg(1)) + "'. Try XINFO HELP.");
  };
  if (call.size() < 3) return malformed();
  Stream* stream = nullptr;
  if (!call.Look(call.arg(2), &stream)) return;
  if (stream == nullptr) return call.reply.Error(kNoSuchKey);
  if (call.Is(1, "consumers") && call.size() == 4) {
    auto group = stream->groups.find(std::string(call.arg(3)));
    if (group != stream->groups.end()) return TellConsumers(call, group->second);
    return call.reply.Error("NOGROUP No such consumer group '" + std::string(call.arg(3)) +
                            "' for key name '" + std::string(call.arg(2)) + "'");
  }
  if (call.Is(1, "groups") && call.size() == 3) return TellGroups(call.reply, *stream);
  if (!call.Is(1, "stream")) return malformed();
  if (call.size() == 3) return TellStream(call.reply, *stream);
  int64_t count = 10;
  bool counted = call.size() == 6 && call.Is(4, "count");
  if (!call.Is(3, "full") || (call.size() != 4 && !counted)) return malformed();
  if (counted && !call.Integer(call.arg(5), &count)) return;
  if (count < 0) count = 10;
  TellFullStream(call.reply, *stream, count == 0 ? SIZE_MAX : static_cast<size_t>(count));
}

}  // namespace vlog::kv
