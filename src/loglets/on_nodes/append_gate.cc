#include "loglets/on_nodes/append_gate.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::on_nodes {
namespace {

// A connection may always have this much in progress.
constexpr size_t kLightWriterBytes = size_t{16} << 10;

}  // namespace

bool AppendGate::Ignores(size_t bytes) const {
  return waiting_ == 0 && bytes <= kLightWriterBytes / 4;
}

void AppendGate::Add(const LogletId& loglet, std::shared_ptr<const rpc::Peer> peer, size_t bytes,
                     rpc::Responder respond, Serve serve) {
  if (peer == nullptr) return serve(std::move(respond));
  Writer& writer = queues_[loglet].writers[peer->connection];
  writer.peer = std::move(peer);
  writer.waiting.push_back({next_number_++, bytes + 1, std::move(respond), std::move(serve)});
  ++waiting_;
  Admit(loglet);
}

AppendGate::Writer* AppendGate::ChooseNext(Queue& queue) {
  auto rank = [](const Writer& each) {
    return std::pair(each.serving, each.waiting.front().number);
  };
  const size_t writing = journal_ == nullptr ? 0 : journal_->writing_bytes();
  const size_t most = most_bytes_ + std::min(writing, most_bytes_);
  Writer* next = nullptr;
  for (auto it = queue.writers.begin(); it != queue.writers.end() && waiting_ > 0;) {
    Writer& writer = it->second;
    if (writer.peer->closed) waiting_ -= std::exchange(writer.waiting, {}).size();
    bool may = !writer.waiting.empty() &&
               (queue.serving < most ||
                writer.serving + writer.waiting.front().bytes <= kLightWriterBytes);
    if (may && (next == nullptr || rank(writer) < rank(*next))) next = &writer;
    it = writer.waiting.empty() && writer.serving == 0 ? queue.writers.erase(it) : std::next(it);
  }
  return next;
}

void AppendGate::Admit(const LogletId& loglet) {
  for (auto queue = queues_.find(loglet); queue != queues_.end(); queue = queues_.find(loglet)) {
    Writer* writer = ChooseNext(queue->second);
    if (queue->second.writers.empty()) queues_.erase(queue);
    if (writer == nullptr) return;
    Waiting first = std::move(writer->waiting.front());
    writer->waiting.pop_front();
    --waiting_;
    writer->serving += first.bytes;
    queue->second.serving += first.bytes;
    first.serve(
        rpc::Responder([weak = weak_from_this(), loglet, connection = writer->peer->connection,
                        bytes = first.bytes,
                        respond = std::move(first.respond)](StatusOr<rpc::Message> reply) mutable {
          respond(std::move(reply));
          if (std::shared_ptr<AppendGate> self = weak.lock())
            self->Finish(loglet, connection, bytes);
        }));
  }
}

void AppendGate::Finish(const LogletId& loglet, uint64_t connection, size_t bytes) {
  Queue& queue = queues_.at(loglet);
  Writer& writer = queue.writers.at(connection);
  queue.serving -= bytes;
  writer.serving -= bytes;
  if (writer.serving == 0 && writer.waiting.empty()) queue.writers.erase(connection);
  if (queue.writers.empty()) queues_.erase(loglet);
  if (waiting_ == 0) return;
  // Later, because the leader is in the middle of its answers.
  scheduler_.Post([weak = weak_from_this(), loglet] {
    if (std::shared_ptr<AppendGate> self = weak.lock()) self->Admit(loglet);
  });
}

}  // namespace vlog::loglets::on_nodes
