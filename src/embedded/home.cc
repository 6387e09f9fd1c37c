#include "embedded/home.h"

#include "embedded/directory.h"

namespace vlog::embedded {
namespace {

class DirectoryHome final : public blocking::StoreHome {
 public:
  DirectoryHome(std::string path, BlockingOptions options)
      : path_(std::move(path)), options_(std::move(options)) {}

  Task<StatusOr<virtuallog::LogStore*>> Open(boost::asio::any_io_executor executor) override {
    DirectoryOptions options;
    options.journal.segment_bytes = options_.segment_bytes;
    options.archive_driver = options_.archive_driver;
    StatusOr<std::unique_ptr<Directory>> opened =
        co_await Directory::Open(std::move(executor), path_, options);
    VLOG_CO_RETURN_IF_ERROR(opened);
    directory_ = *std::move(opened);
    co_return directory_.get();
  }

  Task<Status> Close(Instant /*deadline*/) override {
    if (directory_ == nullptr) co_return absl::OkStatus();
    co_return co_await directory_->Close();
  }

 private:
  const std::string path_;
  const BlockingOptions options_;
  std::unique_ptr<Directory> directory_;
};

}  // namespace

std::unique_ptr<blocking::StoreHome> NewHome(const std::string& directory,
                                             BlockingOptions options) {
  return std::make_unique<DirectoryHome>(directory, std::move(options));
}

}  // namespace vlog::embedded
