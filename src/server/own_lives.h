// What a node's disk remembers of its own lives, in the file "lives" (rpc/disk_life.h): which
// processes served on it, and that it must never serve again once it was proven to be old.
#ifndef VLOG_SERVER_OWN_LIVES_H_
#define VLOG_SERVER_OWN_LIVES_H_

#include <memory>
#include <string>

#include "env/env.h"
#include "server/lives_format.h"
#include "storage/format.h"
#include "storage/state_file.h"

namespace vlog::server {

// The handshake tells that many.
inline constexpr size_t kMostPastLives = 64;

// A stored refusal with these words is about a stale disk; any other is about a retired one.
inline constexpr char kRefusedAsStale[] = "refuses this one";

// A position of the journal as one number that grows with it; never 0.
uint64_t ReachOf(const storage::JournalPosition& position);

// Thread rule: the Env's executor. One call at a time. The Env outlives it.
class OwnLives {
 public:
  // Reads the file, if there is one. kDataLoss: it is damaged, or this disk was refused in an
  // earlier life and cannot be admitted in this one. kInvalidArgument: of another format version.
  static Task<StatusOr<std::unique_ptr<OwnLives>>> Open(env::Env& env);

  // The journal was opened and has got so far. Before anybody hears of this life. OK: durable; or
  // the disk is so full that it never took the file, and past() stays that of a disk without one.
  Task<Status> Begin(storage::JournalId journal, uint64_t reached);
  // Of the lives before this one.
  const rpc::DiskPast& past() const { return past_; }
  // Names this life. Before it serves. OK: durable.
  Task<Status> Serve(Incarnation incarnation, uint64_t instance);
  // This disk is proven to be old. OK: it is refused at every later start, until Admit().
  Task<Status> Refuse(std::string why);
  Task<Status> Admit() { return Refuse(std::string()); }
  // It was refused as stale, and must not serve unless the operator has restored all voters.
  bool stale() const { return !record_.refused.empty(); }
  // The directory had no file "peers", which is how the operator declares a restore.
  bool without_peers() const { return without_peers_; }

 private:
  explicit OwnLives(env::Env& env) : env_(env) {}
  Task<Status> Write(LivesRecord next);

  env::Env& env_;
  bool without_peers_ = false;
  LivesRecord record_;
  rpc::DiskPast past_;
  std::unique_ptr<storage::StateFile> file_;  // null: there is none
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_OWN_LIVES_H_
