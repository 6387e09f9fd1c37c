// The main() of the programs in registry/programs.h.
#include "registry/programs.h"

int main(int argc, char** argv) { return vlog::VLOG_MAIN(argc, argv); }
