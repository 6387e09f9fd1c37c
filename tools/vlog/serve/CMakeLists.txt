# The HTTP gateway of 'vlog serve'.
vlog_library(gateway
  SOURCES appends.cc call.cc gateway.cc handles.cc health.cc metrics.cc problem.cc request.cc
          shared_reads.cc stream.cc ../json_text.cc
  DEPS vlog_http_server vlog_server vlog_smr vlog_env_tls vlog_checker)  # the checker holds the code of Boost.JSON
