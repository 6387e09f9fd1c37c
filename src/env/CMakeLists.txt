vlog_library(env SOURCES network.cc trust.cc worker.cc DEPS vlog_async absl::cord)
vlog_library(env_real
  SOURCES real/child_runs.cc real/connect_race.cc real/descriptor_reserve.cc real/disk_thread.cc real/handshakes.cc
          real/line_writer.cc real/name_lookup.cc real/posix_files.cc real/real_blocking_file.cc real/real_disk.cc
          real/real_connection.cc real/real_env.cc real/real_network.cc
          real/real_stream.cc real/real_stream_shake.cc real/real_worker.cc
          real/receive_buffer.cc real/security.cc real/temp_directory.cc real/text_file.cc
  DEPS vlog_env)
# Certificates and encryption, with OpenSSL; env_real does without.
vlog_library(env_tls
  SOURCES real/tls_context.cc real/tls_files.cc real/tls_folder.cc real/tls_issuer.cc
          real/tls_security.cc real/tls_session.cc real/tls_text.cc
  DEPS vlog_env_real OpenSSL::SSL)
vlog_library(env_sim
  SOURCES sim/sim_blocking_file.cc sim/sim_disk.cc sim/sim_env.cc sim/sim_fabric.cc sim/sim_link.cc sim/sim_network.cc sim/sim_world.cc
  DEPS vlog_env)
# Apart from env_real, so that only a node links it.
vlog_library(http_server SOURCES real/http_request.cc real/http_server.cc real/http_stream.cc DEPS vlog_env_real)
