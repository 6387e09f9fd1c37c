// What vlog-kv does once its arguments are known.
#ifndef VLOG_TOOLS_VLOG_KV_PROGRAM_H_
#define VLOG_TOOLS_VLOG_KV_PROGRAM_H_

#include <memory>

#include "kv/server/server.h"
#include "store/store_home.h"

namespace vlog::kv_program {

enum ExitCode {
  kGood = 0,
  kFailed = 1,  // standard error says why
  kUsage = 2,   // wrong arguments; nothing was done
};

// Serves until it is told to stop, or nothing can be applied any more.
ExitCode Run(std::unique_ptr<blocking::StoreHome> home, std::string log, kv::ServerOptions options);

}  // namespace vlog::kv_program

#endif  // VLOG_TOOLS_VLOG_KV_PROGRAM_H_
