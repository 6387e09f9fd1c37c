// How far the journal's writes are behind. Pure.
#ifndef VLOG_STORAGE_WRITE_LOAD_H_
#define VLOG_STORAGE_WRITE_LOAD_H_

#include <algorithm>
#include <optional>

#include "base/histogram.h"
#include "base/time.h"

namespace vlog::storage {

class WriteLoad {
 public:
  // The write of a group begins, whose first entry was appended at `oldest`.
  void Begin(Instant oldest, Instant now) {
    recent_ = Delay(now);
    oldest_ = oldest;
    began_ = now;
  }
  void End(Instant now) {
    write_nanos_.Record(static_cast<uint64_t>(Stalled(now).count()));
    recent_ = std::max(now - oldest_, recent_ / 2);
    recent_until_ = now + std::min(2 * recent_, kLongest);
    began_.reset();
  }

  // Of each group, with its fsync.
  [[nodiscard]] const Histogram& write_nanos() const { return write_nanos_; }
  [[nodiscard]] bool writing() const { return began_.has_value(); }
  // For how long the present write has not finished; 0 if there is none.
  Duration Stalled(Instant now) const { return now - began_.value_or(now); }
  // The time that an append needs at present. It rises during the first slow write.
  Duration Delay(Instant now) const {
    if (!began_) return now < recent_until_ ? recent_ : Duration(0);
    return std::max(recent_, (*began_ - oldest_) + std::min(Stalled(now), kLongest));
  }

 private:
  // Without a finished write, the delay neither grows nor holds for longer.
  static constexpr Duration kLongest = std::chrono::seconds(10);

  std::optional<Instant> began_;
  Instant oldest_;
  Duration recent_{0};
  Instant recent_until_;
  Histogram write_nanos_{kNanoseconds};
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_WRITE_LOAD_H_
