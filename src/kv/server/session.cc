#include "kv/server/session.h"

#include <utility>
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

constexpr size_t kMostUnderWay = 4096;
// Bytes that a client has sent while it waits for an element, and that it has not read.
constexpr size_t kMostQueued = 1 << 20;
constexpr size_t kMostUnread = 1 << 20;
// Requests of a client that sends a whole pipeline before it reads any reply.
constexpr size_t kMostPipelined = 512 << 20;
constexpr Duration kStuckPipeline = std::chrono::seconds(10);

// The limit is part of the data, so this waits for the log as a read does.
bool AsksForMaxMemory(const Words& words) {
  return words.size() == 3 && EqualsIgnoreCase(words[0], "config") &&
         EqualsIgnoreCase(words[1], "get") && EqualsIgnoreCase(words[2], "maxmemory");
}

// What a request takes in the queue.
size_t QueuedBytes(const Words& words) {
  size_t bytes = 96;
  for (const std::string& word : words) bytes += sizeof(std::string) + word.size();
  return bytes;
}

}  // namespace

Session::Session(std::shared_ptr<Shared> shared, std::shared_ptr<env::Connection> connection,
                 uint64_t id)
    : shared_(std::move(shared)),
      connection_(std::move(connection)),
      changed_(shared_->env.scheduler()) {
  client.id = id;
  client.remote = connection_->remote();
  client.local = local().ToString();
  client.since = client.active = shared_->env.scheduler().Now();
  client.known = shared_->options.password.empty();
  if (shared_->log->replica() != nullptr) client.joined = Lsn(shared_->data().position());
}

env::Address Session::local() const {
  std::string host = connection_->local_host();
  return {host.empty() ? shared_->address.host : host, shared_->address.port};
}

Task<void> Session::Serve(Ptr self) {
  size_t unread = 0;
  while (!self->ended_) {
    StatusOr<Bytes> got = co_await self->connection_->Read(unread + 1);
    if (!got.ok() || self->ended_) break;
    unread = self->Parse(*got);
    if (!std::exchange(self->working_, true)) co_await Drain(self);
    if (self->queued_bytes_ > kMostQueued) co_await AwaitRoom(self);
  }
  // Commands that have arrived still run, although their replies can no longer be sent.
  while (!self->ended_ && self->awaiting_reader_ > 0) {
    Status waited = co_await self->changed_.Wait();
    if (!waited.ok()) break;
  }
  self->Leave();
}

Task<void> Session::AwaitRoom(Ptr self) {
  while (!self->ended_ && self->queued_bytes_ > kMostQueued) {
    size_t unsent = self->connection_->unsent();
    bool stalled = self->awaiting_reader_ > 0 && unsent > kMostUnread / 2;
    if (stalled && self->queued_bytes_ <= kMostPipelined) co_return;
    Status waited =
        co_await self->changed_.Wait(self->shared_->env.scheduler().Now() + kStuckPipeline);
    if (absl::IsCancelled(waited)) co_return;
    if (waited.ok() || !stalled || self->connection_->unsent() != unsent) continue;
    self->shared_->env.Warn("closing the connection of " + self->client.remote +
                            ": it has sent over 512 MiB of commands without reading a reply");
    self->End();
  }
}

Task<void> Session::AwaitReader(Ptr self) {
  Status sent = co_await self->connection_->AwaitUnsent(kMostUnread / 2);
  if (absl::IsCancelled(sent)) self->End();
  co_await Drain(self);
  --self->awaiting_reader_;
  self->changed_.NotifyAll();
}

// How many bytes are left that are no whole request.
size_t Session::Parse(const Bytes& got) {
  std::string_view input = got.view();
  RequestLimits limits = client.known ? RequestLimits() : kStrangerLimits;
  bool broken = false;
  bool pauses = false;  // a stranger's request may be the one that makes him known
  while (!broken && !pauses) {
    RequestParser::Found found = parser_.Next(&input, limits);
    if (found == RequestParser::Found::kNothing) break;
    Request request;
    request.number = parsed_++;
    request.too_large = found == RequestParser::Found::kTooLarge;
    broken = found == RequestParser::Found::kError;
    if (broken) {
      request.broken = parser_.error();
    } else {
      request.words = std::exchange(parser_.words(), {});
    }
    queued_bytes_ += QueuedBytes(request.words);
    queue_.push_back(std::move(request));
    pauses = !client.known;
  }
  size_t taken = got.size() - input.size();
  connection_->Consume(taken);
  shared_->counts.bytes_in += taken;
  client.active = shared_->env.scheduler().Now();
  return pauses ? 0 : input.size();
}

Task<void> Session::Drain(Ptr self) {
  while (!self->queue_.empty() && !self->ended_) {
    if (self->connection_->unsent() + self->out_.size() > kMostUnread) {
      self->Flush();
      ++self->awaiting_reader_;
      self->shared_->tasks.Spawn(AwaitReader(self));
      self->changed_.NotifyAll();
      co_return;
    }
    Request request = std::move(self->queue_.front());
    self->queue_.pop_front();
    self->queued_bytes_ -= QueuedBytes(request.words);
    const Command* command = self->Admit(request);
    if (command == nullptr) continue;
    bool loaded = self->shared_->log->replica() != nullptr;
    const Command* like =
        loaded && AsksForMaxMemory(request.words) ? FindCommand("dbsize") : command;
    if (self->MustWait(*like)) {
      Status ready = co_await Ready(self, like, request.number);
      if (self->ended_) break;
      if (!ready.ok()) {
        Reply refused;
        refused.Error(RefusalText(ready));
        self->Answer(refused.Take());
        continue;
      }
    }
    bool waits = (command->flags & kBlocks) != 0;
    waits =
        waits ? self->BeginWait(std::move(request.words)) : self->BeginStreamWait(request.words);
    if (!waits && (command->flags & kBlocks) == 0) {
      self->Run(*command, std::move(request.words));
    } else if (waits) {
      // Goes on there, so that the end of the connection is seen meanwhile.
      self->shared_->tasks.Spawn(AwaitElement(self));
      co_return;
    }
  }
  self->working_ = false;
  self->changed_.NotifyAll();
}

bool Session::MustWait(const Command& command) const {
  if (fence_) return true;
  bool looks = (command.flags & (kReads | kBlocks)) != 0;
  if (!looks) return under_way_ >= ((command.flags & kWrites) != 0 ? kMostUnderWay : 1);
  bool due = shared_->machine.wakes().unix_millis <= shared_->now();
  return !shared_->options.alone || due || under_way_ > 0 || !shared_->waiters->idle();
}

Task<Status> Session::Ready(Ptr self, const Command* command, uint64_t number) {
  Shared& shared = *self->shared_;
  bool looks = (command->flags & (kReads | kBlocks)) != 0;
  bool due = shared.machine.wakes().unix_millis <= shared.now();
  bool covered = number < self->covered_ && (self->client.stale || !self->covered_stale_);
  if (looks && (due || (!shared.options.alone && !covered))) {
    uint64_t parsed = self->parsed_;
    Duration stale = self->client.stale ? shared.options.stale : Duration(0);
    Status fresh = co_await shared.log->Fresh(stale);
    VLOG_CO_RETURN_IF_ERROR(fresh);
    self->covered_ = parsed;
    self->covered_stale_ = stale > Duration(0);
  }
  bool one_of_many = (command->flags & kWrites) != 0 && !looks && !self->fence_;
  size_t allowed = one_of_many ? kMostUnderWay - 1 : 0;
  while (self->under_way_ > allowed && !self->ended_) {
    Status waited = co_await self->changed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  self->fence_ = false;
  if (looks && !shared.waiters->idle()) co_return co_await shared.waiters->AwaitPops();
  co_return absl::OkStatus();
}

void Session::End() {
  if (std::exchange(ended_, true)) return;
  Flush();
  connection_->Close();
  changed_.NotifyAll();
  if (waiter_ != nullptr) waiter_->changed.NotifyAll();
}

void Session::Leave() {
  End();
  for (const std::string& name : client.channels) {
    shared_->subscriptions.Remove(false, name, client.id);
  }
  for (const std::string& name : client.patterns) {
    shared_->subscriptions.Remove(true, name, client.id);
  }
  shared_->sessions.erase(client.id);
}

}  // namespace vlog::kv
