#include "member/member.h"

#include "member/home.h"
#include "store/store_loop.h"

namespace vlog {

StatusOr<std::unique_ptr<Member>> Member::Start(const MemberOptions& options) {
  auto loop = std::make_shared<blocking::StoreLoop>(member::NewHome(options), options.patience);
  StatusOr<blocking::LogSession*> opened = loop->Open(std::nullopt);
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Member>(std::move(loop));
}

Status Member::Wait() {
  std::shared_ptr<blocking::StoreLoop> loop = loop_;
  Status ended =
      loop->Run<Status>(blocking::StoreLoop::Late::kNever, [&loop] { return loop->AwaitEnd(); });
  return absl::IsCancelled(ended) ? absl::OkStatus() : ended;
}

}  // namespace vlog
