#include "env/real/machine.h"

#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>

#include "absl/strings/str_cat.h"

namespace vlog::env {

Machine ThisMachine() {
  Machine machine;
  machine.cores = static_cast<uint32_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
  utsname system{};
  if (::uname(&system) == 0) {
    machine.system = absl::StrCat(system.sysname, " ", system.release, " ", system.machine);
  }
  double load = 0;
  if (::getloadavg(&load, 1) == 1) machine.load = load;
  std::ifstream info("/proc/cpuinfo");
  for (std::string line; machine.processor.empty() && std::getline(info, line);) {
    const size_t colon = line.find(": ");
    if (line.starts_with("model name") && colon != std::string::npos)
      machine.processor = line.substr(colon + 2);
  }
  return machine;
}

std::string Machine::Text() const {
  return absl::StrCat(cores, cores == 1 ? " core" : " cores", processor.empty() ? "" : " of ",
                      processor, ", ", system);
}

std::string ThisVersion() { return VLOG_VERSION; }

}  // namespace vlog::env
