// One connection of a server: reads requests while there is room for them, sends the answers.
#ifndef VLOG_RPC_SERVER_LINK_H_
#define VLOG_RPC_SERVER_LINK_H_

#include <algorithm>
#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>
#include <map>
#include <memory>
#include <vector>

#include "async/event.h"
#include "async/task.h"
#include "env/env.h"
#include "rpc/dispatcher.h"
#include "rpc/name_use.h"
#include "rpc/pacer.h"
#include "rpc/server.h"
#include "rpc/session.h"

namespace vlog::rpc {

class ServerLink;

// What all connections of one server share.
struct ServerBudget {
  ServerBudget(async::Scheduler& scheduler, const ServerOptions& given);

  const ServerOptions options;
  const size_t max_bytes;
  const size_t max_clients;
  size_t bytes = 0;         // of requests without an answer and of answers that wait to be sent
  size_t client_bytes = 0;  // of them, those of clients
  size_t unsent = 0;        // of them, those that wait to be sent
  size_t clients = 0;       // connections of clients that have shaken hands
  size_t large[2] = {};     // requests above kSmallRequest without an answer: of nodes, of clients
  size_t requests = 0;      // without an answer
  ServerStats stats;
  std::map<uint64_t, ServerLink*> links;  // by their number, which only grows
  uint64_t next_link = 1;
  // Of clients with certificates, while they have connections or a debt; by env::NameOf().
  std::map<std::string, std::shared_ptr<NameUse>> names;
  // Reads without a reply, in the order of their arrival.
  struct Read {
    uint64_t link;
    Instant since;
  };
  std::map<uint64_t, Read> reads;
  uint64_t next_read = 1;
  std::shared_ptr<Pacer> catch_up;  // may be null
  Instant counted_at;
  async::Event changed;  // `bytes` or `requests` fell

  // Brings `bytes` up to date with what the system has taken meanwhile.
  void Recount();
  // Room that clients, or nodes, may still use.
  size_t FreeFor(bool client) const;
  std::shared_ptr<NameUse> UseOf(const std::string& name, Instant now);
  // Of the clients, or nodes, whose frames trickle in the one with the largest loses its
  // connection.
  void EndSlowest(bool client);
  // Closes a secondary connection of a client, with this name unless it is null. False: there is
  // none.
  bool EndSecondary(const NameUse* name);
  // The queue of reads moves, so the callers of those after `read` are to wait on.
  void TellReaders(uint64_t read);
};

// Thread rule: the scheduler's executor. Responders hold it weakly.
class ServerLink : public Stream::Carrier, public std::enable_shared_from_this<ServerLink> {
 public:
  // `connection`: that of the session, which closes it.
  ServerLink(env::Env& env, std::shared_ptr<Session> session,
             std::weak_ptr<env::Connection> connection, Dispatcher& dispatcher,
             std::shared_ptr<ServerBudget> budget);
  ~ServerLink() override;

  // Shakes hands and takes requests until the connection ends or StopReading() is called.
  Task<void> Serve();
  // Waits until every request that was taken is answered, then closes; or the connection has ended.
  Task<void> Drain();
  void StopReading();
  void End(const Status& why);
  // Ends it if the peer is not admitted any more, and learns its rates anew.
  void Recheck();
  void CountUnsent();
  void TellDelayed();
  // Dispatches an append once its client's rate allows that, and keeps `turn` until then.
  void Pace(std::shared_ptr<void> turn, Request request, Responder responder);
  bool HasPacedRead() const { return !ready_reads_.empty() || held_bytes_ > 0; }
  void Carry(uint64_t id, const Message& message, bool catches_up) override;
  bool MayCarry(uint64_t id, size_t bytes) override;
  bool IsSecondaryOf(const NameUse* name) const {
    return secondary_ && client_ && admitted_ && !ended() &&
           (name == nullptr || name == name_.get());
  }
  // It has not said yet who it is.
  bool stranger() const { return session_->peer() == nullptr; }
  bool ended() const { return !session_->status().ok(); }
  const std::shared_ptr<const Peer>& peer() const { return session_->peer(); }
  bool client() const { return client_; }
  // Of a frame that comes too slowly (Session::trickles()); else 0.
  size_t trickling() const { return session_->trickles() ? arriving_ : 0; }

 private:
  Status Admit(const Identity& peer);
  Status AdmitOwner();
  void TellTurnedAway(const Status& why) const;
  Task<Status> TakeRequests();
  void StartRequest(Frame& frame, bool paced, std::shared_ptr<void> turn, Responder responder);
  Task<Status> AwaitRoom(size_t bytes, bool read);
  bool HasRoom(size_t bytes, bool read);
  // Rate limits count records, also archived ones, but not chains or status reports.
  [[nodiscard]] bool IsPaced(Method method) const;
  [[nodiscard]] bool IsThrottled(const FrameHeader& header) const;
  // Returns what counts the request as delayed for as long as it exists.
  Task<StatusOr<std::shared_ptr<void>>> AwaitTurn(FrameHeader header);
  Responder AsRead(uint64_t read, Responder responder);
  void EndRead(uint64_t read);
  bool IsCrowded(size_t bytes) const;
  void Charge(size_t bytes);
  void Use(size_t bytes);
  void GiveBack(size_t bytes);
  void StartPacing();
  // In server_streams.cc. An open stream does not count as a request.
  Task<Status> TakeStreamFrame(FrameHeader header);
  void OpenStream(const Frame& frame);
  void ReleasePush(uint64_t id, bool paid);
  void Push(uint64_t id, const Message& message);
  void EndStream(uint64_t id, const StatusOr<Message>& reply);
  void CloseStreams();

  void Dispatch(Request request, Responder responder);
  struct Taken {
    uint64_t id;
    size_t bytes;  // that it was charged
    bool paced;    // the reply counts against the client's read limit
    bool row;
    bool has_payload;
  };
  // A weak pointer of one word. With it, a responder is small enough to need no allocation.
  struct Anchor : boost::intrusive_ref_counter<Anchor> {
    std::weak_ptr<ServerLink> link;
  };
  Responder ResponderFor(Taken asked);
  void Answer(Taken asked, StatusOr<Message> reply);
  Status CheckReply(const Message& reply) const;

  env::Env& env_;
  const std::shared_ptr<Session> session_;
  const std::weak_ptr<env::Connection> connection_;
  const std::shared_ptr<ServerBudget> budget_;
  const ServerLimits limits_;
  const uint64_t number_;
  const Dispatcher& dispatcher_;
  std::shared_ptr<Intake> intake_;
  const boost::intrusive_ptr<Anchor> anchor_{new Anchor};
  std::vector<Taken> taken_;  // a slot for each responder
  std::vector<size_t> free_slots_;
  std::shared_ptr<const env::Certificate> owner_;  // null: a plain connection
  std::shared_ptr<NameUse> name_;                  // of a client with a certificate
  // Of the same. Requests without records overtake those that wait here.
  std::shared_ptr<Pacer> appends_;
  std::shared_ptr<Pacer> states_;  // of cursors and leases, which overtake the other appends
  std::shared_ptr<Pacer> reads_;
  Instant told_until_;        // the client knows of its delay up to this time
  size_t requests_ = 0;       // taken, not answered
  size_t request_bytes_ = 0;  // the same, in bytes
  size_t large_ = 0;          // those of them above kSmallRequest
  size_t arriving_ = 0;       // of the request that is being received
  size_t unsent_ = 0;         // as last counted in the budget
  size_t delayed_reads_ = 0;  // its part of NameUse::delayed_reads
  size_t open_reads_ = 0;
  std::map<uint64_t, std::pair<Responder, StatusOr<Message>>> ready_reads_;  // of them
  struct OpenedStream {
    std::shared_ptr<Stream> stream;
    std::optional<Message> held = {};  // by a rate limit
  };
  std::map<uint64_t, OpenedStream> streams_;
  size_t held_bytes_ = 0;
  bool secondary_ = false;
  bool client_ = true;
  bool admitted_ = false;  // and counted, if it is a client
  bool stop_reading_ = false;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_SERVER_LINK_H_
