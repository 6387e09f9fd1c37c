// The calls for a service's clients: sessions, and reads after an LSN.
#include "absl/cleanup/cleanup.h"
#include "smr/detached_read.h"
#include "smr/replica_impl.h"
#include "smr/session_table.h"

namespace vlog::smr {

Task<StatusOr<Proposed>> Replica::Impl::AskSessions(Self self, std::string command,
                                                    Instant deadline) {
  if (self->wrapper == nullptr) {
    co_return absl::FailedPreconditionError(
        "this replica has no sessions; open every replica of the log with the option 'sessions'");
  }
  const StatusOr<Proposed> answer =
      co_await Ask(self, RecordKind::kCommand, std::move(command), deadline);
  VLOG_CO_RETURN_IF_ERROR(answer);
  co_return DecodeSessionResult(answer->result);
}

Status SessionState::RefusalOfPlain(std::string_view command) const {
  if (wrapper == nullptr || !command.starts_with(kSessionPrefix)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the command begins with the bytes that are reserved for sessions; propose it in a session");
}

bool SessionState::IsUrgent(const ReplicaOptions& options, std::string_view command) const {
  if (options.is_urgent == nullptr) return false;
  if (wrapper == nullptr) return options.is_urgent(command);
  const std::optional<std::string_view> own = InnerCommandOf(command);
  return own && options.is_urgent(*own);
}

Task<StatusOr<SessionId>> Replica::OpenSession(Instant deadline) {
  const uint64_t random = impl_->log.env().RandomId();
  std::string command = OpenSessionCommand(random, impl_->options.session);
  const StatusOr<Proposed> opened = co_await Impl::AskSessions(impl_, std::move(command), deadline);
  VLOG_CO_RETURN_IF_ERROR(opened);
  co_return SessionId{opened->lsn, random};
}

Task<StatusOr<Proposed>> Replica::ProposeOnce(SessionId session, uint64_t number,
                                              std::string command, Instant deadline) {
  if (number == 0) co_return absl::InvalidArgumentError("number a session's requests from 1 up");
  command = SessionRequestCommand(session, number, command);
  co_return co_await Impl::AskSessions(impl_, std::move(command), deadline);
}

Task<Status> Replica::CloseSession(SessionId session, Instant deadline) {
  std::string command = CloseSessionCommand(session);
  const StatusOr<Proposed> closed = co_await Impl::AskSessions(impl_, std::move(command), deadline);
  co_return closed.status();
}

Task<Status> Replica::VisitAfter(Lsn lsn, absl::AnyInvocable<void(Lsn)> visit, CallLimit limit) {
  return Impl::VisitAfter(impl_, lsn, std::move(visit), limit);
}

Task<Status> Replica::Impl::VisitAfter(Self self, Lsn lsn, absl::AnyInvocable<void(Lsn)> visit,
                                       CallLimit limit) {
  VLOG_CO_CANCELLABLE(DetachedRead::Run(
      self->log, std::move(visit), limit,
      [&](auto own, CallLimit within) { return VisitAfter(self, lsn, std::move(own), within); }));
  // A call that nobody waits for any more may still run.
  struct Read {
    absl::AnyInvocable<void(Lsn)> visit;
    bool done = false;
  };
  const auto read = std::make_shared<Read>();
  read->visit = std::move(visit);
  for (;;) {
    if (self->ended()) co_return self->WhyEnded();
    VLOG_CO_RETURN_IF_ERROR(self->halted);
    if (self->place().position > lsn) {
      // A rebuild or a reopened store can set the state back before the machine's thread gets here.
      absl::AnyInvocable<void()> checked = [self, read, lsn] {
        read->done = self->applier.position() > lsn;
        if (read->done) read->visit(self->applier.position());
      };
      Status visited = co_await Impl::VisitWithin(self, Duration::max(), std::move(checked), limit);
      if (!visited.ok() || read->done) co_return visited;
      if (self->ended()) continue;
    }
    const std::shared_ptr<FreshReads::Round> round = self->reads.JoinAfter(lsn);
    if (round == nullptr) {
      co_return absl::ResourceExhaustedError(absl::StrCat(
          FreshReads::kMostWaitsAfter, " reads already wait for an LSN on this replica"));
    }
    const absl::Cleanup leave = [&] { self->reads.LeaveAfter(lsn, round); };
    Status waited;
    while (waited.ok() && !round->result) waited = co_await self->Await(&round->ended, limit);
    if (absl::IsDeadlineExceeded(waited)) {
      co_return absl::DeadlineExceededError(
          absl::StrCat("LSN ", lsn.value(), " was not applied in time; this replica is at LSN ",
                       self->place().position.value()));
    }
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
}

}  // namespace vlog::smr
