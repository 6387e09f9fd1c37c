#include "virtuallog/restore_steps.h"

#include "absl/strings/str_cat.h"
#include "virtuallog/consumer_log.h"
#include "virtuallog/restored_quorum.h"

namespace vlog::virtuallog {

std::vector<std::string> RestoreSteps::Sentences(const std::string& how) const {
  std::vector<std::string> sentences;
  if (waiting.size() == 1) {
    sentences.push_back("the log " + *waiting.begin() +
                        " takes no appends until it has the write quorum that it had: " +
                        AwaitedQuorumAdvice(*waiting.begin()));
  } else if (!waiting.empty()) {
    sentences.push_back(absl::StrCat(
        waiting.size(), " logs, which 'vlog status' names, take no appends until they have the ",
        "write quorum that they had: ", AwaitedQuorumAdvice("LOG")));
  }
  if (cursors.empty()) return sentences;
  std::string seeks =
      "a restored cursor may be ahead of what its handler has done, so these consumers stop until "
      "you seek them. Lower each LSN to the first record whose effects are missing, and run" +
      how + ":";
  for (const auto& [log, cursor] : cursors)
    seeks += "\n  " + SeekCommand(ParseConsumerLog(log).value_or(ConsumerName()), cursor);
  sentences.push_back(std::move(seeks));
  return sentences;
}

}  // namespace vlog::virtuallog
