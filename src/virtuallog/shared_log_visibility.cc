// Which records of a SharedLog are visible: neither hidden nor trimmed.
#include "virtuallog/hidden_records.h"
#include "virtuallog/shared_log.h"
#include "virtuallog/trim_check.h"

namespace vlog::virtuallog {

std::unique_ptr<Reader> SharedLog::NewUncheckedReader(Lsn from) {
  std::unique_ptr<Reader> reader = NewReader(from);
  reader->set_unchecked();
  return reader;
}

Task<StatusOr<Lsn>> SharedLog::FindFirstHidden(Lsn tail) {
  return virtuallog::FindFirstHidden(context_, tail);
}

std::string SharedLog::DescribeRepairAt(Lsn position) const {
  return virtuallog::DescribeRepairAt(context_, position);
}

Task<bool> SharedLog::AwaitCopies(SegmentIndex segment) {
  return virtuallog::AwaitCopies(context_, segment);
}

Task<void> SharedLog::CheckTrims() {
  (void)co_await TrimCheck::Await(TrimCheck::Begin(context_, Lsn(), env().scheduler().Now()));
}

}  // namespace vlog::virtuallog
