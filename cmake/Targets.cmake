# The functions that declare this project's libraries and programs.

# vlog_compile(TARGET [TEST]): applies the warnings, the precompiled headers and the unity build.
# Sources of one target share a translation unit, so their file-local names must differ.
function(vlog_compile target)
  target_compile_options(${target} PRIVATE ${VLOG_WARNINGS})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${VIRTUALLOG_UNITY}
                                             UNITY_BUILD_BATCH_SIZE 0)
  vlog_precompiled(${target} ${ARGN})
endfunction()

if(PROJECT_IS_TOP_LEVEL)
  add_custom_target(protos)  # the generated sources, which are all that a linter needs of a build
endif()

# vlog_add_protos(TARGET FILE...): compiles the messages into the target. Only .cc files include the
# generated "folder/file.pb.h".
function(vlog_add_protos target)
  set(out ${PROJECT_BINARY_DIR}/proto)
  set(headers "")
  file(MAKE_DIRECTORY ${out})
  foreach(file ${ARGN})
    cmake_path(ABSOLUTE_PATH file)
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SRC} OUTPUT_VARIABLE path)
    string(REGEX REPLACE "[.]proto$" ".pb" stem ${out}/${path})
    add_custom_command(OUTPUT ${stem}.cc ${stem}.h
                       COMMAND protobuf::protoc --proto_path=${PROJECT_SRC} --cpp_out=${out} ${file}
                       DEPENDS ${file} VERBATIM)
    target_sources(${target} PRIVATE ${stem}.cc ${stem}.h)
    list(APPEND headers ${stem}.h)
  endforeach()
  if(PROJECT_IS_TOP_LEVEL)
    add_custom_target(${target}_protos DEPENDS ${headers})
    add_dependencies(${target} ${target}_protos)
    add_dependencies(protos ${target}_protos)
  endif()
  target_include_directories(${target} SYSTEM PRIVATE ${out})
  target_link_libraries(${target} PRIVATE protobuf::libprotobuf)
endfunction()

# vlog_library(NAME SOURCES ... DEPS ... [PROTOS ...] [ALIASES ...]): the static library vlog_NAME.
# Libraries under src/ are exported. ALIASES are released target names that now mean this library.
function(vlog_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS;PROTOS;ALIASES" ${ARGN})
  # A subproject omits the libraries whose dependencies are not installed.
  foreach(dep ${ARG_DEPS})
    if(NOT PROJECT_IS_TOP_LEVEL AND dep MATCHES "^(vlog_|OpenSSL)" AND NOT TARGET ${dep})
      return()
    endif()
  endforeach()
  if(ARG_PROTOS AND NOT TARGET protobuf::protoc)
    return()
  endif()
  add_library(vlog_${name} STATIC ${ARG_SOURCES})
  target_include_directories(vlog_${name} PRIVATE ${PROJECT_SRC}
                                          INTERFACE "$<BUILD_INTERFACE:${VLOG_INCLUDE}>"
                                                    "$<INSTALL_INTERFACE:${VLOG_HEADER_DIRS}>")
  target_compile_features(vlog_${name} PUBLIC cxx_std_20)
  target_compile_definitions(vlog_${name} PUBLIC ${VLOG_DEFINITIONS})
  target_link_libraries(vlog_${name} PUBLIC ${ARG_DEPS} Threads::Threads)
  vlog_compile(vlog_${name})
  if(ARG_PROTOS)
    vlog_add_protos(vlog_${name} ${ARG_PROTOS})
  endif()
  cmake_path(IS_PREFIX PROJECT_SRC ${CMAKE_CURRENT_SOURCE_DIR} in_src)
  if(in_src)
    vlog_export(${name})
  else()
    target_include_directories(vlog_${name} PUBLIC ${PROJECT_SOURCE_DIR}/tools)
  endif()
  foreach(alias ${ARG_ALIASES})
    add_library(vlog_${alias} INTERFACE)
    target_link_libraries(vlog_${alias} INTERFACE vlog_${name})
    vlog_export(${alias})
  endforeach()
  if(NOT PROJECT_IS_TOP_LEVEL)
    set_target_properties(vlog_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# vlog_fast_malloc(PROGRAM): links mimalloc, if it is installed. The libraries leave that choice to
# their users, and sanitizers bring their own allocator. Its operator new aborts instead of
# throwing, so vlog-kv, which reports the entry that ran out of memory, does not use it.
function(vlog_fast_malloc program)
  find_library(MIMALLOC_LIBRARY mimalloc)
  if(MIMALLOC_LIBRARY AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_libraries(${program} PRIVATE
                          "-Wl,--push-state,--no-as-needed,${MIMALLOC_LIBRARY},--pop-state")
  endif()
endfunction()

# vlog_program(NAME SOURCES ... DEPS ...)
function(vlog_program name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${ARG_SOURCES})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/tools)
  target_compile_definitions(${name} PRIVATE VLOG_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  vlog_compile(${name})
endfunction()
