#include "virtuallog/chain_room.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vlog::virtuallog {

ChainRoom::Level ChainRoom::level() const {
  constexpr size_t kLastRoom = 8192;  // for a segment with long texts, and an archive's settings
  if (bytes > limit - std::min(kLastRoom, limit / 32)) return Level::kFull;
  if (bytes > limit - limit / 16) return Level::kFailovers;
  if (bytes > limit - limit / 8) return Level::kReserve;
  return bytes >= limit / 2 ? Level::kHalf : Level::kRoomy;
}

std::string ChainRoom::Text() const {
  if (level() == Level::kRoomy) return "";
  const char* effect = "";
  if (level() == Level::kReserve) effect = ", and the rest is reserved for failovers and moves";
  if (level() == Level::kFailovers) effect = ", and the rest is reserved for failovers";
  if (level() == Level::kFull) effect = ", so the log takes no more appends";
  return absl::StrCat("uses ", bytes, " of ", limit, " bytes", effect,
                      ": trim the log to shorten its chain, evict old records to an archive, or "
                      "back the log up and restore it");
}

Status ChainRoom::CheckBelow(Level refused, const std::string& log) const {
  if (level() < refused) return absl::OkStatus();
  return absl::InvalidArgumentError("the chain of '" + log + "' " + Text());
}

}  // namespace vlog::virtuallog
