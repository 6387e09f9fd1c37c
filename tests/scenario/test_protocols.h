// Replication protocols for tests, most of them wrong.
#ifndef VLOG_TESTS_SCENARIO_TEST_PROTOCOLS_H_
#define VLOG_TESTS_SCENARIO_TEST_PROTOCOLS_H_

#include <optional>
#include <stdexcept>
#include <vector>
#include "registry/registry.h"

namespace vlog::testing::protocols {

using loglets::Ack;
using loglets::Group;
using loglets::Parcel;

struct Chain : loglets::Replicator {
  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    if (group.self() + 1 < group.members().size()) group.Send(group.self() + 1, parcel);
  }
  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    group.Send(0, ack);
  }
};

// Forwards only what it has stored.
struct Careful : Chain {
  void OnParcel(Group& /*group*/, size_t /*from*/, const Parcel& /*parcel*/) override {}
  void OnStored(Group& group, const Parcel& parcel, const Ack& ack) override {
    Chain::OnParcel(group, 0, parcel);
    group.Send(0, ack);
  }
};

struct Mute : Chain {
  void OnStored(Group& /*group*/, const Parcel& /*parcel*/, const Ack& /*ack*/) override {}
};

struct Forgetful : Chain {
  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    group.Send(1, parcel);
  }
};

struct Gossip : Chain {
  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    OnAck(group, 0, ack);
  }
  void OnAck(Group& group, size_t /*from*/, const Ack& ack) override {
    last = ack;
    OnTimer(group);
  }
  void OnTimer(Group& group) override {
    for (size_t to = 0; to < group.members().size(); ++to) group.Send(to, *last);
    group.SetTimer(std::chrono::milliseconds(50));
    ++rounds;
  }
  std::optional<Ack> last;
  static inline int rounds = 0;
};

struct Thrower : Chain {
  void OnAck(Group& /*group*/, size_t /*from*/, const Ack& /*ack*/) override {
    throw std::runtime_error("oops");
  }
};

struct Hoarder : Chain {
  void OnStored(Group& group, const Parcel& parcel, const Ack& ack) override {
    kept.push_back(parcel);
    group.Send(0, ack);
  }
  std::vector<Parcel> kept;
};

// Drops, repeats, delays and misroutes at random, and replays what other segments have seen.
struct Chaos : loglets::Replicator {
  template <typename Message>
  struct Pile {
    void Take(Group& group, const Message& message) {
      if (group.Random(50) == 0) stolen = message;
      if (stolen) group.Send(group.Random(group.members().size()), *stolen);
      if (group.Random(300) == 0) return;
      held.push_back(message);
      if (group.Random(4) > 0) return Scatter(group);
      group.SetTimer(std::chrono::milliseconds(group.Random(20)));
    }
    void Scatter(Group& group) {
      for (size_t i = 0; i < 3 * group.members().size(); ++i)
        group.Send(group.Random(group.members().size() + 1), held.back());
      held.pop_back();
    }
    std::vector<Message> held;
    static inline std::optional<Message> stolen;
  };

  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    parcels.Take(group, parcel);
  }
  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    acks.Take(group, ack);
  }
  void OnAck(Group& group, size_t /*from*/, const Ack& ack) override { acks.Take(group, ack); }
  void OnTimer(Group& group) override {
    while (!parcels.held.empty()) parcels.Scatter(group);
    while (!acks.held.empty()) acks.Scatter(group);
  }
  Pile<Parcel> parcels;
  Pile<Ack> acks;
};

template <typename Protocol>
Status Add(const std::string& name) {
  auto make = [] { return std::make_unique<Protocol>(); };
  const Status added = registry::RegisterProtocol(name, loglets::Quorum::kAll, make);
  return added.ok() ? registry::RegisterProtocol(name + "-most", loglets::Quorum::kMajority, make)
                    : added;
}

}  // namespace vlog::testing::protocols

#endif  // VLOG_TESTS_SCENARIO_TEST_PROTOCOLS_H_
