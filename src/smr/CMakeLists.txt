# Replicated state machines on a log: see machine.h and replica.h.
# Machines by themselves know no log.
vlog_library(smr_machine SOURCES applier.cc claims_core.cc image_pieces.cc image_records.cc
                                 heartbeats.cc held_parts.cc machine.cc owner.cc place.cc record.cc
                                 session_machine.cc session_table.cc DEPS vlog_base)
vlog_library(smr SOURCES image_reader.cc image_room.cc image_search.cc seen_records.cc
                         log_clock.cc metrics.cc repairs.cc replica.cc
                         inspection.cc replica_apply.cc replica_claims.cc replica_clients.cc
                         replica_start.cc replica_upkeep.cc
                         replica_images.cc replica_load.cc replica_loss.cc replica_reads.cc
                         replica_heartbeats.cc replica_stored.cc snapshot_core.cc store_fate.cc
                         stored_turn.cc
                 DEPS vlog_smr_machine vlog_virtuallog)

# For states that lie in RocksDB, where it is installed. Nothing else needs it.
if(VIRTUALLOG_ROCKSDB)
  vlog_library(smr_rocks SOURCES rocks.cc DEPS vlog_smr_machine VirtualLogDeps::rocksdb)
endif()
