#include "vlog/drivers/table.h"

const vlog::cli::DriverTable* VlogDrivers() {
  static constexpr vlog::cli::DriverTable kTable{VLOG_VERSION, vlog::engine::Connect,
                                                 vlog::archive::Connect};
  vlog::engine::SilenceDrivers();
  return &kTable;
}
