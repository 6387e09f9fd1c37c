#include "kv/call.h"

#include "kv/numbers.h"

namespace vlog::kv {

bool Call::Is(size_t i, std::string_view word) const { return EqualsIgnoreCase(args[i], word); }

std::string Call::name() const { return Lower(args[0]); }

bool Call::Afford(uint64_t units) {
  bool affords = !entry.budget.limited() || units <= Allowance();
  entry.budget.Spend(std::min(units, Allowance()));
  if (!affords) reply.Error(kTooMuchWork);
  return affords;
}

bool Call::HasRoom(uint64_t growth) const {
  return data.max_memory() == 0 ||
         data.used_memory() + growth <= data.max_memory() + entry.budget.overshoot();
}

bool Call::Reserve(uint64_t growth) {
  if (!HasRoom(growth)) reply.Error(kOutOfMemory);
  return HasRoom(growth);
}

bool Call::ReserveString(std::string_view key, size_t now, size_t wanted) {
  if (wanted <= now) return true;
  if (!Reserve(Database::kKeyBytes + kMostElementBytes + key.size() + wanted - now)) return false;
  Visited(0, wanted - now);
  return true;
}

bool Call::Integer(std::string_view text, int64_t* value, std::string_view error) {
  std::optional<int64_t> parsed = ParseInteger(text);
  if (!parsed) reply.Error(error);
  *value = parsed.value_or(0);
  return parsed.has_value();
}

bool Call::Float(std::string_view text, double* value, std::string_view error) {
  std::optional<double> parsed = ParseDouble(text);
  if (!parsed) reply.Error(error);
  *value = parsed.value_or(0);
  return parsed.has_value();
}

}  // namespace vlog::kv
