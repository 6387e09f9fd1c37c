// Stands in for the drivers' entry points, so that the linker leaves the drivers out of the
// program. The definitions are hidden, because the module must find its own.
#include <dlfcn.h>

#include <filesystem>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "vlog/drivers/table.h"

namespace vlog {
namespace {

StatusOr<const cli::DriverTable*> LoadDrivers() {
  // Under a sanitizer, $ORIGIN would be the folder of its runtime.
  std::error_code ignored;
  const auto prefix =
      std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path().parent_path();
  void* const module = ::dlopen(("/" / prefix / "lib/vlog-drivers.so").c_str(), RTLD_NOW);
  void* const entry = module == nullptr ? nullptr : ::dlsym(module, "VlogDrivers");
  if (entry == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat(
        "cannot load the drivers for engines and archives (", ::dlerror(),
        "); keep lib/vlog-drivers.so beside the folder of this program, or install vlog again"));
  }
  const cli::DriverTable* const table = reinterpret_cast<decltype(&VlogDrivers)>(entry)();
  if (std::string_view(table->version) == VLOG_VERSION) return table;
  return absl::InvalidArgumentError(
      absl::StrCat("lib/vlog-drivers.so has version ", table->version, ", but this program has ",
                   VLOG_VERSION, "; start it again after an upgrade, or install vlog again"));
}

}  // namespace

[[gnu::visibility("hidden")]] StatusOr<std::shared_ptr<engine::Engine>> engine::Connect(
    env::Env& env, const std::string& url, const std::string& config_file) {
  const StatusOr<const cli::DriverTable*> drivers = LoadDrivers();
  VLOG_RETURN_IF_ERROR(drivers);
  return (*drivers)->connect_engine(env, url, config_file);
}

// The module does this when it is loaded.
[[gnu::visibility("hidden")]] void engine::SilenceDrivers() {}

[[gnu::visibility("hidden")]] std::shared_ptr<keep::Archiver> archive::Connect(
    env::Env& env, const keep::Stores* stores) {
  const StatusOr<const cli::DriverTable*> drivers = LoadDrivers();
  if (drivers.ok()) return (*drivers)->connect_archive(env, stores);
  env.Warn(Message(drivers.status()));
  return nullptr;
}

}  // namespace vlog
