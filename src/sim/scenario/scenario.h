// A run as a scenario file describes it: a log, its load, what happens, and what is expected.
// Plain values; parse.h reads and writes them.
#ifndef VLOG_SIM_SCENARIO_SCENARIO_H_
#define VLOG_SIM_SCENARIO_SCENARIO_H_

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/time.h"
#include "sim/scenario/event.h"
#include "sim/scenario/expectation.h"
#include "sim/scenario/service.h"
#include "sim/scenario/variation.h"

namespace vlog::scenario {

// `log raft, led by 1`: the first segment.
struct Log {
  std::string kind = "sequencer";
  Place place;
  friend bool operator==(const Log&, const Log&) = default;
};

// `write 2 writers, 60 B, 300/s`, or `20 outstanding`.
struct Writers {
  uint32_t writers = 2;             // 0: nobody writes
  Range<uint64_t> bytes{100, 100};  // of a record
  using Rate = scenario::Rate;
  using Outstanding = scenario::Outstanding;
  std::variant<Rate, Outstanding> load = Rate{{300'000}};
  friend bool operator==(const Writers&, const Writers&) = default;
};

// `run kv, 2 clients`: a workload, on a log of the same name.
struct Run {
  std::string name;
  uint32_t clients = 3;
  uint32_t swap_percent = 100;  // `10 % swaps`: of the rate at which its clients swap by themselves
  uint32_t load_percent = 100;  // `10 % load`: of the rate at which they append
  friend bool operator==(const Run&, const Run&) = default;
};

inline bool HasRates(const Run& run) { return run.name == "mixed" || run.name == "rivals"; }

enum class Certificates { kNone, kOptional, kRequired };

// `zones a 1 2, b 3 4`
struct Zone {
  std::string name;
  std::vector<NodeId> nodes;
  friend bool operator==(const Zone&, const Zone&) = default;
};

// `disks 20 MB/s, 1..2ms`
struct Disks {
  uint64_t bytes_per_second = 0;  // of writes; 0: no limit
  Span latency{std::chrono::microseconds(50), std::chrono::microseconds(300)};  // of an operation
  friend bool operator==(const Disks&, const Disks&) = default;
};

// What one `$name` stands for: `each kind sequencer paxos raft` gives one scenario for each value.
struct Choice {
  std::string name;
  std::string value;
  friend bool operator==(const Choice&, const Choice&) = default;
};

// The lines of a scenario's events and expectations in its file, from 1; for messages. Scenarios
// that say the same are equal, wherever it stands.
struct FileLines {
  std::vector<size_t> events;
  std::vector<size_t> expect;
  friend bool operator==(const FileLines&, const FileLines&) { return true; }
};

struct Scenario {
  std::vector<Choice> choices;  // that made this scenario out of its file
  uint32_t nodes = 3;           // they are numbered from 1
  Log log;
  Writers write;
  uint32_t readers = 0;
  Span delay{std::chrono::microseconds(100), std::chrono::milliseconds(1)};  // of each message
  std::vector<TimedEvent> events;  // in the order of the file, without `end`
  Duration end{0};
  std::vector<Expectation> expect;
  FileLines lines;
  std::optional<Span> zone_delay = {};  // `delay 1ms, 30ms between zones`
  std::vector<Zone> zones = {};
  uint64_t link_bytes_per_second = 0;  // `links 20 MB/s`: of each host, each way; 0: no limit
  Disks disks = {};
  uint64_t batch_bytes = 0;  // `batches 32 KiB`: the writers' largest; 0: not given
  Duration warmup{0};        // `warmup 2s`: figures count from then on

  std::vector<Run> runs = {};
  uint32_t logs = 1;  // `logs 1000`: those of the writers and readers
  Duration cpu{0};    // `cpu 50us`: for each message that a node receives
  Certificates certificates = Certificates::kNone;
  Duration archive_every{0};  // `archive every 1s`; 0: no archive
  Duration rehome_after{0};   // `rehome after 300ms`; 0: not given
  Decimal draw = {};          // `draw 40 %`, see Drawn(); 0: not given

  Decimal read_percent = {};  // `mix 90 % reads`
  Target target = Target::kLog;
  bool own_connections = false;                // `connections own`
  std::vector<std::string> client_zones = {};  // `clients in a b`; empty: the first zone
  std::vector<std::string> reader_zones = {};  // `readers in c`; empty: as the other clients
  Duration lasting{0};   // `lasting 30s`: a minority stays faulty for so long after the end
  bool poisson = false;  // `arrivals poisson`, in place of `arrivals even`
  Duration resting{0};   // `resting 5min`: after `lasting`, the cluster has so long to come to rest
  Mode mode = Mode::kInferred;
  std::set<Aspect> vary = {};
  ProtocolLimits limits = {};  // `limits timeouts 50 %, window 2`
  Duration lasting_disk{0};    // `lasting 3min, slow by 1s`: the only quorum has such a disk
  Service service = {};        // of the program, and in no line

  // Whether it is about performance. Its journal files and batches then have their real sizes, and
  // no checker sends requests of its own.
  bool Measures() const;
  const char* ModeName() const { return Measures() ? "measuring" : "checking"; }
  // Clients are numbered from 1. "" without zones.
  std::string ZoneOfClient(uint32_t number) const;
  uint32_t CountClients() const {
    uint32_t count = write.writers + readers;
    for (const Run& run : runs) count += run.clients;
    return count + static_cast<uint32_t>(ServiceProcesses().size());
  }
  // They are the last clients.
  [[nodiscard]] std::vector<ServiceProcess> ServiceProcesses() const {
    return service.Processes(nodes);
  }
  // None: that client is no process of the service.
  [[nodiscard]] std::optional<ServiceProcess> ServiceProcessOf(uint32_t client) const;
  // The clients that `who` names by their kind; all of that kind if it names no single one.
  [[nodiscard]] std::vector<uint32_t> ClientsOf(const Process& who) const;
  [[nodiscard]] bool HasWorkloads() const { return !runs.empty() || !service.empty(); }
  template <typename Kind>
  bool Has() const {
    return std::ranges::any_of(
        events, [](const TimedEvent& each) { return std::holds_alternative<Kind>(each.event); });
  }
  // Whether a disk may lose data, or stop its node.
  bool HarmsDisks() const;
  // "" without zones. Nodes that no zone names take them in turn.
  std::string ZoneOf(NodeId node) const {
    for (const Zone& zone : zones) {
      if (std::ranges::count(zone.nodes, node) > 0) return zone.name;
    }
    return zones.empty() ? "" : zones[(node.value() - 1) % zones.size()].name;
  }
  friend bool operator==(const Scenario&, const Scenario&) = default;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_SCENARIO_H_
