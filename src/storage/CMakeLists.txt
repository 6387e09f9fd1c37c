vlog_library(storage
  SOURCES atomic_file.cc checkpoint.cc compaction_core.cc compactor.cc format.cc housekeeping.cc
          journal_open.cc journal.cc journal_reader.cc journal_refusal.cc journal_view.cc
          pack_writer.cc recovery.cc recovery_core.cc segment_files.cc segment_index.cc
          range_set.cc scrub_pass.cc state_file.cc stream_places.cc stream_table.cc
  DEPS vlog_async)
