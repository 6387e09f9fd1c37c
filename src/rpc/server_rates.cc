// How a connection keeps to its client's rate limits.
#include "base/state_record.h"
#include "rpc/methods.h"
#include "rpc/server_link.h"

namespace vlog::rpc {
namespace {

// A delay is announced this far in advance.
constexpr Duration kDelayAhead = std::chrono::milliseconds(100);

}  // namespace

void ServerLink::StartPacing() {
  auto pacer = [this](RateBucket* bucket) {
    return std::make_shared<Pacer>(env_.scheduler(), std::shared_ptr<RateBucket>(name_, bucket),
                                   [this] { TellDelayed(); });
  };
  appends_ = pacer(&name_->append);
  states_ = pacer(&name_->states);
  reads_ = pacer(&name_->read);
}

void ServerLink::Pace(std::shared_ptr<void> turn, Request request, Responder responder) {
  const size_t size = request.payload.size();
  const bool is_state = ProgressOfStateBatch(request.payload.view()).has_value();
  async::Work work = [this, size, is_state, turn = std::move(turn), request = std::move(request),
                      responder = std::move(responder)]() mutable {
    // The appends that it has overtaken pay for it.
    if (is_state) name_->append.Reserve(size, env_.scheduler().Now());
    Dispatch(std::move(request), std::move(responder));
  };
  (is_state ? states_ : appends_)->Add(size, std::move(work));
}

// The client extends its deadlines. Otherwise it would send its appends again, and pay for them
// again.
void ServerLink::TellDelayed() {
  Instant now = env_.scheduler().Now();
  if (told_until_ > now + kDelayAhead / 2) return;
  session_->TellHeld(now + kDelayAhead - std::max(told_until_, now));
  told_until_ = now + kDelayAhead;
}

bool ServerLink::IsPaced(Method method) const {
  return name_ != nullptr && method >= kNodeEnd &&
         (method < kClientBase || method >= kTestBase || method == kArchiveMethod);
}

bool ServerLink::IsThrottled(const FrameHeader& header) const {
  // A pause delays all requests of the connection, so it begins only when memory is needed.
  if (budget_->FreeFor(client_) > budget_->max_bytes / 2) return false;
  if (header.payload_bytes > 0)
    return !NameUse::MayDelay(name_->append, name_->delayed_appends, limits_.max_name_bytes);
  return (dispatcher_.IsRead(header.method) || header.method == kArchiveMethod) &&
         name_->read.rate() > 0 &&
         (open_reads_ > 0 ||
          !NameUse::MayDelay(name_->read, name_->delayed_reads, limits_.max_name_bytes));
}

Task<StatusOr<std::shared_ptr<void>>> ServerLink::AwaitTurn(FrameHeader header) {
  Status status;
  // A connection may always have one small append delayed, which may be the renewal of a lease.
  auto passes = [&] {
    return header.payload_bytes > 0 && header.payload_bytes <= kLargestSmallState &&
           appends_->waiting_bytes() + states_->waiting_bytes() == 0;
  };
  if (!passes() && (IsThrottled(header) || (header.payload_bytes > 0 && !name_->line.empty()))) {
    // The connections of a name take turns to append.
    std::shared_ptr<void> place;
    if (header.payload_bytes > 0) {
      name_->line.push_back(number_);
      place = {nullptr,
               [name = name_, number = number_](void*) { std::erase(name->line, number); }};
    }
    session_->set_reading(false);
    while (status.ok() && !stop_reading_ && !passes() &&
           (IsThrottled(header) || (header.payload_bytes > 0 && name_->line.front() != number_))) {
      TellDelayed();
      Status waited = co_await budget_->changed.Wait(env_.scheduler().Now() + kDelayAhead / 4);
      status = absl::IsCancelled(waited) ? waited : session_->status();
    }
    session_->set_reading(true);
  }
  VLOG_CO_RETURN_IF_ERROR(status);
  name_->delayed_appends += header.payload_bytes;
  co_return std::shared_ptr<void>(nullptr, [name = name_, bytes = header.payload_bytes](void*) {
    name->delayed_appends -= bytes;
  });
}

}  // namespace vlog::rpc
