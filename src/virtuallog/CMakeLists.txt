vlog_library(virtuallog
  SOURCES appender.cc appender_core.cc chain.cc chain_encoding.cc chain_rules.cc explain.cc log_context.cc
          log_names.cc monitor.cc monitor_core.cc reader.cc reconciler_core.cc reconfigurer.cc
          rehomer.cc repairer.cc segment_loglet.cc shared_log.cc
  DEPS vlog_loglets vlog_metastore)
