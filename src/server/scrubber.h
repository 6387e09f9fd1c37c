// Rereads a node's journal at a bounded rate. It also logs, counts and persists the corruption that
// any read finds, and names the segments that the monitor is to repair.
#ifndef VLOG_SERVER_SCRUBBER_H_
#define VLOG_SERVER_SCRUBBER_H_

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "admin/node_wire.h"
#include "async/event.h"
#include "server/log.h"
#include "server/scrub_file.h"
#include "server/stream_owners.h"
#include "storage/journal.h"
#include "storage/scrub_pass.h"
#include "virtuallog/repairer.h"

namespace vlog::server {

// Thread rule: the Env's executor. Env, journal and kinds outlive it.
class Scrubber {
 public:
  struct Options {
    Duration every{0};  // 0: only on request
    uint64_t rate = 0;  // bytes a second
    // Is told the corrupt segments once a second while there are any, and when none is left.
    std::function<void(virtuallog::SegmentSet)> repair;
    std::function<void(Status)> fail;  // the node must not go on
  };

  Scrubber(env::Env& env, storage::Journal& journal, const Hostables& kinds, Options options,
           Logger log);

  // Restores Stream::corrupt. REQUIRES: it is awaited before the node serves.
  Task<void> Load();
  // Ends after Stop(), when its state is saved.
  Task<void> Run();
  void Stop();

  // Serves kScrubMethod.
  ScrubCall Serve(ScrubCall call);
  ScrubStatus status() const;

 private:
  void NoteCorruption(const storage::Stream& stream, uint64_t from, uint64_t to);
  void NoteDamage(const storage::Damage& damage);
  bool MayLog();
  bool running() const { return record_.begun > record_.finished; }
  bool IsPassDue() const;
  void BeginPass();
  Task<void> Step();
  void NoteFailure(const Status& why);
  Task<void> EndPass();
  // Brings record_.corrupt and the repairs up to date.
  void Review();
  Task<void> Save();
  Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  storage::Journal& journal_;
  const Hostables& kinds_;
  const Options options_;
  Logger log_;
  ScrubFile file_;
  ScrubRecord record_;
  ScrubStatus status_;  // apart from what record_ holds
  std::unique_ptr<storage::ScrubPass> pass_;
  bool saw_damage_ = false;  // in this pass
  bool skipped_ = false;     // this pass has left something out
  bool unsaved_ = false;
  uint64_t bad_ranges_ = 0;    // of bytes, in this pass
  uint64_t found_before_ = 0;  // at the end of the last pass
  int failures_ = 0;           // of steps in a row
  std::string lost_file_;      // without which the node cannot start
  virtuallog::SegmentSet unrepaired_;
  // What 'vlog verify' has asked for.
  uint64_t wanted_pass_ = 0;
  uint64_t wanted_rate_ = 0;
  Instant wanted_until_;
  Instant watched_until_;  // somebody waits for the running pass

  const Instant started_;
  Instant step_at_;
  Instant save_at_;
  Instant lines_since_;
  int lines_ = 0;
  bool stopping_ = false;
  async::Event wake_;
};

// The first of the small files that the next start would find missing or corrupt; "" if none.
Task<std::string> FindLostFile(env::Env* env);

}  // namespace vlog::server

#endif  // VLOG_SERVER_SCRUBBER_H_
