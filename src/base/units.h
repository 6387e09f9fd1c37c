// The one syntax of durations and sizes, for flags, settings and scenarios.
#ifndef VLOG_BASE_UNITS_H_
#define VLOG_BASE_UNITS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "base/time.h"

namespace vlog::units {

struct Unit {
  std::string_view name;
  uint64_t value;
};

// The units that are printed. Each is a multiple of the one before.
inline constexpr std::array<Unit, 6> kTimeUnits{{{"ns", 1},
                                                 {"us", 1'000},
                                                 {"ms", 1'000'000},
                                                 {"s", 1'000'000'000},
                                                 {"min", 60'000'000'000},
                                                 {"h", 3'600'000'000'000}}};
inline constexpr std::array<Unit, 5> kSizeUnits{
    {{"B", 1}, {"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", uint64_t{1} << 40}}};

// The nanoseconds or bytes of any accepted unit, or 0. K, M, G and T are KiB to TiB, and kB (or
// KB), MB, GB and TB are powers of 1,000.
uint64_t TimeUnit(std::string_view name);
uint64_t SizeUnit(std::string_view name);

// A decimal number times `unit`. None: that is above `most`, or not a whole number.
std::optional<uint64_t> Scaled(std::string_view number, uint64_t unit, uint64_t most);
// The same, but rounded down to whole bytes unless the unit is one byte.
std::optional<uint64_t> ScaledSize(std::string_view number, uint64_t unit, uint64_t most);

// "1.5s", "1d", "1h30min" or "0". The message of an error continues the quoted text.
StatusOr<Duration> ParseDuration(std::string_view text);
// For flags that also accept a bare number, which then has this unit.
StatusOr<Duration> ParseDuration(std::string_view text, std::string_view bare_unit);
// "64MiB", "2M", "1.5 GB" or "0".
StatusOr<uint64_t> ParseSize(std::string_view text);

}  // namespace vlog::units

#endif  // VLOG_BASE_UNITS_H_
