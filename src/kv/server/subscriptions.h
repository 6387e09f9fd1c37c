// Who listens to which channels. Messages are entries of the log, so the subscribers of all servers
// hear them in one order.
#ifndef VLOG_KV_SERVER_SUBSCRIPTIONS_H_
#define VLOG_KV_SERVER_SUBSCRIPTIONS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include "kv/listeners.h"

namespace vlog::kv {

class Subscriber {
 public:
  virtual ~Subscriber() = default;
  // A message in neutral form (reply.h).
  virtual void Hear(std::string_view neutral) = 0;
};

class Subscriptions {
 public:
  // By name, then by the number of the client.
  using Names = std::map<std::string, std::map<uint64_t, Subscriber*>, std::less<>>;

  // `pattern`: the name is one (glob.h).
  void Add(bool pattern, const std::string& name, uint64_t client, Subscriber* subscriber);
  void Remove(bool pattern, const std::string& name, uint64_t client);
  // How many heard it.
  int64_t Publish(std::string_view channel, std::string_view message) const;

  // As many counts as a record can carry; the channels in `first` have priority.
  Listeners Count(const std::set<std::string_view>& first) const;

  const Names& channels() const { return channels_; }
  const Names& patterns() const { return patterns_; }

 private:
  Names channels_;
  Names patterns_;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_SUBSCRIPTIONS_H_
