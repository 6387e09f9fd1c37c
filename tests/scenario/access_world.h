// Simulated nodes, operators and clients that prove who they are.
#ifndef VLOG_TESTS_SCENARIO_ACCESS_WORLD_H_
#define VLOG_TESTS_SCENARIO_ACCESS_WORLD_H_

#include <memory>
#include <string>

#include "scenario/operator_world.h"

namespace vlog::testing {

inline std::shared_ptr<const env::Certificate> CertificateOf(env::PeerKind kind,
                                                             const std::string& name) {
  return NodeWorld::CertificateOf(kind, name);
}

struct AccessWorld {
  explicit AccessWorld(uint64_t seed, uint64_t count = 3, bool admits_all = true)
      : nodes(seed, count) {
    for (uint64_t node = 1; node <= count; ++node) {
      nodes.fabric.SetCertificate(NodeWorld::Host(node),
                                  CertificateOf(env::PeerKind::kNode, std::to_string(node)));
    }
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    if (admits_all) AdmitAllClients(nodes);
  }
  // Connected, on a host of the same name.
  std::unique_ptr<Person> Join(env::PeerKind kind, const std::string& name) {
    nodes.fabric.SetCertificate(name, CertificateOf(kind, name));
    auto person = std::make_unique<Person>(nodes, name);
    person->Connect(1);
    return person;
  }
  std::unique_ptr<Person> Client(const std::string& name) {
    return Join(env::PeerKind::kClient, name);
  }
  std::unique_ptr<Person> Operator(const std::string& name) {
    return Join(env::PeerKind::kOperator, name);
  }
  // Changes the rules and waits until all nodes that are up have heard of it.
  Status Change(Person& person, metastore::AccessChange change) {
    metastore::Act act;
    act.why = "a test";
    Status changed = person.Run(person.cluster->metastore().ChangeAccess(std::move(change), act));
    nodes.RunFor(std::chrono::seconds(1));
    return changed;
  }

  NodeWorld nodes;
};

inline metastore::AccessRule RuleOf(const std::string& who, metastore::Rights rights,
                                    const std::string& log) {
  return {"client/" + who, rights, log};
}

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_ACCESS_WORLD_H_
