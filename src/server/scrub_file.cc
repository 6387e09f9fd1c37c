#include "server/scrub_file.h"

#include <string>
#include <utility>

#include "base/coding.h"

namespace vlog::server {
namespace {

constexpr char kScrubFile[] = "journal/scrub";
constexpr uint32_t kScrubFormat = 1;

std::string EncodeScrubRecord(storage::JournalId journal, const ScrubRecord& record) {
  std::string out;
  PutFixed(&out, kScrubFormat);
  for (uint64_t each :
       {journal.value(), record.begun, record.finished, record.resume_at, record.bad_ranges})
    PutFixed(&out, each);
  PutFixed(&out, record.begun_at.unix_millis);
  PutFixed(&out, record.finished_at.unix_millis);
  for (const auto& [stream, corrupt] : record.corrupt) {
    for (const auto& [from, to] : corrupt.ranges()) {
      for (uint64_t each : {stream.value(), from, to}) PutFixed(&out, each);
    }
  }
  return out;
}

ScrubRecord DecodeScrubRecord(storage::JournalId journal, const std::string& data) {
  Decoder in(data);
  if (in.Fixed<uint32_t>() != kScrubFormat || in.Fixed<uint64_t>() != journal.value()) return {};
  ScrubRecord record;
  for (uint64_t* each : {&record.begun, &record.finished, &record.resume_at, &record.bad_ranges})
    *each = in.Fixed<uint64_t>();
  record.begun_at.unix_millis = in.Fixed<int64_t>();
  record.finished_at.unix_millis = in.Fixed<int64_t>();
  while (in.ok() && in.remaining() > 0) {
    storage::RangeSet& corrupt = record.corrupt[storage::StreamId(in.Fixed<uint64_t>())];
    auto from = in.Fixed<uint64_t>();
    corrupt.Add(from, in.Fixed<uint64_t>());
  }
  return in.ok() ? record : ScrubRecord();
}

}  // namespace

Task<ScrubRecord> ScrubFile::Load() {
  auto file = co_await storage::StateFile::Open(env_, kScrubFile, env::OpenMode::kReadWrite);
  if (!file.ok()) co_return ScrubRecord();
  file_ = *std::move(file);
  co_return DecodeScrubRecord(journal_, file_->value());
}

Task<Status> ScrubFile::Save(ScrubRecord record) {
  std::string value = EncodeScrubRecord(journal_, record);
  if (file_ == nullptr) {
    if (record.begun == 0 && record.corrupt.empty()) co_return absl::OkStatus();
    (void)co_await env_.disk().Remove(kScrubFile);
    auto file = co_await storage::StateFile::Create(env_, kScrubFile, std::move(value));
    VLOG_CO_RETURN_IF_ERROR(file);
    file_ = *std::move(file);
    co_return absl::OkStatus();
  }
  if (file_->value() == value) co_return absl::OkStatus();
  Status written = co_await file_->Write(std::move(value));
  if (!written.ok() && !absl::IsResourceExhausted(written)) file_.reset();
  co_return written;
}

}  // namespace vlog::server
