// XREAD and XREADGROUP. Whoever waits does so in the server, which asks again.
#include "kv/commands/all.h"
#include "kv/commands/stream_ids.h"

namespace vlog::kv {
namespace {

struct StreamSource {
  std::string_view key;
  Stream* stream = nullptr;
  StreamGroup* group = nullptr;
  StreamId after;
  bool fresh = false;  // ">": what nobody of the group was given
};

struct Reading {
  bool grouped = false;  // XREADGROUP
  std::string_view group, consumer;
  bool no_ack = false;
  size_t count = SIZE_MAX;
  size_t first = 0;  // key
  std::vector<StreamSource> sources;
};

bool FailRead(Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

bool ReadOptions(Call& call, Reading* reading) {
  constexpr std::string_view kOnlyGroups =
      " option is only supported by XREADGROUP. You called "
      "XREAD instead.";
  for (size_t i = 1; i < call.size(); ++i) {
    size_t more = call.size() - i - 1;
    int64_t number = 0;
    if (call.Is(i, "block") && more > 0) {
      if (!call.Integer(call.arg(++i), &number, "ERR timeout is not an integer or out of range")) {
        return false;
      }
      if (number < 0) return FailRead(call, "ERR timeout is negative");
    } else if (call.Is(i, "count") && more > 0) {
      if (!call.Integer(call.arg(++i), &number)) return false;
      if (number > 0) reading->count = static_cast<size_t>(number);
    } else if (call.Is(i, "streams") && more > 0) {
      reading->first = i + 1;
      if (more % 2 == 0) return true;
      return FailRead(call,
                      "ERR Unbalanced " + std::string(reading->grouped ? "XREADGROUP" : "XREAD") +
                          " list of streams: for each stream key an ID or '$' must be specified.");
    } else if (call.Is(i, "group") && more > 1) {
      if (!reading->grouped) return FailRead(call, "ERR The GROUP" + std::string(kOnlyGroups));
      reading->group = call.arg(i + 1);
      reading->consumer = call.arg(i + 2);
      i += 2;
    } else if (call.Is(i, "noack")) {
      if (!reading->grouped) return FailRead(call, "ERR The NOACK" + std::string(kOnlyGroups));
      reading->no_ack = true;
    } else {
      break;
    }
  }
  return FailRead(call, kSyntax);
}

bool ReadSource(Call& call, const Reading& reading, std::string_view id, StreamSource* source) {
  if (!call.Look(source->key, &source->stream)) return false;
  if (reading.grouped) {
    if (source->stream != nullptr) {
      auto found = source->stream->groups.find(std::string(reading.group));
      if (found != source->stream->groups.end()) source->group = &found->second;
    }
    if (source->group == nullptr) {
      return FailRead(call, "NOGROUP No such key '" + std::string(source->key) +
                                "' or consumer group '" + std::string(reading.group) +
                                "' in XREADGROUP with GROUP option");
    }
  }
  if (id == "$") {
    if (source->stream != nullptr) source->after = source->stream->last;
    return !reading.grouped ||
           FailRead(
               call,
               "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the "
               "history of this consumer by specifying a proper ID, or use the > ID to get new "
               "messages. The $ ID would just return an empty result set.");
  }
  if (id != ">") return ReadStreamId(call, id, 0, &source->after);
  source->fresh = true;
  if (reading.grouped) source->after = source->group->last;
  return reading.grouped ||
         FailRead(
             call,
             "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
             "<consumer> option.");
}

bool ReadSources(Call& call, Reading* reading) {
  size_t count = (call.size() - reading->first) / 2;
  for (size_t i = 0; i < count; ++i) {
    StreamSource& source = reading->sources.emplace_back();
    source.key = call.arg(reading->first + i);
    if (!ReadSource(call, *reading, call.arg(reading->first + count + i), &source)) return false;
  }
  return true;
}

// Entries that the consumer was given and has not acknowledged.
void TellHistory(Call& call, const Reading& reading, const StreamSource& source) {
  StreamGroup& group = *source.group;
  StreamConsumer& consumer = group.Consumer(std::string(reading.consumer), call.data.now());
  Reply entries;
  size_t told = 0;
  for (auto at = consumer.pending.upper_bound(source.after);
       at != consumer.pending.end() && told < reading.count; ++at, ++told) {
    auto entry = source.stream->entries.find(*at);
    if (entry == source.stream->entries.end()) {
      entries.Array(2);
      entries.Bulk(at->ToString());
      entries.NullArray();
      continue;
    }
    TellStreamEntry(entries, *at, *entry->second);
    PendingEntry& pending = group.pending[*at];
    pending.delivered = call.data.now();
    ++pending.deliveries;
  }
  call.reply.Array(told);
  call.reply.Append(entries.text());
}

void Deliver(Call& call, const Reading& reading, const StreamSource& source, StreamId id) {
  StreamGroup& group = *source.group;
  const Stream& stream = *source.stream;
  if (group.read && !stream.HasHoleFrom(id)) {
    ++*group.read;
  } else {
    group.read = stream.CountUpTo(id);
  }
  group.last = id;
  if (reading.no_ack) return;
  PendingEntry& pending = group.Give(id, std::string(reading.consumer));
  pending.delivered = call.data.now();
  pending.deliveries = 1;
}

void TellNew(Call& call, const Reading& reading, const StreamSource& source) {
  if (reading.grouped) {
    source.group->Consumer(std::string(reading.consumer), call.data.now());
  }
  Reply entries;
  size_t told = 0;
  auto at = source.stream->entries.upper_bound(source.after);
  for (; at != source.stream->entries.end() && told < reading.count; ++at, ++told) {
    TellStreamEntry(entries, at->first, *at->second);
    if (reading.grouped) Deliver(call, reading, source, at->first);
  }
  call.reply.Array(told);
  call.reply.Append(entries.text());
}

bool HasNew(const StreamSource& source) {
  const Stream* stream = source.stream;
  return stream != nullptr && !stream->entries.empty() &&
         stream->entries.rbegin()->first > source.after;
}

void Read(Call& call, bool grouped) {
  Reading reading;
  reading.grouped = grouped;
  if (!ReadOptions(call, &reading)) return;
  if (grouped && reading.group.data() == nullptr) {
    return call.reply.Error("ERR Missing GROUP option for XREADGROUP");
  }
  if (!ReadSources(call, &reading)) return;
  std::vector<const StreamSource*> told;
  for (const StreamSource& source : reading.sources) {
    bool history = grouped && !source.fresh;
    if (history || HasNew(source)) told.push_back(&source);
  }
  if (told.empty()) return call.reply.NullArray();
  // Only a stream that is named more than once makes the work more than linear.
  uint64_t repeated = 0;
  std::set<const Stream*> seen;
  for (const StreamSource* source : told) {
    if (!seen.insert(source->stream).second) repeated += source->stream->SavedBytes();
  }
  if (!call.Afford(repeated)) return;
  call.reply.Table(told.size());
  for (const StreamSource* source : told) {
    call.reply.Row();
    call.reply.Bulk(source->key);
    grouped && !source->fresh ? TellHistory(call, reading, *source)
                              : TellNew(call, reading, *source);
    if (grouped) call.data.Touch(call.database, source->key);
  }
}

}  // namespace

void XRead(Call& call) { Read(call, false); }
void XReadGroup(Call& call) { Read(call, true); }

}  // namespace vlog::kv
