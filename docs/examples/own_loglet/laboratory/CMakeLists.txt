# The laboratory with the single kind: a program that plays scenario files with it.
cmake_minimum_required(VERSION 3.22)
project(SingleLaboratory LANGUAGES CXX)

add_subdirectory(.. kind EXCLUDE_FROM_ALL)  # the kind; it finds VirtualLog
find_package(VirtualLog 0.1 REQUIRED)

add_executable(single-sim sim_main.cc)
target_include_directories(single-sim PRIVATE ..)
target_link_libraries(single-sim PRIVATE single_loglet VirtualLog::lab)

foreach(program vlog vlogd)
  add_executable(${program} main.cc)
  target_link_libraries(${program} PRIVATE single_loglet VirtualLog::${program}_main)
endforeach()
target_compile_definitions(vlog PRIVATE MAIN=vlog::VlogMain)
target_compile_definitions(vlogd PRIVATE MAIN=vlog::VlogdMain)
