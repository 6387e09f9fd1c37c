#include "vlog/bench/beside/etcd_dialog.h"

#include <nghttp2/nghttp2.h>

#include <array>
#include <map>

#include "base/check.h"
#include "engine/etcd/etcd.pb.h"
#include "vlog/bench/beside/big_endian.h"

namespace vlog::cli::bench::beside {
namespace {

// NOLINTBEGIN(*-reinterpret-cast, *-const-cast): libnghttp2 has unsigned bytes, and copies headers.
uint8_t* Octets(std::string_view text) {
  return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
}
std::string_view TextOf(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}
// NOLINTEND(*-reinterpret-cast, *-const-cast)

nghttp2_nv Field(std::string_view name, std::string_view value) {
  return {Octets(name), Octets(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

class EtcdDialog final : public Dialog {
 public:
  explicit EtcdDialog(std::string address) : address_(std::move(address)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    VLOG_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0, "there is memory for a session");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnClose);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    VLOG_CHECK(nghttp2_session_client_new(&session_, callbacks, this) == 0,
               "there is memory for a session");
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                        NGHTTP2_MAX_WINDOW_SIZE};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, NGHTTP2_MAX_WINDOW_SIZE);
  }
  EtcdDialog(const EtcdDialog&) = delete;
  EtcdDialog& operator=(const EtcdDialog&) = delete;
  ~EtcdDialog() override { nghttp2_session_del(session_); }

  void Write(std::string_view record) override {
    request_.set_key(KeyOf(written_));
    request_.set_value(record.data(), record.size());
    Submit("/etcdserverpb.KV/Put", request_, {.record = written_++});
  }

  void Watch(const Seen& seen) override {
    engine::etcd::pb::WatchRequest request;
    request.mutable_create()->set_key(KeyOf(0));
    request.mutable_create()->set_range_end("l");  // above all keys of records
    Submit("/etcdserverpb.Watch/Watch", request, {.seen = seen});
  }

  StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) override {
    const ssize_t taken = nghttp2_session_mem_recv(session_, Octets(bytes), bytes.size());
    answers->insert(answers->end(), answers_.begin(), answers_.end());
    answers_.clear();
    if (taken < 0) return absl::UnknownError(nghttp2_strerror(static_cast<int>(taken)));
    return static_cast<size_t>(taken);
  }

  std::string TakeOutput() override {
    std::string output;
    const uint8_t* data = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &data)) > 0;)
      output += TextOf(data, static_cast<size_t>(size));
    return output;
  }

 private:
  struct Call {
    uint64_t record = 0;
    std::string body = {};
    size_t sent = 0;
    bool stored = false;
    std::string error = {};
    Seen seen = {};  // of a watch
    std::string received = {};
  };
  // A gRPC message begins with a zero and its length in four bytes.
  static constexpr size_t kPrefixBytes = 5;

  void Submit(std::string_view path, const google::protobuf::MessageLite& request, Call call) {
    const std::array fields = {Field(":method", "POST"),
                               Field(":scheme", "http"),
                               Field(":path", path),
                               Field(":authority", address_),
                               Field("content-type", "application/grpc"),
                               Field("te", "trailers")};
    const nghttp2_data_provider body{{}, ReadBody};
    const int32_t stream =
        nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
    if (stream < 0)
      return answers_.push_back({call.record, absl::UnavailableError(nghttp2_strerror(stream))});
    PutBig(&call.body, request.ByteSizeLong(), kPrefixBytes);
    (void)request.AppendToString(&call.body);
    calls_[stream] = std::move(call);
  }

  static int OnData(nghttp2_session*, uint8_t, int32_t stream, const uint8_t* data, size_t size,
                    void* self) {
    Call& call = CallOf(self, stream);
    if (!call.seen) return 0;
    std::string_view left = call.received += TextOf(data, size);
    engine::etcd::pb::WatchResponse& response = static_cast<EtcdDialog*>(self)->response_;
    while (left.size() >= kPrefixBytes &&
           left.size() - kPrefixBytes >= GetBig(left, 0, kPrefixBytes)) {
      const std::string_view message = left.substr(kPrefixBytes, GetBig(left, 0, kPrefixBytes));
      if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())) ||
          response.canceled())
        return NGHTTP2_ERR_CALLBACK_FAILURE;
      if (response.created()) call.seen("");
      for (const auto& event : response.events()) call.seen(event.kv().value());
      left.remove_prefix(kPrefixBytes + message.size());
    }
    call.received.erase(0, call.received.size() - left.size());
    return 0;
  }

  static Call& CallOf(void* self, int32_t stream) {
    return static_cast<EtcdDialog*>(self)->calls_[stream];
  }

  static ssize_t ReadBody(nghttp2_session*, int32_t stream, uint8_t* out, size_t room,
                          uint32_t* flags, nghttp2_data_source*, void* self) {
    Call& call = CallOf(self, stream);
    const std::string_view next = std::string_view(call.body).substr(call.sent, room);
    std::copy_n(Octets(next), next.size(), out);
    call.sent += next.size();
    if (call.sent == call.body.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (call.seen) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return static_cast<ssize_t>(next.size());
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* self) {
    Call& call = CallOf(self, frame->hd.stream_id);
    if (TextOf(name, name_size) == "grpc-status") call.stored = TextOf(value, value_size) == "0";
    if (TextOf(name, name_size) == "grpc-message") call.error = TextOf(value, value_size);
    return 0;
  }

  static int OnClose(nghttp2_session*, int32_t stream, uint32_t, void* self) {
    auto* dialog = static_cast<EtcdDialog*>(self);
    if (auto ended = dialog->calls_.extract(stream)) {
      const Call& call = ended.mapped();
      dialog->answers_.push_back(
          {call.record, call.stored
                            ? absl::OkStatus()
                            : absl::UnknownError("etcd did not confirm a call: " + call.error)});
    }
    return 0;
  }

  const std::string address_;
  nghttp2_session* session_ = nullptr;
  engine::etcd::pb::PutRequest request_;
  engine::etcd::pb::WatchResponse response_;
  std::map<int32_t, Call> calls_;  // by stream
  std::vector<Answer> answers_;
  uint64_t written_ = 0;
};

}  // namespace

std::unique_ptr<Dialog> NewEtcdDialog(std::string address) {
  return std::make_unique<EtcdDialog>(std::move(address));
}

}  // namespace vlog::cli::bench::beside
