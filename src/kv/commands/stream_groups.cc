// XGROUP and XACK.
#include "kv/commands/all.h"
#include "kv/commands/stream_ids.h"

namespace vlog::kv {
namespace {

constexpr uint64_t kGroupBytes = Database::kKeyBytes + 3 * kMostElementBytes;

struct GroupCall {
  bool make_stream = false;
  std::optional<int64_t> read;
  Stream* stream = nullptr;
};

void Malformed(Call& call) {
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.arg(1)) + "'. Try XGROUP HELP.");
}

bool ReadOptions(Call& call, GroupCall* group) {
  bool create = call.Is(1, "create"), set = call.Is(1, "setid");
  for (size_t i = 5; i < call.size(); ++i) {
    if (create && call.Is(i, "mkstream")) {
      group->make_stream = true;
    } else if ((create || set) && call.Is(i, "entriesread") && i + 1 < call.size()) {
      int64_t read = 0;
      if (!call.Integer(call.arg(++i), &read)) return false;
      if (read < -1) {
        call.reply.Error("ERR value for ENTRIESREAD must be positive or -1");
        return false;
      }
      if (read >= 0) group->read = read;
    } else {
      Malformed(call);
      return false;
    }
  }
  return true;
}

bool ReadPosition(Call& call, const Stream* stream, StreamId* id) {
  if (call.arg(4) != "$") return ReadStreamEnd(call, call.arg(4), true, id);
  *id = stream == nullptr ? StreamId() : stream->last;
  return true;
}

void Create(Call& call, const GroupCall& given) {
  StreamId id;
  if (!ReadPosition(call, given.stream, &id)) return;
  if (!call.Reserve(kGroupBytes + call.arg(2).size() + call.arg(3).size())) return;
  Stream* stream = given.stream;
  if (stream == nullptr) stream = &call.Make<Stream>(call.arg(2));
  auto [at, made] = stream->groups.try_emplace(std::string(call.arg(3)));
  if (!made) return call.reply.Error("BUSYGROUP Consumer Group name already exists");
  at->second.last = id;
  at->second.read = given.read;
  call.data.Touch(call.database, call.arg(2));
  call.reply.Ok();
}

void ChangeGroup(Call& call, const GroupCall& given, StreamGroup& group) {
  if (call.Is(1, "setid")) {
    if (!ReadPosition(call, given.stream, &group.last)) return;
    group.read = given.read;
    call.reply.Ok();
  } else if (call.Is(1, "createconsumer")) {
    std::string name(call.arg(4));
    bool made = !group.consumers.contains(name);
    if (made && !call.Reserve(kMostElementBytes + name.size())) return;
    if (made) group.Consumer(name, call.data.now());
    call.reply.Integer(made ? 1 : 0);
  } else {
    auto found = group.consumers.find(std::string(call.arg(4)));
    if (found == group.consumers.end()) return call.reply.Integer(0);
    call.reply.Integer(static_cast<int64_t>(found->second.pending.size()));
    group.RemoveConsumer(std::string(call.arg(4)));
  }
  call.data.Touch(call.database, call.arg(2));
}

void Destroy(Call& call, Stream& stream) {
  bool was_there = stream.groups.erase(std::string(call.arg(3))) > 0;
  if (was_there) call.data.Touch(call.database, call.arg(2));
  call.reply.Integer(was_there ? 1 : 0);
}

}  // namespace

void XGroup(Call& call) {
  if (call.size() < 4) return Malformed(call);
  GroupCall given;
  if (!ReadOptions(call, &given) || !call.Look(call.arg(2), &given.stream)) return;
  bool create = call.Is(1, "create") && call.size() > 4;
  if (given.stream == nullptr && !(create && given.make_stream)) {
    return call.reply.Error(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  }
  if (create) return Create(call, given);
  if (call.Is(1, "destroy") && call.size() == 4) return Destroy(call, *given.stream);
  bool changes = call.size() > 4 &&
                 (call.Is(1, "setid") || call.Is(1, "createconsumer") || call.Is(1, "delconsumer"));
  if (!changes) return Malformed(call);
  auto found = given.stream->groups.find(std::string(call.arg(3)));
  if (found != given.stream->groups.end()) return ChangeGroup(call, given, found->second);
  call.reply.Error("NOGROUP No such consumer group '" + std::string(call.arg(3)) +
                   "' for key name '" + std::string(call.arg(2)) + "'");
}

void XAck(Call& call) {
  Stream* stream = nullptr;
  if (!call.Look(call.arg(1), &stream)) return;
  if (stream == nullptr) return call.reply.Integer(0);
  auto group = stream->groups.find(std::string(call.arg(2)));
  if (group == stream->groups.end()) return call.reply.Integer(0);
  std::vector<StreamId> ids(call.size() - 3);
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!ReadStreamId(call, call.arg(i + 3), 0, &ids[i])) return;
  }
  int64_t acknowledged = 0;
  for (StreamId id : ids) acknowledged += group->second.Forget(id) ? 1 : 0;
  if (acknowledged > 0) call.data.Touch(call.database, call.arg(1));
  call.reply.Integer(acknowledged);
}

}  // namespace vlog::kv
