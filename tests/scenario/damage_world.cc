#include "scenario/damage_world.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "backup/recover.h"
#include "client/rehome.h"
#include "client/scrub.h"
#include "embedded/directory.h"
#include "scenario/lifecycle.h"

namespace vlog::testing {
namespace {

using namespace lifecycle;
using env::kBlockBytes;

constexpr Lsn kDamageTrim{2};
// The large records go to the stripes of a striped log.
constexpr std::array<size_t, 7> kDamageSizes = {3000, 10, 900, 17000, 40, 2500, 300};

}  // namespace

std::string ToString(const DiskDamage& damage) {
  const std::array<const char*, 5> names = {"flipped bit", "zeros", "lost write", "bad sector",
                                            "removal"};
  return absl::StrCat(names.at(static_cast<size_t>(damage.harm)), " in ", damage.file, " at ",
                      damage.offset);
}

DamageWorld::DamageWorld(uint64_t seed, const std::string& kind, bool power_loss)
    : seed_(seed), victim_(seed % 3 + 1), power_loss_(power_loss), nodes_(seed) {
  nodes_.SetSegmentBytes(32 << 10);
  nodes_.SetReplaceAfter(std::chrono::seconds(1));
  nodes_.SetRehomeAfter(std::chrono::seconds(5));
  REQUIRE(StartAll());
  Person writer(nodes_, "writer");
  writer.Connect(1);
  virtuallog::SharedLog* log =
      writer.Run(writer.cluster->OpenOrCreateLog("a", OfKind(kind))).value();
  std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  for (size_t bytes : kDamageSizes) Append(writer, *appender, bytes);
  REQUIRE(writer.Run(log->Reconfigure("", "the test needs a sealed segment")).ok());
  REQUIRE(writer.Run(log->Trim(kDamageTrim)).ok());
  for (size_t bytes : kDamageSizes) Append(writer, *appender, bytes);
  nodes_.RunFor(std::chrono::milliseconds(80));
  writer.env->Crash();
  for (uint64_t node : {victim_, other(1), other(2)}) {
    if (!power_loss) REQUIRE(nodes_.Stop(node).ok());
    nodes_.Crash(node);
  }
  NoteBlocks();
}

void DamageWorld::Append(Person& writer, virtuallog::Appender& appender, size_t bytes) {
  std::string record = absl::StrCat(records_.size(), ":", std::string(bytes, 'r'));
  REQUIRE(writer.Run(appender.Append(record)).value() == Lsn(records_.size()));
  records_.push_back(record);
  nodes_.RunFor(std::chrono::milliseconds(20));
  NoteBlocks();
}

uint64_t DamageWorld::untrimmed() const { return records_.size() - kDamageTrim.value(); }

// ---- damage ----

void DamageWorld::NoteBlocks() {
  for (const std::string& file : nodes_.image(victim_).names()) {
    std::string contents = nodes_.image(victim_).contents(file);
    for (uint64_t offset = 0; offset < contents.size(); offset += kBlockBytes) {
      auto& [before, now] = blocks_[{file, offset}];
      std::string block = contents.substr(offset, kBlockBytes);
      if (block != now) before = std::exchange(now, block);
    }
  }
}

// A byte in the used part of the block. Two of three lie outside the records' padding.
uint64_t DamageWorld::OffsetToHit(const DiskDamage& damage) {
  const std::string& block = blocks_.at({damage.file, damage.offset}).second;
  uint64_t draw = (seed_ * 31 + damage.offset / kBlockBytes + 1) * 2654435761U;
  size_t used = block.find_last_not_of('\0') + 1;
  size_t at = draw % (used == 0 ? block.size() : used);
  size_t header = block.find_first_not_of('r', at);
  return draw % 3 != 0 && header + 64 < used && header < used ? header + draw % 64 : at;
}

std::string DamageWorld::Harmed(const DiskDamage& damage) {
  auto [before, block] = blocks_.at({damage.file, damage.offset});
  before.resize(block.size(), '\0');
  if (damage.harm == Harm::kLostWrite) return before;
  if (damage.harm == Harm::kZeros) return std::string(block.size(), '\0');
  block[OffsetToHit(damage)] ^= 4;
  return block;
}

std::vector<DiskDamage> DamageWorld::ListDamage() {
  std::vector<DiskDamage> all;
  for (const std::string& file : nodes_.image(victim_).names()) {
    all.push_back({Harm::kRemovedFile, file});
    size_t size = nodes_.image(victim_).contents(file).size();
    for (uint64_t offset = 0; offset < size; offset += kBlockBytes) {
      all.push_back({Harm::kBadSector, file, offset});
      std::set<std::string> seen = {blocks_.at({file, offset}).second};
      for (Harm harm : {Harm::kFlippedBit, Harm::kZeros, Harm::kLostWrite}) {
        if (seen.insert(Harmed({harm, file, offset})).second) all.push_back({harm, file, offset});
      }
    }
  }
  return all;
}

void DamageWorld::Inflict(const DiskDamage& damage) {
  env::SimDiskImage& image = nodes_.image(victim_);
  if (damage.harm == Harm::kRemovedFile) return image.Truncate(damage.file, 0);
  bad_sector_ = damage.harm == Harm::kBadSector;
  if (bad_sector_) return image.BreakSector(damage.file, damage.offset + OffsetToHit(damage));
  // No intact group header follows the block that holds the last one.
  std::pair<std::string, uint64_t> last_group;
  for (const std::string& file : image.names()) {
    size_t at = file.ends_with(".seg") ? image.contents(file).rfind(std::string("VG,\0", 4))
                                       : std::string::npos;
    if (at != std::string::npos) last_group = {file, at / kBlockBytes * kBlockBytes};
  }
  looks_torn_ = power_loss_ && damage.harm != Harm::kFlippedBit &&
                last_group == std::pair(damage.file, damage.offset);
  image.Overwrite(damage.file, damage.offset, Harmed(damage));
}

// ---- checks ----

uint64_t DamageWorld::ReadBack(Person& reader, virtuallog::SharedLog& log, Lsn tail) {
  uint64_t count = 0;
  for (std::unique_ptr<virtuallog::Reader> cursor = log.NewReader(Lsn());
       cursor->position() < tail;) {
    StatusOr<virtuallog::ReadItem> item = reader.Run(cursor->Next());
    REQUIRE(item.status() == absl::OkStatus());
    bool trimmed = item->gap && item->gap->why == virtuallog::Gap::Why::kTrimmed;
    if (trimmed) REQUIRE(item->gap->end <= kDamageTrim);
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn lsn, std::string_view record) {
        CAPTURE(lsn.value());
        REQUIRE((lsn.value() < records_.size() && record == records_[lsn.value()]));
        count += lsn >= kDamageTrim ? 1 : 0;
      });
    }
  }
  return count;
}

// Every record has its LSN, and the next one gets the next LSN.
void DamageWorld::CheckLog(uint64_t node) {
  Person user(nodes_, "user");
  user.Connect(node);
  virtuallog::SharedLog* log = user.Run(user.cluster->OpenLog("a")).value();
  StatusOr<Lsn> tail = user.Run(log->CheckTail());
  for (int i = 0; i < 5 && absl::IsUnavailable(tail.status()); ++i)
    tail = user.Run(log->CheckTail());
  REQUIRE(tail.value().value() == records_.size());
  std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  Append(user, *appender, 10);
  REQUIRE(ReadBack(user, *log, Lsn(records_.size())) == untrimmed());
  user.env->Crash();
}

// The victim comes first, and has a majority with one other node. False: it refuses its disk.
bool DamageWorld::StartAll() {
  nodes_.Start(victim_);
  nodes_.Start(other(1));
  if (!records_.empty()) nodes_.RunFor(std::chrono::seconds(seed_ % 2 == 0 ? 0 : 3));
  nodes_.Start(other(2));
  auto joined = [this](uint64_t node) {
    return nodes_.node(node) != nullptr && nodes_.node(node)->joined();
  };
  auto refused = [this] { return !nodes_.Failure(victim_).ok(); };
  REQUIRE(nodes_.RunUntil(
      [&] { return joined(other(1)) && joined(other(2)) && (refused() || joined(victim_)); }));
  if (!refused()) return true;
  nodes_.Crash(victim_);
  return false;
}

client::ClusterView DamageWorld::Look(Person& person) {
  client::LookOptions options;
  options.survey = true;
  return person.Run(client::Look(*person.cluster, options));
}

void DamageWorld::ReplaceVictim() {
  nodes_.Crash(victim_);
  StartEmpty(nodes_, victim_, other(1));
  REQUIRE(Operate(nodes_, other(1), client::ReplaceDisk, victim_) == absl::OkStatus());
}

DamageWorld::Saved DamageWorld::RecoverFrom(const std::set<uint64_t>& disks) {
  Person person(nodes_, "rescuer");
  std::vector<std::unique_ptr<env::SimEnv>> mounted;
  std::vector<env::Env*> envs;
  for (uint64_t node : disks) {
    envs.push_back(mounted
                       .emplace_back(std::make_unique<env::SimEnv>(nodes_.world, nodes_.image(node),
                                                                   "rescuer"))
                       .get());
  }
  Saved saved;
  auto warn = [&saved](const std::string& line) { saved.told += line + "\n"; };
  auto tell = [&](const backup::SavedLog& log) {
    warn(backup::DescribeRanges(log));
    saved.tail = log.records.end;
  };
  StatusOr<bool> complete = person.Run(backup::Recover(person.env.get(), envs, tell, warn));
  saved.status = complete.status();
  saved.complete = complete.value_or(false);
  if (!complete.ok() || saved.tail == Lsn()) return saved;
  INFO(saved.told);
  auto directory = person.Run(embedded::Directory::OpenOn(person.env, {})).value();
  saved.records = ReadBack(person, *person.Run(directory->OpenLog("a", false)).value(), saved.tail);
  REQUIRE(person.Run(directory->Close()).ok());
  return saved;
}

// ---- what follows the damage ----

std::string DamageWorld::Restart() {
  bool started = StartAll();
  CheckLog(other(1));
  Person person(nodes_, "admin");
  person.Connect(other(1));
  std::string outcome = "refused to start";
  if (started) {
    client::ScrubProgress scrubs =
        person.Run(client::ScrubNodes(*person.cluster, 0, [](auto&) {}, {}));
    REQUIRE(scrubs.at(NodeId(other(1))).status.found + scrubs.at(NodeId(other(2))).status.found ==
            0);
    outcome = scrubs.at(NodeId(victim_)).status.found > 0 ? "repaired" : "harmless";
    if (!nodes_.Failure(victim_).ok()) outcome = "refused to start";
    for (NodeId named : client::DisksToReplace(Look(person))) {
      REQUIRE(named == NodeId(victim_));
      outcome = "named the disk";
    }
  }
  if (outcome != "repaired" && outcome != "harmless") ReplaceVictim();
  for (int waited = 0;; ++waited) {
    (void)person.Run(person.Run(person.cluster->OpenLog("a")).value()->CheckTail());
    client::ClusterView view = Look(person);
    std::vector<client::LogProblem> problems = client::ProblemsOf(view, view.logs.at(0));
    if (problems.empty() && nodes_.node(victim_)->status().journal.damaged == 0) break;
    INFO(outcome << "; " << (problems.empty() ? "the metric stays" : problems[0].problem.text));
    REQUIRE(waited < 30);
    nodes_.RunFor(std::chrono::seconds(2));
  }
  // The status is clean, so the victim's disk alone must hold every record.
  for (uint64_t node : {victim_, other(1), other(2)}) REQUIRE(nodes_.Stop(node).ok());
  Saved saved = RecoverFrom({victim_});
  INFO(outcome << "; " << saved.status.ToString() << "; " << saved.told);
  REQUIRE(saved.records == untrimmed());
  return outcome;
}

std::string DamageWorld::Shrink() {
  if (!StartAll()) return "refused to start";
  for (uint64_t node : {other(1), other(2)}) {
    Status removed = absl::UnknownError("");
    for (int attempt = 0; attempt < 3 && !removed.ok(); ++attempt) {
      nodes_.RunFor(std::chrono::seconds(attempt));
      removed = Operate(nodes_, node, RemoveAnyway, node);
    }
    if (!removed.ok()) {
      INFO(removed.ToString());
      REQUIRE((!nodes_.Failure(victim_).ok() || nodes_.node(victim_)->status().lost_votes));
      CheckLog(node);
      return "refused to shrink";
    }
    nodes_.Crash(node);
  }
  CheckLog(victim_);
  // A node refuses to start if it meets an I/O error in what it has to replay.
  if (bad_sector_) return "shrunk";
  nodes_.Crash(victim_);
  nodes_.Start(victim_);
  REQUIRE(nodes_.AwaitJoined());
  CheckLog(victim_);
  return "shrunk";
}

std::string DamageWorld::Recover() {
  for (const std::set<uint64_t>& disks : {std::set<uint64_t>{1, 2, 3}, {victim_, other(1)}}) {
    Saved saved = RecoverFrom(disks);
    INFO(saved.status.ToString() << "; " << saved.told);
    if (absl::StrContains(Message(saved.status), "no readable identity")) return "named the disk";
    REQUIRE(saved.records == untrimmed());
    REQUIRE((saved.complete || disks.size() < 3));
  }
  Saved alone = RecoverFrom({victim_});
  INFO(alone.told);
  if (alone.records == untrimmed()) return "recovered all";
  if (looks_torn_ && alone.complete) {
    REQUIRE(alone.records == alone.tail - kDamageTrim);
    return "took it for a torn write";
  }
  REQUIRE_FALSE(alone.complete);
  REQUIRE(absl::StrContains(alone.told, "is damaged"));
  return alone.status.ok() ? "named the gap" : "failed";
}

}  // namespace vlog::testing
