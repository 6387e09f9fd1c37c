// The metastore of a client. It uses the registers itself, on the nodes or on an engine, until they
// turn out to be elsewhere. From then on it asks the nodes, which know where they are.
#ifndef VLOG_CLIENT_FOLLOWING_METASTORE_H_
#define VLOG_CLIENT_FOLLOWING_METASTORE_H_

#include <functional>
#include <memory>

#include "client/asked_metastore.h"
#include "metastore/cluster/routed_metastore.h"
#include "metastore/paxos/paxos_metastore.h"

namespace vlog::client {

// Thread rule: the caller's, which outlives it.
class FollowingMetastore final : public metastore::RoutedMetastore {
 public:
  // At first it asks the nodes. `left` runs when it returns to that.
  FollowingMetastore(env::Env& env, ActCaller& caller, std::function<void()> left)
      : asked_(env, caller), left_(std::move(left)) {}

  // One of these may be called, before anything else. The engine's outlives this.
  void UseNodes(std::unique_ptr<ClusterMetastore> registers) {
    nodes_ = std::move(registers);
    direct_ = nodes_.get();
  }
  void UseEngine(Metastore* registers) { direct_ = registers; }
  bool asks() const { return direct_ == nullptr || has_left_; }
  void Leave() {
    if (!asks() && !std::exchange(has_left_, true)) left_();
  }

  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override {
    StatusOr<Version> written = Moved();
    if (!has_left_) written = co_await RoutedMetastore::Write(log, std::move(value), expected);
    co_return written;
  }
  void EndWaits(const std::string& log) override {
    RoutedMetastore::EndWaits(log);
    if (direct_ != nullptr) direct_->EndWaits(log);
    asked_.EndWaits(log);
  }
  // For a log that this process no longer uses.
  void DropCacheOf(const std::string& log) {
    ForgetEnds(log);
    if (auto* paxos = dynamic_cast<metastore::PaxosMetastore*>(nodes_.get()))
      paxos->DropCacheOf(log);
  }
  // ChangeAcceptors(), which asks no further node once `gate` has closed.
  Task<StatusOr<Version>> ChangeVoters(std::string log, std::vector<Replica> voters,
                                       Version expected, SharedGate gate) {
    if (nodes_ != nullptr)
      return nodes_->ChangeAcceptors(std::move(log), std::move(voters), expected);
    return asked_.ChangeVoters(std::move(log), std::move(voters), expected, std::move(gate));
  }
  std::string names_log() const override { return First().names_log(); }
  size_t known_logs() const override { return First().known_logs(); }
  size_t max_value_bytes() const override { return First().max_value_bytes(); }
  Task<Status> ChangeEngine(metastore::EngineStep step, EngineId engine) override {
    return asked_.ChangeEngine(step, engine);
  }
  Task<void> Close() override {
    if (nodes_ != nullptr) co_await nodes_->Close();
    co_await asked_.Close();
  }

 private:
  static Status Moved() {
    return absl::UnavailableError("the log's chain has just moved to another metastore; try again");
  }

  ClusterMetastore& Cluster() override { return nodes_ != nullptr ? *nodes_ : asked_; }
  Metastore& First() const override { return asks() ? asked_ : *direct_; }
  Task<StatusOr<Metastore*>> Next(Metastore*, std::string, bool writes) override {
    Leave();
    if (writes) co_return Moved();
    co_return &asked_;
  }

  mutable AskedMetastore asked_;
  const std::function<void()> left_;
  std::unique_ptr<ClusterMetastore> nodes_;
  Metastore* direct_ = nullptr;
  bool has_left_ = false;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_FOLLOWING_METASTORE_H_
