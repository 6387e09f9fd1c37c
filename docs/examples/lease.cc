// A replicated lease on a cluster: a named log, expiry by the log's clock, timeouts and retries.
//   example-lease NODES OWNER SECONDS
#include <chrono>
#include <cstdio>
#include <sstream>
#include <thread>

#include "client/open_store.h"

class Lease final : public vlog::smr::SmallMachine {
 public:
  std::string name() const override { return "lease"; }
  // "OWNER SECONDS" acquires or renews the lease; 0 seconds releases it.
  std::string Apply(const vlog::smr::Entry& entry) override {
    std::istringstream command{std::string(entry.command)};
    std::string owner;
    int32_t seconds = 0;
    if (!(command >> owner >> seconds) || seconds < 0) return "invalid command";
    if (!holder_.empty() && holder_ != owner) return "held by " + holder_;
    holder_ = owner;
    expiry_ = {entry.time.unix_millis + int64_t{1000} * seconds};
    return "ok";
  }
  vlog::WallTime wakes() const override { return holder_.empty() ? kNever : expiry_; }
  void Tick(const vlog::smr::Entry&) override { holder_.clear(); }

  std::string Save() const override { return std::to_string(expiry_.unix_millis) + " " + holder_; }
  vlog::Status Restore(std::string_view saved) override {
    std::istringstream in{std::string(saved)};
    if (!(in >> expiry_.unix_millis)) return absl::DataLossError("not a snapshot of a lease");
    if (!(in >> holder_)) holder_.clear();
    return absl::OkStatus();
  }

 private:
  static constexpr vlog::WallTime kNever{INT64_MAX};
  std::string holder_;
  vlog::WallTime expiry_;
};

// Retries only errors that guarantee that the command was not applied.
vlog::StatusOr<std::string> ProposeWithRetries(vlog::smr::BlockingReplica& replica,
                                               const std::string& command) {
  for (int attempt = 1;; ++attempt) {
    auto result = replica.Propose(command, std::chrono::seconds(30));
    const vlog::Status& status = result.status();
    bool retry = absl::IsUnavailable(status) || absl::IsResourceExhausted(status);
    if (!retry || attempt == 5) return result;
    std::this_thread::sleep_for(std::chrono::milliseconds(50 << attempt));
  }
}

vlog::StatusOr<std::string> Run(const std::string& nodes, const std::string& command) {
  auto store = vlog::client::OpenStore(nodes);
  if (!store.ok()) return store.status();
  Lease lease;  // must outlive the replica
  auto replica = (*store)->OpenReplica("lease", lease);
  if (!replica.ok()) return replica.status();
  return ProposeWithRetries(**replica, command);
}

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: example-lease NODES OWNER SECONDS\n", stderr);
    return 2;
  }
  auto result = Run(argv[1], std::string(argv[2]) + " " + argv[3]);
  if (!result.ok()) {
    std::fprintf(stderr, "%s\n", result.status().ToString().c_str());
    return 1;
  }
  std::puts(result->c_str());
}
