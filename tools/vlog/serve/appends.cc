// The gateway's appends.
#include "base/json_text.h"
#include "vlog/serve/gateway.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

constexpr size_t kMostBodyBytes = size_t{32} << 20;
// The number of connections bounds these, so slow uploads do not delay them.
constexpr size_t kSmallBodyBytes = 8 << 10;

Status CheckRecords(const std::vector<std::string>& records, size_t record_bytes) {
  size_t bytes = 0;
  for (const std::string& record : records) {
    bytes += RecordBytes(record.size());
    if (record.size() > record_bytes)
      return Refusal(413, absl::StrCat("a record has more than ", record_bytes, " bytes"));
    if (IsStateRecord(record))
      return Refusal(403,
                     "a record has the format of a state machine, a cursor or a lease, which the "
                     "gateway does not write");
  }
  const size_t most = std::max(record_bytes, kDefaultMaxRecordBytes);
  if (bytes <= RecordBytes(most)) return absl::OkStatus();
  return Refusal(
      413, absl::StrCat("a batch holds ", most, " bytes, including 4 for each record; split it"));
}

}  // namespace

void Gateway::Reserve(Upload* upload, size_t bytes) {
  if (bytes < upload->reserved) freed_.NotifyAll();
  body_bytes_ += bytes - std::exchange(upload->reserved, bytes);
}

Task<Status> Gateway::Receive(Call* call, size_t record_bytes, Upload* upload) {
  const bool batch = call->order.verb == Order::Verb::kBatch;
  const size_t most = batch ? 2 * std::max(record_bytes, kDefaultMaxRecordBytes) : record_bytes;
  if (const uint64_t bytes = call->length.value_or(most);
      bytes > kSmallBodyBytes && bytes <= most) {
    // Chunked bodies reserve far more than most of them need, so they leave room for the others.
    const size_t room = call->length ? kMostBodyBytes : kMostBodyBytes * 3 / 4;
    if (body_bytes_ >= room) {
      call->FailAt(
          scheduler_.Now() + options_.timeout,
          absl::UnavailableError("other uploads hold all of the gateway's memory for bodies"));
    }
    while (body_bytes_ >= room && !call->answered()) {
      Status waited = co_await freed_.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    Reserve(upload, bytes);
  }
  StatusOr<std::string> body = co_await call->ReadBody(most);
  VLOG_CO_RETURN_IF_ERROR(body);
  Reserve(upload, std::min(upload->reserved, body->size()));
  StatusOr<std::vector<std::string>> records =
      batch ? ParseBatch(*body) : std::vector<std::string>();
  VLOG_CO_RETURN_IF_ERROR(records);
  if (!batch) records->push_back(*std::move(body));
  upload->records = *std::move(records);
  co_return CheckRecords(upload->records, record_bytes);
}

Task<Status> Gateway::Append(Call* call, Handle* handle, Upload* upload) {
  const std::optional<Position>& at = call->order.at;
  Status fine;
  if (upload->records.empty())
    fine = co_await Receive(call, handle->log->max_record_bytes(), upload);
  const Instant deadline = scheduler_.Now() + options_.timeout;
  if (fine.ok()) fine = Limit(call, /*has_effect=*/false);
  // The position may be newer than the handle.
  if (fine.ok() && !handle->Check(at).ok()) fine = (co_await handle->log->ReadChain()).status();
  if (fine.ok()) fine = handle->Check(at);
  if (fine.ok()) fine = co_await handle->CheckAppend();
  if (!fine.ok() || call->answered()) co_return WithoutEffect(fine);

  // From here on only the log knows the outcome.
  StatusOr<Lsn> first;
  if (at) {
    call->StopTimer();
    first = co_await handle->log->AppendAt(at->lsn, upload->records, deadline);
  } else {
    // The later appends wait behind this one, and must not pile up during an outage.
    call->RunAt(scheduler_.Now() + options_.timeout, [handle] {
      handle->appender->GiveUp(
          absl::UnavailableError("the log did not acknowledge an append in time"));
    });
    first = co_await handle->appender->AppendAll(upload->records);
    call->StopTimer();
  }
  if (absl::IsUnknown(first.status())) handle->NoteUnknownAppend();
  VLOG_CO_RETURN_IF_ERROR(first);
  const size_t count = std::exchange(upload->records, {}).size();
  metrics_.appended.Add(count);
  Reserve(upload, 0);
  JsonObject json;
  json.Number("lsn", first->value())
      .Number("count", count)
      .Text("position", handle->PositionOf(*first + count));
  env::HttpResponse response = JsonResponse(200, json.Finish());
  co_return co_await call->Respond(std::move(response));
}

}  // namespace vlog::cli::serve
