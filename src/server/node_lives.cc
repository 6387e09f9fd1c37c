// How a node tells its disk from old copies of it, and helps others to do so (rpc/disk_life.h).
#include <utility>

#include "server/load_watch.h"
#include "server/node.h"

namespace vlog::server {
namespace {

// The others hear of what the journal holds within this time, and no more often. So whatever a copy
// of the disk forgets shows, but for what was written within this before the node died.
constexpr Duration kTellEvery = std::chrono::milliseconds(10);
// A write's acknowledgements leave first.
constexpr Duration kTellAfter = std::chrono::milliseconds(2);

}  // namespace

void Node::NoteWritten(storage::JournalPosition end) {
  written_ = ReachOf(end);
  if (*reached_ == 0) return;
  *reached_ = written_;
  progress_.NotifyAll();
}

Task<Status> Node::BeginToServe() {
  const rpc::Identity& self = peers_->identity();
  // Other nodes hear this one already, so they must learn if its disk hangs.
  load_->NoteWrite(/*begins=*/true);
  Status named = co_await lives_->Serve(self.incarnation, self.instance);
  load_->NoteWrite(/*begins=*/false);
  VLOG_CO_RETURN_IF_ERROR(named);
  // A disk that does not remember its lives is known by its boot number only.
  if (self.past.begin > 0) {
    *reached_ = written_;
    peers_->TellReached();
    tasks_.Spawn(TellReached());
    // Whoever answers now has heard that this life serves, before it does.
    Status known = co_await join_->Show();
    VLOG_CO_RETURN_IF_ERROR(known);
  }
  serving_ = true;
  co_return absl::OkStatus();
}

Task<void> Node::TellReached() {
  uint64_t told = *reached_;
  while (!stopping_) {
    Status waited;
    if (told == *reached_) {
      waited = co_await progress_.Wait();
      if (waited.ok() && !stopping_) waited = co_await env_.scheduler().Sleep(kTellAfter);
    } else {
      told = *reached_;
      peers_->TellReached();
      waited = co_await env_.scheduler().Sleep(kTellEvery);
    }
    if (!waited.ok()) co_return;
  }
}

Task<void> Node::KeepMemory() {
  Status kept = co_await memory_.Keep();
  if (!kept.ok() && !absl::IsCancelled(kept)) {
    Fail(Annotate(kept, "cannot save the incarnations of other nodes in the file 'peers'"));
  }
}

Task<void> Node::RefuseForGood(Status why) {
  Status noted = co_await lives_->Refuse(Message(why));
  if (!noted.ok()) log_.Error("cannot record that this disk is stale", {{"reason", noted}});
}

}  // namespace vlog::server
