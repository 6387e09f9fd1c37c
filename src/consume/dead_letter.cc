#include "consume/dead_letter.h"

#include "absl/strings/escaping.h"
#include "base/json_text.h"

namespace vlog::consume {

std::string DeadLetter(const Delivery& delivery, const std::string& error, size_t most_bytes) {
  std::string_view whole = delivery.records.front();
  for (std::string_view payload = whole;; payload.remove_suffix((payload.size() + 3) / 4)) {
    JsonObject json;
    json.Number("lsn", delivery.first.value()).Text("key", delivery.Key(0));
    json.Number("tries", delivery.attempt).Text("error", error).Number("size", whole.size());
    if (payload.size() < whole.size()) json.Bool("cut", true);
    if (IsUtf8(payload)) {
      json.Text("text", payload);
    } else {
      json.Text("b64", absl::Base64Escape(std::string(payload)));
    }
    std::string letter = json.Finish();
    if (letter.size() <= most_bytes || payload.empty()) return letter;
  }
}

}  // namespace vlog::consume
