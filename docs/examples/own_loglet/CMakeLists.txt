# A kind of loglet outside of VirtualLog's repository: configured with
#   cmake -S . -B build -DCMAKE_PREFIX_PATH=WHERE-VIRTUALLOG-IS-INSTALLED
cmake_minimum_required(VERSION 3.22)
project(OwnLoglet LANGUAGES CXX)

find_package(VirtualLog 0.1 REQUIRED COMPONENTS loglet_suite)

# The kind itself: the client's half and the node's half.
add_library(single_loglet STATIC
  single_appends.cc single_copy.cc single_core.cc single_host.cc single_kind.cc single_link.cc
  single_loglet.cc single_wire.cc)
target_link_libraries(single_loglet PUBLIC VirtualLog::rpc VirtualLog::loglets)

option(PLANTED_SEAL_BUG "Answer seals with a wrong tail: the suite must notice" OFF)
if(PLANTED_SEAL_BUG)
  set_source_files_properties(single_copy.cc PROPERTIES COMPILE_DEFINITIONS PLANTED_SEAL_BUG)
endif()

# A node that hosts what vlogd hosts, and the kind; a client that uses it.
add_executable(single-node node_main.cc)
target_link_libraries(single-node PRIVATE single_loglet VirtualLog::client VirtualLog::node)
add_executable(single-log log_main.cc)
target_link_libraries(single-log PRIVATE single_loglet VirtualLog::client)

# The contract suite on the kind, in the simulated world.
add_executable(single-suite suite_test.cc)
target_link_libraries(single-suite PRIVATE single_loglet VirtualLog::loglet_suite)
