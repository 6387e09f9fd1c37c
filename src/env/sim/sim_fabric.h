// The network between simulated hosts: who can reach whom, how late, and what goes wrong on the
// way.
//
// A host is named like the SimEnv that runs on it; the next life of the same name is the same host.
// Every delivery goes into the trace hash, and each fault that fires is counted by name.
#ifndef VLOG_ENV_SIM_SIM_FABRIC_H_
#define VLOG_ENV_SIM_SIM_FABRIC_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/network.h"
#include "env/sim/sim_tap.h"
#include "env/sim/sim_world.h"

namespace vlog::env {

class SimLink;
struct SimAttempt;
struct SimBacklog;

// Uniform in [0, most]; 0 if `most` is less.
Duration DrawUpTo(RandomStream& random, Duration most);

// What the peers of a process that crashes get to see.
enum class CrashNews {
  kRandom,  // one of the two, each connection for itself
  kReset,   // its kernel resets its connections
  kSilent,  // nothing (the machine lost power), until they send to the host's next life
};

// Thread rule: the world's. The world outlives it, and it outlives the SimEnvs on it. Knobs may be
// turned at any time.
class SimFabric {
 public:
  explicit SimFabric(SimWorld& world) : world_(world), life_(world.BeginLife()) {}
  ~SimFabric();

  // The delay of each piece is uniform in [min, max]; by direction, or for all that have none.
  void SetDelay(Duration min, Duration max) { delay_ = {min, max}; }
  void SetDelay(const std::string& from, const std::string& to, Duration min, Duration max) {
    delays_[{from, to}] = {min, max};
  }
  // Adds to the delay in both directions, or takes back with a negative time. "": any other host.
  void AddDelay(const std::string& a, const std::string& b, Duration more) {
    added_delays_[{a, b}] += more;
  }

  // The host runs on the machine of another one, and shares the faults of its links.
  void PutOnMachine(const std::string& host, const std::string& machine) {
    machines_[host] = machine;
  }
  // Hosts of different zones have a delay of their own. A host without a zone is in `usual`.
  void SetZone(const std::string& host, std::string zone) { zones_[host] = std::move(zone); }
  void SetZoneDelay(std::string usual, Duration min, Duration max) {
    usual_zone_ = std::move(usual);
    zone_delay_ = {min, max};
  }
  // What each host can send, and receive, in a second; its connections share that. 0: no limit.
  // Bytes that are already queued continue at the new rate.
  void SetBandwidth(uint64_t bytes_per_second);

  // The host's one CPU takes this long for each message that it receives; connections take turns.
  void SetMessageCost(const std::string& host, Duration cost) { cpus_[host].cost = cost; }
  // By host: the bytes that its process has written and not sent, or received and not read.
  std::map<std::string, uint64_t> QueuedBytes();
  struct Traffic {
    uint64_t sent = 0;
    uint64_t received = 0;
  };
  Traffic TrafficOf(const std::string& host) { return ports_[host].traffic; }

  // Nothing gets from one host to the other until Heal(). A connection whose bytes met the cut
  // either delivers them after the healing or never delivers anything again, by the seed. New
  // connections are not made while either direction is cut.
  void Cut(const std::string& from, const std::string& to);
  void Heal(const std::string& from, const std::string& to);
  // Both directions between each host of `some` and every other one.
  void Isolate(const std::set<std::string>& some);
  // As a firewall between them that says "refused" for `to`: open connections are reset, and no new
  // ones are made from `from`, until Admit() or HealAll().
  void Refuse(const std::string& from, const std::string& to);
  void Admit(const std::string& from, const std::string& to) { refusals_.erase({from, to}); }
  // The host drops new connections without an answer, and keeps those that are open.
  void DropConnects(const std::string& host, bool drops) { firewalls_[host] += drops ? 1 : -1; }
  void HealAll();
  // The host is off: nothing reaches it and nobody refuses. Its life, if any, does not notice.
  void SetMachineDown(const std::string& host, bool down);
  // A piece is lost with this probability: half of the time that shows as a delay, else the
  // connection stalls for up to `longest_stall` and is reset.
  void SetLoss(double probability, Duration longest_stall = std::chrono::seconds(5)) {
    loss_ = probability, longest_stall_ = longest_stall;
  }
  // The host's link loses this share of the pieces in each direction. TCP sends them again, after a
  // timeout that doubles with each loss in a row.
  void SetPacketLoss(const std::string& host, double share) { packet_losses_[host] = share; }
  // All that one Write() call sent arrives twice, with this probability. The first call of each
  // side, which shakes hands, is spared.
  void SetDuplication(double probability) { duplication_ = probability; }
  // The host's protocol relies on TCP to deliver each byte once.
  void NeverDuplicate(const std::string& host) { exact_.insert(host); }
  // When a side closes or drops a connection, what it has on its way may be late by up to `most`:
  // it may arrive after the bytes of the connection that came next.
  void SetStragglers(double probability, Duration most) {
    stragglers_ = probability, straggler_delay_ = most;
  }
  // Tears every connection between the two hosts.
  void ResetConnections(const std::string& a, const std::string& b);
  void SetCrashNews(CrashNews news) { crash_news_ = news; }
  // Null: nobody looks. The tap outlives the fabric, or is taken off before.
  void SetTap(SimTap* tap) { tap_ = tap; }
  // The processes of this host have no file descriptor left for Accept().
  void SetAcceptShortage(const std::string& host, bool shortage);

  // What the host proves of itself, without any cryptography, on connections that are made from now
  // on with others that have one; null: they are plain.
  void SetCertificate(const std::string& host, std::shared_ptr<const Certificate> certificate) {
    certificates_[host] = std::move(certificate);
  }

  const std::map<std::string, uint64_t>& fault_counts() const { return fault_counts_; }
  // Connections that have not been forgotten by both sides.
  size_t connections();

  // --- for SimNetwork and SimLink ---

  void HostUp(const std::string& host, LifeId life) { hosts_[host] = life; }
  void HostCrashed(const std::string& host, LifeId life);
  bool HasLife(const std::string& host) const;
  std::shared_ptr<const Certificate> CertificateOf(const std::string& host) const {
    auto found = certificates_.find(host);
    return found == certificates_.end() ? nullptr : found->second;
  }
  void Connect(std::shared_ptr<SimAttempt> attempt);
  // Null if something else listens there.
  std::shared_ptr<SimBacklog> Listen(Address at, LifeId life);
  uint16_t FreePort() { return next_port_++; }
  bool IsCut(const std::string& from, const std::string& to) const;
  bool HasAcceptShortage(const std::string& host) const { return shortages_.contains(host); }
  // Chance on the way from one host to the other.
  RandomStream& RandomOf(const std::string& from, const std::string& to);
  Duration DrawDelay(const std::string& from, const std::string& to);
  // The time that packet loss adds, with this first timeout.
  Duration DrawRetransmissions(const std::string& from, const std::string& to, Duration timeout);
  // Counts bytes that set out now on `stream`, and returns when the last of them arrives.
  Instant Transmit(const std::string& from, const std::string& to, uint64_t stream, size_t bytes);
  // The same; `delay` is the part of that time which is not spent in a queue.
  Instant Transmit(const std::string& from, const std::string& to, uint64_t stream, size_t bytes,
                   Duration* delay);
  // Queues a message for the CPU, and returns when it has been paid for; none: it is free.
  std::optional<Instant> Compute(const std::string& host);
  SimTap* tap() const { return tap_; }
  void At(Instant when, async::Work work) { world_.StartTimer(life_, when, std::move(work)); }
  void Count(const std::string& fault) {
    ++fault_counts_[fault];
    world_.TellFault(fault);
  }
  SimWorld& world() { return world_; }
  uint64_t bandwidth() const { return bandwidth_; }
  double loss() const { return loss_; }
  Duration longest_stall() const { return longest_stall_; }
  double duplication() const { return duplication_; }
  bool IsExact(const std::string& host) const { return exact_.contains(host); }
  double stragglers() const { return stragglers_; }
  Duration straggler_delay() const { return straggler_delay_; }

 private:
  using Direction = std::pair<std::string, std::string>;
  // One direction of a host's network interface.
  struct Line {
    Instant busy_until;
    std::map<uint64_t, Instant> streams;  // that have bytes in it, and until when

    // When bytes have passed that take `alone` on the idle line.
    Instant Pass(uint64_t stream, Instant now, Duration alone);
  };
  struct Cpu {
    Duration cost{0};
    Instant busy_until;
  };
  struct Port {
    Line out;
    Line in;
    Traffic traffic;
  };

  [[nodiscard]] const std::string& MachineOf(const std::string& host) const;
  [[nodiscard]] bool IsOn(const std::string& host, const std::string& name) const;
  [[nodiscard]] bool Blocks(const std::set<Direction>& ways, const Direction& way) const;
  void Knock(std::shared_ptr<SimAttempt> attempt);
  std::vector<std::shared_ptr<SimLink>> Links();

  SimWorld& world_;
  LifeId life_;  // of the network itself
  std::pair<Duration, Duration> delay_{std::chrono::microseconds(50),
                                       std::chrono::microseconds(500)};
  std::map<Direction, std::pair<Duration, Duration>> delays_;
  std::map<Direction, Duration> added_delays_;
  std::map<Direction, RandomStream*> random_;
  std::map<std::string, std::string> zones_;
  std::string usual_zone_;
  std::optional<std::pair<Duration, Duration>> zone_delay_;
  uint64_t bandwidth_ = 0;
  std::map<std::string, Port> ports_;
  std::map<std::string, Cpu> cpus_;
  SimTap* tap_ = nullptr;
  std::map<std::string, std::string> machines_;
  std::set<Direction> cuts_;
  std::set<Direction> refusals_;
  std::map<std::string, int> firewalls_;
  std::set<std::string> machines_down_;
  std::set<std::string> shortages_;
  std::set<std::string> exact_;
  std::map<std::string, std::shared_ptr<const Certificate>> certificates_;
  std::map<std::string, double> packet_losses_;
  double loss_ = 0;
  Duration longest_stall_{0};
  double duplication_ = 0;
  double stragglers_ = 0;
  Duration straggler_delay_{0};
  CrashNews crash_news_ = CrashNews::kRandom;

  std::map<std::string, LifeId> hosts_;  // the newest life of each, maybe over; 0: over
  std::map<Address, std::weak_ptr<SimBacklog>> listening_;
  std::map<uint64_t, std::weak_ptr<SimLink>> links_;  // by id, in the order of their making
  uint64_t next_link_ = 1;
  uint16_t next_port_ = 40000;
  std::map<std::string, uint64_t> fault_counts_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_FABRIC_H_
