#include "server/foreign_streams.h"
#include "absl/strings/str_join.h"
#include "base/user_text.h"
#include "loglets/tombstones.h"
#include "metastore/paxos/acceptor_server.h"

namespace vlog::server {
namespace {

// The author of a type names its streams, so tombstones are recognized by their content.
class ForeignState final : public storage::StreamState {
 public:
  [[nodiscard]] bool CanCarry(const storage::Stream& stream) const {
    const bool named_so = stream.key == stream.kind || stream.kind.ends_with("-replica");
    if (dead_ && named_so && (!dead_->Encode().empty() || (restored_ && !HasRecords(stream))))
      return true;
    return restored_ && !changed_ && !HasRecords(stream);
  }

  void Apply(const storage::Entry& entry) override {
    changed_ = true;
    const auto more = ReadTombstones(entry.meta);
    const bool drops = more && !entry.meta.empty() && entry.count == 0 && entry.payload.empty() &&
                       entry.type == loglets::TombstoneState::DropEntry("", {}, {}).type;
    dead_&& drops ? dead_->Merge(*more) : dead_.reset();
  }
  void Damaged(uint64_t /*lost*/) override { changed_ = true; }
  void SkipTo(uint64_t /*end*/) override { changed_ = true; }
  // No position is read or scrubbed, and none of its gaps accounts for lost entries.
  [[nodiscard]] uint64_t trim() const override { return UINT64_MAX; }
  [[nodiscard]] uint64_t end() const override { return UINT64_MAX; }
  [[nodiscard]] std::string Encode() const override { return dead_ ? dead_->Encode() : saved_; }
  Status Decode(std::string_view data) override {
    restored_ = true;
    saved_ = data;
    dead_ = ReadTombstones(data);
    return absl::OkStatus();
  }

 private:
  static bool HasRecords(const storage::Stream& stream) {
    return stream.places.Find(UINT64_MAX).has_value();
  }
  static std::optional<loglets::DeadSegments> ReadTombstones(std::string_view data) {
    StatusOr<loglets::DeadSegments> dead = loglets::DeadSegments::Decode(data);
    if (!dead.ok() || dead->Encode() != data) return std::nullopt;
    return *std::move(dead);
  }

  std::optional<loglets::DeadSegments> dead_ = loglets::DeadSegments();  // none: no tombstones
  std::string saved_;
  bool restored_ = false;
  bool changed_ = false;  // since the checkpoint
};

}  // namespace

std::unique_ptr<storage::StreamState> NewStreamState(const Hostables& kinds,
                                                     const std::string& kind) {
  std::unique_ptr<storage::StreamState> state = metastore::NewAcceptorStreamState(kind);
  for (const auto& hostable : kinds) {
    if (state == nullptr) state = hostable->NewStreamState(kind);
  }
  if (state == nullptr) state = std::make_unique<ForeignState>();
  return state;
}

std::string DescribeForeignStreams(const storage::StreamTable& streams) {
  std::set<std::string> kinds;
  for (const auto& [id, stream] : streams.streams()) {
    const auto* state = dynamic_cast<const ForeignState*>(stream->state.get());
    if (state != nullptr && !state->CanCarry(*stream)) kinds.insert(Printable(stream->kind));
  }
  if (kinds.empty()) return "";
  return "the journal holds data of a loglet type that this program lacks (streams of type '" +
         absl::StrJoin(kinds, "', '") + "')";
}

Status CheckForeignStreams(const storage::StreamTable& streams) {
  const std::string found = DescribeForeignStreams(streams);
  if (found.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      found +
      "; nothing was deleted. Start the program that wrote it, swap its logs to another type, trim "
      "or delete those segments, and stop it cleanly a minute later");
}

}  // namespace vlog::server
