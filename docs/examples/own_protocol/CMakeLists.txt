cmake_minimum_required(VERSION 3.22)
project(Chain LANGUAGES CXX)
find_package(VirtualLog 0.1 REQUIRED COMPONENTS loglet_suite)

function(add_program name main library)
  add_executable(${name} main.cc)
  target_compile_definitions(${name} PRIVATE MAIN=vlog::${main})
  target_link_libraries(${name} PRIVATE VirtualLog::${library})
endfunction()

add_program(vlogd VlogdMain vlogd_main)
add_program(vlog VlogMain vlog_main)
add_program(vlog-sim VlogSimMain vlog_sim_main)

add_executable(suite suite.cc)
target_link_libraries(suite PRIVATE VirtualLog::loglet_suite)
