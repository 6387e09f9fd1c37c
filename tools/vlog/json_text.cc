#include "json_text.h"

#include "absl/strings/escaping.h"
#include "smr/record.h"

namespace vlog::cli {

std::string JsonPayload(std::string_view payload) {
  if (IsUtf8(payload)) return "\"text\":" + JsonString(payload);
  std::string encoded = absl::Base64Escape(absl::string_view(payload.data(), payload.size()));
  return "\"b64\":\"" + encoded + "\"";
}

std::string JsonOfMachine(std::string_view payload) {
  std::optional<smr::Record> record = smr::DecodeRecord(payload);
  if (!record) return "";
  std::string_view kind = "unknown";
  if (smr::IsKnown(record->kind)) kind = smr::NameOf(static_cast<smr::RecordKind>(record->kind));
  std::string json = ",\"smr\":" + JsonString(kind);
  bool command = record->kind == static_cast<uint8_t>(smr::RecordKind::kCommand);
  if (command) absl::StrAppend(&json, ",\"command\":{", JsonPayload(record->body), "}");
  return json;
}

std::string RecordJson(Lsn lsn, std::string_view payload) {
  return absl::StrCat("{\"lsn\":", lsn.value(), ",", JsonPayload(payload), JsonOfMachine(payload),
                      "}");
}

std::string GapJson(const virtuallog::Gap& gap) {
  return absl::StrCat("{\"gap\":[", gap.begin.value(), ",", gap.end.value(), "],\"why\":\"",
                      gap.why == virtuallog::Gap::Why::kTrimmed ? "trimmed" : "data_loss", "\"}");
}

}  // namespace vlog::cli
