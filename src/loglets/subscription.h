// Records that a loglet pushes to one reader, under a credit in bytes.
//
// A subscription delivers only committed batches, in order. Whatever else happens ends it, and the
// reader then finds out by AwaitTail() and Read().
#ifndef VLOG_LOGLETS_SUBSCRIPTION_H_
#define VLOG_LOGLETS_SUBSCRIPTION_H_

#include <functional>
#include <vector>

#include "loglets/loglet.h"

namespace vlog::loglets {

// What a batch takes of the credit.
inline size_t CreditFor(size_t body_bytes) { return body_bytes + 128; }

// What the reader wants. No field ever falls.
struct Demand {
  Offset from;          // it needs nothing below
  Offset proven;        // it knows that all below is committed
  uint64_t credit = 0;  // in total, since the subscription began
};

// One without any of these says that TailHint() has grown.
struct Delivery {
  std::vector<StoredBatch> batches = {};
  Offset trim = {};
  size_t needs = 0;  // the credit for the next batch, if too little is left
  bool ended = false;
};

struct Subscriber {
  Demand demand;
  // Is never called after `ended`, and does not call back.
  std::function<void(Delivery)> deliver;
  std::function<void(Task<void>)> spawn;
};

// Destroying it cancels it. Thread rule: the loglet's.
class Subscription {
 public:
  virtual ~Subscription() = default;
  virtual void Update(const Demand& demand) = 0;
  // The reader has waited for a committed record since then. The subscription ends if that takes
  // too long, and otherwise returns when to call again.
  virtual Instant Urge(Instant since) = 0;
  // A new subscription would go to a clearly nearer replica.
  virtual bool IsFar() = 0;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_SUBSCRIPTION_H_
