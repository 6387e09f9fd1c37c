#include "env/real/tls/web_security.h"
#include <chrono>
#include "env/real/text_file.h"
#include "env/real/tls/tls_session.h"

namespace vlog::env {
namespace {

class WebSecurity final : public Security {
 public:
  WebSecurity(std::string certificate_file, std::string key_file)
      : certificate_file_(std::move(certificate_file)), key_file_(std::move(key_file)) {}

  Status Load() {
    load_at_ = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    const StatusOr<std::string> chain = ReadUserFile(certificate_file_, /*most_mib=*/1);
    VLOG_RETURN_IF_ERROR(chain);
    const StatusOr<std::string> key = ReadUserFile(key_file_, /*most_mib=*/1);
    VLOG_RETURN_IF_ERROR(key);
    const auto context = TlsContext::ForWeb({"", *chain, *key});
    if (!context.ok()) return Annotate(context.status(), certificate_file_ + " and " + key_file_);
    context_ = *context;
    return absl::OkStatus();
  }

  [[nodiscard]] Mode mode() const override { return Mode::kRequired; }
  [[nodiscard]] std::shared_ptr<const Certificate> certificate() const override { return nullptr; }
  std::unique_ptr<SecureSession> NewSession(bool /*server*/) override { return NewPageSession(); }
  std::unique_ptr<SecureSession> NewPageSession() override {
    if (std::chrono::steady_clock::now() >= load_at_) (void)Load();
    return NewTlsSession(context_, /*server=*/true, TrustRules(), WallTime(), Speech::kPages);
  }
  Status Admits(const Certificate& /*peer*/) override {
    return absl::PermissionDeniedError("this server accepts no client certificates");
  }
  void SetNodeGrace(Duration /*grace*/) override {}
  void Refused(const std::string& /*peer*/, const Status& /*why*/) override {}

 private:
  const std::string certificate_file_;
  const std::string key_file_;
  std::shared_ptr<const TlsContext> context_;
  std::chrono::steady_clock::time_point load_at_;
};

}  // namespace

StatusOr<std::shared_ptr<Security>> OpenWebSecurity(std::string certificate_file,
                                                    std::string key_file) {
  auto security = std::make_shared<WebSecurity>(std::move(certificate_file), std::move(key_file));
  Status loaded = security->Load();
  VLOG_RETURN_IF_ERROR(loaded);
  return std::shared_ptr<Security>(std::move(security));
}

}  // namespace vlog::env
