#include <utility>

#include "kv/numbers.h"
#include "kv/server/local_commands.h"
#include "kv/server/session.h"

namespace vlog::kv {
namespace {

// A client's next command waits once its unanswered writes have so many bytes.
constexpr size_t kMostUnderWayBytes = 16 << 20;

// What the command adds to the record of a transaction.
size_t RecordBytes(const Words& words) {
  size_t bytes = 1 + sizeof(uint32_t);
  for (const std::string& word : words) bytes += sizeof(uint32_t) + word.size();
  return bytes;
}

std::string ErrorReply(const std::string& text) {
  Reply reply;
  reply.Error(text);
  return reply.Take();
}

}  // namespace

// "": it may run.
std::string Session::Refusal(const Request& request, const Command* command) const {
  std::string complaint = Complaint(request.words);
  if (request.too_large && command != nullptr) {
    return "ERR the command exceeds the limit of 64 MiB";
  }
  if (!complaint.empty()) return complaint;
  bool stranger = !client.known && (command->flags & kStranger) == 0;
  if (stranger) return "NOAUTH Authentication required.";
  bool subscribed = client.protocol == Protocol::kResp2 && client.subscriptions() > 0;
  if (subscribed && (command->flags & kSubscribed) == 0) {
    return "ERR Can't execute '" + Lower(request.words[0]) +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
           "context";
  }
  if (client.transaction.open && (command->flags & kNoTransaction) != 0 &&
      (command->flags & kAtOnce) == 0) {
    return "ERR Command not allowed inside a transaction";
  }
  bool queued = client.transaction.open && (command->flags & kAtOnce) == 0;
  if (queued && client.transaction.bytes + RecordBytes(request.words) > kMostRequestBytes) {
    return "ERR the transaction exceeds the limit of 64 MiB";
  }
  bool needs_data = (command->flags & (kReads | kWrites)) != 0;
  if (needs_data && shared_->log->replica() == nullptr) {
    return "LOADING Redis is loading the dataset in memory";
  }
  if (needs_data && shared_->machine.broken())
    return "TRYAGAIN this server has failed and is shutting down";
  return "";
}

const Command* Session::Admit(Request& request) {
  shared_->counts.CountCommand(client.active);
  muted_ = TakeMuted();
  if (!request.broken.empty()) {
    Answer(ErrorReply(request.broken));
    End();
    return nullptr;
  }
  const Command* command = FindCommand(request.words[0]);
  std::string refusal = Refusal(request, command);
  CommandCounts ignored;
  CommandCounts& counts = command == nullptr ? ignored : shared_->counts.by_command[command->name];
  ++(refusal.empty() ? counts.calls : counts.rejected);
  if (!refusal.empty()) {
    client.transaction.failed = client.transaction.open;
    Answer(ErrorReply(refusal));
    return nullptr;
  }
  client.last_command = command->name;
  if (!client.transaction.open || (command->flags & kAtOnce) != 0) return command;
  client.transaction.bytes += RecordBytes(request.words);
  client.transaction.queued.push_back({command, std::move(request.words)});
  Reply queued;
  queued.Simple("QUEUED");
  Answer(queued.Take());
  return nullptr;
}

void Session::Run(const Command& command, Words words) {
  if (command.name == "exec") return Exec();
  if (command.run == nullptr) {
    std::string answer = RunLocal(command, words);
    if (answer.starts_with('>')) muted_ = false;  // what subscribers hear is no reply
    return Answer(std::move(answer));
  }
  Work work{client.database, std::move(words)};
  if ((command.flags & kWrites) != 0) {
    std::string record = WriteRecord(work);
    if (command.name.starts_with("eval"))
      record = shared_->ForScripts({&work, 1}, std::move(record));
    return Propose(record, nullptr);
  }
  std::string answer = RunRead(shared_->data(), work, shared_->draws, shared_->now());
  ++(answer.starts_with('_') ? shared_->counts.misses : shared_->counts.hits);
  Answer(std::move(answer));
}

std::string Session::RunLocal(const Command& command, const Words& words) {
  Reply reply;
  FindLocal(command.name)(*this, words, reply);
  return reply.Take();
}

void Session::Propose(const std::string& record, Shape shape) {
  uint64_t slot = Expect();
  if (under_way_++ == 0) under_way_bytes_ = 0;
  under_way_bytes_ += record.size();
  if (under_way_bytes_ > kMostUnderWayBytes) fence_ = true;
  auto done = [self = shared_from_this(), slot, shape = std::move(shape)](
                  StatusOr<std::string> result) { self->Written(slot, std::move(result), shape); };
  shared_->log->Propose(record, std::move(done));
}

void Session::SetMaxMemory(uint64_t bytes) {
  fence_ = true;
  Propose(MaxMemoryRecord(bytes), nullptr);
}

void Session::Save() {
  fence_ = true;
  ++under_way_;
  shared_->tasks.Spawn(AwaitSave(shared_from_this(), Expect()));
}

Task<void> Session::AwaitSave(Ptr self, uint64_t slot) {
  Status saved = co_await Shared::Save(self->shared_);
  Reply reply;
  saved.ok() ? reply.Ok() : reply.Error("ERR no snapshot was taken: " + Message(saved));
  self->Written(slot, reply.Take(), nullptr);
}

void Session::Written(uint64_t slot, StatusOr<std::string> result, const Shape& shape) {
  --under_way_;
  changed_.NotifyAll();
  // Whoever waits for what was pushed is served before the push is answered.
  shared_->waiters->Serve();
  if (absl::IsUnknown(result.status()) || (result.ok() && *result == kAnswerDropped)) return End();
  if (!result.ok()) return Fill(slot, ErrorReply(RefusalText(result.status())));
  Fill(slot, shape && !result->starts_with('-') ? shape(*std::move(result)) : *std::move(result));
}

void Session::Exec() {
  Transaction transaction = std::exchange(client.transaction, {});
  std::vector<Watched> watched = std::exchange(client.watched, {});
  if (!transaction.open) return Answer(ErrorReply("ERR EXEC without MULTI"));
  if (transaction.failed) {
    return Answer(ErrorReply("EXECABORT Transaction discarded because of previous errors."));
  }
  std::vector<Work> works;
  int database = client.database;
  for (const Transaction::Queued& queued : transaction.queued) {
    if (queued.command->run != nullptr) works.push_back({database, queued.words});
    if (queued.command->name != "select") continue;
    int64_t chosen = ParseInteger(queued.words[1]).value_or(-1);
    if (chosen >= 0 && chosen < kDatabases) database = static_cast<int>(chosen);
  }
  bool mixed = works.size() < transaction.queued.size();
  // `result`: 1 and the answers of `works`, or 0.
  auto shape = [this, queued = std::move(transaction.queued)](const std::string& result) {
    Reply reply;
    if (result.starts_with(":0")) {
      reply.NullArray();
      return reply.Take();
    }
    std::string_view rest = result;
    rest.remove_prefix(FirstElement(rest));
    reply.Array(queued.size());
    for (const Transaction::Queued& each : queued) {
      if (each.command->run == nullptr) {
        in_exec_ = true;
        reply.Append(RunLocal(*each.command, each.words));
        in_exec_ = false;
        continue;
      }
      size_t size = FirstElement(rest);
      reply.Append(rest.substr(0, size));
      rest.remove_prefix(size);
    }
    return reply.Take();
  };
  if (works.empty() && watched.empty()) return Answer(shape(":1\r\n"));
  fence_ = mixed;
  Propose(shared_->ForScripts(works, TransactionRecord(watched, works)), std::move(shape));
}

}  // namespace vlog::kv
