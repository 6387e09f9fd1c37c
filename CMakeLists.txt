cmake_minimum_required(VERSION 3.22)
project(VirtualLog VERSION 0.1.3 LANGUAGES CXX)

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

find_package(Boost 1.81 REQUIRED)
find_package(absl REQUIRED)
find_package(Threads REQUIRED)
if(PROJECT_IS_TOP_LEVEL)
  find_package(Protobuf REQUIRED)
  find_package(OpenSSL REQUIRED)
else()
  find_package(Protobuf QUIET)  # without these two there is the embedded log
  find_package(OpenSSL QUIET)
endif()
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
find_package(ISAL REQUIRED)

if(PROJECT_IS_TOP_LEVEL)
  include(CTest)
endif()
include(Install)
include(PublicHeaders)
include(Precompiled)
set(PROJECT_SRC ${PROJECT_SOURCE_DIR}/src)
if(PROJECT_IS_TOP_LEVEL)
  set(VLOG_WARNINGS -Wall -Wextra -Wno-missing-field-initializers -Wno-maybe-uninitialized
                    -Wno-mismatched-new-delete -Werror)
  set(VLOG_INCLUDE ${PROJECT_SOURCE_DIR}/src)
else()
  set(VLOG_INCLUDE ${PROJECT_BINARY_DIR}/include)
  vlog_write_headers(${PROJECT_SOURCE_DIR} ${VLOG_INCLUDE}/vlog)
endif()
# libvlog.so holds the same objects as the programs, and so may shared libraries of others. All are
# compiled alike, or precompiled headers would not fit both; calls inside of a library stay direct.
add_compile_options(-fPIC -fno-semantic-interposition)
set(VLOG_DEFINITIONS BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_BOOST_COROUTINE)
vlog_precompile(vlog_headers HEADERS ${PROJECT_SOURCE_DIR}/cmake/precompiled.h)

# The messages of one library: vlog_proto(NAME FILES ... [DEPS ...]) makes vlog_NAME from .proto files. They are
# included as "folder/file.pb.h", by .cc files of the libraries that link vlog_NAME privately. The
# generated code is not held to our warnings.
function(vlog_proto name)
  cmake_parse_arguments(ARG "" "" "FILES;DEPS" ${ARGN})
  set(out ${PROJECT_BINARY_DIR}/proto/${name})
  file(MAKE_DIRECTORY ${out})
  foreach(file ${ARG_FILES})
    cmake_path(ABSOLUTE_PATH file)
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR}/src OUTPUT_VARIABLE path)
    string(REGEX REPLACE "[.]proto$" ".pb" stem ${path})
    add_custom_command(OUTPUT ${out}/${stem}.cc ${out}/${stem}.h
                       COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}/src --cpp_out=${out} ${file}
                       DEPENDS ${file} VERBATIM)
    list(APPEND generated ${out}/${stem}.cc ${out}/${stem}.h)
  endforeach()
  add_library(vlog_${name} STATIC ${generated})
  target_compile_options(vlog_${name} PRIVATE -w)
  target_include_directories(vlog_${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${out}>)
  target_link_libraries(vlog_${name} PUBLIC protobuf::libprotobuf ${ARG_DEPS})
  vlog_export(${name})
  if(NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(vlog_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# A library of one folder under src/: vlog_library(NAME SOURCES ... DEPS ... [PROTOS ... [PROTO_DEPS ...]]). The folder
# arrow between them stands in tools/layers.txt and is checked by tools/lint. Generated headers are
# seen by the library's own sources only.
function(vlog_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS;PROTOS;PROTO_DEPS" ${ARGN})
  # What needs something that is not installed is not there in another project.
  foreach(dep ${ARG_DEPS})
    if(NOT PROJECT_IS_TOP_LEVEL AND dep MATCHES "^(vlog_|OpenSSL)" AND NOT TARGET ${dep})
      return()
    endif()
  endforeach()
  if(ARG_PROTOS AND NOT TARGET protobuf::protoc)
    return()
  endif()
  add_library(vlog_${name} STATIC ${ARG_SOURCES})
  target_include_directories(vlog_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src
                                          INTERFACE "$<BUILD_INTERFACE:${VLOG_INCLUDE}>"
                                                    "$<INSTALL_INTERFACE:${VLOG_HEADER_DIRS}>")
  target_compile_features(vlog_${name} PUBLIC cxx_std_20)
  target_compile_options(vlog_${name} PRIVATE ${VLOG_WARNINGS})
  target_compile_definitions(vlog_${name} PUBLIC ${VLOG_DEFINITIONS})
  vlog_precompiled(vlog_${name})
  target_link_libraries(vlog_${name} PUBLIC ${ARG_DEPS} Threads::Threads)
  if(ARG_PROTOS)
    vlog_proto(${name}_proto FILES ${ARG_PROTOS} DEPS ${ARG_PROTO_DEPS})
    target_link_libraries(vlog_${name} PRIVATE vlog_${name}_proto)
  endif()
  cmake_path(IS_PREFIX PROJECT_SRC ${CMAKE_CURRENT_SOURCE_DIR} in_src)
  if(in_src)
    vlog_export(${name})
  endif()
  if(NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(vlog_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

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
