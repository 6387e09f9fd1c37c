#include "vlog/bench/beside/etcd_dialog.h"

#include <nghttp2/nghttp2.h>

#include <array>
#include <map>

#include "base/check.h"
#include "engine/etcd/etcd.pb.h"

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
    VLOG_CHECK(nghttp2_session_client_new(&session_, callbacks, this) == 0,
               "there is memory for a session");
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, NGHTTP2_MAX_WINDOW_SIZE);
  }
  EtcdDialog(const EtcdDialog&) = delete;
  EtcdDialog& operator=(const EtcdDialog&) = delete;
  ~EtcdDialog() override { nghttp2_session_del(session_); }

  void Write(std::string_view record) override {
    const std::array fields = {Field(":method", "POST"),
                               Field(":scheme", "http"),
                               Field(":path", "/etcdserverpb.KV/Put"),
                               Field(":authority", address_),
                               Field("content-type", "application/grpc"),
                               Field("te", "trailers")};
    const nghttp2_data_provider body{{}, ReadBody};
    const int32_t stream =
        nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
    if (stream < 0)
      return answers_.push_back({written_++, absl::UnavailableError(nghttp2_strerror(stream))});
    request_.set_key(KeyOf(written_));
    request_.set_value(record.data(), record.size());
    Put& put = puts_[stream];
    put.record = written_++;
    // A gRPC message begins with a zero and its length in four bytes.
    const uint64_t length = request_.ByteSizeLong();
    for (unsigned shift : {32, 24, 16, 8, 0})
      put.body.push_back(static_cast<char>(length >> shift));
    request_.AppendToString(&put.body);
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
  struct Put {
    uint64_t record = 0;
    std::string body;
    size_t sent = 0;
    bool stored = false;
    std::string error;
  };

  static Put& PutOf(void* self, int32_t stream) {
    return static_cast<EtcdDialog*>(self)->puts_[stream];
  }

  static ssize_t ReadBody(nghttp2_session*, int32_t stream, uint8_t* out, size_t room,
                          uint32_t* flags, nghttp2_data_source*, void* self) {
    Put& put = PutOf(self, stream);
    const std::string_view next = std::string_view(put.body).substr(put.sent, room);
    std::copy_n(Octets(next), next.size(), out);
    put.sent += next.size();
    if (put.sent == put.body.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(next.size());
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* self) {
    Put& put = PutOf(self, frame->hd.stream_id);
    if (TextOf(name, name_size) == "grpc-status") put.stored = TextOf(value, value_size) == "0";
    if (TextOf(name, name_size) == "grpc-message") put.error = TextOf(value, value_size);
    return 0;
  }

  static int OnClose(nghttp2_session*, int32_t stream, uint32_t, void* self) {
    auto* dialog = static_cast<EtcdDialog*>(self);
    if (auto ended = dialog->puts_.extract(stream)) {
      const Put& put = ended.mapped();
      dialog->answers_.push_back(
          {put.record, put.stored
                           ? absl::OkStatus()
                           : absl::UnknownError("etcd did not confirm a put: " + put.error)});
    }
    return 0;
  }

  const std::string address_;
  nghttp2_session* session_ = nullptr;
  engine::etcd::pb::PutRequest request_;
  std::map<int32_t, Put> puts_;  // by stream
  std::vector<Answer> answers_;
  uint64_t written_ = 0;
};

}  // namespace

std::unique_ptr<Dialog> NewEtcdDialog(std::string address) {
  return std::make_unique<EtcdDialog>(std::move(address));
}

}  // namespace vlog::cli::bench::beside
