// A durable workflow with compensation: example-workflow [DIRECTORY]
#include <cstdio>
#include <thread>

#include "embedded/open_store.h"

vlog::StatusOr<std::string> Order(vlog::flow::Run& run, const std::string& item) {
  vlog::flow::StepOptions options;
  options.undo = [item](const std::string& key) {  // by value: it runs after Order() has returned
    std::printf("refund %s with the key %s\n", item.c_str(), key.c_str());
    return vlog::Status();
  };
  auto charge = [&](const std::string& key) { return "charged for " + item + " as " + key; };
  auto receipt = run.Step("charge", charge, options);
  if (!receipt.ok()) return receipt.status();
  auto approval = run.Wait("approved", std::chrono::hours(24));
  if (!approval.ok()) return approval.status();
  if (*approval != "true") return vlog::flow::Failed("not approved");
  return receipt;
}

vlog::Status Place(vlog::Workflows& flows, const std::string& item, const std::string& approval) {
  vlog::Status placed = flows.Start("order", item, item).status();
  if (placed.ok()) placed = flows.Signal(item, "approved", approval, "click");
  if (!placed.ok()) return placed;
  vlog::StatusOr<std::string> result = flows.Result(item);
  std::printf("%s\n", result.ok() ? result->c_str() : vlog::Message(result.status()).c_str());
  return vlog::flow::IsFailed(result.status()) ? vlog::Status() : result.status();
}

vlog::Status Run(const std::string& directory) {
  auto store = vlog::embedded::OpenStore(directory);
  if (!store.ok()) return store.status();
  auto flows = (*store)->OpenWorkflows("shop");
  if (!flows.ok()) return flows.status();
  vlog::Status done = (*flows)->Define("order", Order);
  vlog::Status worked;
  std::thread worker([&] { worked = (*flows)->Work(); });
  done.Update(Place(**flows, "lamp", "true"));
  done.Update(Place(**flows, "chair", "false"));
  (*flows)->Stop();
  worker.join();
  return done.ok() ? worked : done;
}

int main(int argc, char** argv) {
  vlog::Status done = Run(argc > 1 ? argv[1] : "example-log");
  if (!done.ok()) std::fprintf(stderr, "%s\n", done.ToString().c_str());
  return done.ok() ? 0 : 1;
}
