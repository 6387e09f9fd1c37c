#include "server/known_directory.h"

#include "metastore/paxos/register_value.h"

namespace vlog::server {

KnownDirectory DirectoryKnownTo(const metastore::AcceptorCore& acceptor, metastore::Parts parts) {
  KnownDirectory known;
  const std::vector<Replica>& first = acceptor.record().acceptors;
  known.voters = first;
  known.directory.default_acceptors = first;
  Bytes chosen = acceptor.chosen(metastore::kDirectoryLog);
  StatusOr<metastore::RegisterValue> value = metastore::DecodeRegisterValue(chosen.view());
  if (!value.ok()) return known;
  StatusOr<metastore::Directory> directory = metastore::DecodeDirectory(value->user, first, parts);
  if (!directory.ok()) return known;
  known.version = acceptor.version(metastore::kDirectoryLog);
  known.voters = value->acceptors;
  known.directory = *std::move(directory);
  return known;
}

std::function<std::vector<virtuallog::ConsumerName>()> ConsumersKnownTo(
    const metastore::AcceptorCore& acceptor) {
  return
      [&acceptor, decoded = Version(), names = std::vector<virtuallog::ConsumerName>()]() mutable {
        Version version = acceptor.version(metastore::kDirectoryLog);
        if (std::exchange(decoded, version) == version) return names;
        names.clear();
        KnownDirectory known = DirectoryKnownTo(acceptor);
        for (const auto& [log, anchor] : known.directory.logs) {
          if (auto name = virtuallog::ParseConsumerLog(log)) names.push_back(*std::move(name));
        }
        return names;
      };
}

}  // namespace vlog::server
