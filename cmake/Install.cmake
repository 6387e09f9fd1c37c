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
endif()

# Headers are found as vlog/base/ids.h, and as base/ids.h by programs that are older than that.
set(VLOG_HEADER_DIRS ${CMAKE_INSTALL_INCLUDEDIR} ${CMAKE_INSTALL_INCLUDEDIR}/vlog)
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
  configure_package_config_file(
    ${PROJECT_SOURCE_DIR}/cmake/VirtualLogConfig.cmake.in
    ${PROJECT_BINARY_DIR}/VirtualLogConfig.cmake
    INSTALL_DESTINATION ${VLOG_PACKAGE_DIR})
  # Below 1.0 each minor version may break what the one before promised.
  write_basic_package_version_file(${PROJECT_BINARY_DIR}/VirtualLogConfigVersion.cmake
                                   COMPATIBILITY SameMinorVersion)
  install(FILES ${PROJECT_BINARY_DIR}/VirtualLogConfig.cmake
                ${PROJECT_BINARY_DIR}/VirtualLogConfigVersion.cmake
                ${PROJECT_SOURCE_DIR}/cmake/FindISAL.cmake
                ${PROJECT_SOURCE_DIR}/cmake/FindUring.cmake
          DESTINATION ${VLOG_PACKAGE_DIR})
  install(EXPORT VirtualLogTargets NAMESPACE VirtualLog:: DESTINATION ${VLOG_PACKAGE_DIR})
  if(BUILD_TESTING)
    install(EXPORT VirtualLogSuiteTargets NAMESPACE VirtualLog:: DESTINATION ${VLOG_PACKAGE_DIR})
  endif()
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT license)
endfunction()
