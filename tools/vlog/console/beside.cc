#include "vlog/console/beside.h"

#include <utility>

#include "vlog/exit_code.h"

namespace vlog::cli {

StatusOr<std::unique_ptr<console::Console>> OpenBeside(const ConsoleWish& wish,
                                                       client::Cluster& cluster, std::string log,
                                                       OwnNodes* own, console::Striker strike) {
  if (!wish.open) return std::unique_ptr<console::Console>();
  if (own == nullptr && wish.allow.contains(console::kMayStrike))
    return absl::InvalidArgumentError("--allow strike needs nodes that this command starts itself");
  console::Options options;
  options.allow = wish.allow;
  options.own = own;
  options.strike = std::move(strike);
  options.tell = Say;
  auto opened = console::Console::Open(cluster, std::move(log), std::move(options));
  if (opened.ok()) Say("live console: " + (*opened)->address());
  return opened;
}

}  // namespace vlog::cli
