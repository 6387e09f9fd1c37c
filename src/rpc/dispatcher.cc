#include "rpc/dispatcher.h"

#include <optional>

#include "base/check.h"
#include "env/trust.h"

namespace vlog::rpc {
namespace {

// The right on a log that a handler has to ask for; none for other methods.
std::optional<Right> AskedByHandler(Access access) {
  switch (access) {
    case Access::kRead:
      return Right::kRead;
    case Access::kAppend:
      return Right::kAppend;
    case Access::kTrim:
      return Right::kTrim;
    case Access::kReconfigure:
      return Right::kReconfigure;
    default:
      return std::nullopt;
  }
}

// What can be asked without knowing what the request is about.
Status AskAtOnce(Access access, Inquiry& inquiry) {
  if (access == Access::kOperate) return inquiry.Check(Right::kOperate, kCluster);
  if (access != Access::kEverything) return absl::OkStatus();
  for (Right right : {Right::kAppend, Right::kTrim, Right::kReconfigure}) {
    Status allowed = inquiry.Check(right, kAllLogs);
    VLOG_RETURN_IF_ERROR(allowed);
  }
  return absl::OkStatus();
}

// Sees to it that no answer goes out for which nobody asked, and tells what was refused.
struct Watch {
  std::shared_ptr<const Guard> guard;
  std::shared_ptr<Inquiry> inquiry;
  std::shared_ptr<const Peer> peer;
  Method method;
  bool must_ask;
  Responder responder;

  void operator()(StatusOr<Message> reply) {
    if (must_ask && reply.ok() && !inquiry->asked()) {
      VLOG_CHECK(!guard->strict, absl::StrFormat("method 0x%04x asks for its right", method));
      reply = absl::InternalError("the request handler skipped its permission check");
    }
    bool refused = absl::IsPermissionDenied(reply.status()) && peer != nullptr;
    if (refused && guard->refused) guard->refused(*peer, method, reply.status());
    responder(std::move(reply));
  }
};

}  // namespace

// ---- Responder ----

Responder& Responder::operator=(Responder&& other) noexcept {
  if (this != &other) {
    Responder old(std::move(*this));  // answers, if it was not used
    send_ = std::exchange(other.send_, nullptr);
  }
  return *this;
}

Responder::~Responder() {
  if (send_) (*this)(absl::UnknownError("the request handler ended without a reply"));
}

void Responder::operator()(StatusOr<Message> reply) {
  VLOG_CHECK(send_, "a request is answered once");
  SendReply send = std::exchange(send_, nullptr);
  send(std::move(reply));
}

// ---- Dispatcher ----

void Dispatcher::Register(Method method, Access access, Handler handler) {
  auto entry = std::make_shared<Entry>();
  entry->access = access;
  entry->handler = std::move(handler);
  VLOG_CHECK(entries_.emplace(method, std::move(entry)).second, "a method has one handler");
}

void Dispatcher::RegisterTask(Method method, Access access, TaskHandler handler) {
  auto entry = std::make_shared<Entry>();
  entry->access = access;
  entry->task_handler = std::move(handler);
  VLOG_CHECK(entries_.emplace(method, std::move(entry)).second, "a method has one handler");
}

std::map<Method, Access> Dispatcher::methods() const {
  std::map<Method, Access> methods;
  for (const auto& [method, entry] : entries_) methods[method] = entry->access;
  return methods;
}

void Dispatcher::Unregister(Method method) { entries_.erase(method); }

Status Dispatcher::Admit(Access access, Request* request, Responder* responder) const {
  std::shared_ptr<const env::Certificate> who;
  if (request->peer != nullptr) who = request->peer->certificate;
  if (who != nullptr && who->kind == env::PeerKind::kNode) who = nullptr;
  if (who == nullptr && !guard_->strict) return absl::OkStatus();
  std::optional<Right> right = AskedByHandler(access);
  std::shared_ptr<const AskRight> ask(guard_, &guard_->ask);
  auto inquiry = std::make_shared<Inquiry>(who, right.value_or(Right::kRead), std::move(ask));
  Watch watch{guard_,          inquiry,           request->peer,
              request->method, right.has_value(), std::move(*responder)};
  *responder = Responder(std::move(watch));
  request->inquiry = inquiry;
  if (access == Access::kNode && who != nullptr) {
    return absl::PermissionDeniedError(
        absl::StrFormat("only nodes of the cluster may call method 0x%04x, but the caller is %s",
                        request->method, env::NameOf(*who)));
  }
  return AskAtOnce(access, *inquiry);
}

// ---- Intake ----

void Intake::Take(Request request, Responder responder) {
  Status admitted = dispatcher_.PassGates(request.method, !request.payload.empty());
  if (!admitted.ok()) return responder(std::move(admitted));
  auto it = dispatcher_.entries_.find(request.method);
  if (it == dispatcher_.entries_.end()) {
    ++dispatcher_.unknown_methods_;
    responder(
        WithCauses(absl::InvalidArgumentError(absl::StrFormat(
                       "this node does not serve method 0x%04x: it runs another version or hosts "
                       "other loglet types",
                       request.method)),
                   kCauseUnknownMethod));
    return;
  }
  Status allowed = dispatcher_.Admit(it->second->access, &request, &responder);
  if (!allowed.ok()) return responder(std::move(allowed));
  if (it->second->handler && waiting_.empty() && !task_starting_) {
    std::shared_ptr<const Dispatcher::Entry> entry = it->second;  // it may unregister itself
    entry->handler(std::move(request), std::move(responder));
    return;
  }
  waiting_.push_back({std::move(request), std::move(responder), it->second});
  StartReady();
}

void Intake::StartReady() {
  while (!waiting_.empty() && !task_starting_) {
    if (waiting_.front().entry->task_handler) {
      task_starting_ = true;
      dispatcher_.tasks_.Spawn(RunFirst(shared_from_this()));
      return;
    }
    Waiting first = std::move(waiting_.front());
    waiting_.pop_front();
    first.entry->handler(std::move(first.request), std::move(first.responder));
  }
}

Task<void> Intake::RunFirst(std::shared_ptr<Intake> self) {
  Waiting first = std::move(self->waiting_.front());
  self->waiting_.pop_front();
  // What is behind it starts once this one has run as far as it gets by itself.
  self->dispatcher_.env_.scheduler().Post([weak = std::weak_ptr<Intake>(self)] {
    std::shared_ptr<Intake> alive = weak.lock();
    if (alive == nullptr) return;
    alive->task_starting_ = false;
    alive->StartReady();
  });
  self = nullptr;  // a long wait does not keep the connection's requests
  Task<StatusOr<Message>> task = first.entry->task_handler(std::move(first.request));
  StatusOr<Message> reply = co_await std::move(task);
  first.responder(std::move(reply));
}

}  // namespace vlog::rpc
