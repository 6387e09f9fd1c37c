// What a writer gets when it takes a log over.
#ifndef VLOG_VIRTUALLOG_OWNERSHIP_H_
#define VLOG_VIRTUALLOG_OWNERSHIP_H_

#include <memory>

#include "base/ids.h"
#include "virtuallog/appender.h"

namespace vlog::virtuallog {

// The token grows with each owner, so outside systems can fence by it.
struct Ownership {
  Lsn token;
  std::unique_ptr<Appender> appender;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_OWNERSHIP_H_
