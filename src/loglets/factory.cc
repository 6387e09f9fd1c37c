#include "loglets/factory.h"

#include "base/check.h"

namespace vlog::loglets {

void LogletFactory::Register(std::unique_ptr<LogletKind> kind) {
  std::string name = kind->name();
  if (defaults_.erase(name) > 0) kinds_.erase(name);
  bool added = kinds_.emplace(name, std::move(kind)).second;
  VLOG_CHECK(added, "each kind is registered once");
}

void LogletFactory::RegisterDefault(std::unique_ptr<LogletKind> kind) {
  std::string name = kind->name();
  if (kinds_.emplace(name, std::move(kind)).second) defaults_.insert(name);
}

StatusOr<LogletKind*> LogletFactory::Find(const std::string& name) const { return Find(name, ""); }

StatusOr<LogletKind*> LogletFactory::Find(const std::string& name,
                                          const std::string& params) const {
  constexpr size_t kMostKinds = 1024;
  auto it = kinds_.find(name);
  if (it != kinds_.end()) return it->second.get();
  if (services_.learn_kind && kinds_.size() < kMostKinds) {
    if (std::unique_ptr<LogletKind> learned = services_.learn_kind(name, params)) {
      defaults_.insert(name);
      return (kinds_[name] = std::move(learned)).get();
    }
  }
  std::string known;
  for (const std::string& other : names()) known += (known.empty() ? "" : ", ") + other;
  return absl::InvalidArgumentError("loglet type '" + name +
                                    "' is not available here; available types: " + known);
}

Task<StatusOr<LogletKind*>> LogletFactory::Load(std::string name) const {
  Status loaded;
  if (services_.load_kind && !kinds_.contains(name)) loaded = co_await services_.load_kind(name);
  VLOG_CO_RETURN_IF_ERROR(loaded);
  co_return Find(name);
}

std::vector<std::string> LogletFactory::names() const {
  std::vector<std::string> names;
  for (const auto& [name, kind] : kinds_) names.push_back(name);
  return names;
}

}  // namespace vlog::loglets
