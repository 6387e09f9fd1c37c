// A writer of a peer: a connection to each server that its records go to, and what is under way.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_WRITER_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_WRITER_H_

#include <deque>
#include <memory>
#include <vector>

#include "async/task_group.h"
#include "env/network.h"
#include "sim/measure/outlet.h"
#include "vlog/bench/beside/dialog.h"

namespace vlog::cli::bench::beside {

struct Link {
  std::shared_ptr<env::Connection> connection;
  std::unique_ptr<Dialog> dialog;
};

// A record ends with OK(0) once so many servers as `needed` have it, and with kUnknown when one of
// them says no or is lost: it may be stored all the same.
class PeerWriter final : public measure::Outlet {
 public:
  PeerWriter(async::Scheduler& scheduler, std::vector<Link> links, size_t needed);
  ~PeerWriter() override { *alive_ = false; }

  void Append(std::string_view record, virtuallog::RecordDone done) override;
  size_t waiting_bytes() const override { return waiting_bytes_; }
  void GiveUp(const Status& why) override;
  Task<void> Close() override;

 private:
  struct Record {
    virtuallog::RecordDone done;
    size_t bytes;
    size_t missing;  // servers; 0: it has ended
  };

  Task<void> ReadAnswers(Link* link);
  StatusOr<size_t> Take(Link* link, const Bytes& bytes);
  void End(const Answer& answer);
  // What is handed over in one turn goes out together.
  void SendSoon();
  void Send();

  async::Scheduler& scheduler_;
  std::vector<Link> links_;
  const size_t needed_;
  std::deque<Record> records_;  // from number first_ on
  uint64_t first_ = 0;
  size_t waiting_bytes_ = 0;
  bool sending_ = false;
  Status broken_;  // not OK: no record is taken any more
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  async::TaskGroup reading_;
};

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_WRITER_H_
