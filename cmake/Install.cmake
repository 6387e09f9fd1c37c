# What `cmake --install` puts where, so that other projects find this one with
# find_package(VirtualLog). Libraries are exported one by one, as VirtualLog::NAME for vlog_NAME.
# As a part of another project nothing is installed.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
include(PkgConfig)

if(PROJECT_IS_TOP_LEVEL)
  # Each file belongs to a component, from which packaging/ makes packages. What names none is for
  # those who build programs.
  set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)
  # Builds all that is installed, without tests and benchmarks.
  add_custom_target(installable)
  if(NOT DEFINED CMAKE_INSTALL_RPATH_USE_LINK_PATH)
    set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)  # Installed programs find dependencies in any prefix.
  endif()
endif()

# Headers are found as vlog/base/ids.h, and as base/ids.h by programs that are older than that.
set(VLOG_HEADER_DIRS ${CMAKE_INSTALL_INCLUDEDIR} ${CMAKE_INSTALL_INCLUDEDIR}/vlog)
set(VLOG_INSTALLED_BOOST ${CMAKE_INSTALL_INCLUDEDIR}/vlog-boost)
set(VLOG_PACKAGE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/VirtualLog)

# vlog_export(NAME [SUITE]): vlog_NAME is installed and exported, and is VirtualLog::NAME in this
# build too. A library that an exported one links must be exported as well.
function(vlog_export name)
  set(set VirtualLogTargets)
  if("SUITE" IN_LIST ARGN)
    set(set VirtualLogSuiteTargets)
  endif()
  add_library(VirtualLog::${name} ALIAS vlog_${name})
  if(PROJECT_IS_TOP_LEVEL)
    set_target_properties(vlog_${name} PROPERTIES EXPORT_NAME ${name})
    install(TARGETS vlog_${name} EXPORT ${set} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
    add_dependencies(installable vlog_${name})
  endif()
endfunction()

# The public headers: those that public_headers.txt lists, and no others.
function(vlog_install_headers)
  install(CODE "include(\"${PROJECT_SOURCE_DIR}/cmake/PublicHeaders.cmake\")
    vlog_write_headers(\"${PROJECT_SOURCE_DIR}\"
      \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_INCLUDEDIR}/vlog\")")
endfunction()

# The package files. Called once, when all libraries are known.
function(vlog_install_package)
  if(VLOG_BOOST STREQUAL VLOG_UNPACKED_BOOST)  # The system has no Boost that users could take.
    install(DIRECTORY ${VLOG_BOOST}/boost DESTINATION ${VLOG_INSTALLED_BOOST} MESSAGE_NEVER)
  endif()
  # VLOG_USES tells the package which of the documented libraries need each dependency.
  set(dependencies "")
  foreach(name client member node engines archive lab sim smr_rocks vlog_main)
    set(VLOG_LINKED "")
    if(TARGET vlog_${name})
      vlog_collect_linked(vlog_${name})
    endif()
    list(FILTER VLOG_LINKED EXCLUDE REGEX "^(vlog_|absl::|OpenSSL::Crypto)")
    foreach(dependency ${VLOG_LINKED})
      list(APPEND dependencies ${dependency})
      list(APPEND users_of_${dependency} VirtualLog::${name})
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES dependencies)
  foreach(dependency ${dependencies})
    list(JOIN users_of_${dependency} ", " users)
    string(APPEND VLOG_USES "\n    \"${dependency}=${users}\"")
  endforeach()
  configure_package_config_file(
    ${PROJECT_SOURCE_DIR}/cmake/VirtualLogConfig.cmake.in
    ${PROJECT_BINARY_DIR}/VirtualLogConfig.cmake
    INSTALL_DESTINATION ${VLOG_PACKAGE_DIR} PATH_VARS VLOG_INSTALLED_BOOST)
  # Below 1.0 each minor version may break what the one before promised.
  write_basic_package_version_file(${PROJECT_BINARY_DIR}/VirtualLogConfigVersion.cmake
                                   COMPATIBILITY SameMinorVersion)
  install(FILES ${PROJECT_BINARY_DIR}/VirtualLogConfig.cmake
                ${PROJECT_BINARY_DIR}/VirtualLogConfigVersion.cmake
                ${PROJECT_SOURCE_DIR}/cmake/Dependencies.cmake
          DESTINATION ${VLOG_PACKAGE_DIR})
  install(EXPORT VirtualLogTargets NAMESPACE VirtualLog:: DESTINATION ${VLOG_PACKAGE_DIR})
  if(TARGET vlog_loglet_suite)
    install(EXPORT VirtualLogSuiteTargets NAMESPACE VirtualLog:: DESTINATION ${VLOG_PACKAGE_DIR})
  endif()
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT license)
endfunction()
