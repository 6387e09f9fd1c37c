# Replicated state machines on a log: see machine.h and replica.h.
# Machines by themselves know no log.
vlog_library(smr_machine SOURCES applier.cc claims_core.cc image_pieces.cc image_records.cc
                                 held_parts.cc machine.cc owner.cc place.cc record.cc DEPS vlog_base)
vlog_library(smr SOURCES image_search.cc log_clock.cc metrics.cc repairs.cc replica.cc
                         replica_apply.cc replica_claims.cc replica_start.cc replica_upkeep.cc
                         replica_images.cc replica_load.cc replica_loss.cc replica_reads.cc
                         replica_stored.cc stored_turn.cc
                 DEPS vlog_smr_machine vlog_virtuallog)

# For states that lie in RocksDB, where it is installed. Nothing else needs it.
find_path(ROCKSDB_INCLUDE_DIR rocksdb/utilities/write_batch_with_index.h)
find_library(ROCKSDB_LIBRARY rocksdb)
mark_as_advanced(ROCKSDB_INCLUDE_DIR ROCKSDB_LIBRARY)
set(VIRTUALLOG_ROCKSDB AUTO CACHE STRING "VirtualLog::smr_rocks, for state machines in RocksDB: ON, OFF, AUTO (if RocksDB is there)")
set(with_rocksdb ${VIRTUALLOG_ROCKSDB})
if(NOT ROCKSDB_INCLUDE_DIR OR NOT ROCKSDB_LIBRARY)
  if(with_rocksdb AND NOT with_rocksdb STREQUAL AUTO)
    message(FATAL_ERROR "VIRTUALLOG_ROCKSDB is ${with_rocksdb}, but RocksDB is not found: "
                        "install librocksdb-dev, or say where it is in CMAKE_PREFIX_PATH")
  endif()
  set(with_rocksdb OFF)
endif()
if(with_rocksdb)
  # By its bare name for those who use the package: where it lies here says nothing about there.
  vlog_library(smr_rocks SOURCES rocks.cc
               DEPS vlog_smr_machine $<BUILD_INTERFACE:${ROCKSDB_LIBRARY}> $<INSTALL_INTERFACE:rocksdb>)
  target_include_directories(vlog_smr_rocks SYSTEM PUBLIC $<BUILD_INTERFACE:${ROCKSDB_INCLUDE_DIR}>)
endif()
