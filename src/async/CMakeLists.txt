vlog_library(async
  SOURCES asio_settings.cc cancellation.cc scheduler.cc task_group.cc work_queue.cc
  DEPS vlog_base)
