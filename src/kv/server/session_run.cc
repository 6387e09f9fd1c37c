#include <utility>

#include "kv/numbers.h"
#include "kv/server/local_commands.h"
#include "kv/server/session.h"

namespace vlog::kv {
namespace {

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
    return absl::StrCat("ERR a command has up to ", RequestLimits().bytes, " bytes");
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
  if ((command->flags & kAtOnce) == 0 && client.transaction.bytes > smr::kMaxCommandBytes) {
    return absl::StrCat("ERR a transaction has up to ", smr::kMaxCommandBytes, " bytes");
  }
  bool needs_data = (command->flags & (kReads | kWrites)) != 0;
  if (needs_data && shared_->log->replica() == nullptr) {
    return "LOADING Redis is loading the dataset in memory";
  }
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
  for (const std::string& word : request.words) client.transaction.bytes += word.size() + 1;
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
  if ((command.flags & kWrites) != 0) return Propose(WriteRecord(work), nullptr);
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
  ++under_way_;
  auto done = [self = shared_from_this(), slot, shape = std::move(shape)](
                  StatusOr<std::string> result) { self->Written(slot, std::move(result), shape); };
  shared_->log->Propose(record, std::move(done));
}

void Session::Written(uint64_t slot, StatusOr<std::string> result, const Shape& shape) {
  --under_way_;
  changed_.NotifyAll();
  // Whoever waits for what was pushed is served before the push is answered.
  shared_->waiters->Serve();
  if (absl::IsUnknown(result.status())) return End();
  if (!result.ok()) return Fill(slot, ErrorReply(RefusalText(result.status())));
  Fill(slot, shape ? shape(*std::move(result)) : *std::move(result));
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
        reply.Append(RunLocal(*each.command, each.words));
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
  Propose(TransactionRecord(watched, works), std::move(shape));
}

}  // namespace vlog::kv
