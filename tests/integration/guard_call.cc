// Makes one destructive call through one interface, for guards_test.py. Exits 1 if it is refused.
//   guard-call c++|c|c-store LOG trim|swap LSN|TYPE [force]
#include <cstdlib>
#include <iostream>
#include <string>

#include "c/vlog_store.h"
#include "client/blocking_log.h"

namespace {

struct GuardCall {
  const char* nodes;
  const char* log;
  bool trim;
  const char* argument;
  bool force;

  uint64_t lsn() const { return std::stoull(argument); }
};

// Each returns the status code.
int CallCpp(const GuardCall& call) {
  auto log = vlog::client::BlockingLog::Open(call.nodes, {.log = call.log}).value();
  vlog::Status done;
  if (call.trim) {
    vlog::Lsn to(call.lsn());
    done = (call.force ? log->ForceTrim(to) : log->Trim(to)).status();
  } else {
    done =
        call.force ? log->ForceReconfigure(call.argument, "") : log->Reconfigure(call.argument, "");
  }
  return done.raw_code();
}

int CallC(const GuardCall& call) {
  vlog_options options = {.size = sizeof options, .log = call.log};
  vlog_log* log = nullptr;
  if (vlog_connect(call.nodes, &options, &log, nullptr) != VLOG_OK) std::abort();
  int code = call.trim
                 ? (call.force ? vlog_force_trim : vlog_trim)(log, call.lsn(), nullptr, nullptr)
                 : (call.force ? vlog_force_reconfigure : vlog_reconfigure)(log, call.argument,
                                                                            nullptr, nullptr);
  vlog_close(log, nullptr);
  return code;
}

int CallStore(const GuardCall& call) {
  auto* store =
      static_cast<vlog_store*>(vlog_take(vlog_store_connect(call.nodes, nullptr), nullptr));
  auto* log = static_cast<vlog_log*>(vlog_take(vlog_store_log(store, call.log, 0), nullptr));
  if (log == nullptr) std::abort();
  auto swap = call.force ? vlog_begin_force_reconfigure : vlog_begin_reconfigure;
  vlog_op* op = call.trim ? vlog_begin_trim(log, call.lsn(), call.force ? 1 : 0)
                          : swap(log, call.argument, nullptr);
  int code = vlog_finish(op, nullptr, nullptr);
  vlog_close(log, nullptr);
  vlog_store_free(store);
  return code;
}

}  // namespace

int main(int argc, char** argv) {
  const char* nodes = std::getenv("VLOG_CLUSTER");
  if (argc < 5 || nodes == nullptr) return 2;
  GuardCall call{nodes, argv[2], std::string(argv[3]) == "trim", argv[4], argc > 5};
  std::string interface = argv[1];
  int code = interface == "c++" ? CallCpp(call) : interface == "c" ? CallC(call) : CallStore(call);
  std::cout << "status " << code << "\n";
  return code == VLOG_OK ? 0 : code == VLOG_INVALID_ARGUMENT || code == VLOG_UNAVAILABLE ? 1 : 3;
}
