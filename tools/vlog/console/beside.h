// The live page beside another command, of the log that it works on.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_BESIDE_H_
#define VLOG_TOOLS_VLOG_CONSOLE_BESIDE_H_

#include <memory>
#include <string>

#include "vlog/console/console.h"
#include "vlog/console/wish.h"

namespace CLI {
class App;
}

namespace vlog::cli {

// --console and --allow. `wish` outlives the parsing.
void AddConsoleFlags(CLI::App* command, ConsoleWish* wish);

// Opens the page and says where it is; null if nobody wants it. `own`: nodes that it may strike, if
// that is allowed; may be null. Errors as Console::Open().
StatusOr<std::unique_ptr<console::Console>> OpenBeside(const ConsoleWish& wish,
                                                       client::Cluster& cluster, std::string log,
                                                       OwnNodes* own,
                                                       console::Striker strike = nullptr);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_CONSOLE_BESIDE_H_
