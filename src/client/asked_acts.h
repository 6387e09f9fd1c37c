// What a program with a certificate has nodes do to logs.
#ifndef VLOG_CLIENT_ASKED_ACTS_H_
#define VLOG_CLIENT_ASKED_ACTS_H_

#include <string>

#include "client/act_caller.h"
#include "loglets/kind.h"
#include "virtuallog/shared_log.h"

namespace vlog::client {

// Thread rule: the caller's, which outlives it.
class AskedActs final : public virtuallog::Acts {
 public:
  using Covered = std::function<bool(const std::string& kind)>;
  AskedActs(env::Env& env, ActCaller& caller, Covered covered)
      : env_(env), caller_(caller), covered_(std::move(covered)) {}

  std::unique_ptr<Acts> For(SegmentIndex born) override;
  bool Covers(const std::string& kind) const override { return covered_(kind); }
  Task<Status> Help(std::string log, SegmentIndex sealed_segment) override;
  Task<Status> Reconfigure(std::string log, virtuallog::ReconfigureRequest request) override;
  Task<Status> Create(std::string log, std::string kind, loglets::Placement placement,
                      loglets::Policy policy) override;
  Task<Status> CreateIf(std::string log, std::string kind, loglets::Placement placement,
                        loglets::Policy policy, Condition condition) override;
  Task<StatusOr<std::optional<Lsn>>> TrimLimit(std::string log) override;
  Task<StatusOr<Lsn>> Trim(std::string log, Lsn to) override;
  Task<StatusOr<Lsn>> ForceTrim(std::string log, Lsn to) override;
  Task<StatusOr<Lsn>> TrimToCursors(std::string log, Lsn to) override;
  Task<StatusOr<Lsn>> TrimPoint(std::string log) override;
  Task<StatusOr<virtuallog::RehomeReport>> Rehome(std::string log,
                                                  virtuallog::RehomeOrder order) override;
  // SharedLog::Delete().
  Task<Status> Delete(std::string log, virtuallog::DeleteOrder order);
  // LogletKind::ProposeParams().
  Task<StatusOr<std::string>> ProposeParams(std::string log, std::string kind,
                                            loglets::ProposeRequest request);

 private:
  Task<StatusOr<Lsn>> AskToTrim(std::string log, Lsn to, bool force, bool only_cursors = false);
  ActCall CallOf(rpc::Method method, std::string log, server::ActRequest::What what) const;

  env::Env& env_;
  ActCaller& caller_;
  const Covered covered_;
  std::optional<SegmentIndex> born_;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ASKED_ACTS_H_
