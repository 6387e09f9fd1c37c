#include "sim/workloads/consumer_judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vlog::testing {

void ConsumerJudge::Fail(const std::string& rule, Lsn lsn) {
  violation_.Update(absl::InternalError(absl::StrCat(rule, ", at record ", lsn.value())));
}

std::vector<std::string> ConsumerJudge::Handle(Lsn lsn, const std::string& key, uint64_t nonce) {
  Seen& seen = seen_.try_emplace(lsn, Seen{key, {}}).first->second;
  if (seen.key != key)
    Fail("a consumer's record is retried, but the idempotency key changes between tries", lsn);
  std::vector<std::string> outputs;
  for (uint64_t i = 0; i < lsn.value() % 3; ++i) {
    outputs.push_back(absl::StrCat(lsn.value(), ".", i, " ", nonce));
  }
  if (!IsPoison(lsn)) seen.outputs.insert(outputs);
  return outputs;
}

void ConsumerJudge::Acknowledged(Lsn first, size_t count) {
  for (Lsn lsn = first; lsn < first + count; lsn += 1) {
    if (!acknowledged_.insert(lsn).second)
      Fail("K2 two holders moved the cursor of a consumer past the same record", lsn);
  }
}

void ConsumerJudge::Finish(Lsn tail, const std::vector<std::string>& outputs,
                           const std::vector<std::string>& dead_letters) {
  auto output = outputs.begin();
  auto letter = dead_letters.begin();
  for (Lsn lsn; lsn < tail && violation_.ok(); lsn += 1) {
    std::string named = absl::StrCat("{\"lsn\":", lsn.value(), ",");
    if (letter != dead_letters.end() && letter->starts_with(named)) {
      ++letter;
      if (acknowledged_.contains(lsn))
        Fail("K1 an acknowledged record is a dead letter too, although the consumer handled it",
             lsn);
      continue;
    }
    if (seen_[lsn].outputs.empty()) Fail("K1 the cursor passed a record that was not handled", lsn);
    auto end = output + std::min(static_cast<ptrdiff_t>(lsn.value() % 3), outputs.end() - output);
    if (!seen_[lsn].outputs.contains({output, end}))
      Fail("K3 the outputs do not come from a single run of the handler of the consumer", lsn);
    output = end;
  }
  if (output != outputs.end())
    Fail("K3 there are too many outputs for the records that the consumer handled", tail);
  if (letter != dead_letters.end()) Fail("K3 a dead letter is repeated or out of order", tail);
}

}  // namespace vlog::testing
