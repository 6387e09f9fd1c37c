// Every method that a node answers, called by every kind of peer: none is open by mistake.
#include <catch2/catch.hpp>
#include <map>
#include <set>

#include "admin/act_wire.h"
#include "admin/node_wire.h"
#include "admin/record_ages.h"
#include "loglets/electing/params.h"
#include "loglets/electing/wire.h"
#include "loglets/on_nodes/move_wire.h"
#include "loglets/on_nodes/push_wire.h"
#include "loglets/sequencer/store_row.h"
#include "loglets/sequencer/wire.h"
#include "metastore/paxos/register_wire.h"
#include "scenario/access_world.h"
#include "server/health_wire.h"

namespace vlog::testing::access_methods_test {
namespace {

using env::PeerKind;
using rpc::Access;

struct Row {
  Access access;
  rpc::Message request;  // about the log "orders", where the method is about logs
};
using Rows = std::map<rpc::Method, Row>;

const LogletId kLoglet{"orders", SegmentIndex(0), ProposalId(7)};

Batch OneBatch() {
  BatchBuilder builder(WriterId(5), SeqNo(0));
  builder.Add("x");
  return std::move(builder).Finish();
}

void AddSequencer(Rows* rows) {
  namespace sequencer = loglets::sequencer;
  sequencer::SequencerRequest append;
  append.loglet = kLoglet;
  append.batches = {OneBatch()};
  (*rows)[sequencer::kAppendMethod] = {Access::kAppend, sequencer::Encode(append)};
  (*rows)[sequencer::kAppendAtMethod] = (*rows)[sequencer::kAppendMethod];
  (*rows)[sequencer::kTailMethod] = {Access::kRead,
                                     sequencer::Encode(kLoglet, sequencer::TimedTailRequest())};
  sequencer::StoreRequest store{DiskId(1), sequencer::OwnerId(1), Offset(), {}};
  (*rows)[sequencer::kOwnerStoreMethod] = {Access::kAppend, sequencer::Encode(kLoglet, store)};
  sequencer::ReadRequest read;
  read.to = Offset(1);
  (*rows)[sequencer::kReadMethod] = {Access::kRead, sequencer::Encode(kLoglet, read)};
  (*rows)[sequencer::kSubscribeMethod] = {
      Access::kRead, rpc::Message(loglets::on_nodes::EncodeSubscribe({kLoglet, "", {}}))};
  for (rpc::Method method :
       {sequencer::kStoreMethod, sequencer::kStoreRowMethod, sequencer::kSealMethod,
        sequencer::kRepairMethod, sequencer::kPatchMethod, sequencer::kTrimMethod,
        sequencer::kWelcomeMethod, sequencer::kNodeMethod, sequencer::kHandOverMethod,
        sequencer::kPrepareMethod, sequencer::kReachMethod, sequencer::kFollowMethod,
        sequencer::kFetchMethod, sequencer::kRouteMethod, sequencer::kPromptMethod}) {
    (*rows)[method] = {Access::kNode, rpc::Message()};
  }
}

void AddElecting(rpc::Method base, Rows* rows) {
  namespace electing = loglets::electing;
  electing::ReplicaRequest request;
  request.loglet = kLoglet;
  request.to = Offset(1);
  electing::ReplicaRequest append = request;
  append.batches.push_back(OneBatch());
  (*rows)[base + electing::kAppendVerb] = {Access::kAppend, electing::Encode(append)};
  (*rows)[base + electing::kAppendAtVerb] = (*rows)[base + electing::kAppendVerb];
  for (electing::Verb verb : {electing::kTailVerb, electing::kReadVerb, electing::kWatchVerb,
                              electing::kCampaignVerb, electing::kStatusVerb}) {
    (*rows)[base + verb] = {Access::kRead, electing::Encode(request)};
  }
  (*rows)[base + electing::kSubscribeVerb] = {
      Access::kRead, rpc::Message(loglets::on_nodes::EncodeSubscribe({kLoglet, "", {}}))};
  for (electing::Verb verb : {electing::kPeerVerb, electing::kSealVerb, electing::kTrimVerb,
                              electing::kNodeVerb, electing::kFillVerb, electing::kPatchVerb}) {
    (*rows)[base + verb] = {Access::kNode, rpc::Message()};
  }
}

void AddActs(Rows* rows) {
  server::ActRequest request;
  request.log = "orders";
  request.segment = SegmentIndex(0);
  rpc::Message message = server::Encode(request);
  (*rows)[server::kListLogsMethod] = {Access::kAnybody, message};
  (*rows)[server::kHelpMethod] = {Access::kAppend, message};
  (*rows)[server::kTrimMethod] = {Access::kTrim, message};
  (*rows)[server::kReconfigureMethod] = {Access::kReconfigure, message};
  request.what = server::ActRequest::What::kLook;
  message = server::Encode(request);
  (*rows)[server::kReadChainMethod] = {Access::kRead, message};
  // What both tell is for all; what they change is for operators.
  (*rows)[server::kMembersActMethod] = {Access::kAnybody, message};
  (*rows)[server::kAccessMethod] = {Access::kAnybody, message};
  (*rows)[server::kEngineMethod] = {Access::kOperate, message};
  request.what = server::ActRequest::What::kDo;
  request.keep = virtuallog::KeepRequest();
  request.keep->log = "orders";
  (*rows)[server::kKeepMethod] = {Access::kRead, server::Encode(request)};
}

Rows AllRows() {
  Rows rows;
  rows[server::kStatusMethod] = {Access::kAnybody, rpc::Message()};
  rows[server::kMembersMethod] = {Access::kAnybody, rpc::Message()};
  rows[server::kRecordAgeMethod] = {Access::kAppend,
                                    rpc::Message(server::EncodeRecordAgeRequest("orders", {}))};
  rows[server::kScrubMethod] = {Access::kOperate, rpc::Message()};
  rows[server::kOriginMethod] = {Access::kNode, rpc::Message()};
  rows[server::kTestimonyMethod] = {Access::kNode, rpc::Message()};
  const rpc::Message report = loglets::on_nodes::EncodeMoveReport({kLoglet});
  rows[loglets::on_nodes::kReportMoveMethod] = {Access::kNode, report};
  rows[loglets::on_nodes::kMoveProgressMethod] = {Access::kRead, report};
  for (rpc::Method method :
       {metastore::kVoteMethod, metastore::kWatchMethod, metastore::kInfoMethod}) {
    rows[method] = {Access::kNode, rpc::Message()};
  }
  AddSequencer(&rows);
  AddElecting(rpc::kPaxosLogletBase, &rows);
  AddElecting(rpc::kRaftLogletBase, &rows);
  AddActs(&rows);
  return rows;
}

// One process that calls node 1, as whoever its certificate says.
struct Caller {
  Caller(AccessWorld& world, PeerKind kind, const std::string& name, bool proven = true)
      : world(world), image(world.nodes.world) {
    std::string host = "caller-" + name;
    if (proven) world.nodes.fabric.SetCertificate(host, CertificateOf(kind, name));
    env = std::make_unique<env::SimEnv>(world.nodes.world, image, host, &world.nodes.fabric);
    rpc::Identity identity;
    identity.cluster = world.nodes.cluster();
    identity.instance = env->RandomId();
    identity.process = host;
    if (proven && kind == PeerKind::kNode) {
      identity.node = NodeId(std::stoull(name));
      identity.disk = DiskId(99);
      identity.incarnation = Incarnation(1);
    }
    rpc::ChannelOptions options;
    options.address = NodeWorld::AddressOf(1);
    channel = rpc::NewChannel(*env, std::move(identity), std::move(options), nullptr);
  }
  ~Caller() { env->Crash(); }

  Status Call(rpc::Method method, const rpc::Message& request) {
    Instant deadline = env->scheduler().Now() + std::chrono::seconds(5);
    rpc::Call call(method, request.header, request.payload, deadline);
    auto reply = RunTask(world.nodes.world, *env, channel->Run(std::move(call)));
    REQUIRE(reply.has_value());
    return reply->status();
  }
  bool IsRefused(rpc::Method method, const rpc::Message& request) {
    return absl::IsPermissionDenied(Call(method, request));
  }

  AccessWorld& world;
  env::SimDiskImage image;
  std::unique_ptr<env::SimEnv> env;
  std::shared_ptr<rpc::Channel> channel;
};

// Who may call a method of this access, of those who may only do what their names say.
std::set<std::string> AllowedBy(Access access) {
  switch (access) {
    case Access::kNode:
      return {};
    case Access::kAnybody:
      return {"reader", "writer", "trimmer", "swapper", "nobody"};
    case Access::kRead:
      return {"reader", "writer"};
    case Access::kAppend:
      return {"writer"};
    case Access::kTrim:
      return {"trimmer"};
    case Access::kReconfigure:
      return {"swapper"};
    default:
      return {};
  }
}

TEST_CASE("Access: every method is called by every kind of peer") {
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  metastore::AccessChange change;
  change.remove = metastore::FirstRules();
  change.allow = {RuleOf("reader", metastore::Bit(rpc::Right::kRead), "orders"),
                  RuleOf("writer", metastore::Bit(rpc::Right::kAppend), "orders"),
                  RuleOf("trimmer", metastore::Bit(rpc::Right::kTrim), "orders"),
                  RuleOf("swapper", metastore::Bit(rpc::Right::kReconfigure), "orders")};
  REQUIRE(world.Change(*ann, std::move(change)).ok());
  Rows rows = AllRows();
  std::map<rpc::Method, Access> methods = world.nodes.node(1)->methods();
  CHECK(methods.size() == rows.size());
  Caller node(world, PeerKind::kNode, "9");
  Caller someone(world, PeerKind::kOperator, "bob");
  Caller plain(world, PeerKind::kClient, "plain", /*proven=*/false);
  std::vector<std::unique_ptr<Caller>> clients;
  std::vector<std::string> names = {"reader", "writer", "trimmer", "swapper", "nobody"};
  for (const std::string& name : names) {
    clients.push_back(std::make_unique<Caller>(world, PeerKind::kClient, name));
  }
  for (const auto& [method, access] : methods) {
    CAPTURE(method);
    REQUIRE(rows.contains(method));
    const Row& row = rows.at(method);
    CHECK(row.access == access);
    CHECK_FALSE(node.IsRefused(method, row.request));
    CHECK_FALSE(plain.IsRefused(method, row.request));
    // None of them owns a ledger.
    bool of_owner = method == loglets::sequencer::kOwnerStoreMethod;
    CHECK(someone.IsRefused(method, row.request) == (access == Access::kNode || of_owner));
    std::set<std::string> allowed = AllowedBy(of_owner ? Access::kNode : access);
    // Whoever may do anything to a log may see its chain, and readers ask what became of a swap.
    if (method == server::kReadChainMethod) allowed.insert({"trimmer", "swapper"});
    if (method == server::kHelpMethod) allowed.insert("reader");
    for (size_t i = 0; i < names.size(); ++i) {
      CAPTURE(names[i]);
      CHECK(clients[i]->IsRefused(method, row.request) == !allowed.contains(names[i]));
    }
  }
  // Those that change members and rules.
  server::ActRequest changes;
  for (auto what : {changes.what, server::ActRequest::What::kChangeAcceptors}) {
    changes.what = what;
    for (rpc::Method method : {server::kMembersActMethod, server::kAccessMethod}) {
      if (method == server::kAccessMethod && what != server::ActRequest::What::kDo) continue;
      for (auto& client : clients) CHECK(client->IsRefused(method, server::Encode(changes)));
      CHECK_FALSE(someone.IsRefused(method, server::Encode(changes)));
    }
  }
}

TEST_CASE("Access: a client makes no loglet and chooses no members, and reads the last copy") {
  namespace electing = loglets::electing;
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  client::NewLog raft;
  raft.kind = "raft";
  auto log = ann->Run(ann->cluster->OpenOrCreateLog("orders", raft));
  REQUIRE(log.ok());
  virtuallog::Segment segment = (*log)->known_chain()->last();
  world.nodes.RunFor(std::chrono::seconds(1));
  ann.reset();
  // It has forgotten who the members are, and none is there to tell it.
  for (uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
  for (uint64_t node : {1, 2}) world.nodes.Start(node);
  REQUIRE(world.nodes.AwaitJoined());
  world.nodes.Crash(2);
  Caller reader(world, PeerKind::kClient, "reader");
  electing::ReplicaRequest request;
  request.loglet = {"orders", segment.index, segment.made.id};
  request.disk = world.nodes.node(1)->identity().disk;
  request.params = segment.made.params;
  auto is_served = [&](const electing::ReplicaRequest& asked) {
    rpc::Method method = rpc::kRaftLogletBase + electing::kTailVerb;
    if (reader.Call(method, electing::Encode(asked)).ok()) return true;
    world.nodes.RunFor(std::chrono::seconds(15));
    return reader.Call(method, electing::Encode(asked)).ok();
  };
  electing::ReplicaRequest other = request;
  other.loglet.proposal = ProposalId(7);
  CHECK_FALSE(is_served(other));
  electing::Params params = *electing::DecodeParams(request.params);
  params.first_leader = NodeId(params.first_leader.value() % 3 + 1);
  other = request;
  other.params = electing::EncodeParams(params);
  CHECK_FALSE(is_served(other));
  CHECK(is_served(request));
}

}  // namespace
}  // namespace vlog::testing::access_methods_test
