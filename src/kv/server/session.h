// One connection: reads requests, runs them in their order, answers in that order.
//
// A write is proposed without waiting for the ones before it. What looks at the data runs when the
// client's own writes are applied and the data are as fresh as anybody was told when the request
// arrived; until then nothing behind it begins. An error reply means "certainly not done"; if the
// outcome is not known the connection ends without a reply, as it does when a Redis server dies.
#ifndef VLOG_KV_SERVER_SESSION_H_
#define VLOG_KV_SERVER_SESSION_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/request.h"
#include "kv/server/client.h"
#include "kv/server/shared.h"

namespace vlog::kv {

// Thread rule: the Env's executor.
class Session final : public Subscriber, public std::enable_shared_from_this<Session> {
 public:
  using Ptr = std::shared_ptr<Session>;
  Session(std::shared_ptr<Shared> shared, std::shared_ptr<env::Connection> connection, uint64_t id);

  // Returns when the connection has ended.
  static Task<void> Serve(Ptr self);
  // What was answered is still sent; nothing else begins.
  void End();
  void Hear(std::string_view neutral) override;

  // For commands that the server answers by itself.
  Shared& shared() { return *shared_; }
  Client client;
  // Where the client has reached this server.
  env::Address local() const;
  void Answer(std::string neutral);
  void Exec();
  // These two answer later, and the client's next command waits for that.
  void Save();
  void SetMaxMemory(uint64_t bytes);
  // False while a transaction is answered.
  bool may_answer_later() const { return !in_exec_; }
  // False: it does not wait for an element.
  bool Unblock(bool with_error);
  bool blocked() const { return waiter_ != nullptr; }

 private:
  struct Request {
    Words words;
    uint64_t number = 0;
    bool too_large = false;
    std::string broken;  // the protocol error that ends the connection
  };
  // An answer in the order of the requests.
  struct Slot {
    std::optional<std::string> text;
    bool muted;
  };
  using Shape = std::function<std::string(std::string)>;

  // ---- session.cc: the loop ----
  size_t Parse(const Bytes& got);
  static Task<void> Drain(Ptr self);
  // Drains on a task of its own once the client has read its replies, so that Serve() keeps
  // reading.
  static Task<void> AwaitReader(Ptr self);
  static Task<void> AwaitRoom(Ptr self);
  bool MustWait(const Command& command) const;
  static Task<Status> Ready(Ptr self, const Command* command, uint64_t number);
  void Leave();

  // ---- session_run.cc: one request ----
  // Null: it was answered, or queued for EXEC.
  const Command* Admit(Request& request);
  std::string Refusal(const Request& request, const Command* command) const;
  void Run(const Command& command, Words words);
  std::string RunLocal(const Command& command, const Words& words);
  // `shape` makes the reply of what the entry answered; null: it is the reply.
  void Propose(const std::string& record, Shape shape);
  static Task<void> AwaitSave(Ptr self, uint64_t slot);
  void Written(uint64_t slot, StatusOr<std::string> result, const Shape& shape);

  // ---- session_answers.cc ----
  bool TakeMuted();
  uint64_t Expect();
  void Fill(uint64_t slot, std::string neutral);
  void Send(std::string_view neutral);
  void Flush();

  // ---- session_waits.cc: BLPOP and its kin ----
  // False: it was answered.
  bool BeginWait(Words words);
  // XREAD and XREADGROUP with BLOCK. False: they run as others do.
  bool BeginStreamWait(Words& words);
  void StartWait(Work work, WaitPlan plan);
  static Task<void> AwaitElement(Ptr self);
  void EndWait(const Waiter& waiter);

  std::shared_ptr<Shared> shared_;
  std::shared_ptr<env::Connection> connection_;
  async::Event changed_;  // of what stands below
  bool ended_ = false;

  RequestParser parser_;
  std::deque<Request> queue_;
  size_t queued_bytes_ = 0;
  uint64_t parsed_ = 0;         // requests
  uint64_t covered_ = 0;        // those below it came before a look at the log that has ended
  bool covered_stale_ = false;  // one that will do for READONLY alone
  bool working_ = false;        // somebody takes requests off the queue
  size_t under_way_ = 0;        // own writes without an outcome
  size_t under_way_bytes_ = 0;  // proposed since there last was none
  size_t awaiting_reader_ = 0;  // tasks
  bool in_exec_ = false;
  bool fence_ = false;  // nothing begins before they have one

  std::deque<Slot> slots_;
  uint64_t first_slot_ = 0;
  bool muted_ = false;  // the request that runs is not answered
  std::string out_;
  bool flush_posted_ = false;

  std::shared_ptr<Waiter> waiter_;
  Instant waits_until_;
  bool unblocked_ = false;  // by CLIENT UNBLOCK, with an error
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_SESSION_H_
