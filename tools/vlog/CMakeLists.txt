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
