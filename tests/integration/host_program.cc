// A program whose store outlives main(); see hosts_test.py. Its arguments: the type of store, and
// where it is.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>

#include "client/open_store.h"
#include "embedded/open_store.h"
#include "engine/drivers/drivers.h"
#include "member/member.h"

namespace {

// It is constructed before the library's first use, and so destroyed after all that this registers.
struct Application {
  Application() = default;
  Application(const Application&) = delete;
  Application& operator=(const Application&) = delete;
  ~Application() {
    std::puts("main has returned");
    std::fflush(stdout);
    std::getchar();  // Meanwhile, the test may break the connections.
    if (log == nullptr || !log->Append("last").ok()) std::_Exit(4);
  }

  std::unique_ptr<vlog::Store> store;
  std::unique_ptr<vlog::blocking::BlockingLog> log;
} application;

vlog::StatusOr<std::unique_ptr<vlog::Store>> Open(const std::string& type, char** arguments) {
  constexpr std::chrono::seconds kTimeout(60);
  if (type == "directory") return vlog::embedded::OpenStore(arguments[0]);
  if (type == "client")
    return vlog::client::OpenStore(arguments[0],
                                   {.patience = kTimeout, .engine = {vlog::engine::Connect}});
  return vlog::Member::Start({.id = 1,
                              .peers = arguments[0],
                              .directory = arguments[1],
                              .certificates = arguments[2],
                              .patience = kTimeout});
}

}  // namespace

int main(int /*argc*/, char** argv) {
  auto store = Open(argv[1], argv + 2);
  if (!store.ok()) return std::puts(store.status().ToString().c_str());
  application.store = *std::move(store);
  auto log = application.store->OpenLog("default");
  if (!log.ok()) return std::puts(log.status().ToString().c_str());
  application.log = *std::move(log);
  return application.log->Append("first").ok() ? 0 : 3;
}
