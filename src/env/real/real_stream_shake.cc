// How a protected connection begins: what the first byte tells, and the steps of the handshake.
#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <utility>

#include "base/check.h"
#include "env/real/real_network.h"
#include "env/real/real_stream.h"

namespace vlog::env {
namespace {

using ErrorCode = boost::system::error_code;

constexpr char kTlsByte = 0x16;
constexpr char kFrameByte = 'R';  // of rpc's magic
// Who has sent more has not begun a handshake of ours.
constexpr size_t kMostShaking = 64 * 1024;

}  // namespace

// What the other thread gets and gives. It holds the session, which may outlive the stream there.
struct RealStream::ShakeStep {
  std::shared_ptr<SecureSession> session;
  Bytes arrived;
  size_t taken = 0;
  std::string out;
  StatusOr<bool> over = false;
  bool ran = false;

  void Run() {
    ran = true;
    std::string_view left = arrived.view();
    over = session->Shake(&left, &out);
    taken = arrived.size() - left.size();
  }
};

void RealStream::FailUnsettledAt(std::chrono::steady_clock::time_point when) {
  linger_.expires_at(when);
  linger_.async_wait([self = shared_from_this()](const ErrorCode& error) {
    if (error || self->settled_) return;
    self->Fail(DisconnectError(Disconnect::kSilent, self->remote_ + ": the handshake timed out"));
  });
}

void RealStream::StartShaking(Instant deadline, SentDone done) {
  VLOG_CHECK(protection_ != nullptr, "there are certificates");
  called_ = false;
  shaker_ = std::move(done);
  FailUnsettledAt(std::chrono::steady_clock::time_point(deadline.since_start()));
  session_ = protection_->security->NewSession(false);
  TakeStep();
}

// Something has arrived before the two know each other.
void RealStream::Meet() {
  if (session_ == nullptr) {
    MeetStranger();
    return;
  }
  if (received_ - cipher_.available() > kMostShaking || cipher_.available() > kMostShaking) {
    Fail(DisconnectError(Disconnect::kReset, remote_ + ": the TLS handshake exceeds 64 KiB"));
    return;
  }
  bool first = !called_ && received_ == cipher_.available();
  if (first && *cipher_.begin() == kFrameByte) {
    met_plain_ = true;
    Fail(absl::PermissionDeniedError(
        remote_ + " does not use TLS; give the node a tls.dir, or unset VLOG_CERTS"));
    return;
  }
  TakeStep();
}

// The first byte tells who speaks.
void RealStream::MeetStranger() {
  char first = *buffer_.begin();
  if (first == kTlsByte) {
    session_ = protection_->security->NewSession(true);
    cipher_ = std::exchange(buffer_, ReceiveBuffer());
    socket_in_ = 0;
    TakeStep();
    return;
  }
  // Whatever else it is, no frame of this protocol, harms nobody: rpc says what is wrong with it.
  if (first == kFrameByte && protection_->security->mode() == Security::Mode::kRequired) {
    verdict_ = absl::PermissionDeniedError(
        "TLS is needed here: set VLOG_CERTS to the folder with your certificate; a node needs "
        "tls.dir");
  }
  Settle();
}

void RealStream::TakeStep() {
  if (stepping_) return;  // it goes on by itself
  stepping_ = true;
  auto step = std::make_shared<ShakeStep>();
  step->session = session_;
  step->arrived = cipher_.available() > 0 ? cipher_.Window() : Bytes();
  bool begins = called_ && received_ == cipher_.available();
  ErrorCode gone;
  bool known = protection_->nodes.contains(socket_.remote_endpoint(gone).address());
  auto turn = begins ? Handshakes::Step::kBegin : Handshakes::Step::kGoOn;
  if (!called_ || known) {
    turn = begins || received_ == 0 ? Handshakes::Step::kUrgent : Handshakes::Step::kUrgentGoOn;
  }
  if (begins && protection_->handshakes.Full(turn)) {
    Fail(DisconnectError(Disconnect::kReset, remote_ + ": too many TLS handshakes are pending"));
    return;
  }
  protection_->handshakes.Start(
      turn, RealNetwork::kHandshakeTime,
      [this, step] {
        if (!given_up_) step->Run();
      },
      socket_.get_executor(), [self = shared_from_this(), step] { self->OnStep(*step); });
}

void RealStream::OnStep(ShakeStep& step) {
  if (!step.ran) {
    // The peer's own timeout comes first, after which it tries again and allows more time.
    if (called_ && !given_up_)
      FailUnsettledAt(std::chrono::steady_clock::now() + RealNetwork::kHandshakeTime);
    if (!called_) FailUnsettledAt(std::chrono::steady_clock::now());
    return;
  }
  stepping_ = false;
  step.arrived = Bytes();
  cipher_.Consume(step.taken);
  if (!error_.ok()) return;
  if (!step.out.empty()) sealed_ = Bytes(std::string(sealed_.view()) + step.out);
  if (!flush_pending_) Flush();
  if (!error_.ok()) return;
  Status wrong = step.over.status();
  bool over = wrong.ok() && *step.over;
  if (over) wrong = session_->verdict();
  if (!wrong.ok()) protection_->security->Refused(remote_, wrong);
  // Whoever was called ends the handshake in any case, and tells what is wrong then.
  if (!wrong.ok() && !(over && called_)) {
    Fail(Annotate(wrong, remote_));
  } else if (over) {
    verdict_ = std::move(wrong);
    peer_ = session_->peer();
    Settle();
  } else if (cipher_.available() > 0) {
    TakeStep();
  } else if (!receiving_) {
    Receive();
  }
}

void RealStream::Settle() {
  settled_ = true;
  if (!called_) linger_.cancel();
  TellShaker();
  TellReader();
  if (!flush_pending_ && error_.ok()) Flush();
}

void RealStream::TellShaker() {
  SentDone shaker = std::move(shaker_);
  shaker(error_);
}

}  // namespace vlog::env
