// Encodes plain structs field by field, in the order that their Fields() names. Pure.
//
//   struct Point {
//     int x, y;
//     static auto Fields(auto& self) { return std::tie(self.x, self.y); }
//   };
#ifndef VLOG_BASE_FIELDS_H_
#define VLOG_BASE_FIELDS_H_

#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/time.h"

namespace vlog {

template <typename T>
void PutField(std::string* out, const T& value) {
  if constexpr (std::is_same_v<T, bool> || std::is_enum_v<T>) {
    PutFixed(out, static_cast<uint8_t>(value));
  } else if constexpr (std::is_integral_v<T>) {
    PutFixed(out, value);
  } else if constexpr (std::is_same_v<T, Duration>) {
    PutFixed<int64_t>(out, value.count());
  } else if constexpr (std::is_same_v<T, WallTime>) {
    PutFixed(out, value.unix_millis);
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>) {
    PutString(out, std::string_view(value.data(), value.size()));
  } else if constexpr (requires { value.has_value(); }) {
    PutField(out, value.has_value());
    if (value) PutField(out, *value);
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([out](const auto&... each) { (PutField(out, each), ...); }, T::Fields(value));
  } else if constexpr (requires { value.value(); }) {
    PutFixed(out, value.value());
  } else {
    PutFixed(out, static_cast<uint32_t>(value.size()));
    for (const auto& each : value) PutField(out, each);
  }
}

// The caller checks in.ok(), and the range of each enum.
template <typename T>
void GetField(Decoder& in, T& value) {
  if constexpr (std::is_same_v<T, bool> || std::is_enum_v<T>) {
    value = static_cast<T>(in.Fixed<uint8_t>());
  } else if constexpr (std::is_integral_v<T>) {
    value = in.Fixed<T>();
  } else if constexpr (std::is_same_v<T, Duration> || std::is_same_v<T, WallTime>) {
    value = T{in.Fixed<int64_t>()};
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>) {
    value = T(std::string(in.String()));
  } else if constexpr (requires { value.has_value(); }) {
    if (in.Fixed<uint8_t>() != 0) GetField(in, value.emplace(typename T::value_type()));
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([&in](auto&... each) { (GetField(in, each), ...); }, T::Fields(value));
  } else if constexpr (requires { value.value(); }) {
    value = T(in.Fixed<uint64_t>());
  } else {
    auto count = in.Fixed<uint32_t>();
    for (uint32_t i = 0; i < count && in.ok(); ++i) GetField(in, value.emplace_back());
  }
}

}  // namespace vlog

#endif  // VLOG_BASE_FIELDS_H_
