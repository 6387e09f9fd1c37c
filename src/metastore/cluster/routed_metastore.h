// The metastore of a cluster whose chains may be in more than one place. A call that one metastore
// answers with Elsewhere() goes on to the next. Members and access rules are always the cluster's.
#ifndef VLOG_METASTORE_CLUSTER_ROUTED_METASTORE_H_
#define VLOG_METASTORE_CLUSTER_ROUTED_METASTORE_H_

#include "metastore/paxos/cluster_metastore.h"

namespace vlog::metastore {

class RoutedMetastore : public ClusterMetastore {
 public:
  Task<StatusOr<Versioned>> Read(std::string log) override;
  Task<StatusOr<Versioned>> ReadKnown(std::string log) override;
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override;
  Task<Status> Reserve(std::string log, Version expected) override;
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override;
  Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) override;
  // An override calls this one too.
  void EndWaits(const std::string& log) override { ++ends_[log]; }
  void ForgetEnds(const std::string& log) { ends_.erase(log); }
  Task<StatusOr<std::vector<std::string>>> List() override;
  Task<Status> CheckProtocol(Protocol protocol) override { return First().CheckProtocol(protocol); }

  Task<StatusOr<Version>> ChangeAcceptors(std::string log, std::vector<Replica> acceptors,
                                          Version expected) override {
    return Cluster().ChangeAcceptors(std::move(log), std::move(acceptors), expected);
  }
  Task<Status> ChangeMembers(MemberChange change) override {
    return Cluster().ChangeMembers(std::move(change));
  }
  Task<Status> ChangeAccessIf(AccessChange change, Act act,
                              std::optional<uint64_t> audit) override {
    return Cluster().ChangeAccessIf(std::move(change), std::move(act), audit);
  }
  Task<StatusOr<size_t>> Purge(std::map<std::string, Version> logs, SegmentIndex highest) override {
    return Cluster().Purge(std::move(logs), highest);
  }
  std::optional<Versioned> Cached(const std::string& log) override {
    return &First() == &Cluster() ? Cluster().Cached(log) : std::nullopt;
  }
  Task<StatusOr<Directory>> ReadDirectory() override { return Cluster().ReadDirectory(); }
  Task<StatusOr<std::shared_ptr<const Directory>>> ReadSharedDirectory() override {
    return Cluster().ReadSharedDirectory();
  }
  Task<StatusOr<std::vector<NodeId>>> NodesInService() override {
    return Cluster().NodesInService();
  }
  Task<StatusOr<Anchor>> ReadAcceptors(std::string log) override {
    return Cluster().ReadAcceptors(std::move(log));
  }

 protected:
  virtual ClusterMetastore& Cluster() = 0;
  virtual Metastore& First() const = 0;
  // Who gets the call for `log` ("" for List()) that `refused` has sent on.
  virtual Task<StatusOr<Metastore*>> Next(Metastore* refused, std::string log, bool writes) = 0;
  virtual void Served(Metastore* /*by*/, const std::string& /*log*/) {}

 private:
  template <typename T, typename... Arguments>
  Task<T> Route(bool writes, Task<T> (Metastore::*call)(std::string, Arguments...), std::string log,
                Arguments... arguments);
  uint64_t EndsOf(const std::string& log) const { return ends_.contains(log) ? ends_.at(log) : 0; }

  std::map<std::string, uint64_t> ends_;
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_CLUSTER_ROUTED_METASTORE_H_
