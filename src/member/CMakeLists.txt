# A node inside the application: see member.h.
vlog_library(member SOURCES config.cc home.cc member.cc node_run.cc DEPS vlog_client vlog_node)
if(TARGET vlog_member)
  target_compile_definitions(vlog_member PRIVATE VLOG_VERSION="${PROJECT_VERSION}")
endif()
vlog_cold(vlog_member)
