vlog_library(virtuallog
  SOURCES appender.cc appender_core.cc appender_move.cc chain.cc chain_encoding.cc chain_keeping.cc chain_rules.cc
          check_tail.cc claimer.cc conditional_writer.cc conflict.cc consumer_log.cc explain.cc
          find_batches.cc hidden_records.cc log_context.cc machine_log.cc outage_watch.cc
          log_names.cc log_table.cc settings.cc monitor.cc monitor_failover.cc monitor_core.cc reader.cc
          reader_calls.cc reader_hidden.cc shared_log_visibility.cc shared_log_delete.cc
          reconciler_core.cc reconfigurer.cc reconfigurer_help.cc
          rehomer.cc repairer.cc repairer_sealed.cc
          catch_up_watch.cc chain_room.cc seal_guard.cc segment_loglet.cc shared_log.cc shared_log_keeping.cc
          shared_log_replication.cc shared_log_trim.cc replica_check.cc restore_steps.cc restored_quorum.cc
          state_upkeep.cc swap_guard.cc swap_hints.cc trim_check.cc
          inventory_core.cc leader_return.cc move_room.cc preferred_leader_core.cc read_ahead.cc read_aheads.cc
  DEPS vlog_loglets vlog_metastore)
