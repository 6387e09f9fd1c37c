// The driver for archives in folders and on S3. Link VirtualLog::archive.
#ifndef VLOG_ARCHIVE_CONNECT_H_
#define VLOG_ARCHIVE_CONNECT_H_

#include <memory>

#include "keep/driver.h"

namespace vlog::archive {

// A keep::Driver. It makes no request until a log needs one.
std::shared_ptr<keep::Archiver> Connect(env::Env& env, const keep::Stores* stores);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_CONNECT_H_
