cmake_minimum_required(VERSION 3.22)
project(VirtualLog VERSION 0.1.5 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

# As a part of another project (add_subdirectory, FetchContent) this one adds its libraries, of which
# only those are built that are linked, and nothing else: no programs, tests or install rules.

# A compiler cache turns a clean rebuild from minutes into seconds; the build works without one.
if(PROJECT_IS_TOP_LEVEL)
  find_program(CCACHE ccache)
endif()
if(PROJECT_IS_TOP_LEVEL AND CCACHE)
  # Without the sloppiness it would pass over every source that reads precompiled headers; without
  # the compiler's own list of headers it would preprocess each source a second time.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1
                                  ${CCACHE})
endif()

if(POLICY CMP0167)
  cmake_policy(SET CMP0167 NEW)  # Use the package file that Boost installs.
endif()
find_package(Boost 1.81 REQUIRED)
find_package(absl REQUIRED)
find_package(Threads REQUIRED)
# Current Protobuf lists its Abseil libraries only in its own package file, which Debian 12 lacks.
# A subproject without Protobuf or OpenSSL still has the embedded log.
set(vlog_needed QUIET)
if(PROJECT_IS_TOP_LEVEL)
  set(vlog_needed REQUIRED)
endif()
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf ${vlog_needed})
endif()
find_package(OpenSSL ${vlog_needed})
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
find_package(ISAL REQUIRED)
find_package(Uring)  # Without it, nodes write their journals on a thread.

if(PROJECT_IS_TOP_LEVEL)
  include(CTest)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
endif()
include(Install)
include(PublicHeaders)
include(Compiler)
include(Precompiled)
include(Targets)
set(PROJECT_SRC ${PROJECT_SOURCE_DIR}/src)
if(PROJECT_IS_TOP_LEVEL)
  set(VLOG_INCLUDE ${PROJECT_SOURCE_DIR}/src)
else()
  set(VLOG_INCLUDE ${PROJECT_BINARY_DIR}/include)
  vlog_write_headers(${PROJECT_SOURCE_DIR} ${VLOG_INCLUDE}/vlog)
endif()
vlog_precompile(vlog_headers HEADERS ${PROJECT_SOURCE_DIR}/cmake/precompiled.h)

add_subdirectory(src)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()
add_subdirectory(tools)
add_subdirectory(tools/vlog_sim)
add_subdirectory(bench)
if(BUILD_TESTING)
  find_package(Catch2 REQUIRED)
  enable_language(C)  # for programs that use the C interface
  include(Catch)
  add_subdirectory(docs/examples)
  add_subdirectory(tests)
endif()

vlog_install_headers()
vlog_install_package()
vlog_install_pkgconfig()
add_subdirectory(packaging)
