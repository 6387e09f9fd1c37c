#include "fuzz/targets.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "kv/request.h"
#include "sim/scenario/parse.h"
#include "storage/checkpoint.h"
#include "storage/journal_contents.h"
#include "storage/recovery_core.h"
#include "unit/rpc_corpus.h"
#include "virtuallog/chain.h"

// Replaces the function of ISA-L, so that every checksum is zero. Otherwise nearly all mutations
// would be rejected before they reach a parser.
extern "C" unsigned int crc32_iscsi(unsigned char* /*data*/, int /*size*/,  // NOLINT: its name
                                    unsigned int state) {
  return state;
}

namespace vlog::testing {
namespace {

using virtuallog::Chain;

std::vector<std::string> ChainCorpus() {
  virtuallog::Proposal made{ProposalId(1), "raft", "params", "created", "ann"};
  Chain first = Chain::Begin(made, WallTime{1000});
  made.id = ProposalId(2);
  made.policy.emplace().candidates = {NodeId(1), NodeId(2)};
  made.policy->kind = "raft";
  Chain second = *first.Extend(SegmentIndex(0), Lsn(10), made, WallTime{2000}, 1);
  Chain moved = *second.Modify(SegmentIndex(0), "params", "other", 0,
                               {"moved", "bob", WallTime{3000}}, ProposalId(3));
  made.id = ProposalId(4);
  virtuallog::Intent intent;
  intent.replaces = SegmentIndex(1);
  intent.successor = made;
  Chain planned = *moved.WithIntent(intent);
  virtuallog::Proposal marker{ProposalId(5), virtuallog::kMarkerKind, "", "gone", "ann"};
  return {first.Encode(),
          second.Encode(),
          moved.Encode(),
          planned.Encode(),
          planned.Delete(marker, WallTime{4000}).Encode(),
          virtuallog::EncodeProposal(made)};
}

bool ParseChain(std::string_view bytes) {
  bool proposal = virtuallog::DecodeProposal(bytes).has_value();
  StatusOr<Chain> chain = Chain::Decode(bytes);
  if (!chain.ok()) return proposal;
  chain->CheckInvariants();
  VLOG_CHECK(chain->Find(chain->first_lsn()) != nullptr, "a chain covers its first position");
  StatusOr<Chain> again = Chain::Decode(chain->Encode());
  VLOG_CHECK(again.ok() && again->Encode() == chain->Encode(), "a chain survives a round trip");
  return true;
}

constexpr storage::JournalId kJournal{7};
constexpr storage::JournalPosition kJournalStart{1, 0};

std::vector<std::string> JournalCorpus() {
  std::string file;
  storage::GroupHeader header{kJournalStart, kJournalStart};
  for (uint64_t group = 0; group < 3; ++group) {
    storage::Entry entry{storage::StreamId(1), 2, 2 * group, 2, "meta", Bytes::CopyOf("payload")};
    storage::JournalPosition at{kJournalStart.segment, file.size()};
    header.synced_up_to = header.previous_end = at;
    header.ordinal = 4 * group;
    for (const Bytes& piece : storage::EncodeGroup(kJournal, at, header, {entry, entry})) {
      file += piece.view();
    }
  }
  storage::Checkpoint checkpoint;
  storage::StreamTable streams([](const std::string&) { return nullptr; });
  checkpoint.streams = storage::EncodeStreams(streams);
  return {file, storage::EncodeCheckpoint(kJournal, checkpoint),
          storage::EncodeIndexFile(kJournal, checkpoint.index),
          storage::EncodeMeta({kJournal, 3, kJournalStart})};
}

bool ParseJournal(std::string_view bytes) {
  storage::RecoveryPlan plan =
      storage::PlanRecovery(kJournal, {{kJournalStart, Bytes::CopyOf(bytes)}}, 0, std::nullopt);
  for (const storage::Frame& frame : plan.frames) {
    VLOG_CHECK(frame.end().offset <= bytes.size(), "a recovered frame lies in the file");
  }
  StatusOr<storage::Checkpoint> checkpoint = storage::DecodeCheckpoint(kJournal, bytes);
  if (checkpoint.ok()) {
    storage::StreamTable streams([](const std::string&) { return nullptr; });
    storage::RestoreStreams(*checkpoint, 1, &streams).IgnoreError();
  }
  bool index = storage::DecodeIndexFile(kJournal, bytes).ok();
  bool meta = storage::DecodeMeta(std::string(bytes)).ok();
  return !plan.frames.empty() || checkpoint.ok() || index || meta;
}

std::vector<std::string> RespCorpus() {
  return {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n*1\r\n$4\r\nPING\r\n",
          "set \"a\\x41\\n\" 'b\\'c'\r\n\r\nget a\n", "*0\r\n*-1\r\n*1\r\n$0\r\n\r\n"};
}

// The requests up to the first error, if the bytes arrive in pieces of this size.
std::vector<kv::Words> ReadRequests(std::string_view bytes, size_t piece) {
  constexpr kv::RequestLimits kLimits = {10, 1 << 10, 1 << 8, 1 << 20};
  std::vector<kv::Words> requests;
  kv::RequestParser parser;
  std::string arrived;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    arrived += bytes.substr(at, piece);
    std::string_view left = arrived;
    for (;;) {
      kv::RequestParser::Found found = parser.Next(&left, kLimits);
      if (found == kv::RequestParser::Found::kError) return requests;
      if (found == kv::RequestParser::Found::kNothing) break;
      requests.push_back(std::exchange(parser.words(), {}));
    }
    arrived.erase(0, arrived.size() - left.size());
  }
  return requests;
}

bool ParseResp(std::string_view bytes) {
  std::vector<kv::Words> whole = ReadRequests(bytes, std::max<size_t>(bytes.size(), 1));
  VLOG_CHECK(whole == ReadRequests(bytes, 3), "it does not matter how the bytes arrive");
  return !whole.empty();
}

std::vector<std::string> ScenarioCorpus() {
  return {
      "nodes 5\nlog raft, led by 1\nwrite 2 writers, 60..200 B, 300/s\nread 1 reader\n"
      "1s swap to paxos, on 1 2 3\nwhen seal reaches 3 kill operator\n"
      "every 2s kill leader for 10..300ms\nsometimes lose 1 % for 1s, 2/s\n"
      "1.5s cut 1 | 2 3 for 2s\n2s disk 2 full for 1s\n2s clock 2 +1h\n2s phase late\n"
      "5s end\nexpect pause < 1s in late\nexpect swaps >= 1 # a comment\n",
      "each kind raft paxos\nlog $kind\n1s slow 1 | 2 3 by 100ms for 2s\n"
      "1s drain 2 for 1s\n2s policy 3 replicas\n2s restart 2 as older\n3s end\n"};
}

bool ParseScenarioText(std::string_view bytes) {
  StatusOr<std::vector<scenario::Scenario>> all = scenario::ParseScenarios(bytes, "fuzz");
  if (!all.ok() || all->empty()) return false;
  std::string text = scenario::Print(all->front());
  StatusOr<scenario::Scenario> again = scenario::ParseScenario(text, "fuzz");
  VLOG_CHECK(again.ok(), "a printed scenario can be read: " + Message(again.status()));
  return true;
}

}  // namespace

const std::vector<FuzzTarget>& FuzzTargets() {
  static const std::vector<FuzzTarget> targets = {{"frames", RpcCorpus, DecodeEverything},
                                                  {"chain", ChainCorpus, ParseChain},
                                                  {"journal", JournalCorpus, ParseJournal},
                                                  {"resp", RespCorpus, ParseResp},
                                                  {"scenario", ScenarioCorpus, ParseScenarioText}};
  return targets;
}

}  // namespace vlog::testing
