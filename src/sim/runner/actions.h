// Carries out the events of an experiment, whomever they are about.
#ifndef VLOG_SIM_RUNNER_ACTIONS_H_
#define VLOG_SIM_RUNNER_ACTIONS_H_

#include <optional>
#include <string>

#include "sim/runner/clients.h"
#include "sim/runner/faults.h"
#include "sim/runner/leader.h"
#include "sim/runner/lifecycle.h"
#include "sim/runner/observations.h"
#include "sim/runner/operators.h"
#include "sim/runner/surroundings.h"
#include "sim/scenario/event.h"

namespace vlog::testing {

// Thread rule: the world's; nothing here runs inside a step of it.
class Actions {
 public:
  // All of them outlive the run.
  Actions(NodeWorld& nodes, const std::set<uint64_t>& members, Faults& faults, Lifecycle& lifecycle,
          Observations& seen, Operators& operators, Clients& clients,
          const scenario::Scenario& scenario, std::function<Roles()> roles,
          Surroundings& surroundings)
      : surroundings_(surroundings),
        scenario_(scenario),
        roles_(std::move(roles)),
        nodes_(nodes),
        members_(members),
        faults_(faults),
        lifecycle_(lifecycle),
        seen_(seen),
        operators_(operators),
        clients_(clients) {}

  // Both as in scenario::DrawnEvent. It writes down in the event whom its roles stood for.
  // kFailedPrecondition: it cannot happen now, and has not.
  Status Do(scenario::Event* event, uint64_t pick);

 private:
  struct Doing;
  // The members that `who` stands for: one, or those of a zone. For a kind, its clients.
  std::vector<scenario::Process> Expand(const scenario::Process& who) const;
  // OK if `act` succeeds for any of them.
  Status ForEach(const scenario::Process& who,
                 const std::function<Status(const scenario::Process&)>& act) const;
  Status Kill(const scenario::Process& who, bool power, Faults::Lasts lasts);
  Status Pause(const scenario::Process& who, Faults::Lasts lasts);
  Status ChangeClock(const scenario::Process& who, const scenario::Clock& clock);
  void CutClient(uint32_t number, const scenario::Cut& cut, bool from_all, Faults::Lasts lasts);
  // Cuts each client off from the side of `cut` that its zone is not on.
  void CutClientsAlong(const scenario::Cut& cut, Faults::Lasts lasts);
  Status Cut(scenario::Cut cut, Faults::Lasts lasts);
  Status Resolve(scenario::Process* who, uint64_t pick) const;
  Status KillClient(uint32_t number, Faults::Lasts lasts);
  Status PauseClient(uint32_t number, Faults::Lasts lasts);
  Status Slow(const scenario::Slow& slow, Faults::Lasts lasts);
  Status ResolveRoles(scenario::Event* event, uint64_t pick) const;
  void NoteRaces(const scenario::Swap& swap);
  // A fault that nobody else counts.
  void Tell(const std::string& fault) { nodes_.world.TellFault(fault); }

  Surroundings& surroundings_;
  const scenario::Scenario& scenario_;
  const std::function<Roles()> roles_;  // of the last segment
  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  Faults& faults_;
  Lifecycle& lifecycle_;
  Observations& seen_;
  Operators& operators_;
  Clients& clients_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_ACTIONS_H_
