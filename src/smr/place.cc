#include "smr/place.h"

#include "base/coding.h"

namespace vlog::smr {
namespace {

constexpr uint8_t kFormat = 2;

}  // namespace

Lsn Place::safe_trim(bool keep_one) const {
  Lsn safe = covered(keep_one);
  for (const Heartbeat& each : heartbeats.all()) {
    if (Heartbeats::Holds(each, claims, time)) safe = std::min(safe, *each.needs);
  }
  return safe;
}

std::string EncodePlace(const Place& place) {
  std::string fields;
  PutFixed(&fields, place.format);
  PutFixed(&fields, place.position.value());
  PutFixed(&fields, place.time.unix_millis);
  PutFixed(&fields, place.version);
  PutFixed(&fields, place.foreign_records);
  place.claims.EncodeTo(&fields);
  if (place.format >= 2) {
    PutString(&fields, place.owner.name);
    PutFixed(&fields, place.owner.log_id);
    PutFixed(&fields, place.owner.since.value());
    PutFixed(&fields, place.clock_offset);
    PutFixed(&fields, place.claims.resolved().value());
  }
  std::string encoded;
  PutString(&encoded, fields);
  return encoded;
}

StatusOr<Place> TakePlace(std::string_view& rest) {
  Decoder in(rest);
  std::string_view fields = in.String();
  if (!in.ok()) return absl::DataLossError("the snapshot header is truncated");
  Decoder place_in(fields);
  auto format = place_in.Fixed<uint8_t>();
  if (format > kFormat) {
    return absl::FailedPreconditionError(
        "the snapshot format requires a newer program; upgrade this one");
  }
  Place place;
  place.position = Lsn(place_in.Fixed<uint64_t>());
  place.time.unix_millis = place_in.Fixed<int64_t>();
  place.version = place_in.Fixed<uint32_t>();
  place.foreign_records = place_in.Fixed<uint64_t>();
  place.format = format;
  bool whole = place.claims.DecodeFrom(place_in) && format > 0;
  if (format >= 2) {
    place.owner.name = std::string(place_in.String());
    place.owner.log_id = place_in.Fixed<uint64_t>();
    place.owner.since = Lsn(place_in.Fixed<uint64_t>());
    place.clock_offset = place_in.Fixed<int64_t>();
    place.claims.set_resolved(Lsn(place_in.Fixed<uint64_t>()));
  }
  whole = whole && place_in.done();
  if (!whole) return absl::DataLossError("the snapshot header is corrupt");
  rest = rest.substr(rest.size() - in.remaining());
  return place;
}

}  // namespace vlog::smr
