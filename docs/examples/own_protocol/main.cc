#include <vlog/registry/programs.h>

#include <iostream>

#include "chain.h"

#ifndef MAIN  // CMakeLists.txt sets it for each program.
#define MAIN vlog::VlogdMain
#endif

int main(int argc, char** argv) {
  const vlog::Status added = RegisterChain();
  if (added.ok()) return MAIN(argc, argv);
  std::cerr << added << '\n';
  return 2;
}
