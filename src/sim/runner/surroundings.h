// What surrounds the nodes of an experiment: their certificates and the archive's store.
#ifndef VLOG_SIM_RUNNER_SURROUNDINGS_H_
#define VLOG_SIM_RUNNER_SURROUNDINGS_H_

#include <string>

#include "sim/runner/lab_kinds.h"
#include "sim/scenario/scenario.h"
#include "sim/world/sim_store.h"

namespace vlog::testing {

// Thread rule: the world's. It is made before any node starts. Its arguments outlive it.
class Surroundings {
 public:
  Surroundings(NodeWorld& nodes, const scenario::Scenario& scenario, const LabKinds& kinds)
      : nodes_(nodes), certificates_(scenario.certificates), bucket_(nodes.world) {
    if (scenario.archive_every > Duration(0)) nodes.SetArchiveDriver(kinds.archiver(bucket_));
    nodes.OnStart([this, cpu = scenario.cpu](uint64_t node, env::SimEnv& env) {
      if (cpu > Duration(0)) nodes_.fabric.SetMessageCost(env.ProcessName(), cpu);
      if (certificates_ == scenario::Certificates::kNone) return;
      nodes_.fabric.SetCertificate(
          env.ProcessName(), NodeWorld::CertificateOf(env::PeerKind::kNode, std::to_string(node)));
      env.SetTls({.allows_plain = certificates_ == scenario::Certificates::kOptional});
    });
  }

  // Before a process starts on `host`. Where certificates are optional, odd clients have none.
  void Certify(const std::string& host, env::PeerKind kind) {
    bool odd = kind == env::PeerKind::kClient && (host.back() - '0') % 2 == 1;
    if (certificates_ == scenario::Certificates::kNone ||
        (odd && certificates_ == scenario::Certificates::kOptional))
      return;
    nodes_.fabric.SetCertificate(host, NodeWorld::CertificateOf(kind, host));
  }
  // False: they are required already.
  bool RequireCertificates(const std::set<uint64_t>& members) {
    for (uint64_t node : members) {
      if (nodes_.IsUp(node)) nodes_.env(node).SetTls({});
    }
    return std::exchange(certificates_, scenario::Certificates::kRequired) !=
           scenario::Certificates::kRequired;
  }
  Bucket& bucket() { return bucket_; }

 private:
  NodeWorld& nodes_;
  scenario::Certificates certificates_;
  Bucket bucket_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SURROUNDINGS_H_
