# Compiler flags. In a subproject they apply to this project's folders only.
if(PROJECT_IS_TOP_LEVEL)
  option(VIRTUALLOG_UNITY "Compile the sources of each target together (faster from scratch)" ON)
  option(VIRTUALLOG_WERROR "Treat warnings as errors" OFF)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    string(PREPEND CMAKE_CXX_FLAGS "-O2 -g1 ")  # The user's own flags follow and take precedence.
  endif()
  set(VLOG_WARNINGS -Wall -Wextra -Wno-missing-field-initializers)
  if(VIRTUALLOG_WERROR)
    list(APPEND VLOG_WARNINGS -Werror)
  endif()
  # One unity source needs up to 2 GB, so memory limits the number of parallel compilers.
  cmake_host_system_information(RESULT memory QUERY TOTAL_PHYSICAL_MEMORY)
  cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
  math(EXPR jobs "(${memory} + 1000) / 2000")
  if(jobs GREATER cores)
    set(jobs ${cores})
  endif()
  if(jobs LESS 1)
    set(jobs 1)
  endif()
  if(NOT CMAKE_JOB_POOL_COMPILE)
    set_property(GLOBAL APPEND PROPERTY JOB_POOLS vlog_compile=${jobs})
    set(CMAKE_JOB_POOL_COMPILE vlog_compile)
  endif()
elseif(NOT DEFINED VIRTUALLOG_UNITY)
  set(VIRTUALLOG_UNITY ON)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # g++ reports these falsely in coroutines, unity sources and precompiled standard headers.
  list(APPEND VLOG_WARNINGS -Wno-maybe-uninitialized -Wno-mismatched-new-delete
       -Wno-subobject-linkage -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread
       -Wno-restrict)
  add_compile_options(--param=ggc-min-heapsize=1000000)  # Collect garbage only above 1 GB.
endif()
# Shared libraries link the same objects as the programs, and precompiled headers need equal flags.
add_compile_options(-fPIC -fno-semantic-interposition)
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)  # It would add -fPIE to the programs only.
set(VLOG_DEFINITIONS BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_BOOST_COROUTINE)

# vlog_cold(TARGET...): these targets are not on the path of appends and reads. In an optimized build
# they use -O1, which compiles in two thirds of the time.
function(vlog_cold)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  string(REGEX MATCHALL "-O[0-9a-z]*" levels "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  foreach(target ${ARGN})
    # Clang refuses a precompiled header of another optimization level.
    if(TARGET ${target} AND levels MATCHES "-O[23]$" AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
      target_compile_options(${target} PRIVATE -O1)
    endif()
  endforeach()
endfunction()
