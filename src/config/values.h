// The notations of single settings: durations, sizes, addresses, ids, and names that were mistyped.
// All of it pure.
#ifndef VLOG_CONFIG_VALUES_H_
#define VLOG_CONFIG_VALUES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "base/units.h"
#include "env/network.h"

namespace vlog::server {

using units::ParseDuration;
using units::ParseSize;

// In the largest unit that divides it: 1500 ms is "1500ms", 60,000 ms is "1min".
std::string DurationText(Duration duration);

std::string SizeText(uint64_t bytes);

// Digits only.
StatusOr<uint64_t> ParseInteger(std::string_view text);

// Exactly 16 hexadecimal digits.
StatusOr<uint64_t> ParseHexId(std::string_view text);
std::string HexIdText(uint64_t id);

// "HOST:PORT" or "[IPv6]:PORT". HOST is a name or an address; nothing is looked up.
StatusOr<env::Address> ParseAddress(std::string_view text);
// Every address of the machine: good to listen on, useless to connect to.
bool IsWildcard(const env::Address& address);
// Only this machine gets there.
bool IsLoopback(const env::Address& address);

// The one of `candidates` that `word` was probably meant to be.
std::optional<std::string> ClosestName(std::string_view word,
                                       const std::vector<std::string>& candidates);

}  // namespace vlog::server

#endif  // VLOG_CONFIG_VALUES_H_
