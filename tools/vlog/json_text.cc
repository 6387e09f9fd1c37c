#include "json_text.h"

#include "absl/strings/escaping.h"
#include "smr/record.h"
#include "smr/session_table.h"

namespace vlog::cli {

void RecordWriter::Open(std::string_view payload, std::string* out) {
  text_ = IsUtf8(payload);
  left_ = payload.size();
  *out += text_ ? R"("text":")" : R"("b64":")";
}

bool RecordWriter::Write(Lsn lsn, std::string_view record, size_t most, std::string* out) {
  if (!unfinished()) {
    absl::StrAppend(out, "{\"lsn\":", lsn.value(), ",");
    Open(record, out);
  }
  const std::string_view rest = record.substr(record.size() - left_);
  size_t size = std::min(most, left_);
  while (size < left_ && (text_ ? (rest[size] & 0xC0) == 0x80 : size % 3 != 0)) --size;
  if (text_) {
    const std::string quoted = JsonString(rest.substr(0, size));
    out->append(quoted, 1, quoted.size() - 2);
  } else {
    *out += absl::Base64Escape({rest.data(), size});
  }
  left_ -= size;
  if (left_ > 0) return false;
  *out += '"';
  if (std::exchange(in_command_, false)) {
    *out += '}';
  } else if (const std::optional<smr::Record> ours = smr::DecodeRecord(record)) {
    const auto kind = static_cast<smr::RecordKind>(ours->kind);
    *out += ",\"smr\":" + JsonString(smr::IsKnown(ours->kind) ? smr::NameOf(kind) : "unknown");
    if (kind == smr::RecordKind::kCommand) {
      in_command_ = true;
      *out += ",\"command\":{";
      Open(ours->body.starts_with(smr::kSessionPrefix)
               ? smr::InnerCommandOf(ours->body).value_or(ours->body)
               : ours->body,
           out);
      return false;
    }
  }
  *out += '}';
  return true;
}

std::string RecordJson(Lsn lsn, std::string_view payload) {
  std::string json;
  for (RecordWriter writer;;) {
    if (writer.Write(lsn, payload, SIZE_MAX, &json)) return json;
  }
}

std::string GapJson(const virtuallog::Gap& gap) {
  return absl::StrCat("{\"gap\":[", gap.begin.value(), ",", gap.end.value(), "],\"why\":\"",
                      gap.why == virtuallog::Gap::Why::kTrimmed ? "trimmed" : "data_loss", "\"}");
}

}  // namespace vlog::cli
