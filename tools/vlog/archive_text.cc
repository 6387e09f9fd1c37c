// What several commands print about retention and archives.
#include <algorithm>
#include <utility>

#include "archive.h"
#include "base/user_text.h"
#include "chain_text.h"
#include "config/values.h"
#include "exit_code.h"
#include "time_text.h"

namespace vlog::cli {

constexpr Duration kProgressEvery = std::chrono::seconds(2);

ProgressLine::ProgressLine(async::Scheduler& scheduler, std::string what)
    : scheduler_(scheduler), what_(std::move(what)), told_(scheduler.Now()) {}

void ProgressLine::Tell(uint64_t done, uint64_t total, const std::string& more) {
  if (scheduler_.Now() - told_ < kProgressEvery || total == 0) return;
  told_ = scheduler_.Now();
  Say(absl::StrCat(what_, ": ", 100 * std::min(done, total) / total, "%", more));
}

int FailInStore(const Status& status) {
  if (absl::IsDataLoss(status)) {
    return Fail(status,
                "restore the archive object from a backup or from the bucket's older versions");
  }
  if (HasCause(status, kCauseLogExists)) {
    return Fail(status,
                "a restore never overwrites an existing log; choose another name with --into, or "
                "delete it");
  }
  if (!absl::IsUnavailable(status)) return Fail(status);
  return Fail(status, "correct the cause and run the command again; uploads and restores resume");
}

std::string KeepingText(const virtuallog::Keeping& keeping) {
  std::string text;
  if (keeping.retention.any()) text = "kept";
  if (keeping.retention.keep_for > Duration(0))
    text += " for " + SpanText(keeping.retention.keep_for);
  if (keeping.retention.keep_bytes > 0)
    text += " up to " + server::SizeText(keeping.retention.keep_bytes);
  if (keeping.archive) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", "archived up to ",
                    keeping.archive->end.value(), " in the store '",
                    Printable(keeping.archive->options.store), "'");
  }
  if (!keeping.fault.error.empty()) text += "; " + Printable(keeping.fault.error);
  return text;
}

std::string KeepingJson(const virtuallog::Keeping& keeping) {
  auto seconds = [](Duration span) {
    return span == virtuallog::kForever ? "null"
                                        : JsonNumber(std::chrono::duration<double>(span).count());
  };
  JsonObject json;
  json.Raw("keep_for_s", seconds(keeping.retention.keep_for));
  json.Number("keep_bytes", keeping.retention.keep_bytes).Text("error", keeping.fault.error);
  if (!keeping.archive) return json.Raw("archive", "null").Finish();
  const virtuallog::Archive& archive = *keeping.archive;
  JsonObject inner;
  inner.Text("store", archive.options.store).Text("table", archive.table);
  inner.Raw("every_s", seconds(archive.options.every));
  inner.Raw("local_for_s", seconds(archive.options.local_for));
  inner.Number("local_bytes", archive.options.local_bytes);
  inner.Raw("history_s", seconds(archive.options.history));
  inner.Number("floor", keeping.floor.value()).Number("evicted", keeping.evicted.value());
  inner.Number("end", archive.end.value()).Number("commit", archive.commit);
  inner.Raw("uploaded_at",
            archive.uploaded_at == WallTime() ? "null" : JsonString(IsoTime(archive.uploaded_at)));
  return json.Raw("archive", inner.Finish()).Finish();
}

}  // namespace vlog::cli
