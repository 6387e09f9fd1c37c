// How much of its register a chain uses, and what may still be added to it. Pure.
#ifndef VLOG_VIRTUALLOG_CHAIN_ROOM_H_
#define VLOG_VIRTUALLOG_CHAIN_ROOM_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/status.h"

namespace vlog::virtuallog {

struct ChainRoom {
  enum class Level {
    kRoomy,
    kHalf,       // 'vlog status' warns
    kReserve,    // from 7/8: no planned swap, and moves omit their texts
    kFailovers,  // from 15/16: no move that lengthens the chain
    // No writer enters a segment. The last one therefore stays empty, and a failover can replace it
    // without growth, so that readers always find the tail.
    kFull,
  };

  [[nodiscard]] Level level() const;
  // The size, its consequences and the remedies; "" below kHalf.
  [[nodiscard]] std::string Text() const;
  // kInvalidArgument from this level on.
  [[nodiscard]] Status CheckBelow(Level refused, const std::string& log) const;

  size_t bytes = 0;
  size_t limit = SIZE_MAX;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CHAIN_ROOM_H_
