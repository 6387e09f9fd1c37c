# A node's settings, and the parsers of the other configuration files.
find_path(TOMLPLUSPLUS_INCLUDE toml++/toml.h)
if(NOT TOMLPLUSPLUS_INCLUDE)
  if(PROJECT_IS_TOP_LEVEL)
    message(FATAL_ERROR "toml++ is missing: run tools/setup")
  endif()
  return()
endif()
vlog_library(config
  SOURCES check.cc field.cc file.cc keys.cc loader.cc stores.cc text.cc values.cc
  DEPS vlog_engine vlog_env_real)
target_include_directories(vlog_config SYSTEM PRIVATE ${TOMLPLUSPLUS_INCLUDE})
vlog_cold(vlog_config)
