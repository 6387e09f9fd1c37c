#include "kv/server/subscriptions.h"

#include "kv/glob.h"
#include "kv/reply.h"

namespace vlog::kv {

void Subscriptions::Add(bool pattern, const std::string& name, uint64_t client,
                        Subscriber* subscriber) {
  (pattern ? patterns_ : channels_)[name][client] = subscriber;
}

void Subscriptions::Remove(bool pattern, const std::string& name, uint64_t client) {
  Names& names = pattern ? patterns_ : channels_;
  auto found = names.find(name);
  if (found == names.end()) return;
  found->second.erase(client);
  if (found->second.empty()) names.erase(found);
}

Listeners Subscriptions::Count(const std::set<std::string_view>& first) const {
  Listeners listeners;
  for (std::string_view name : first) {
    auto found = channels_.find(name);
    if (found != channels_.end()) listeners.Add(/*pattern=*/false, name, found->second.size());
  }
  for (const auto& [name, all] : patterns_) listeners.Add(/*pattern=*/true, name, all.size());
  for (const auto& [name, all] : channels_) {
    if (!first.contains(name) && !listeners.Add(/*pattern=*/false, name, all.size())) break;
  }
  return listeners;
}

int64_t Subscriptions::Publish(std::string_view channel, std::string_view message) const {
  int64_t heard = 0;
  auto tell = [&](const std::map<uint64_t, Subscriber*>& all, const Reply& said) {
    for (const auto& [client, subscriber] : all) subscriber->Hear(said.text());
    heard += static_cast<int64_t>(all.size());
  };
  auto found = channels_.find(channel);
  if (found != channels_.end()) {
    Reply said;
    said.Push(3);
    said.Bulk("message");
    said.Bulk(channel);
    said.Bulk(message);
    tell(found->second, said);
  }
  for (const auto& [pattern, all] : patterns_) {
    if (!GlobMatches(pattern, channel)) continue;
    Reply said;
    said.Push(4);
    said.Bulk("pmessage");
    said.Bulk(pattern);
    said.Bulk(channel);
    said.Bulk(message);
    tell(all, said);
  }
  return heard;
}

}  // namespace vlog::kv
