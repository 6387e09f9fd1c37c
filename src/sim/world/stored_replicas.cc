#include "sim/world/stored_replicas.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "backup/restore.h"
#include "backup/salvaged_log.h"
#include "loglets/tombstones.h"
#include "metastore/paxos/acceptor_server.h"
#include "registry/lookup.h"
#include "server/stream_owners.h"
#include "sim/world/durable_journal.h"

namespace vlog::testing {

StoredReplicas::StoredReplicas(NodeWorld& world, const std::set<uint64_t>& nodes) {
  for (uint64_t node : nodes) disks_[node].image = world.image(node).Copy();
  for (auto& [node, disk] : disks_) {
    disk.image->SetLatency(Duration(0), Duration(0));
    disk.env = std::make_unique<env::SimEnv>(world.world, *disk.image, "oracle", &world.fabric);
    auto opened = RunTask(world.world, *disk.env,
                          storage::JournalView::Open(*disk.env, server::kJournalDirectory,
                                                     backup::NodeStreamStates()));
    if (opened && opened->ok()) disk.journal = std::move(**opened);
    disk.env->Crash();
  }
}

std::vector<loglets::Remains> StoredReplicas::PartsOf(const DiskCopy& disk, const std::string& log,
                                                      const client::SegmentView& segment,
                                                      size_t group) {
  std::vector<loglets::Remains> parts;
  if (disk.journal == nullptr) return parts;
  LogletId id{log, segment.index, segment.proposal};
  for (auto& part : backup::Salvage(disk.journal.get(), id, segment.needs)) {
    if (part.stripe == group) parts.push_back(std::move(part.remains));
  }
  return parts;
}

std::map<NodeId, bool> StoredReplicas::FindComplete(const std::string& log,
                                                    const client::SegmentView& segment,
                                                    size_t group) const {
  std::map<NodeId, std::vector<loglets::Remains>> replicas;
  Offset trim;
  Offset end;
  for (const auto& [node, disk] : disks_) {
    for (const loglets::Remains& part :
         replicas[NodeId(node)] = PartsOf(disk, log, segment, group)) {
      trim = std::max(trim, part.trim);
      end = std::max(end, part.committed);
    }
  }
  if (group == 0) end = Offset(segment.end.value_or(segment.base) - segment.base);
  std::map<NodeId, bool> complete;
  for (const auto& [node, parts] : replicas) {
    Offset at = trim;
    while (at < end && HoldsRecord(parts, at)) at += 1;
    if (at < end) continue;
    complete[node] = std::ranges::any_of(
        parts, [end](const loglets::Remains& part) { return !part.rank || part.committed >= end; });
  }
  return complete;
}

std::string StoredReplicas::FindUnrepaired(const client::LogView& log,
                                           const std::vector<NodeId>& sources,
                                           size_t wanted) const {
  for (const client::SegmentView& segment : log.segments) {
    if (!segment.end || !registry::TraitsOf(segment.kind, segment.params).lists_parts) continue;
    for (size_t group = 0; group < segment.needs.groups().size(); ++group) {
      const std::map<NodeId, bool> complete = FindComplete(log.name, segment, group);
      const std::vector<NodeId> named = client::NodesWithCopies(segment.needs.groups()[group]);
      const bool has_source = std::ranges::any_of(sources, [&](NodeId node) {
        return complete.contains(node) && complete.at(node) && std::ranges::count(named, node) > 0;
      });
      // The order loglet tells where the stripes end.
      if (!has_source && group == 0) break;
      if (!has_source || complete.size() >= wanted) continue;
      // Only the lowest replica widens a part that has lost none, and it may not reach the spares.
      const auto is_complete = [&complete](NodeId node) { return complete.contains(node); };
      if (std::ranges::all_of(named, is_complete) &&
          std::ranges::count(sources, std::ranges::min(named)) == 0)
        continue;
      return absl::StrCat("part ", group, " of ", segment.kind, " segment ", segment.index.value(),
                          " of the log ", log.name, " (nodes ", client::Listed(named), ") has ",
                          complete.size(), " reachable, complete replicas instead of ", wanted);
    }
  }
  return "";
}

std::string StoredReplicas::FindUnderReplicated(const std::string& log,
                                                const client::SegmentView& segment, size_t group,
                                                Lsn tail, size_t wanted) const {
  std::vector<std::vector<loglets::Remains>> replicas;
  Offset trim;
  Offset committed;
  for (const auto& [node, disk] : disks_) {
    replicas.push_back(PartsOf(disk, log, segment, group));
    for (const loglets::Remains& part : replicas.back()) {
      trim = std::max(trim, part.trim);
      committed = std::max(committed, part.committed);
    }
  }
  Offset end(std::max(std::min(segment.end.value_or(tail), tail), segment.base) - segment.base);
  // The log's tail says nothing about the offsets of a stripe.
  if (group > 0) end = segment.end ? committed : Offset();
  for (Offset at = trim; at < end; at += 1) {
    size_t count = 0;
    for (const auto& parts : replicas) count += HoldsRecord(parts, at) ? 1 : 0;
    if (count >= wanted) continue;
    std::string what = group == 0 ? absl::StrCat("record ", segment.base.value() + at.value())
                                  : absl::StrCat("offset ", at.value(), " in stripe ", group);
    return absl::StrCat(what, " of ", segment.kind, " segment ", segment.index.value(), " is on ",
                        count, " disks, not ", wanted);
  }
  return "";
}

std::string StoredReplicas::FindUnderReplicated(const client::LogView& log, Lsn tail,
                                                size_t wanted) const {
  for (const client::SegmentView& segment : log.segments) {
    if (!registry::TraitsOf(segment.kind, segment.params).lists_parts) continue;
    for (size_t group = 0; group < segment.needs.groups().size(); ++group) {
      std::string found = FindUnderReplicated(log.name, segment, group, tail, wanted);
      if (!found.empty()) return found;
    }
  }
  return "";
}

std::string StoredReplicas::FindMissedTrim(const client::LogView& log) const {
  for (const client::SegmentView& segment : log.segments) {
    std::set<Offset> trims;
    for (const auto& [node, disk] : disks_) {
      std::vector<loglets::Remains> parts = PartsOf(disk, log.name, segment, 0);
      if (!parts.empty()) trims.insert(parts.front().trim);
    }
    if (trims.size() > 1)
      return absl::StrCat("segment ", segment.index.value(),
                          " missed a trim on a replica: the trim points of its replicas differ");
  }
  return "";
}

// Only then do the chains tell whether a stream is in use.
static bool IsOfListedPart(const storage::Stream& stream) {
  return std::ranges::any_of(server::HostableKinds(), [&stream](const auto& host) {
    return registry::TraitsOf(host->name()).lists_parts &&
           host->NewStreamState(stream.kind) != nullptr;
  });
}

std::string StoredReplicas::FindUnassigned(const std::vector<client::LogView>& logs) const {
  for (const auto& [node, disk] : disks_) {
    if (disk.journal == nullptr) continue;
    std::set<storage::StreamId> assigned;
    auto assign = [&, node = node, &disk = disk](const client::LogView& log,
                                                 const client::SegmentView& segment) {
      for (size_t group = 0; group < segment.needs.groups().size(); ++group) {
        std::vector<NodeId> named = client::NodesWithCopies(segment.needs.groups()[group]);
        if (std::find(named.begin(), named.end(), NodeId(node)) == named.end()) continue;
        for (const loglets::Remains& part : PartsOf(disk, log.name, segment, group)) {
          assigned.insert(part.stream);
        }
      }
    };
    for (const client::LogView& log : logs) {
      for (const client::SegmentView& segment : log.segments) assign(log, segment);
    }
    for (const auto& [id, stream] : disk.journal->streams().streams()) {
      bool is_replica = metastore::NewAcceptorStreamState(stream->kind) == nullptr &&
                        dynamic_cast<loglets::TombstoneState*>(stream->state.get()) == nullptr;
      if (!is_replica || assigned.contains(id) || !IsOfListedPart(*stream)) continue;
      // A prepared successor stays until the chain has passed it, because it may still be chosen.
      std::optional<LogletId> loglet = server::FindLogletOf(server::HostableKinds(), *stream);
      auto precedes = [&loglet](const client::LogView& log) {
        return loglet && log.name == loglet->log && !log.segments.empty() &&
               log.segments.back().index < loglet->segment;
      };
      if (std::ranges::any_of(logs, precedes)) continue;
      return absl::StrCat("node ", node, " has not deleted the unused ", stream->kind,
                          " replica that no chain assigns to it, with journal key ",
                          absl::CHexEscape(stream->key));
    }
  }
  return "";
}

}  // namespace vlog::testing
