# The programs with what belongs to them, and the Debian packages: 'cpack' in the build folder makes
# vlog (what runs), libvlog-dev (what programs are built with) and python3-virtuallog.

# Made by the programs themselves, so that it always fits them.
function(vlog_page program section see_also)
  set(page ${CMAKE_CURRENT_BINARY_DIR}/${program}.${section})
  set(manual ${PROJECT_SOURCE_DIR}/tools/manual)
  add_custom_command(OUTPUT ${page}
                     COMMAND Python3::Interpreter ${manual} $<TARGET_FILE:${program}> ${section}
                             "${see_also}" > ${page}
                     DEPENDS ${program} ${manual} VERBATIM)
  install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT programs)
endfunction()
vlog_page(vlog 1 "vlogd(8)")
vlog_page(vlogd 8 "vlog(1)")
vlog_page(vlog-sim 1 "vlog(1)")
set(programs vlog vlogd vlog-sim)
set(pages vlog.1 vlogd.8 vlog-sim.1)
if(TARGET vlog-kv)
  vlog_page(vlog-kv 1 "vlog(1)")
  list(APPEND programs vlog-kv)
  list(APPEND pages vlog-kv.1)
endif()
set(completion ${CMAKE_CURRENT_BINARY_DIR}/completion.bash)
add_custom_command(OUTPUT ${completion} COMMAND vlog completion bash > ${completion}
                   DEPENDS vlog VERBATIM)
add_custom_target(manuals ALL DEPENDS ${pages} ${completion})
add_dependencies(installable ${programs} manuals)

install(TARGETS ${programs} RUNTIME COMPONENT programs)
install(TARGETS vlog_drivers LIBRARY DESTINATION ${CMAKE_INSTALL_BINDIR}/../lib COMPONENT programs)
install(FILES ${completion} DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
        RENAME vlog COMPONENT programs)

# The node's configuration: each setting with its default, none in force. Without a number in it a
# node does not start.
set(example ${PROJECT_SOURCE_DIR}/docs/node.toml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${example})
file(READ ${example} settings)
string(REGEX REPLACE "\n([a-z_]+ = |\\[\\[)" "\n#\\1" settings "${settings}")
file(CONFIGURE OUTPUT node.toml @ONLY
     CONTENT "# Each setting is commented out and shows its default. Remove the '#' to change it.\n#\n@settings@")

# What has its place on a Debian system only. A plain 'cmake --install' leaves it out.
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/node.toml DESTINATION /etc/vlogd
        COMPONENT system EXCLUDE_FROM_ALL)
install(FILES vlogd.service DESTINATION lib/systemd/system COMPONENT system EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/README.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md DESTINATION share/doc/vlog
        COMPONENT system EXCLUDE_FROM_ALL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION share/doc/vlog
        COMPONENT system EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/vlog RENAME copyright
        COMPONENT system EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/libvlog-dev RENAME copyright
        COMPONENT development EXCLUDE_FROM_ALL)
if(VLOG_HAS_PRIVATE_GRPC)  # libvlog.so contains it.
  install(FILES /usr/share/doc/libgrpc-dev/copyright DESTINATION share/doc/libvlog-dev RENAME grpc.copyright
          COMPONENT development EXCLUDE_FROM_ALL OPTIONAL)
  install(FILES /usr/share/doc/libgrpc-dev/copyright DESTINATION share/doc/python3-virtuallog RENAME grpc.copyright
          COMPONENT python EXCLUDE_FROM_ALL OPTIONAL)
endif()

# What tools/release adds to the programs. A release has every optional feature.
vlog_can_build(complete "the release files" NEEDS vlog_kv vlog_etcd vlog_zookeeper Uring::uring
               VirtualLogDeps::mimalloc VirtualLogDeps::nghttp2)
if(complete)
  add_custom_target(bundled)
  add_dependencies(bundled manuals vlog_c)
  set(bundle COMPONENT bundle EXCLUDE_FROM_ALL)
  install(PROGRAMS $<TARGET_FILE:vlog_c> DESTINATION lib RENAME libvlog.so.0 ${bundle})
  install(DIRECTORY ../src/c/ DESTINATION include ${bundle} FILES_MATCHING PATTERN "vlog*.h")
  install(FILES ../README.md ../CHANGELOG.md ../LICENSE DESTINATION . ${bundle})
  install(DIRECTORY ../docs DESTINATION . ${bundle})
  install(FILES container/compose.yaml container/statefulset.yaml DESTINATION packaging/container ${bundle})
  # One file of each library that is compiled in, by which its license is found.
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/compiled_in.txt CONTENT "${VLOG_BOOST}/boost/version.hpp
${VIRTUALLOG_CLI11_INCLUDE_DIR}/CLI/CLI.hpp\n${VIRTUALLOG_TOMLPLUSPLUS_INCLUDE_DIR}/toml++/toml.h
${VIRTUALLOG_GRPC_INCLUDE_DIR}/grpc/grpc.h\n")
endif()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The VirtualLog authors")
set(CPACK_COMPONENTS_ALL programs system development)
set(CPACK_COMPONENT_PROGRAMS_GROUP vlog)
set(CPACK_COMPONENT_SYSTEM_GROUP vlog)
set(CPACK_COMPONENT_DEVELOPMENT_GROUP dev)
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/finish.cmake)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)

set(CPACK_DEBIAN_VLOG_PACKAGE_NAME vlog)
set(CPACK_DEBIAN_VLOG_PACKAGE_SECTION database)
set(CPACK_DEBIAN_VLOG_DESCRIPTION "shared log that swaps its protocol while it runs
One totally ordered, durable, append-only log, in a directory or on a cluster.
This package contains the node (vlogd), the command line (vlog), the
Redis-compatible server (vlog-kv) and the simulator (vlog-sim).")
set(CPACK_DEBIAN_VLOG_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_VLOG_PACKAGE_DEPENDS "adduser, procps")
set(CPACK_DEBIAN_VLOG_PACKAGE_CONTROL_STRICT_PERMISSION ON)
foreach(file conffiles postinst postrm prerm)
  list(APPEND CPACK_DEBIAN_VLOG_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/${file})
endforeach()

# Static libraries hold code of these packages' headers, and fit the versions that they were built
# with. Boost has its version in the name of the package.
function(vlog_same_version package result)
  execute_process(COMMAND dpkg-query --show --showformat \${source:Upstream-Version} ${package}
                  OUTPUT_VARIABLE version ERROR_QUIET)
  set(${result} ${package} PARENT_SCOPE)
  if(version)
    set(${result} "${package} (>= ${version}), ${package} (<< ${version}+~)" PARENT_SCOPE)
  endif()
endfunction()
vlog_same_version(libabsl-dev absl)
vlog_same_version(libprotobuf-dev protobuf)
set(boost "libboost${VLOG_BOOST_VERSION}-dev, ")
if(VLOG_BOOST STREQUAL VLOG_UNPACKED_BOOST)
  set(boost "")  # The package holds the headers, so that it does not displace the system's Boost.
endif()
set(CPACK_DEBIAN_DEV_PACKAGE_NAME libvlog-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_DESCRIPTION "shared log that swaps its protocol while it runs (development files)
Headers and libraries for C++ programs that use logs in a directory or on a
cluster, or that bring kinds of loglets of their own; for CMake and pkg-config.")
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "${absl}, ${protobuf}, ${boost}libisal-dev, libssl-dev, liburing-dev")
set(CPACK_DEBIAN_DEV_PACKAGE_SUGGESTS "catch2, libcurl4-openssl-dev, libgrpc++-dev, liblua5.1-0-dev, \
librocksdb-dev, libthrift-dev, libzookeeper-mt-dev, libzstd-dev, pkgconf, vlog")
if(TARGET vlog_c)
  add_dependencies(installable vlog_c)
  # The shared library needs others; packages of programs that link it find out that they need it.
  set(CPACK_DEBIAN_DEV_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
  set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")

  # It has a private copy of the library, so that it needs none of the development packages.
  set(python lib/python3/dist-packages)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/python/virtuallog DESTINATION ${python}
          COMPONENT python EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE)
  install(FILES $<TARGET_FILE:vlog_c> DESTINATION ${python}/virtuallog RENAME libvlog.so.0
          COMPONENT python EXCLUDE_FROM_ALL)
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/python3-virtuallog
          RENAME copyright COMPONENT python EXCLUDE_FROM_ALL)
  list(APPEND CPACK_COMPONENTS_ALL python)
  set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-virtuallog)
  set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
  set(CPACK_DEBIAN_PYTHON_DESCRIPTION "shared log that swaps its protocol while it runs (Python 3)
The package virtuallog: logs, consumers, state machines and embedded nodes.")
  set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS "python3 (>= 3.10)")
  set(CPACK_DEBIAN_PYTHON_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/python/prerm)
  set(CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_STRICT_PERMISSION ON)
endif()
include(CPack)
