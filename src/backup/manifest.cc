#include "backup/manifest.h"

#include <memory>
#include <optional>
#include <utility>

#include "base/fields.h"
#include "storage/state_file.h"
#include "virtuallog/chain.h"

namespace vlog::backup {
namespace {

constexpr char kManifestFile[] = "MANIFEST";
constexpr uint32_t kWithoutRetention = 1;
constexpr uint32_t kManifestFormat = 3;

std::string EncodeManifest(const Manifest& manifest) {
  std::string out;
  PutFixed(&out, kManifestFormat);
  PutFixed(&out, manifest.cluster.value());
  PutFixed(&out, static_cast<uint64_t>(manifest.taken.unix_millis));
  metastore::PutAccessTable(&out, manifest.access);
  PutFixed(&out, static_cast<uint32_t>(manifest.logs.size()));
  for (const SavedLog& log : manifest.logs) {
    virtuallog::Proposal carrier;  // gives the policy the encoding that chains use
    carrier.id = ProposalId(1);
    carrier.kind = log.policy.kind;
    carrier.policy = log.policy;
    PutString(&out, log.name);
    PutString(&out, virtuallog::EncodeProposal(carrier));
    PutFixed(&out, log.records.begin.value());
    PutFixed(&out, log.records.end.value());
    PutFixed(&out, log.checksum);
    PutField(&out, log.retention);
    PutFixed(&out, static_cast<uint32_t>(log.write_quorum));
  }
  PutFixed(&out, static_cast<uint8_t>(manifest.cursors_may_lead));
  return out;
}

StatusOr<Manifest> DecodeManifest(std::string_view data) {
  Decoder in(data);
  auto format = in.Fixed<uint32_t>();
  if (in.ok() && (format > kManifestFormat || format < kWithoutRetention)) {
    return absl::InvalidArgumentError(absl::StrCat("the backup has format ", format,
                                                   "; restore it with the version that made it"));
  }
  Manifest manifest;
  manifest.cluster = ClusterId(in.Fixed<uint64_t>());
  manifest.taken = WallTime{static_cast<int64_t>(in.Fixed<uint64_t>())};
  manifest.access = metastore::GetAccessTable(in);
  for (auto left = in.Fixed<uint32_t>(); left > 0 && in.ok(); --left) {
    SavedLog& log = manifest.logs.emplace_back();
    log.name = std::string(in.String());
    std::optional<virtuallog::Proposal> carrier = virtuallog::DecodeProposal(in.String());
    if (!carrier) return absl::DataLossError("the backup's manifest is malformed");
    log.policy = carrier->policy.value_or(loglets::Policy());
    log.policy.kind = carrier->kind;
    log.records.begin = Lsn(in.Fixed<uint64_t>());
    log.records.end = log.confirmed = Lsn(in.Fixed<uint64_t>());
    log.checksum = in.Fixed<uint32_t>();
    if (format != kWithoutRetention) GetField(in, log.retention);
    if (format == kManifestFormat) log.write_quorum = in.Fixed<uint32_t>();
  }
  manifest.cursors_may_lead = format == kManifestFormat && in.Fixed<uint8_t>() != 0;
  if (!in.done()) return absl::DataLossError("the backup's manifest is malformed");
  return manifest;
}

}  // namespace

Task<Status> WriteManifest(env::Env& env, Manifest manifest) {
  std::string value = EncodeManifest(manifest);
  auto file = co_await storage::StateFile::Create(env, kManifestFile, std::move(value));
  co_return file.status();
}

Task<StatusOr<Manifest>> ReadManifest(env::Env& env) {
  auto file = co_await storage::StateFile::Open(env, kManifestFile, env::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) {
    co_return absl::InvalidArgumentError(
        env.disk().RootName() + " has no MANIFEST, so it is not a complete backup; create " +
        "one with 'vlog backup' or 'vlogd --recover'");
  }
  if (!file.ok()) co_return Annotate(file.status(), env.disk().RootName());
  co_return DecodeManifest((*file)->value());
}

}  // namespace vlog::backup
