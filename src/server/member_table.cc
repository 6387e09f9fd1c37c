#include "server/member_table.h"

#include <algorithm>
#include <utility>

#include "server/known_directory.h"

namespace vlog::server {

const Roster& MemberTable::roster() {
  if (roster_.version == Version()) roster_.voters = acceptor_.record().acceptors;
  Version own = acceptor_.core().version(metastore::kDirectoryLog);
  if (own <= std::max(decoded_, roster_.version)) return roster_;
  decoded_ = own;
  KnownDirectory known = DirectoryKnownTo(acceptor_.core(), metastore::Parts::kWithoutLogs);
  Adopt({known.version, std::move(known.voters), std::move(known.directory.addresses),
         std::move(known.directory.retired)});
  return roster_;
}

void MemberTable::Adopt(Roster roster) {
  if (roster.version <= roster_.version || roster.voters.empty()) return;
  roster_ = std::move(roster);
  std::vector<NodeId> voters;
  for (const Replica& voter : roster_.voters) voters.push_back(voter.node);
  peers_.SetVoters(std::move(voters));
  peers_.SetRemoved(roster_.Removed());
  for (const auto& [node, text] : roster_.addresses) {
    StatusOr<env::Address> address = env::Address::Parse(text);
    if (address.ok()) peers_.LearnAddress(node, *std::move(address));
  }
}

void MemberTable::Hear(const Origin& origin) {
  const std::vector<Replica>& founders = acceptor_.record().acceptors;
  if (founders.empty() || origin.first_acceptors != founders) return;
  if (origin.roster.version > roster().version) Adopt(origin.roster);
  for (const auto& [node, text] : origin.configured_addresses) {
    auto is_node = [node = node](const Replica& each) { return each.node == node; };
    bool member = std::any_of(founders.begin(), founders.end(), is_node) ||
                  std::any_of(roster_.voters.begin(), roster_.voters.end(), is_node);
    if (!member || roster_.addresses.contains(node)) continue;
    StatusOr<env::Address> address = env::Address::Parse(text);
    if (address.ok()) peers_.SuggestAddress(node, *std::move(address));
  }
}

}  // namespace vlog::server
