// One re-homing of a sealed loglet: copies what is not trimmed of it onto its new servers.
//
//        b     trim                                 end, as the chain says
//        |== batch ==|= batch =| ... |=== batch ===|       read from old and new servers together,
//          trimmed     copied                              written to those of the new home
//
//   seal all (a server that never heard of it makes it, sealed) -> trim those behind to b
//     -> patch holes
//     -> RepairCore over [b, end), with b as known tail -> trim all that hold it to the trim point
//
// Rules: nothing above the end is copied, for a server may hold what the chain excludes; batches go
// only to sealed servers, whole, in order, and no answer acknowledges anything to a writer
// (R5); what is trimmed stays trimmed. All of it may be repeated: what is there is not copied
// again.
#ifndef VLOG_LOGLETS_SEQUENCER_REHOME_RUN_H_
#define VLOG_LOGLETS_SEQUENCER_REHOME_RUN_H_

#include <memory>
#include <optional>
#include <vector>

#include "base/round_trip.h"
#include "loglets/move_session.h"
#include "loglets/sequencer/loglet_client.h"
#include "loglets/sequencer/rehome_core.h"
#include "loglets/stall_watch.h"

namespace vlog::loglets::sequencer {

struct RehomeTiming {
  RepairOptions repair{1 << 20, std::chrono::seconds(2), std::chrono::milliseconds(300)};
  Duration answer = std::chrono::seconds(2);  // to a request, until one has timed out

  RehomeTiming Stretched(RoundTrip trip) const {
    RehomeTiming out = *this;
    out.repair = repair.Stretched(trip);
    out.answer = trip.Nested(answer);
    return out;
  }
};

struct RehomeResult {
  uint64_t bytes = 0;       // of bodies, that were sent to servers
  std::vector<bool> holds;  // by server of the new home: it has all of it, and the trim point
};

// Thread rule: the Env's executor. One object a re-homing. Bodies in memory: one chunk that is read
// and the copies of it that are on their way.
class RehomeRun : public std::enable_shared_from_this<RehomeRun> {
 public:
  // `client`: of the loglet on all servers: those of `home` in their order, then those that leave.
  RehomeRun(std::shared_ptr<LogletClient> client, Home home, Offset end, RehomeTiming timing,
            std::shared_ptr<MoveSession> session);
  // The loglet's parameters for that.
  static Params Union(const Home& home);

  // OK: as the result says; at least one server holds all, and each that is new does. Errors as
  // LogletKind::Rehome().
  static Task<StatusOr<RehomeResult>> Run(std::shared_ptr<RehomeRun> self);
  // Whether Run() has left too few complete servers, and holes that it could not fill.
  [[nodiscard]] bool LeftHoles() const;
  // Instead of Run(), for a segment with too few copies: copies all that a reachable server has,
  // and leaves holes elsewhere. A server then `holds` the segment apart from those holes. Above the
  // known tail it leaves a hole only if every server has answered.
  // REQUIRES: every existing copy is on a server of the new home.
  static Task<StatusOr<RehomeResult>> RunAroundLoss(std::shared_ptr<RehomeRun> self);

 private:
  enum class Outcome { kDone, kAgain };
  Task<StatusOr<Outcome>> Attempt();
  // Words of all that are sealed now.
  Task<Status> SealAll();
  // Where the batch that covers `trim` begins.
  Task<StatusOr<Offset>> FindBegin(Offset trim);
  Task<Status> TrimBehind(Offset begin);
  // Fills the holes of `server` from `trim` on, as far as other servers have the records.
  // False: the server has refused or missed a request.
  Task<StatusOr<bool>> PatchHoles(size_t server, Offset trim);
  // The next chunk for a hole at `at`. If nobody has it, the request only says where to go on.
  Task<RepairRequest> ReadPatch(size_t server, Offset at);
  Task<StatusOr<Outcome>> Copy(Offset begin, Offset trim);
  // Copies the records above the known tail. Returns the offset that the servers may skip to.
  Task<StatusOr<Offset>> CopyUncommitted();
  Task<Status> TrimHolders(Offset end);
  Task<Status> AwaitAnswers();
  template <typename Request>
  void Ask(size_t server, rpc::Method method, const Request& request);
  void Pump();
  void Send(RepairCore::Write write);
  void Send(RepairCore::Read read);
  void Moved();
  Task<StatusOr<ReadReply>> Read(size_t server, ReadRequest request);
  void NoteRead(size_t server, const StatusOr<ReadReply>& reply);
  void NoteStored(size_t server, uint64_t bytes);
  Task<Status> Pace(double share);
  // Whether a server of the new home that should answer lacks records.
  bool LeftIncomplete() const;
  Duration timeout() const { return watch_.Timeout(timing_.answer); }
  bool member(size_t server) const { return server < home_.params.replica_count(); }
  DiskId DiskOf(size_t server) const { return client_->params.replicas[server].disk; }

  std::shared_ptr<LogletClient> client_;
  const Home home_;
  const Offset end_;
  RehomeTiming timing_;
  const std::shared_ptr<MoveSession> session_;
  StallWatch watch_;
  std::vector<std::optional<ServerWord>> words_;  // of sealed servers; none: it gave no answer
  bool gone_ = false;                             // somebody said so
  size_t waiting_ = 0;
  int attempt_ = 0;  // answers of an earlier one count no more
  std::optional<RepairCore> repair_;
  std::optional<RepairCore::Read> read_;  // it waits for the nodes' rates
  bool stored_ = false;                   // a server has taken records since the last Pace()
  bool all_read_ = true;                  // no read for a patch has failed
  RehomeResult result_;
  async::Event moved_;
  size_t transfers_ = 0;  // reads and writes that rpc has not given up
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_REHOME_RUN_H_
