#include "smr/session_table.h"

#include <algorithm>
#include <charconv>
#include <stdexcept>
#include <vector>

#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog::smr {
namespace {

enum class SessionVerb : uint8_t { kOpen = 1, kRequest = 2, kClose = 3 };
// The first byte of a result, which is never stored.
enum class SessionAnswer : uint8_t {
  kDone,
  kFull,
  kNoSession,
  kOlder,
  kDropped,
  kOther,
  kMalformed
};

constexpr uint8_t kSessionFormat = 1;
constexpr size_t kSessionRowBytes = 60;  // without the result
constexpr uint32_t kNoSessionResult = UINT32_MAX;
constexpr uint32_t kMostSessionResultBytes = 64 << 20;
constexpr std::chrono::milliseconds kLongestSession = std::chrono::hours(24 * 3650);

std::string BeginSessionCommand(SessionVerb verb) {
  std::string command(kSessionPrefix);
  PutFixed(&command, static_cast<uint8_t>(verb));
  return command;
}

void PutSessionId(std::string* out, SessionId id) {
  PutFixed(out, id.lsn.value());
  PutFixed(out, id.random);
}

SessionId TakeSessionId(Decoder& in) { return {Lsn(in.Fixed<uint64_t>()), in.Fixed<uint64_t>()}; }

std::string SessionResult(SessionAnswer answer, Lsn lsn = Lsn(), std::string_view result = {}) {
  std::string out;
  PutFixed(&out, static_cast<uint8_t>(answer));
  PutFixed(&out, lsn.value());
  return out.append(result);
}

int64_t ExpiryOf(WallTime now, int64_t lifetime_ms) {
  return std::min(now.unix_millis, INT64_MAX - lifetime_ms) + lifetime_ms;
}

bool IsSessionLifetime(int64_t millis) { return millis > 0 && millis <= kLongestSession.count(); }

}  // namespace

std::string SessionId::ToString() const {
  return absl::StrCat(lsn.value(), "-", absl::Hex(random, absl::kZeroPad16));
}

StatusOr<SessionId> SessionId::Parse(std::string_view text) {
  uint64_t lsn = 0, random = 0;
  const char* end = text.data() + text.size();
  const char* dash = std::from_chars(text.data(), end, lsn).ptr;
  if (dash != end) std::from_chars(dash + 1, end, random, 16);
  if (const SessionId id{Lsn(lsn), random}; id.ToString() == text) return id;
  return absl::InvalidArgumentError(
      "the session ID is malformed; pass it as it was returned when the session was opened, for "
      "example 17-9f3c0a6e5b1d2c47");
}

Status CheckSessionOptions(const SessionOptions& options) {
  if (!IsSessionLifetime(options.lifetime / std::chrono::milliseconds(1)))
    return absl::InvalidArgumentError("the lifetime of a session must be from 1 ms to ten years");
  if (options.max_sessions == 0)
    return absl::InvalidArgumentError("the limit on sessions must be at least 1");
  if (options.max_result_bytes > kMostSessionResultBytes)
    return absl::InvalidArgumentError("a session can keep a result of at most 64 MiB");
  return absl::OkStatus();
}

std::string OpenSessionCommand(uint64_t random, const SessionOptions& options) {
  std::string command = BeginSessionCommand(SessionVerb::kOpen);
  PutFixed(&command, random);
  PutFixed<int64_t>(&command, options.lifetime / std::chrono::milliseconds(1));
  PutFixed(&command, options.max_sessions);
  PutFixed(&command, options.max_result_bytes);
  return command;
}

std::string SessionRequestCommand(SessionId session, uint64_t number, std::string_view command) {
  std::string request = BeginSessionCommand(SessionVerb::kRequest);
  PutSessionId(&request, session);
  PutFixed(&request, number);
  return request.append(command);
}

std::string CloseSessionCommand(SessionId session) {
  std::string command = BeginSessionCommand(SessionVerb::kClose);
  PutSessionId(&command, session);
  return command;
}

std::optional<std::string_view> InnerCommandOf(std::string_view command) {
  if (!command.starts_with(kSessionPrefix)) return command;
  const size_t header = SessionRequestCommand({}, 0, {}).size();
  if (command.size() < header || !command.starts_with(BeginSessionCommand(SessionVerb::kRequest)))
    return std::nullopt;
  return command.substr(header);
}

StatusOr<Proposed> DecodeSessionResult(std::string_view result) {
  Decoder in(result);
  const auto answer = static_cast<SessionAnswer>(in.Fixed<uint8_t>());
  const Lsn lsn(in.Fixed<uint64_t>());
  const auto forgotten = [](const std::string& why) {
    return WithCauses(absl::UnknownError(why + ", so this attempt was not applied, but an earlier "
                                               "one may have been; do not retry the request"),
                      kCauseRequestForgotten);
  };
  if (!in.ok()) return absl::AbortedError("an operator has skipped the command");
  switch (answer) {
    case SessionAnswer::kDone:
      return Proposed{std::string(in.Raw(in.remaining())), lsn};
    case SessionAnswer::kFull:
      return absl::ResourceExhaustedError(
          "the limit on sessions is reached; close unused sessions, wait until some expire, or "
          "raise max_sessions");
    case SessionAnswer::kNoSession:
      return forgotten("the session has expired, is closed or is unknown");
    case SessionAnswer::kOlder:
      return forgotten("the session has applied a request with a higher number");
    case SessionAnswer::kDropped:
      return WithCauses(absl::AlreadyExistsError(absl::StrCat(
                            "the command was applied at LSN ", lsn.value(),
                            ", but its result exceeded max_result_bytes and was not kept")),
                        kCauseResultDropped);
    case SessionAnswer::kOther:
      return absl::InvalidArgumentError(
          "a request with this number was applied already, with other bytes; if this is its retry, "
          "do not send it under a new number, and let retries repeat the original bytes");
    case SessionAnswer::kMalformed:
      break;
  }
  return absl::InvalidArgumentError("the session's command is malformed");
}

std::string SessionTable::Apply(const Entry& entry, ApplyCommand apply) {
  while (!by_expiry_.empty() && by_expiry_.begin()->first <= entry.time.unix_millis)
    Erase(by_expiry_.begin()->second);
  if (!entry.command.starts_with(kSessionPrefix)) return apply(entry);
  Decoder in(entry.command.substr(kSessionPrefix.size()));
  const auto verb = static_cast<SessionVerb>(in.Fixed<uint8_t>());
  if (verb > SessionVerb::kClose)
    throw std::runtime_error("this command of a session requires a newer version of VirtualLog");
  if (verb == SessionVerb::kOpen) {
    const SessionId id{entry.lsn, in.Fixed<uint64_t>()};
    Session session;
    session.lifetime_ms = in.Fixed<int64_t>();
    const auto most = in.Fixed<uint32_t>();
    session.max_result_bytes = std::min(in.Fixed<uint32_t>(), kMostSessionResultBytes);
    if (!in.done() || !IsSessionLifetime(session.lifetime_ms))
      return SessionResult(SessionAnswer::kMalformed);
    if (size() >= most) return SessionResult(SessionAnswer::kFull);
    session.expires_ms = ExpiryOf(entry.time, session.lifetime_ms);
    Add(id, std::move(session));
    return SessionResult(SessionAnswer::kDone, entry.lsn);
  }
  const SessionId id = TakeSessionId(in);
  if (verb == SessionVerb::kClose && in.done()) {
    Erase(id);
    return SessionResult(SessionAnswer::kDone, entry.lsn);
  }
  const auto number = in.Fixed<uint64_t>();
  if (verb != SessionVerb::kRequest || number == 0) return SessionResult(SessionAnswer::kMalformed);
  const auto session = sessions_.find(id);
  if (session == sessions_.end()) return SessionResult(SessionAnswer::kNoSession);
  return Request({entry.lsn, entry.time, in.Raw(in.remaining())}, session, number, apply);
}

std::string SessionTable::Request(const Entry& entry, Sessions::iterator session, uint64_t number,
                                  ApplyCommand apply) {
  Session& last = session->second;
  if (number < last.number) return SessionResult(SessionAnswer::kOlder);
  auto expiry = by_expiry_.extract({last.expires_ms, session->first});
  expiry.value().first = last.expires_ms = ExpiryOf(entry.time, last.lifetime_ms);
  by_expiry_.insert(std::move(expiry));
  const uint32_t checksum = Crc32c(entry.command);
  if (number == last.number) {
    if (checksum != last.checksum) return SessionResult(SessionAnswer::kOther);
    if (last.result == nullptr) return SessionResult(SessionAnswer::kDropped, last.lsn);
    return SessionResult(SessionAnswer::kDone, last.lsn, *last.result);
  }
  const std::string result = apply(entry);
  last.number = number;
  last.checksum = checksum;
  last.lsn = entry.lsn;
  last.result =
      result.size() > last.max_result_bytes ? nullptr : std::make_shared<const std::string>(result);
  return SessionResult(SessionAnswer::kDone, entry.lsn, result);
}

void SessionTable::Add(SessionId id, Session session) {
  const int64_t expires_ms = session.expires_ms;
  if (sessions_.emplace(id, std::move(session)).second) by_expiry_.emplace(expires_ms, id);
}

void SessionTable::Erase(SessionId id) {
  if (const auto gone = sessions_.extract(id)) by_expiry_.erase({gone.mapped().expires_ms, id});
}

void SessionTable::Rebase(Duration delta) {
  by_expiry_.clear();
  for (auto& [id, session] : sessions_) {
    session.expires_ms -= delta / std::chrono::milliseconds(1);
    by_expiry_.emplace(session.expires_ms, id);
  }
}

class SessionTable::Frozen final : public Image {
 public:
  explicit Frozen(const Sessions& sessions) : rows_(sessions.begin(), sessions.end()) {
    PutFixed(&piece_, kSessionFormat);
    PutFixed<uint64_t>(&piece_, rows_.size());
  }

  StatusOr<std::string> Next() override {
    constexpr size_t kPieceBytes = 64 << 10;
    for (; next_ < rows_.size() && piece_.size() < kPieceBytes; ++next_) {
      const auto& [id, session] = rows_[next_];
      PutSessionId(&piece_, id);
      PutFixed(&piece_, session.lifetime_ms);
      PutFixed(&piece_, session.max_result_bytes);
      PutFixed(&piece_, session.expires_ms);
      PutFixed(&piece_, session.number);
      PutFixed(&piece_, session.checksum);
      PutFixed(&piece_, session.lsn.value());
      if (session.result == nullptr) {
        PutFixed(&piece_, kNoSessionResult);
      } else {
        PutString(&piece_, *session.result);
      }
    }
    return std::exchange(piece_, std::string());
  }

 private:
  const std::vector<std::pair<SessionId, Session>> rows_;
  size_t next_ = 0;
  std::string piece_{kSessionPrefix};
};

std::unique_ptr<Image> SessionTable::Freeze() const { return std::make_unique<Frozen>(sessions_); }

StatusOr<SessionTable> SessionTable::Load(ReadBytes read) {
  StatusOr<std::string_view> bytes = read(sizeof kSessionFormat + sizeof(uint64_t));
  VLOG_RETURN_IF_ERROR(bytes);
  Decoder head(*bytes);
  if (head.Fixed<uint8_t>() != kSessionFormat) {
    return absl::FailedPreconditionError(
        "the sessions in the snapshot require a newer version of VirtualLog");
  }
  SessionTable table;
  for (auto left = head.Fixed<uint64_t>(); left > 0; --left) {
    bytes = read(kSessionRowBytes);
    VLOG_RETURN_IF_ERROR(bytes);
    Decoder in(*bytes);
    const SessionId id = TakeSessionId(in);
    Session session{in.Fixed<int64_t>(),
                    in.Fixed<uint32_t>(),
                    in.Fixed<int64_t>(),
                    in.Fixed<uint64_t>(),
                    in.Fixed<uint32_t>(),
                    Lsn(in.Fixed<uint64_t>()),
                    nullptr};
    if (!IsSessionLifetime(session.lifetime_ms))
      return absl::DataLossError("the sessions in the snapshot are corrupt");
    if (const auto size = in.Fixed<uint32_t>(); size != kNoSessionResult) {
      bytes = read(size);
      VLOG_RETURN_IF_ERROR(bytes);
      session.result = std::make_shared<const std::string>(*bytes);
    }
    table.Add(id, std::move(session));
  }
  return table;
}

}  // namespace vlog::smr
