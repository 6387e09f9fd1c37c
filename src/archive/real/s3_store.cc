// An S3-compatible object store, through libcurl.
#include <curl/curl.h>
#include <algorithm>
#include <boost/property_tree/xml_parser.hpp>
#include <map>
#include <sstream>
#include <thread>  // lint: allow(determinism-thread): never simulated
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/time/clock.h"
#include "archive/digest.h"
#include "archive/real/blocking_store.h"
#include "base/backoff.h"
#include "base/user_text.h"
#include "config/flat_file.h"
#include "env/real/callback_threads.h"
#include "env/real/openssl_exit.h"
#include "env/real/text_file.h"

namespace vlog::archive {
namespace {

using Xml = boost::property_tree::ptree;
using Pairs = std::map<std::string, std::string>;

constexpr int kTries = 5;
constexpr long kConnectSeconds = 5;
constexpr long kSilentSeconds = 15;
constexpr size_t kMostReplyBytes = size_t{1} << 30;

struct S3Request {
  std::string method;
  std::string key;
  Pairs query = {};
  Pairs headers = {};  // with lower-case names
  std::string_view body = {};
  uint64_t reply_bytes = 0;  // expected
};

struct S3Reply {
  long status = 0;
  std::string body;
  std::string content_range;
  bool has_headers = false;  // up to their final blank line
  Status broken;             // the transfer failed, so it may be repeated
};

// As AWS Signature Version 4 requires.
std::string UriEncode(std::string_view text, bool keep_slashes) {
  std::string out;
  for (char c : text) {
    auto byte = static_cast<unsigned char>(c);
    bool plain = absl::ascii_isalnum(byte) || std::string_view("-_.~").find(c) != text.npos;
    out +=
        plain || (keep_slashes && c == '/') ? std::string(1, c) : absl::StrFormat("%%%02X", byte);
  }
  return out;
}

// Empty if it is no XML.
Xml ParseXml(const std::string& text) {
  Xml xml;
  std::istringstream in(text);
  try {
    boost::property_tree::read_xml(in, xml);
  } catch (const boost::property_tree::ptree_error&) {
    xml.clear();
  }
  return xml;
}

// The file is read for each request, so that keys can be rotated.
StatusOr<Pairs> ReadCredentials(const std::string& file) {
  StatusOr<std::string> text = env::ReadUserFile(file, /*most_mib=*/1);
  VLOG_RETURN_IF_ERROR(text);
  StatusOr<Pairs> values = server::ParseFlatFile(file, *text);
  VLOG_RETURN_IF_ERROR(values);
  auto is_word = [](const auto& entry) {
    return std::ranges::all_of(entry.second,
                               [](unsigned char c) { return absl::ascii_isgraph(c); });
  };
  Pairs& keys = *values;
  keys.try_emplace("session_token");
  if (keys["key"].empty() || keys["secret"].empty() || keys.size() != 3 ||
      !std::ranges::all_of(keys, is_word)) {
    return absl::InvalidArgumentError(
        file + " must set key and secret, and may set session_token, all without spaces");
  }
  return values;
}

class S3Store final : public BlockingStore {
 public:
  S3Store(keep::StoreConfig config, StopFlag stop)
      : config_(std::move(config)), stop_(std::move(stop)) {
    std::string path = config_.url.substr(sizeof "s3://" - 1);
    if (!path.ends_with('/')) path += '/';
    std::string bucket = path.substr(0, path.find('/'));
    prefix_ = path.substr(bucket.size() + 1);
    scheme_ = config_.endpoint.substr(0, config_.endpoint.find("//") + 2);
    host_ = config_.endpoint.substr(scheme_.size());
    if (host_.ends_with('/')) host_.pop_back();
    if (!config_.path_style) host_.insert(0, bucket + ".");
    root_ = config_.path_style ? "/" + bucket + "/" : "/";
  }

  Status Put(const std::string& name, const Bytes& data, bool if_absent) override {
    S3Request request{"PUT", prefix_ + name};
    request.body = data.view();
    request.headers["content-type"] = "application/octet-stream";
    // Not every store checks the SHA-256 of the signature.
    request.headers["content-md5"] = absl::Base64Escape(Md5(data.view()));
    if (if_absent) request.headers["if-none-match"] = "*";
    StatusOr<S3Reply> reply = Send(request);
    VLOG_RETURN_IF_ERROR(reply);
    if (if_absent && reply->status == 501) return Put(name, data, /*if_absent=*/false);
    if (if_absent && reply->status == 412) return absl::AlreadyExistsError(name);
    if (reply->status == 403) return absl::PermissionDeniedError(Message(Refusal(request, *reply)));
    return reply->status == 200 ? absl::OkStatus() : Refusal(request, *reply);
  }

  StatusOr<Bytes> Get(const std::string& name, uint64_t offset, uint64_t length) override {
    S3Request request{"GET", prefix_ + name};
    request.reply_bytes = length;
    if (length > 0)
      request.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + length - 1);
    StatusOr<S3Reply> reply = Send(request);
    VLOG_RETURN_IF_ERROR(reply);
    if (reply->status == 416) return Bytes();
    bool partial = reply->status / 100 == 2 && !reply->content_range.empty();
    if (partial && !reply->content_range.starts_with(absl::StrCat("bytes ", offset, "-"))) {
      return absl::UnavailableError(config_.endpoint + " returned a different byte range of " +
                                    name + " than the requested one");
    }
    if (reply->status == 200 && length > 0 && !partial) {  // the store has ignored the range
      return Bytes(reply->body.substr(std::min<size_t>(offset, reply->body.size()), length));
    }
    if (reply->status == 200 || reply->status == 206) return Bytes(std::move(reply->body));
    bool missing =
        reply->status == 404 && ParseXml(reply->body).get("Error.Code", "") == "NoSuchKey";
    return missing ? absl::NotFoundError(name) : Refusal(request, *reply);
  }

  StatusOr<Listing> List(const std::string& folder) override {
    std::string prefix = prefix_ + folder;
    S3Request request{"GET", "", {{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}}};
    Listing names;
    for (bool more = true; more;) {
      StatusOr<S3Reply> reply = Send(request);
      VLOG_RETURN_IF_ERROR(reply);
      Xml xml = ParseXml(reply->body);
      auto result = xml.get_child_optional("ListBucketResult");
      if (reply->status != 200 || !result) return Refusal(request, *reply);
      for (const auto& [tag, entry] : *result) {
        std::string name = entry.get(tag == "Contents" ? "Key" : "Prefix", "");
        if (name.ends_with('/')) name.pop_back();
        if (name.size() <= prefix.size()) continue;
        std::optional<uint64_t>& size = names[name.substr(prefix.size())];
        if (auto listed = entry.get_optional<uint64_t>("Size")) size = *listed;
      }
      more = result->get("IsTruncated", "") == "true";
      std::string token = result->get("NextContinuationToken", "");
      if (more && std::exchange(request.query["continuation-token"], token) == token) {
        return absl::UnavailableError(
            config_.endpoint + " returned a truncated listing without a new continuation token");
      }
    }

    return names;
  }

  Status Delete(const std::string& name) override {
    S3Request request{"DELETE", prefix_ + name};
    StatusOr<S3Reply> reply = Send(request);
    VLOG_RETURN_IF_ERROR(reply);
    bool gone =
        reply->status / 100 == 2 || ParseXml(reply->body).get("Error.Code", "") == "NoSuchKey";
    return gone ? absl::OkStatus() : Refusal(request, *reply);
  }

 private:
  // The body of an error can repeat the key and the token, so only its code is shown.
  Status Refusal(const S3Request& request, const S3Reply& reply) const {
    constexpr size_t kMostCodeBytes = 64;
    std::string code = ParseXml(reply.body).get("Error.Code", "").substr(0, kMostCodeBytes);
    std::string advice;
    if (reply.status == 403) advice = "; check " + config_.credentials_file + " and the clock";
    if (reply.status / 100 == 3 || reply.status == 400) advice = "; check endpoint and region";
    if (code == "ExpiredToken" || code == "InvalidToken" || code == "TokenRefreshRequired")
      advice = "; renew the credentials in " + config_.credentials_file;
    if (code == "NoSuchBucket") advice = "; create the bucket, or correct the store's url";
    return absl::UnavailableError(absl::StrCat(request.method, " ", scheme_, host_, root_,
                                               request.key, ": HTTP ", reply.status, " ",
                                               Printable(code), advice));
  }

  // Backs off while the store is busy or transfers break.
  StatusOr<S3Reply> Send(const S3Request& request) {
    std::string digest = Sha256(request.body);
    constexpr Backoff kPauses{std::chrono::milliseconds(100), std::chrono::minutes(1)};
    const Instant began = env::MonotonicNow();
    for (int tried = 1;; ++tried) {
      StatusOr<Pairs> keys = ReadCredentials(config_.credentials_file);
      if (!keys.ok()) return absl::UnavailableError(Message(keys.status()));
      StatusOr<S3Reply> reply = Perform(request, digest, *keys);
      VLOG_RETURN_IF_ERROR(reply);
      long status = reply->status;
      bool busy =
          !reply->broken.ok() || status == 408 || status == 409 || status == 429 ||
          (status >= 500 && status != 501) ||
          (status == 400 && ParseXml(reply->body).get("Error.Code", "") == "RequestTimeout");
      if (!busy || tried == kTries || env::MonotonicNow() - began >= kRepeatWithin || *stop_) {
        VLOG_RETURN_IF_ERROR(reply->broken);
        return reply;
      }
      Duration pause = Jittered(kPauses.After(tried), std::hash<std::string>()(digest));
      std::this_thread::sleep_for(pause);  // lint: allow(determinism-thread): never simulated
    }
  }

  // libcurl 7.88 signs queries wrongly, so the signature is computed here.
  Pairs Sign(const S3Request& request, const std::string& path, const std::string& query,
             const std::string& digest, const Pairs& keys) const {
    absl::Time now = absl::Now();  // lint: allow(determinism-clock): never simulated
    std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
    Pairs headers = request.headers;
    headers.insert({{"host", host_}, {"x-amz-date", time}, {"x-amz-content-sha256", digest}});
    const std::string& token = keys.at("session_token");
    if (!token.empty()) headers["x-amz-security-token"] = token;
    std::string canonical = absl::StrCat(request.method, "\n", path, "\n", query, "\n");
    std::string names;
    for (const auto& [name, value] : headers) {
      absl::StrAppend(&canonical, name, ":", value, "\n");
      absl::StrAppend(&names, names.empty() ? "" : ";", name);
    }
    absl::StrAppend(&canonical, "\n", names, "\n", digest);
    std::string key = "AWS4" + keys.at("secret");
    std::string scope;
    for (const std::string& part : std::vector<std::string>{time.substr(0, time.find('T')),
                                                            config_.region, "s3", "aws4_request"}) {
      key = HmacSha256(key, part);
      absl::StrAppend(&scope, scope.empty() ? "" : "/", part);
    }
    std::string text =
        absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n", Sha256(canonical));
    headers["authorization"] = absl::StrCat(
        "AWS4-HMAC-SHA256 Credential=", keys.at("key"), "/", scope, ", SignedHeaders=", names,
        ", Signature=", absl::BytesToHexString(HmacSha256(key, text)));
    return headers;
  }

  static size_t Receive(char* data, size_t /*one*/, size_t size, void* body) {
    auto* text = static_cast<std::string*>(body);
    if (text->size() + size > kMostReplyBytes) return 0;
    text->append(data, size);
    return size;
  }

  static size_t ReceiveHeader(char* data, size_t /*one*/, size_t size, void* receiver) {
    auto* reply = static_cast<S3Reply*>(receiver);
    constexpr std::string_view kName = "content-range:";
    std::string line = absl::AsciiStrToLower(std::string(data, size));
    if (line.starts_with("http/")) reply->has_headers = false;
    if (line == "\r\n" || line == "\n") reply->has_headers = true;
    if (line.starts_with(kName))
      reply->content_range = std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
    return size;
  }

  static int Stops(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return *static_cast<std::atomic<bool>*>(stop) ? 1 : 0;
  }

  // libcurl follows no redirect by default, and an empty proxy overrides the environment.
  void Reset(const S3Request& request) {
    if (curl_ == nullptr) curl_.reset(curl_easy_init());
    CURL* curl = curl_.get();
    curl_easy_reset(curl);  // keeps the connection
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, 256L << 10);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kSilentSeconds);
    uint64_t bytes = request.body.size() + request.reply_bytes;
    if (request.method == "GET" && bytes == 0) bytes = 16 << 20;
    curl_easy_setopt(curl, CURLOPT_TIMEOUT,
                     static_cast<long>(RequestTime(bytes) / std::chrono::seconds(1)));
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, &Stops);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, stop_.get());
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, &Receive);
    if (!config_.ca_file.empty()) curl_easy_setopt(curl, CURLOPT_CAINFO, config_.ca_file.c_str());
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    if (request.method != "PUT") return;
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }

  StatusOr<S3Reply> Perform(const S3Request& request, const std::string& digest,
                            const Pairs& keys) {
    std::string path = UriEncode(root_ + request.key, /*keep_slashes=*/true);
    std::string query;
    for (const auto& [name, value] : request.query) {
      absl::StrAppend(&query, query.empty() ? "" : "&", name, "=", UriEncode(value, false));
    }
    curl_slist* headers = nullptr;
    for (const auto& [name, value] : Sign(request, path, query, digest, keys)) {
      headers = curl_slist_append(headers, absl::StrCat(name, ": ", value).c_str());
    }
    std::string url = absl::StrCat(scheme_, host_, path, query.empty() ? "" : "?", query);
    S3Reply reply;
    reply.body.reserve(std::min<uint64_t>(request.reply_bytes, kMostReplyBytes));
    Reset(request);
    curl_easy_setopt(curl_.get(), CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl_.get(), CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl_.get(), CURLOPT_WRITEDATA, &reply.body);
    curl_easy_setopt(curl_.get(), CURLOPT_HEADERFUNCTION, &ReceiveHeader);
    curl_easy_setopt(curl_.get(), CURLOPT_HEADERDATA, &reply);
    CURLcode done = curl_easy_perform(curl_.get());
    curl_slist_free_all(headers);
    curl_easy_getinfo(curl_.get(), CURLINFO_RESPONSE_CODE, &reply.status);
    // libcurl reports success if the connection closes inside the headers.
    if (done == CURLE_OK && !reply.has_headers) done = CURLE_PARTIAL_FILE;
    if (done == CURLE_OK) return reply;
    bool trust = done == CURLE_PEER_FAILED_VERIFICATION || done == CURLE_SSL_CACERT_BADFILE;
    reply.broken = absl::UnavailableError(absl::StrCat(request.method, " ", scheme_, host_, path,
                                                       ": ", curl_easy_strerror(done),
                                                       trust ? "; check ca_file" : ""));
    const bool permanent = trust || done == CURLE_URL_MALFORMAT || done == CURLE_WRITE_ERROR;
    return permanent ? StatusOr<S3Reply>(reply.broken) : reply;
  }

  const keep::StoreConfig config_;
  const StopFlag stop_;
  std::string scheme_;
  std::string host_;
  std::string root_;    // the path of the bucket
  std::string prefix_;  // "", or it ends with '/'
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{nullptr, &curl_easy_cleanup};
};

}  // namespace

std::unique_ptr<BlockingStore> NewS3Store(keep::StoreConfig config, StopFlag stop) {
  [[maybe_unused]] static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  return std::make_unique<S3Store>(std::move(config), std::move(stop));
}

}  // namespace vlog::archive
