// Chain replication: each batch passes from member to member, and the acknowledgements pass back.
#pragma once

#include <vlog/loglets/replicator.h>
#include <vlog/registry/registry.h>

class Chain final : public vlog::loglets::Replicator {
  using Ack = vlog::loglets::Ack;
  using Group = vlog::loglets::Group;
  using Parcel = vlog::loglets::Parcel;

  // Each member forwards a parcel at once, so all disks write at the same time.
  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    const size_t next = group.self() + 1;
    if (next < group.members().size()) group.Send(next, parcel);
  }

  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    PassBack(group, ack);
  }

  void OnAck(Group& group, size_t /*from*/, const Ack& ack) override { PassBack(group, ack); }

  static void PassBack(Group& group, const Ack& ack) {
    if (group.self() > 0) group.Send(group.self() - 1, ack);
  }
};

inline vlog::Status RegisterChain() {
  return vlog::registry::RegisterProtocol("chain", vlog::loglets::Quorum::kAll,
                                          [] { return std::make_unique<Chain>(); });
}
