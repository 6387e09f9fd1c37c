# Archives as Delta tables in folders and on S3. A subproject omits it if a library is missing.
foreach(header zstd.h curl/curl.h thrift/Thrift.h)
  string(MAKE_C_IDENTIFIER ${header} name)
  find_path(${name}_INCLUDE_DIR ${header})
  if(NOT ${name}_INCLUDE_DIR)
    if(PROJECT_IS_TOP_LEVEL)
      message(FATAL_ERROR "${header} is missing: run tools/setup")
    endif()
    return()
  endif()
endforeach()
vlog_library(archive
  SOURCES archiver.cc cold_reader.cc connect.cc data_file.cc delta_checkpoint.cc delta_log.cc
          digest.cc file_survey.cc inspect.cc parquet.cc restore.cc restore_plan.cc table.cc
          table_check.cc table_upkeep.cc table_writer.cc
          workers.cc real/blocking_store.cc real/folder_store.cc real/s3_store.cc
  PROTOS table.proto
  DEPS vlog_keep vlog_config OpenSSL::Crypto ISAL::isal absl::time zstd curl thrift)
vlog_cold(vlog_archive)
