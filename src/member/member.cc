#include "member/member.h"

#include "client/member_attempts.h"
#include "member/home.h"
#include "store/ops.h"
#include "store/store_loop.h"

namespace vlog {
namespace {

namespace ops = blocking::ops;

template <typename Change, typename... Arguments>
StatusOr<client::Notes> Operate(blocking::StoreLoop* loop, blocking::Op op, Change change,
                                Arguments... arguments) {
  return loop->Run<StatusOr<client::Notes>>(
      op, [=] { return change(&loop->store(), op.gate, arguments...); });
}

}  // namespace

StatusOr<std::unique_ptr<Member>> Member::Start(const MemberOptions& options) {
  auto opened = blocking::OpenLoop(member::NewHome(options), options.patience, std::nullopt);
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Member>(std::move(opened->loop));
}

Status Member::Wait() {
  std::shared_ptr<blocking::StoreLoop> loop = loop_;
  Status ended =
      loop->Run<Status>(blocking::StoreLoop::Late::kNever, [&loop] { return loop->AwaitEnd(); });
  return absl::IsCancelled(ended) ? absl::OkStatus() : ended;
}

StatusOr<client::ClusterStatus> Member::ReadStatus() {
  return loop_->Run<StatusOr<client::ClusterStatus>>(ops::ReadStatus(), [loop = loop_.get()] {
    return client::ReadClusterStatus(&loop->store());
  });
}

StatusOr<client::Notes> Member::AddNode(uint64_t node, const std::string& address) {
  return Operate(loop_.get(), ops::AddNode(node), client::AttemptToAdd, node, address);
}

StatusOr<client::Notes> Member::DrainNode(uint64_t node) {
  return Operate(loop_.get(), ops::DrainNode(node), client::AttemptToDrain, node);
}

StatusOr<client::Notes> Member::RemoveNode(uint64_t node, bool allow_fewer_copies) {
  return Operate(loop_.get(), ops::RemoveNode(node), client::AttemptToRemove, node,
                 allow_fewer_copies);
}

StatusOr<client::Notes> Member::SetReplication(const std::string& log,
                                               const client::Replication& replication) {
  return Operate(loop_.get(), ops::SetReplication(log), client::AttemptToSetReplication, log,
                 replication);
}

}  // namespace vlog
