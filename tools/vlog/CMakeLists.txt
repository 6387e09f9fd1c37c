add_subdirectory(bench)
add_subdirectory(console)
add_subdirectory(report)
add_subdirectory(serve)
vlog_extensible_program(vlog VlogMain
  SOURCES access.cc access_commands.cc append.cc append_run.cc archive.cc archive_commands.cc
          archive_text.cc restore.cc restore_permissions.cc
          store_tables.cc time_text.cc backup.cc cert.cc chain.cc
          chain_text.cc consume.cc consumer_commands.cc consumers.cc handler_process.cc
          check.cc cluster.cc command_line.cc completion.cc control.cc delete.cc engine.cc
          engine_commands.cc exit_code.cc flow.cc flow_commands.cc
          explain.cc input.cc log_commands.cc machine.cc main.cc node_commands.cc
          operate.cc progress_bar.cc other_commands.cc read.cc record_commands.cc report.cc revocation.cc shell.cc status.cc
          status_json.cc status_text.cc table.cc verify.cc verify_cluster.cc wait_notice.cc
          console/beside.cc console/command.cc
          console/console.cc console/flags.cc console/order_book.cc console/watch.cc demo/demo.cc
          demo/report.cc demo/run.cc demo/text.cc bench/command.cc bench/flags.cc
          bench/one_run.cc bench/run_files.cc serve/command.cc serve/flags.cc
  DEPS vlog_archive vlog_backup vlog_bench_engine vlog_console_core vlog_embedded vlog_engines vlog_gateway vlog_report
       vlog_stop_signals)

# The program loads its drivers on demand; see drivers/table.h. It exports its symbols, so that the
# module shares its state. Programs that link VirtualLog::vlog_main contain the drivers.
add_library(vlog_drivers MODULE drivers/module.cc)
target_include_directories(vlog_drivers PRIVATE ${PROJECT_SOURCE_DIR}/tools)
target_compile_definitions(vlog_drivers PRIVATE VLOG_VERSION="${PROJECT_VERSION}")
target_link_libraries(vlog_drivers PRIVATE vlog_archive vlog_engines)
vlog_compile(vlog_drivers)
set_target_properties(vlog_drivers PROPERTIES PREFIX "" OUTPUT_NAME vlog-drivers
                      LIBRARY_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:vlog>/../lib)
target_sources(vlog PRIVATE drivers/on_demand.cc)
target_link_libraries(vlog PRIVATE ${CMAKE_DL_LIBS})
target_link_options(vlog PRIVATE LINKER:--as-needed LINKER:--export-dynamic)
add_dependencies(vlog vlog_drivers)
