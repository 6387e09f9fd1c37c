#include "smr/accept_loss.h"

#include "smr/image_search.h"
#include "smr/record.h"

namespace vlog::smr {

Task<Status> AcceptLoss(virtuallog::SharedLog& log, LostRange range) {
  StatusOr<Lsn> tail = co_await log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (range.from >= range.to || range.to > *tail) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("FROM is below TO, and TO at most the tail, which is ", tail->value()));
  }
  std::optional<Lsn> there;
  Visit note = [&there](Lsn at, std::string_view) {
    if (!there) there = at;
  };
  Status scanned = co_await Scan(log, range.from, range.to, &note);
  VLOG_CO_RETURN_IF_ERROR(scanned);
  if (there) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("entry ", there->value(), " is not lost; name the range that replicas name"));
  }
  StatusOr<FoundImage> image = co_await FindImage(log, range.to, *tail);
  VLOG_CO_RETURN_IF_ERROR(image);
  if (*image) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("nothing is lost: the image at entry ", (*image)->at.value(),
                     " holds what these entries did, and replicas go on from there"));
  }
  std::unique_ptr<virtuallog::Appender> appender = log.NewAppender();
  // It tells no time: this program does not know the log's clock.
  std::string record = EncodeRecord(RecordKind::kLoss, WallTime{0}, EncodeRange(range));
  StatusOr<Lsn> appended = co_await appender->Append(std::move(record));
  co_await appender->Close();
  co_return appended.status();
}

Task<StatusOr<bool>> IsVoid(virtuallog::SharedLog& log, LostRange range, Lsn tail) {
  bool is_void = false;
  Visit look = [&](Lsn, std::string_view record) {
    std::optional<Record> ours = DecodeRecord(record);
    if (!ours || ours->kind != static_cast<uint8_t>(RecordKind::kLoss)) return;
    std::optional<LostRange> said = DecodeRange(ours->body);
    is_void = is_void || (said && said->from <= range.from && said->to >= range.to);
  };
  Status scanned = co_await Scan(log, range.to, tail, &look);
  VLOG_CO_RETURN_IF_ERROR(scanned);
  co_return is_void;
}

}  // namespace vlog::smr
