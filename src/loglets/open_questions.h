// Which questions about each batch wait for an answer at whoever orders them.
#ifndef VLOG_LOGLETS_OPEN_QUESTIONS_H_
#define VLOG_LOGLETS_OPEN_QUESTIONS_H_

#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "base/ids.h"
#include "base/time.h"

namespace vlog::loglets {

// A writer that waited in vain asks again, and no longer listens to its first question. While full
// disks keep the batch waiting, such questions would use up what its connection may have open.
// Pure.
class OpenQuestions {
 public:
  using Token = uint64_t;

  // Notes the question, and returns the earlier ones about the same batch that have waited long
  // enough to be ended: duplicates that travelled together are all answered.
  std::vector<Token> Ask(RecordId first, Token token, Instant now) {
    std::vector<Token> given_up;
    for (auto it = open_.lower_bound({first, 0}); it != open_.end(); ++it) {
      if (it->first.first != first) break;
      if (now - it->second >= kPatience) given_up.push_back(it->first.second);
    }
    open_[{first, token}] = now;
    return given_up;
  }
  void Close(RecordId first, Token token) { open_.erase({first, token}); }
  void Clear() { open_.clear(); }

 private:
  static constexpr Duration kPatience = std::chrono::milliseconds(500);
  absl::btree_map<std::pair<RecordId, Token>, Instant> open_;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_OPEN_QUESTIONS_H_
