// A reader of the bench: follows the log live and shows each record to a verifier.
#ifndef VLOG_TOOLS_VLOG_BENCH_FOLLOWER_H_
#define VLOG_TOOLS_VLOG_BENCH_FOLLOWER_H_

#include "sim/trace/history_recorder.h"
#include "virtuallog/shared_log.h"
#include "vlog/bench/verifier.h"

namespace vlog::cli::bench {

// Thread rule: the log's executor. The log outlives it.
class Follower {
 public:
  Follower(virtuallog::SharedLog& log, uint64_t run, uint32_t writers)
      : log_(log), verifier_(run, writers) {}

  // Reads until EndAt() says where it ends, and that far. Errors: it cannot be read;
  // kDeadlineExceeded when nothing has come for 30 s although there is more.
  Task<Status> Run();
  // What it reads goes there too, from before Run() on.
  void RecordIn(trace::HistoryRecorder* history) { history_ = history; }
  // Records go to `sink` instead of the verifier.
  void PassTo(std::function<void(std::string_view)> sink) { sink_ = std::move(sink); }
  void EndAt(Lsn end) { end_ = end; }
  // What it found. Where it could not read to the end, what it had not come to yet is not lost.
  Findings Judge(const std::vector<Written>& written) const {
    return verifier_.Judge(written, read_all_);
  }

 private:
  void See(const virtuallog::ReadItem& item);

  virtuallog::SharedLog& log_;
  Verifier verifier_;
  std::function<void(std::string_view)> sink_;
  trace::HistoryRecorder* history_ = nullptr;
  Lsn end_ = kMaxLsn;
  bool read_all_ = false;  // up to the end
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_FOLLOWER_H_
