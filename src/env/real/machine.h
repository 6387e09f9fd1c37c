// The machine and the program that an experiment runs on.
#ifndef VLOG_ENV_REAL_MACHINE_H_
#define VLOG_ENV_REAL_MACHINE_H_

#include <cstdint>
#include <string>

namespace vlog::env {

struct Machine {
  uint32_t cores = 0;
  std::string system;          // as "Linux 6.1.0 x86_64"
  double load = 0;             // tasks that wanted to run in the minute before
  std::string processor = {};  // "": not known

  [[nodiscard]] std::string Text() const;
};

Machine ThisMachine();
std::string ThisVersion();

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_MACHINE_H_
