// What the module with the drivers gives to the program vlog. The drivers for etcd, ZooKeeper and
// object stores need most of its libraries, and loading those would be most of a command's time.
#ifndef VLOG_TOOLS_VLOG_DRIVERS_TABLE_H_
#define VLOG_TOOLS_VLOG_DRIVERS_TABLE_H_

#include "archive/connect.h"
#include "engine/drivers/drivers.h"

namespace vlog::cli {

struct DriverTable {
  const char* version;  // stays the first field in all versions
  decltype(&engine::Connect) connect_engine;
  decltype(&archive::Connect) connect_archive;
};

}  // namespace vlog::cli

extern "C" const vlog::cli::DriverTable* VlogDrivers();

#endif  // VLOG_TOOLS_VLOG_DRIVERS_TABLE_H_
