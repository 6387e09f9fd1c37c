#include "sim/workloads/stored_map.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog::testing {
namespace {

constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kLeastChanges = 4 << 10;  // before the file is replaced

// A change: a letter, a name, and for those that put a value.
enum : char { kPut = 'p', kErase = 'e', kRow = 'r' };

void AddChange(std::string* out, char what, std::string_view name, std::string_view value) {
  out->push_back(what);
  PutString(out, name);
  PutString(out, value);
}

// Changes that are there as a whole or not at all: their length, a checksum, they themselves.
std::string Framed(std::string_view changes) {
  std::string frame;
  PutFixed(&frame, static_cast<uint32_t>(changes.size()));
  // Of the length too: the zeros that a crash leaves are no empty frame.
  PutFixed(&frame, Crc32c(changes, Crc32c(frame)));
  frame += changes;
  return frame;
}

// The changes of the frame that `in` begins with. False: none, or a torn one.
bool NextFrame(Decoder& in, std::string_view* changes) {
  std::string_view length = in.Raw(sizeof(uint32_t));
  auto checksum = in.Fixed<uint32_t>();
  if (!in.ok()) return false;
  *changes = in.Raw(GetFixed<uint32_t>(length.data()));
  return in.ok() && Crc32c(*changes, Crc32c(length)) == checksum;
}

void SetRow(smr::Rows& rows, const std::string& name, const std::string& value) {
  if (value.empty()) {
    rows.erase(name);
  } else {
    rows[name] = value;
  }
}

bool Change(std::string_view changes, StoredMap::Values* values, smr::Rows* rows) {
  Decoder in(changes);
  while (in.ok() && !in.done()) {
    char what = in.Fixed<char>();
    std::string name(in.String());
    std::string value(in.String());
    if (what == kPut) (*values)[name] = value;
    if (what == kErase) values->erase(name);
    if (what == kRow) SetRow(*rows, name, value);
  }
  return in.ok();
}

std::string Encode(const StoredMap::Values& values) {
  std::string changes;
  for (const auto& [name, value] : values) AddChange(&changes, kPut, name, value);
  return changes;
}

class Pieces final : public smr::Image {
 public:
  explicit Pieces(std::string bytes) : bytes_(std::move(bytes)) {}
  StatusOr<std::string> Next() override {
    std::string piece = bytes_.substr(told_, kPieceBytes);
    told_ += piece.size();
    return piece;
  }

 private:
  std::string bytes_;
  size_t told_ = 0;
};

}  // namespace

std::string StoredMap::Apply(const smr::Entry& entry) {
  size_t gap = std::min(entry.command.find(' '), entry.command.size());
  std::string name(entry.command.substr(0, gap));
  std::string before;
  if (auto held = values_.find(name); held != values_.end()) before = held->second;
  if (gap == entry.command.size()) {
    values_.erase(name);
    AddChange(&changes_, kErase, name, std::string_view());
  } else {
    values_[name] = entry.command.substr(gap + 1);
    AddChange(&changes_, kPut, name, values_[name]);
  }
  return before;
}

Status StoredMap::Commit(const smr::Rows& changed) {
  for (const auto& [name, value] : changed) {
    SetRow(rows_, name, value);
    AddChange(&changes_, kRow, name, value);
  }
  std::string frame = Framed(std::exchange(changes_, std::string()));
  size_t most = whole_bytes_ + std::max(whole_bytes_, kLeastChanges);
  if (replaced_ || file_bytes_ + frame.size() > most) return WriteAll();
  file_bytes_ += frame.size();
  return file_->Append(frame);
}

Status StoredMap::WriteAll() {
  std::string changes = Encode(values_);
  for (const auto& [name, value] : rows_) AddChange(&changes, kRow, name, value);
  std::string frame = Framed(changes);
  file_bytes_ = whole_bytes_ = frame.size();
  replaced_ = false;
  return file_->Replace(frame);
}

StatusOr<smr::Rows> StoredMap::Open() {
  changes_.clear();
  values_.clear();
  rows_.clear();
  StatusOr<std::string> file = file_->Read();
  VLOG_RETURN_IF_ERROR(file);
  // What follows a torn frame was written after it and is lost with it: the log has it all.
  Decoder in(*file);
  for (std::string_view changes; NextFrame(in, &changes);) {
    if (!Change(changes, &values_, &rows_))
      return absl::DataLossError("the stored map's file is malformed");
  }
  // Behind a torn one nothing could be appended.
  Status written = WriteAll();
  VLOG_RETURN_IF_ERROR(written);
  return rows_;
}

std::unique_ptr<smr::Image> StoredMap::Freeze() {
  return std::make_unique<Pieces>(Framed(Encode(values_)));
}

Status StoredMap::Load(smr::Image& image) {
  std::string bytes;
  for (;;) {
    StatusOr<std::string> piece = image.Next();
    VLOG_RETURN_IF_ERROR(piece);
    if (piece->empty()) break;
    bytes += *piece;
  }
  Decoder in(bytes);
  std::string_view changes;
  Values values;
  smr::Rows none;
  if (!NextFrame(in, &changes) || !in.done() || !Change(changes, &values, &none)) {
    return absl::DataLossError("the snapshot is corrupt or truncated");
  }
  values_ = std::move(values);
  changes_.clear();
  replaced_ = true;
  return absl::OkStatus();
}

}  // namespace vlog::testing
