#include "vlog/bench/beside/grpc_calls.h"

#include <algorithm>
#include <limits>

#include "vlog/bench/beside/big_endian.h"
#include "vlog/bench/beside/hpack.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kFrameHead = 9;
constexpr size_t kLargestFrame = 16'384;  // a frame; nobody was told that more is taken
constexpr uint32_t kReceiveWindow = 16 << 20;
constexpr size_t kTellEvery = 1 << 20;  // bytes of data

enum Type : uint8_t {
  kData = 0,
  kHeaders = 1,
  kReset = 3,
  kSettings = 4,
  kPing = 6,
  kGoAway = 7,
  kWindowUpdate = 8,
};
enum Flag : uint8_t { kEndStream = 1, kAck = 1, kEndHeaders = 4, kPadded = 8, kPriority = 32 };
enum Setting : uint16_t {
  kTableSize = 1,
  kEnablePush = 2,
  kMostStreams = 3,
  kStreamWindow = 4,
  kFrameSize = 5,
};

void PutHead(size_t length, uint8_t type, uint8_t flags, uint32_t stream, std::string* out) {
  PutBig(out, length, 3);
  PutBig(out, type, 1);
  PutBig(out, flags, 1);
  PutBig(out, stream, 4);
}

void PutWindow(size_t bytes, std::string* out) {
  PutHead(4, kWindowUpdate, 0, 0, out);
  PutBig(out, bytes, 4);
}

void PutSetting(Setting setting, uint32_t value, std::string* out) {
  PutBig(out, setting, 2);
  PutBig(out, value, 4);
}

Status Broken(const std::string& what) { return absl::UnavailableError("HTTP/2: " + what); }

// gRPC writes text of all languages so.
std::string WithoutPercents(std::string_view text) {
  std::string plain;
  auto digit = [](char c) { return std::string_view("0123456789ABCDEF").find(c); };
  for (size_t i = 0; i < text.size(); ++i) {
    bool coded =
        text[i] == '%' && i + 2 < text.size() && digit(text[i + 1]) < 16 && digit(text[i + 2]) < 16;
    plain.push_back(coded ? static_cast<char>(digit(text[i + 1]) << 4 | digit(text[i + 2]))
                          : text[i]);
    if (coded) i += 2;
  }
  return plain;
}

}  // namespace

GrpcCalls::GrpcCalls(std::string_view authority, std::string_view method)
    : most_open_(std::numeric_limits<uint64_t>::max()) {
  PutField(":method", "POST", &fields_);
  PutField(":scheme", "http", &fields_);
  PutField(":path", method, &fields_);
  PutField(":authority", authority, &fields_);
  PutField("te", "trailers", &fields_);
  PutField("content-type", "application/grpc", &fields_);
  out_ = kPreface;
  PutHead(12, kSettings, 0, 0, &out_);
  PutSetting(kTableSize, 0, &out_);
  PutSetting(kEnablePush, 0, &out_);
  PutWindow(kReceiveWindow, &out_);
}

void GrpcCalls::Call(std::string_view message) {
  Request request;
  request.stream = static_cast<uint32_t>(2 * calls_++ + 1);
  request.body.reserve(5 + message.size());
  PutBig(&request.body, 0, 1);  // not compressed
  PutBig(&request.body, message.size(), 4);
  request.body += message;
  waiting_.push_back(std::move(request));
  Pump();
}

std::string GrpcCalls::TakeOutput() { return std::exchange(out_, {}); }

void GrpcCalls::Pump() {
  while (!waiting_.empty()) {
    Request& request = waiting_.front();
    if (!request.begun) {
      if (open_ >= most_open_) return;
      ++open_;
      request.begun = true;
      request.window = stream_window_;
      PutHead(fields_.size(), kHeaders, kEndHeaders, request.stream, &out_);
      out_ += fields_;
    }
    while (request.sent < request.body.size()) {
      int64_t room = std::min(window_, request.window);
      if (room <= 0) return;
      size_t left = request.body.size() - request.sent;
      size_t length = std::min({left, static_cast<size_t>(room), largest_frame_});
      PutHead(length, kData, length == left ? kEndStream : 0, request.stream, &out_);
      out_.append(request.body, request.sent, length);
      request.sent += length;
      request.window -= static_cast<int64_t>(length);
      window_ -= static_cast<int64_t>(length);
    }
    waiting_.pop_front();
  }
}

StatusOr<size_t> GrpcCalls::Receive(std::string_view bytes, std::vector<Answer>* answers) {
  size_t taken = 0;
  while (bytes.size() - taken >= kFrameHead) {
    size_t length = GetBig(bytes, taken, 3);
    if (length > kLargestFrame) return Broken("the server does not speak it");
    if (bytes.size() - taken < kFrameHead + length) break;
    Frame frame;
    frame.type = static_cast<uint8_t>(bytes[taken + 3]);
    frame.flags = static_cast<uint8_t>(bytes[taken + 4]);
    frame.stream = static_cast<uint32_t>(GetBig(bytes, taken + 5, 4) & 0x7fffffff);
    frame.payload = bytes.substr(taken + kFrameHead, length);
    taken += kFrameHead + length;
    Status good = Take(frame, answers);
    VLOG_RETURN_IF_ERROR(good);
  }
  Pump();
  return taken;
}

Status GrpcCalls::Take(const Frame& frame, std::vector<Answer>* answers) {
  switch (frame.type) {
    case kData:
      received_ += frame.payload.size();
      if (received_ >= kTellEvery) PutWindow(std::exchange(received_, 0), &out_);
      return absl::OkStatus();
    case kHeaders:
      // Those in front of the answer say nothing that its end does not say.
      return (frame.flags & kEndStream) == 0 ? absl::OkStatus() : TakeEnd(frame, answers);
    case kReset:
      End(frame.stream, absl::UnknownError("the server broke off the call"), answers);
      return absl::OkStatus();
    case kSettings:
      return TakeSettings(frame);
    case kPing:
      if ((frame.flags & kAck) != 0) return absl::OkStatus();
      PutHead(frame.payload.size(), kPing, kAck, 0, &out_);
      out_ += frame.payload;
      return absl::OkStatus();
    case kGoAway:
      return Broken("the server goes away: " +
                    std::string(frame.payload.substr(std::min<size_t>(8, frame.payload.size()))));
    case kWindowUpdate: {
      if (frame.payload.size() != 4) return Broken("a window without a size");
      auto more = static_cast<int64_t>(GetBig(frame.payload, 0, 4) & 0x7fffffff);
      if (frame.stream == 0) window_ += more;
      // Only the first one waits for room of its own.
      bool waits = !waiting_.empty() && waiting_.front().stream == frame.stream;
      if (waits) waiting_.front().window += more;
      return absl::OkStatus();
    }
    default:
      return absl::OkStatus();
  }
}

Status GrpcCalls::TakeSettings(const Frame& frame) {
  if ((frame.flags & kAck) != 0) return absl::OkStatus();
  for (size_t at = 0; at + 6 <= frame.payload.size(); at += 6) {
    uint64_t value = GetBig(frame.payload, at + 2, 4);
    switch (GetBig(frame.payload, at, 2)) {
      case kMostStreams:
        most_open_ = value;
        break;
      case kStreamWindow: {
        int64_t more = static_cast<int64_t>(value) - stream_window_;
        stream_window_ += more;
        if (!waiting_.empty() && waiting_.front().begun) waiting_.front().window += more;
        break;
      }
      case kFrameSize:
        largest_frame_ = value;
        break;
      default:
        break;
    }
  }
  PutHead(0, kSettings, kAck, 0, &out_);
  return absl::OkStatus();
}

Status GrpcCalls::TakeEnd(const Frame& frame, std::vector<Answer>* answers) {
  if ((frame.flags & kEndHeaders) == 0) return Broken("an answer's end comes in pieces");
  std::string_view block = frame.payload;
  size_t padding = 0;
  if ((frame.flags & kPadded) != 0 && !block.empty()) {
    padding = 1 + static_cast<uint8_t>(block.front());
    block.remove_prefix(1);
    block.remove_suffix(std::min(padding - 1, block.size()));
  }
  if ((frame.flags & kPriority) != 0) block.remove_prefix(std::min<size_t>(5, block.size()));
  StatusOr<std::vector<HeaderField>> fields = ReadFields(block);
  if (!fields.ok()) return Broken(Message(fields.status()));
  std::string code;
  std::string why;
  for (const HeaderField& field : *fields) {
    if (field.name == "grpc-status") code = field.value;
    if (field.name == "grpc-message") why = WithoutPercents(field.value);
  }
  Status status;
  if (code.empty()) status = absl::UnknownError("the server does not speak gRPC");
  // What gRPC calls a failure may have been stored all the same.
  if (!code.empty() && code != "0") status = absl::UnknownError("gRPC error " + code + ": " + why);
  End(frame.stream, status, answers);
  return absl::OkStatus();
}

void GrpcCalls::End(uint32_t stream, Status status, std::vector<Answer>* answers) {
  if (open_ > 0) --open_;
  // A server may refuse a call before it has all of it.
  std::erase_if(waiting_, [stream](const Request& request) { return request.stream == stream; });
  answers->push_back(Answer{stream / 2, std::move(status)});
}

}  // namespace vlog::cli::bench::beside
