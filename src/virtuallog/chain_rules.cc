// What holds of every chain, and from one to the next.
#include <algorithm>

#include "base/check.h"
#include "virtuallog/chain.h"

namespace vlog::virtuallog {
namespace {

// Above this nobody comes by appending or by swapping: at one each nanosecond it takes 146 years.
constexpr uint64_t kHighest = uint64_t{1} << 62;

}  // namespace

std::string_view Chain::BrokenRule() const {
  if (segments_.empty()) return "a chain must have at least one segment";
  for (size_t i = 0; i + 1 < segments_.size(); ++i) {
    if (segments_[i].index >= segments_[i + 1].index) return "segment indexes must increase";
    if (segments_[i].base >= segments_[i + 1].base) return "a sealed segment must not be empty";
    if (segments_[i].is_marker()) return "no segment may follow the end-of-log marker";
  }
  if (segments_.front().index < born_) return "no segment may predate the log's creation";
  if (deleted_ && (segments_.size() != 1 || !ended()))
    return "a deleted log must hold only its end-of-log marker";
  if (archive() != nullptr && keeping_->evicted > std::max(archive()->end, keeping_->floor)) {
    return "only archived or trimmed records may be evicted";
  }
  bool possible = last().index.value() <= kHighest && last().base.value() <= kHighest;
  return possible ? "" : "the last segment's index or first LSN is out of range";
}

void Chain::CheckInvariants() const {
  std::string_view broken = BrokenRule();
  VLOG_CHECK(broken.empty(), broken);
}

// Both are in order already. An index that `older` knows or has passed over is not made again.
Status Chain::CheckFollows(const Chain& older) const {
  auto refuse = [](const std::string& why) {
    return absl::DataLossError("the log's chain is inconsistent with its previous version: " + why);
  };
  if (deleted_ || born_ != older.born_) {
    // The log was deleted, and another one may have its name by now: above all that it had.
    bool above = segments_.front().index > older.last().index;
    bool same = deleted_ && older.deleted_ && last().made.id == older.last().made.id;
    return above || same ? absl::OkStatus() : refuse("segments of a deleted log have reappeared");
  }
  if (last().index < older.last().index) return refuse("its last segment index has decreased");
  // A recall may give the marker a new index.
  if (older.ended() && (!ended() || last().base != older.last().base))
    return refuse("the log's permanent seal was moved or removed");
  const Segment& first = segments_.front();
  bool recalled = first.is_recalled() && segments_.size() > 1 && older.Find(first) == nullptr &&
                  first.index >= older.segments_.front().index;
  if (!recalled && first_lsn() < older.first_lsn())
    return refuse("trimmed segments have reappeared");
  if (archive() != nullptr && older.archive() != nullptr &&
      archive()->table == older.archive()->table) {
    bool back = archive()->commit < older.archive()->commit ||
                archive()->end < older.archive()->end || keeping_->floor < older.keeping_->floor ||
                keeping_->evicted < older.keeping_->evicted;
    if (back) return refuse("its archive state has moved backwards");
  }

  size_t at = recalled ? 1 : 0;
  for (const Segment& before : older.segments_) {
    if (recalled && before.index <= first.index) continue;
    const Segment& now = segments_[at];
    auto name = [&] { return absl::StrCat("segment ", std::min(before.index, now.index).value()); };
    if (now.index < before.index) return refuse(name() + " was dropped earlier and has reappeared");
    if (now.index == before.index) {
      bool same = now.base == before.base && now.made.id == before.made.id;
      if (!same) return refuse(name() + " has a different ID or first LSN");
      ++at;
    } else if (before.base >= first_lsn() && now.base != before.base) {
      return refuse(name() + " is missing, although it was not trimmed");
    }
  }
  return absl::OkStatus();
}

}  // namespace vlog::virtuallog
