// Streams: what adds, reads and removes entries, without groups.
#include "kv/commands/all.h"
#include "kv/commands/stream_ids.h"

namespace vlog::kv {
namespace {

// "~" leaves what does not fill a block of so many.
constexpr int64_t kTrimBlock = 100;

struct Trim {
  enum class By { kNothing, kLength, kId };
  By by = By::kNothing;
  bool about = false;
  int64_t length = 0;
  StreamId id;
  std::optional<int64_t> limit;
};

struct Addition {
  Trim trim;
  bool make = true;
  bool given = false;  // the id, else it is the clock's
  bool free = false;   // only its second number is
  StreamId id;
  size_t fields = 0;  // the first argument of them
};

bool Fail(Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

// MAXLEN or MINID, from argument `*at` on.
bool ReadLimitOfTrim(Call& call, size_t* at, Trim* trim) {
  if (trim->by != Trim::By::kNothing) {
    return Fail(call,
                "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  trim->by = call.Is(*at, "maxlen") ? Trim::By::kLength : Trim::By::kId;
  bool marked = *at + 2 < call.size() && (call.arg(*at + 1) == "~" || call.arg(*at + 1) == "=");
  if (marked) trim->about = call.arg(++*at) == "~";
  std::string_view value = call.arg(++*at);
  if (trim->by == Trim::By::kId) return ReadStreamId(call, value, 0, &trim->id);
  if (!call.Integer(value, &trim->length)) return false;
  return trim->length >= 0 || Fail(call, "ERR The MAXLEN argument must be >= 0.");
}

bool CheckTrim(Call& call, const Trim& trim, bool must) {
  if (trim.limit.value_or(0) != 0 && trim.by == Trim::By::kNothing) {
    return Fail(call,
                "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (must && trim.by == Trim::By::kNothing) {
    return Fail(call, "ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (trim.limit && !trim.about) {
    return Fail(call, "ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  return true;
}

// XTRIM's options, and XADD's with the id that ends them.
bool ReadOptions(Call& call, bool adds, Addition* addition) {
  Trim& trim = addition->trim;
  size_t at = 2;
  for (; at < call.size(); ++at) {
    bool more = at + 1 < call.size();
    if (adds && call.arg(at) == "*") break;
    if (more && (call.Is(at, "maxlen") || call.Is(at, "minid"))) {
      if (!ReadLimitOfTrim(call, &at, &trim)) return false;
    } else if (more && call.Is(at, "limit")) {
      int64_t limit = 0;
      if (!call.Integer(call.arg(++at), &limit)) return false;
      if (limit < 0) return Fail(call, "ERR The LIMIT argument must be >= 0.");
      trim.limit = limit;
    } else if (adds && call.Is(at, "nomkstream")) {
      addition->make = false;
    } else if (adds) {
      if (!ReadStreamId(call, call.arg(at), 0, &addition->id, &addition->free)) return false;
      addition->given = true;
      break;
    } else {
      return Fail(call, kSyntax);
    }
  }
  addition->fields = at + 1;
  return CheckTrim(call, trim, !adds);
}

int64_t Apply(Call& call, const Trim& trim, Stream& stream) {
  if (trim.by == Trim::By::kNothing) return 0;
  auto size = static_cast<int64_t>(stream.entries.size());
  int64_t surplus = std::max<int64_t>(0, size - trim.length);
  if (trim.by == Trim::By::kId) {
    surplus = std::distance(stream.entries.begin(), stream.entries.lower_bound(trim.id));
    call.entry.budget.Spend(static_cast<uint64_t>(surplus));
  }
  if (trim.about) {
    surplus = surplus / kTrimBlock * kTrimBlock;
    int64_t limit = trim.limit.value_or(100 * kTrimBlock);
    if (limit != 0) surplus = std::min(surplus, limit / kTrimBlock * kTrimBlock);
  }
  auto end = std::next(stream.entries.begin(), static_cast<ptrdiff_t>(surplus));
  stream.Remove(stream.entries.begin(), end);
  return surplus;
}

// False: there is none above the last one.
bool ChooseId(StreamId last, const Addition& addition, int64_t now, StreamId* id) {
  *id = addition.id;
  if (!addition.given) {
    *id = {static_cast<uint64_t>(now), 0};
    if (*id <= last) *id = last.Next();
  } else if (addition.free && id->ms == last.ms) {
    if (last.seq == UINT64_MAX) return false;
    id->seq = last.seq + 1;
  }
  return *id > last;
}

void TellRange(Call& call, bool reverse) {
  StreamId low, high;
  std::string_view first = call.arg(reverse ? 3 : 2), last = call.arg(reverse ? 2 : 3);
  if (!ReadStreamEnd(call, first, true, &low) || !ReadStreamEnd(call, last, false, &high)) return;
  int64_t count = -1;
  if (call.size() > 4) {
    if (call.size() != 6 || !call.Is(4, "count")) return call.reply.Error(kSyntax);
    if (!call.Integer(call.arg(5), &count)) return;
    count = std::max<int64_t>(0, count);
  }
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  if (stream == nullptr) return call.reply.Array(0);
  if (count == 0) return call.reply.NullArray();
  auto begin = stream->entries.lower_bound(low), end = stream->entries.upper_bound(high);
  Reply entries;
  size_t told = 0;
  if (low <= high) {
    for (; begin != end && told != static_cast<size_t>(count); ++told) {
      if (reverse) --end;
      const auto& [id, fields] = reverse ? *end : *begin;
      TellStreamEntry(entries, id, *fields);
      if (!reverse) ++begin;
    }
  }
  call.reply.Array(told);
  call.reply.Append(entries.text());
}

}  // namespace

void XAdd(Call& call) {
  Addition addition;
  if (!ReadOptions(call, true, &addition)) return;
  size_t given = call.size() - std::min(call.size(), addition.fields);
  if (given < 2 || given % 2 != 0) {
    return call.reply.Error("ERR wrong number of arguments for 'xadd' command");
  }
  if (addition.given && !addition.free && addition.id == StreamId()) {
    return call.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  }
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  if (stream == nullptr && !addition.make) return call.reply.Null();
  if (stream != nullptr && stream->last == kLastId) {
    return call.reply.Error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  StreamId id;
  StreamId last = stream == nullptr ? StreamId() : stream->last;
  if (!ChooseId(last, addition, call.data.now(), &id)) {
    return call.reply.Error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  if (stream == nullptr) stream = &call.Make<Stream>(call.arg(1));
  auto fields = call.args.begin() + static_cast<ptrdiff_t>(addition.fields);
  stream->Add(id, Stream::Fields(fields, call.args.end()));
  stream->last = id;
  ++stream->added;
  Apply(call, addition.trim, *stream);
  call.data.Touch(call.database, call.arg(1));
  call.reply.Bulk(id.ToString());
}

void XLen(Call& call) {
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  call.reply.Integer(stream == nullptr ? 0 : static_cast<int64_t>(stream->entries.size()));
}

void XRange(Call& call) { TellRange(call, false); }
void XRevRange(Call& call) { TellRange(call, true); }

void XTrim(Call& call) {
  Addition addition;
  Stream* stream = nullptr;
  if (!ReadOptions(call, false, &addition) || !call.Look(call.arg(1), &stream)) return;
  int64_t trimmed = stream == nullptr ? 0 : Apply(call, addition.trim, *stream);
  if (trimmed > 0) call.data.Touch(call.database, call.arg(1));
  call.reply.Integer(trimmed);
}

void XDel(Call& call) {
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  std::vector<StreamId> ids(call.size() - 2);
  for (size_t i = 0; i < ids.size() && stream != nullptr; ++i) {
    if (!ReadStreamId(call, call.arg(i + 2), 0, &ids[i])) return;
  }
  int64_t deleted = 0;
  for (size_t i = 0; i < ids.size() && stream != nullptr; ++i) {
    auto entry = stream->entries.find(ids[i]);
    if (entry == stream->entries.end()) continue;
    stream->Remove(entry, std::next(entry));
    stream->max_deleted = std::max(stream->max_deleted, ids[i]);
    ++deleted;
  }
  if (deleted > 0) call.data.Touch(call.database, call.arg(1));
  call.reply.Integer(deleted);
}

void XSetId(Call& call) {
  StreamId id, deleted;
  int64_t added = -1;
  if (!ReadStreamId(call, call.arg(2), 0, &id)) return;
  for (size_t i = 3; i < call.size(); i += 2) {
    bool more = i + 1 < call.size();
    if (more && call.Is(i, "entriesadded")) {
      if (!call.Integer(call.arg(i + 1), &added)) return;
      if (added < 0) return call.reply.Error("ERR entries_added must be positive");
    } else if (more && call.Is(i, "maxdeletedid")) {
      if (!ReadStreamId(call, call.arg(i + 1), 0, &deleted)) return;
      if (id >= deleted) continue;
      return call.reply.Error(
          "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      return call.reply.Error(kSyntax);
    }
  }
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  if (stream == nullptr) return call.reply.Error(kNoSuchKey);
  auto size = static_cast<int64_t>(stream->entries.size());
  if (size > 0 && id < stream->entries.rbegin()->first) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added != -1 && size > added) {
    return call.reply.Error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  stream->last = id;
  if (added != -1) stream->added = static_cast<uint64_t>(added);
  if (deleted != StreamId()) stream->max_deleted = deleted;
  call.data.Touch(call.database, call.arg(1));
  call.reply.Ok();
}

}  // namespace vlog::kv
