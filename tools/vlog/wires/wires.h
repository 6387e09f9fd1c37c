// The wires between real processes of this machine: whatever they say to nodes goes through this
// process, which can delay it, lose it for a moment, hold it and read it. Needs no rights.
#ifndef VLOG_TOOLS_VLOG_WIRES_WIRES_H_
#define VLOG_TOOLS_VLOG_WIRES_WIRES_H_

#include <functional>
#include <memory>
#include <string>

#include "env/network.h"
#include "sim/measure/figures.h"
#include "sim/trace/frames.h"

namespace vlog::cli {

struct WiresOptions {
  scenario::Span delay{Duration(0), Duration(0)};  // of each message, one way
  bool keep = false;                               // what was sent, for TakeFrames()
  // A message has arrived. Called on a thread of the wires. May be null.
  trace::FrameReader::Arrived arrived = nullptr;
  scenario::Scenario plan = {};  // for its zones, the delay between them and its links
  bool counts = false;           // for CountTraffic()
};

// Hosts are "n1", "n2"..., "client" for this process, and "operator" for other programs.
//
// Thread rule: any one thread; calls block until they have taken effect.
class Wires {
 public:
  explicit Wires(WiresOptions options);
  // Ends all connections.
  ~Wires();

  static std::string HostOf(NodeId node) { return "n" + std::to_string(node.value()); }

  // Where everybody reaches `node` from now on, which listens at `real`. kUnavailable: there is no
  // port.
  StatusOr<env::Address> Lead(NodeId node, env::Address real);
  // Its process is gone: who comes is refused, as by a machine where nobody listens.
  Status Close(NodeId node);
  Status Open(NodeId node);

  // The connections of this rpc::Identity::instance are those of the scenario's client `number`.
  // Instance 0 stands for all of this process that have not connected yet.
  void NameClient(uint64_t instance, uint32_t number);
  // The cuts, slow links, losses and throttles that are in effect, which name nodes and clients by
  // number. What is sent across a cut is held until that ends.
  void SetFaults(std::vector<scenario::Event> faults);

  trace::SeenFrames TakeFrames();
  measure::Traffic CountTraffic();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_WIRES_WIRES_H_
