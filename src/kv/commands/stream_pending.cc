// What was delivered and not acknowledged: XPENDING, XCLAIM, XAUTOCLAIM.
#include "kv/commands/all.h"
#include "kv/commands/stream_ids.h"

namespace vlog::kv {
namespace {

void Summarize(Call& call, const StreamGroup& group) {
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(group.pending.size()));
  if (group.pending.empty()) {
    call.reply.Null();
    call.reply.Null();
    return call.reply.NullArray();
  }
  call.reply.Bulk(group.pending.begin()->first.ToString());
  call.reply.Bulk(group.pending.rbegin()->first.ToString());
  call.Visited(group.consumers.size());
  Reply consumers;
  size_t count = 0;
  for (const auto& [name, consumer] : group.consumers) {
    if (consumer.pending.empty()) continue;
    ++count;
    consumers.Array(2);
    consumers.Bulk(name);
    consumers.Bulk(std::to_string(consumer.pending.size()));
  }
  call.reply.Array(count);
  call.reply.Append(consumers.text());
}

struct Listing {
  int64_t idle = 0;
  int64_t count = 0;
  StreamId low, high;
  std::optional<std::string> consumer;
};

// [IDLE idle] start end count [consumer]
bool ReadListing(Call& call, Listing* listing) {
  size_t at = 3;
  if (call.Is(at, "idle")) {
    if (!call.Integer(call.arg(4), &listing->idle)) return false;
    at = 5;
  }
  if (call.size() < at + 3) {
    call.reply.Error(kSyntax);
    return false;
  }
  if (!call.Integer(call.arg(at + 2), &listing->count) ||
      !ReadStreamEnd(call, call.arg(at), true, &listing->low) ||
      !ReadStreamEnd(call, call.arg(at + 1), false, &listing->high)) {
    return false;
  }
  if (at + 3 < call.size()) listing->consumer = std::string(call.arg(at + 3));
  return true;
}

void ListPending(Call& call, const StreamGroup& group, const Listing& listing) {
  Reply entries;
  int64_t told = 0;
  for (auto at = group.pending.lower_bound(listing.low);
       at != group.pending.end() && at->first <= listing.high && told < listing.count; ++at) {
    call.Visited(1);
    const PendingEntry& pending = at->second;
    int64_t idle = std::max<int64_t>(0, call.clock - pending.delivered);
    bool wanted = !listing.consumer || *listing.consumer == pending.consumer;
    if (!wanted || idle < listing.idle) continue;
    ++told;
    entries.Array(4);
    entries.Bulk(at->first.ToString());
    entries.Bulk(pending.consumer);
    entries.Integer(idle);
    entries.Integer(pending.deliveries);
  }
  call.reply.Array(static_cast<size_t>(told));
  call.reply.Append(entries.text());
}

struct Claim {
  int64_t idle = 0;  // at least, to be claimed
  std::vector<StreamId> ids;
  std::optional<int64_t> delivered, deliveries;
  bool force = false, only_ids = false;
  StreamId last;
};

bool ReadClaimOption(Call& call, size_t* at, Claim* claim) {
  int64_t value = 0;
  bool more = *at + 1 < call.size();
  if (call.Is(*at, "force")) {
    claim->force = true;
  } else if (call.Is(*at, "justid")) {
    claim->only_ids = true;
  } else if (more && call.Is(*at, "idle")) {
    if (!call.Integer(call.arg(++*at), &value, "ERR Invalid IDLE option argument for XCLAIM")) {
      return false;
    }
    claim->delivered = call.data.now() - value;
  } else if (more && call.Is(*at, "time")) {
    if (!call.Integer(call.arg(++*at), &value, "ERR Invalid TIME option argument for XCLAIM")) {
      return false;
    }
    claim->delivered = value;
  } else if (more && call.Is(*at, "retrycount")) {
    if (!call.Integer(call.arg(++*at), &value,
                      "ERR Invalid RETRYCOUNT option argument for XCLAIM")) {
      return false;
    }
    if (value >= 0) claim->deliveries = value;
  } else if (more && call.Is(*at, "lastid")) {
    return ReadStreamId(call, call.arg(++*at), 0, &claim->last);
  } else {
    call.reply.Error("ERR Unrecognized XCLAIM option '" + std::string(call.arg(*at)) + "'");
    return false;
  }
  return true;
}

bool ReadClaim(Call& call, Claim* claim) {
  if (!call.Integer(call.arg(4), &claim->idle, "ERR Invalid min-idle-time argument for XCLAIM")) {
    return false;
  }
  size_t at = 5;
  for (; at < call.size(); ++at) {
    // The first word that is no id begins the options.
    Reply ignored;
    Call quiet{call.data, call.database, call.args, call.random, ignored, call.clock, call.entry};
    StreamId id;
    if (!ReadStreamId(quiet, call.arg(at), 0, &id)) break;
    claim->ids.push_back(id);
  }
  for (; at < call.size(); ++at) {
    if (!ReadClaimOption(call, &at, claim)) return false;
  }
  return true;
}

void TellClaimed(Reply& reply, bool only_id, StreamId id, const Stream::Fields& fields) {
  only_id ? reply.Bulk(id.ToString()) : TellStreamEntry(reply, id, fields);
}

// False: it stays with whoever has it.
bool Take(Call& call, StreamGroup& group, StreamId id, const Claim& claim) {
  int64_t now = call.data.now();
  auto old = group.pending.find(id);
  if (old == group.pending.end() && !claim.force) return false;
  bool is_new = old == group.pending.end();
  if (!is_new && claim.idle > 0 && now - old->second.delivered < claim.idle) return false;
  group.Consumer(std::string(call.arg(3)), now);
  PendingEntry& pending = group.Give(id, std::string(call.arg(3)));
  int64_t delivered = claim.delivered.value_or(now);
  pending.delivered = delivered < 0 || delivered > now ? now : delivered;
  if (claim.deliveries) {
    pending.deliveries = *claim.deliveries;
  } else if (!claim.only_ids) {
    ++pending.deliveries;
  }
  return true;
}

}  // namespace

void XPending(Call& call) {
  Listing listing;
  bool lists = call.size() != 3;
  if (lists && (call.size() < 6 || call.size() > 9)) return call.reply.Error(kSyntax);
  if (lists && !ReadListing(call, &listing)) return;
  Stream* stream = nullptr;
  StreamGroup* group = nullptr;
  if (!LookGroup(call, call.arg(1), call.arg(2), &stream, &group)) return;
  lists ? ListPending(call, *group, listing) : Summarize(call, *group);
}

void XClaim(Call& call) {
  Stream* stream = nullptr;
  StreamGroup* group = nullptr;
  Claim claim;
  if (!LookGroup(call, call.arg(1), call.arg(2), &stream, &group)) return;
  if (!ReadClaim(call, &claim)) return;
  uint64_t bytes = 0;  // an ID may be given many times
  for (StreamId id : claim.ids) {
    auto entry = stream->entries.find(id);
    if (entry == stream->entries.end() || claim.only_ids) continue;
    for (const std::string& field : *entry->second) bytes += kElementUnits + field.size();
    if (bytes / kBytesPerUnit > call.Allowance()) break;
  }
  if (!call.Afford(bytes / kBytesPerUnit)) return;
  group->last = std::max(group->last, claim.last);
  Reply claimed;
  size_t count = 0;
  for (StreamId id : claim.ids) {
    auto entry = stream->entries.find(id);
    if (entry == stream->entries.end()) {
      group->Forget(id);
    } else if (Take(call, *group, id, claim)) {
      TellClaimed(claimed, claim.only_ids, id, *entry->second);
      ++count;
    }
  }
  call.data.Touch(call.database, call.arg(1));
  call.reply.Array(count);
  call.reply.Append(claimed.text());
}

void XAutoClaim(Call& call) {
  Claim claim;
  int64_t count = 100;
  StreamId at;
  if (!call.Integer(call.arg(4), &claim.idle,
                    "ERR Invalid min-idle-time argument for XAUTOCLAIM") ||
      !ReadStreamEnd(call, call.arg(5), true, &at)) {
    return;
  }
  for (size_t i = 6; i < call.size(); ++i) {
    constexpr std::string_view kCount = "ERR COUNT must be > 0";
    if (call.Is(i, "count") && i + 1 < call.size()) {
      if (!call.Integer(call.arg(++i), &count, kCount)) return;
      if (count < 1 || count > INT64_MAX / 16) return call.reply.Error(kCount);
    } else if (call.Is(i, "justid")) {
      claim.only_ids = true;
    } else {
      return call.reply.Error(kSyntax);
    }
  }
  Stream* stream = nullptr;
  StreamGroup* group = nullptr;
  if (!LookGroup(call, call.arg(1), call.arg(2), &stream, &group)) return;
  Reply claimed, gone;
  size_t claims = 0, deleted = 0;
  auto next = group->pending.lower_bound(at);
  for (int64_t looks = count * 10; looks > 0 && count > 0 && next != group->pending.end();
       --looks) {
    call.Visited(1);
    StreamId id = (next++)->first;
    auto entry = stream->entries.find(id);
    if (entry == stream->entries.end()) {
      group->Forget(id);
      gone.Bulk(id.ToString());
      ++deleted;
      --count;
    } else if (Take(call, *group, id, claim)) {
      TellClaimed(claimed, claim.only_ids, id, *entry->second);
      ++claims;
      --count;
    }
  }
  call.data.Touch(call.database, call.arg(1));
  call.reply.Array(3);
  call.reply.Bulk((next == group->pending.end() ? StreamId() : next->first).ToString());
  call.reply.Array(claims);
  call.reply.Append(claimed.text());
  call.reply.Array(deleted);
  call.reply.Append(gone.text());
}

}  // namespace vlog::kv
