// The appends of one handle. All that wait are committed as one slot, with one transaction in
// flight: one that is pipelined on a guessed version could succeed behind a failed one.
#ifndef VLOG_LOGLETS_ENGINE_APPEND_QUEUE_H_
#define VLOG_LOGLETS_ENGINE_APPEND_QUEUE_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "loglets/engine/loglet_state.h"
#include "loglets/writers_table.h"

namespace vlog::loglets::on_engine {

class AppendQueue : public std::enable_shared_from_this<AppendQueue> {
 public:
  explicit AppendQueue(std::shared_ptr<LogletState> state)
      : state_(std::move(state)), id_(state_->env.RandomId()) {}

  // As Loglet::Append().
  void Add(Batch batch, AppendDone done);

 private:
  struct Pending {
    SlotBatch slot;
    AppendDone done;
  };
  struct Row {
    uint64_t version = 0;
    WritersTable table;
  };
  // What the first batches of the queue come to if the view is current.
  struct Plan {
    std::vector<StatusOr<Offset>> answers;
    Slot slot;
    Head head;
    std::map<WriterId, Row> rows;  // that change
    bool exhausted = false;        // the loglet must be sealed first
  };

  static Task<void> Pump(std::shared_ptr<AppendQueue> self);
  // OK: it has answered some batches, or is to be called again.
  Task<Status> Round();
  Task<Status> Refresh(size_t count);
  Task<Status> TakeTurns();
  Task<Status> WriteParts(SlotBatch* large);
  // Sends `undecided_` again. OK: it has won or lost.
  Task<Status> Decide();

  size_t CountGroup() const;
  bool KnowsRows(size_t count) const;
  Plan MakePlan(size_t count) const;
  StatusOr<Offset> Judge(const SlotBatch& each, Plan* plan) const;
  engine::Transaction TransactionOf(const Plan& plan) const;
  void Adopt(Plan* plan);
  void Answer(std::vector<StatusOr<Offset>> answers);
  // `refusal` if the batch was never sent, and otherwise kUnknown (E3).
  Status UnlessSent(const BatchHeader& header, const Status& refusal) const;

  const std::shared_ptr<LogletState> state_;
  const uint64_t id_;  // in the turn
  std::deque<Pending> queue_;
  bool pumping_ = false;
  std::optional<View> view_;      // none after a conflict
  std::map<WriterId, Row> rows_;  // as of the view's head
  // A transaction without a reply. Nothing is judged until it has won or lost.
  std::optional<engine::Transaction> undecided_;
  std::map<WriterId, SeqNo> sent_;  // the last record of each writer that may have been stored
  std::map<WriterId, uint64_t> committed_;  // the versions of rows that this handle has written
  int conflicts_ = 0;                       // in a row
};

}  // namespace vlog::loglets::on_engine

#endif  // VLOG_LOGLETS_ENGINE_APPEND_QUEUE_H_
