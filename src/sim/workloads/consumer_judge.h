// Checks K1 to K3 of consume/consumer.h for a consumer that copies a log. Pure.
#ifndef VLOG_SIM_WORKLOADS_CONSUMER_JUDGE_H_
#define VLOG_SIM_WORKLOADS_CONSUMER_JUDGE_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"

namespace vlog::testing {

class ConsumerJudge {
 public:
  // Records that fail on every try.
  static bool IsPoison(Lsn lsn) { return lsn.value() % 23 == 7; }

  // A handler has run, as an outside service sees it. Returns its outputs, which differ each time.
  std::vector<std::string> Handle(Lsn lsn, const std::string& key, uint64_t nonce);
  // An acknowledgement of these records returned OK.
  void Acknowledged(Lsn first, size_t count);
  // With all records below `tail` behind the cursor.
  void Finish(Lsn tail, const std::vector<std::string>& outputs,
              const std::vector<std::string>& dead_letters);

  const Status& violation() const { return violation_; }
  uint64_t acknowledged() const { return acknowledged_.size(); }

 private:
  void Fail(const std::string& rule, Lsn lsn);

  struct Seen {
    std::string key;
    std::set<std::vector<std::string>> outputs;  // of each run
  };
  std::map<Lsn, Seen> seen_;
  std::set<Lsn> acknowledged_;
  Status violation_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_CONSUMER_JUDGE_H_
