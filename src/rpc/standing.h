// What the detector concludes about one node; see Detector::StandingOf().
#ifndef VLOG_RPC_STANDING_H_
#define VLOG_RPC_STANDING_H_

#include <cstdint>

#include "base/time.h"

namespace vlog::rpc {

// The first that applies. Switch on it without a default, so that a new one needs a decision.
enum class Verdict : uint8_t {
  kOtherDisk,      // It no longer has the disk of that replica.
  kSilent,         // Neither this process nor any node that it hears can hear it.
  kHung,           // Its disk finishes no write, while those of a majority do.
  kUnconnectable,  // Most other nodes cannot use a new connection to it.
  kUnheard,        // This process does not hear it, so its last report is void. Another node may.
  kStarting,       // It has not joined its cluster yet, and refuses all work at once.
  kCutOff,         // It hears no majority of the group.
  kStalled,        // Its disk finishes no write, but a majority does not do much better.
  kFull,           // Its disk rejects records.
  kSlow,           // It has stayed much slower than a majority.
  kFit,
};

struct Standing {
  Verdict verdict = Verdict::kFit;
  Duration write_latency{0};  // 0 if it is usual
  bool overloaded = false;    // it has replaced a late leader, so the load may be what delays it
  bool slow = false;          // kSlow applies, although an earlier verdict may hide it

  [[nodiscard]] bool hangs() const {
    return verdict == Verdict::kHung || verdict == Verdict::kStalled;
  }
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_STANDING_H_
