// The whole main() of each program, for builds that first add loglet types; see registry.h. Each
// returns the exit status. `vlog bench` and `vlog demo` start the file `vlogd` beside their own.
#ifndef VLOG_REGISTRY_PROGRAMS_H_
#define VLOG_REGISTRY_PROGRAMS_H_

namespace vlog {

int VlogMain(int argc, char** argv);     // link VirtualLog::vlog_main
int VlogdMain(int argc, char** argv);    // link VirtualLog::vlogd_main
int VlogSimMain(int argc, char** argv);  // link VirtualLog::vlog_sim_main

}  // namespace vlog

#endif  // VLOG_REGISTRY_PROGRAMS_H_
