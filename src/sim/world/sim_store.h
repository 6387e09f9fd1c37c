// A simulated object store that loses replies and applies writes late.
#ifndef VLOG_SIM_WORLD_SIM_STORE_H_
#define VLOG_SIM_WORLD_SIM_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "archive/archiver.h"
#include "async/event.h"
#include "env/sim/sim_world.h"
#include "keep/driver.h"

namespace vlog::testing {

struct Bucket {
  explicit Bucket(env::SimWorld& world) : world(world), life(world.BeginLife()) {}
  ~Bucket() { world.EndLife(life); }

  std::vector<std::string> Named(const std::string& part) const {
    std::vector<std::string> names;
    for (const auto& [name, data] : objects) {
      if (name.find(part) != std::string::npos) names.push_back(name);
    }
    return names;
  }

  env::SimWorld& world;
  const env::LifeId life;
  std::map<std::string, Bytes> objects;
  std::set<std::string> refused;  // hosts, or "*" for all
  std::set<std::string> hung;
  double unreliable = 0;  // the share of requests that fail, and may take effect later
  bool conditional = true;
  bool read_only = false;
  uint64_t requests = 0;
  // Runs when a request has taken effect, and returns how long its reply takes.
  std::function<Duration(const std::string& host, const std::string& object)> hook;
  std::string url = "sim://";
};

class SimStore final : public archive::ObjectStore {
 public:
  SimStore(env::Env& env, Bucket& bucket, std::string host)
      : bucket_(bucket), host_(std::move(host)), closed_(env.scheduler()) {}

  Task<Status> Put(std::string name, Bytes data, bool if_absent) override {
    return Request(name, [&bucket = bucket_, name, data, if_absent] {
      if (bucket.read_only) return absl::PermissionDeniedError(name);
      if (if_absent && bucket.conditional && bucket.objects.contains(name)) {
        return absl::AlreadyExistsError(name);
      }
      bucket.objects[name] = data;
      return absl::OkStatus();
    });
  }
  Task<StatusOr<Bytes>> Get(std::string name, uint64_t offset, uint64_t length) override {
    auto data = std::make_shared<Bytes>();
    std::function<Status()> get = [&bucket = bucket_, name, data] {
      if (!bucket.objects.contains(name)) return absl::NotFoundError(name);
      *data = bucket.objects.at(name);
      return absl::OkStatus();
    };
    Status got = co_await Request(name, get);
    VLOG_CO_RETURN_IF_ERROR(got);
    if (length == 0) co_return *data;
    co_return Bytes::CopyOf(data->view().substr(std::min(offset, data->size()), length));
  }
  Task<StatusOr<archive::Listing>> List(std::string folder) override {
    auto names = std::make_shared<archive::Listing>();
    std::function<Status()> list = [&bucket = bucket_, folder, names] {
      for (const auto& [name, data] : bucket.objects) {
        if (!name.starts_with(folder)) continue;
        names->emplace(name.substr(folder.size(), name.find('/', folder.size()) - folder.size()),
                       data.size());
      }
      return absl::OkStatus();
    };
    Status listed = co_await Request(folder, list);
    VLOG_CO_RETURN_IF_ERROR(listed);
    co_return *names;
  }
  Task<Status> Delete(std::string name) override {
    return Request(name, [&bucket = bucket_, name] {
      bucket.objects.erase(name);
      return absl::OkStatus();
    });
  }
  std::string Url(const std::string& name) const override { return bucket_.url + name; }
  void Close() override { closed_.NotifyAll(); }

 private:
  Task<Status> Request(std::string name, std::function<Status()> effect) {
    env::SimWorld& world = bucket_.world;
    ++bucket_.requests;
    Duration delay = bucket_.hung.contains(host_) ? std::chrono::seconds(20)
                                                  : std::chrono::milliseconds(world.RandomBelow(5));
    Status waited = co_await closed_.Wait(world.now() + delay);
    if (!absl::IsDeadlineExceeded(waited) || delay == std::chrono::seconds(20)) {
      co_return absl::UnavailableError("the object store request timed out");
    }
    if (bucket_.refused.contains(host_) || bucket_.refused.contains("*")) {
      co_return absl::UnavailableError("connection refused");
    }
    if (world.Chance(bucket_.unreliable)) {
      const uint64_t delayed = world.RandomBelow(2);  // The order of operands is unspecified.
      Instant late = world.now() + std::chrono::milliseconds(delayed * world.RandomBelow(20'000));
      world.StartTimer(bucket_.life, late, [effect] { (void)effect(); });
      co_return absl::UnavailableError("the reply was lost");
    }
    Status result = effect();
    if (bucket_.hook) delay = bucket_.hook(host_, name);
    (void)co_await closed_.Wait(world.now() + delay);
    co_return result;
  }

  Bucket& bucket_;
  const std::string host_;
  async::Event closed_;
};

// So that a few records lead to several files, merges and checkpoints.
inline archive::Limits SmallLimits() {
  archive::Limits limits;
  limits.file_bytes = 4000;
  limits.checkpoint_every = 4;
  limits.merge_files = 3;
  limits.step = std::chrono::milliseconds(10);
  return limits;
}

// The store is named "cold". The caller links VirtualLog::archive.
inline keep::Driver DriverOf(Bucket& bucket, archive::Limits limits, std::string host = "") {
  return [&bucket, limits, host](env::Env& env, const keep::Stores*) {
    std::shared_ptr<archive::ObjectStore> store =
        std::make_shared<SimStore>(env, bucket, host.empty() ? env.ProcessName() : host);
    auto find =
        [store](const std::string& name) -> StatusOr<std::shared_ptr<archive::ObjectStore>> {
      if (name == "cold") return store;
      return absl::InvalidArgumentError("no such store");
    };
    return archive::NewArchiver(env, find, limits);
  };
}

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_SIM_STORE_H_
