#include "archive/connect.h"

#include <sys/resource.h>
#include <unistd.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "archive/archiver.h"
#include "archive/real/blocking_store.h"
#include "base/user_text.h"
#include "config/stores.h"
#include "env/real/text_file.h"

namespace vlog::archive {
namespace {

constexpr Duration kReadStoresAgain = std::chrono::seconds(5);

// Appends go first when there are too few cores. On Linux a thread has its own nice value.
void LowerPriority() {
  constexpr int kNicer = 10;
  auto thread = static_cast<id_t>(::gettid());
  ::setpriority(PRIO_PROCESS, thread, ::getpriority(PRIO_PROCESS, thread) + kNicer);
}

class ConfiguredStores {
 public:
  ConfiguredStores(env::Env& env, const keep::Stores* of_node) : env_(env), of_node_(of_node) {}

  StatusOr<std::shared_ptr<ObjectStore>> Find(const std::string& name) {
    std::string file = env_.disk().RootName() + "/stores.toml";
    if (of_node_ == nullptr && (!of_file_.ok() || !of_file_->contains(name) ||
                                env_.scheduler().Now() - read_at_ > kReadStoresAgain)) {
      StatusOr<std::string> text = env::ReadUserFile(file, /*most_mib=*/1);
      of_file_ = text.ok() ? server::ParseStoresFile(file, *text)
                           : Annotate(text.status(), "cannot read the object store configuration");
      read_at_ = env_.scheduler().Now();
    }
    VLOG_RETURN_IF_ERROR(of_file_);
    const keep::Stores& stores = of_node_ != nullptr ? *of_node_ : *of_file_;
    auto config = stores.find(name);
    if (config == stores.end()) {
      auto key = [](std::string* out, const auto& entry) { *out += entry.first; };
      return absl::InvalidArgumentError(absl::StrCat(
          of_node_ != nullptr ? "the node's configuration" : file, " has no [stores.",
          Printable(name), "]", stores.empty() ? "" : ", only ", absl::StrJoin(stores, ", ", key)));
    }
    auto& [opened_with, store] = open_[name];
    if (store == nullptr || opened_with != config->second) {
      if (store != nullptr) replaced_.push_back(std::move(store));
      opened_with = config->second;
      store = NewRealStore(env_, opened_with);
    }
    return store;
  }

 private:
  env::Env& env_;
  const keep::Stores* const of_node_;
  StatusOr<keep::Stores> of_file_ = keep::Stores();
  Instant read_at_;
  std::map<std::string, std::pair<keep::StoreConfig, std::shared_ptr<ObjectStore>>> open_;
  // Destroying one would wait for its threads, which a hung file system may hold.
  std::vector<std::shared_ptr<ObjectStore>> replaced_;
};

}  // namespace

std::shared_ptr<keep::Archiver> Connect(env::Env& env, const keep::Stores* stores) {
  auto configured = std::make_shared<ConfiguredStores>(env, stores);
  Limits limits;
  limits.begin_encoder = LowerPriority;
  return NewArchiver(
      env, [configured](const std::string& name) { return configured->Find(name); }, limits);
}

}  // namespace vlog::archive
