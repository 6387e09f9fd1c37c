#include "kv/run.h"

#include "kv/command_table.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

enum class Kind : uint8_t {
  kSeed = 1,
  kWrite = 2,
  kTransaction = 3,
  kMaxMemory = 4,
  kListeners = 5
};

constexpr size_t kMostAnswerBytes = 512 << 20;

void PutWork(const Work& work, std::string* out) {
  PutFixed(out, static_cast<uint8_t>(work.database));
  PutFixed(out, static_cast<uint32_t>(work.words.size()));
  for (const std::string& word : work.words) PutString(out, word);
}

// False: nothing can run.
bool ReadWork(Decoder* in, int* database, Args* args) {
  args->clear();
  *database = in->Fixed<uint8_t>();
  for (auto left = in->Fixed<uint32_t>(); left > 0 && in->ok(); --left) {
    args->push_back(in->String());
  }
  return in->ok() && !args->empty() && *database < kDatabases;
}

void Run(Database& data, int database, const Args& args, Random& random, int64_t clock,
         EntryState& entry, Reply& reply) {
  const Command* command = FindCommand(args[0]);
  if (command == nullptr || command->run == nullptr || !ArityFits(*command, args.size())) {
    return reply.Error("ERR unknown command '" + std::string(args[0]) + "'");
  }
  if (!entry.budget.BeginCommand())
    return reply.Error("ERR the transaction exceeds the work limit");
  Call call{data, database, args, random, reply, clock, entry};
  RunCommand(*command, call);
}

void RunNext(Decoder* in, Database& data, Random& random, EntryState& entry, Reply& reply) {
  int database = 0;
  Args args;
  if (!ReadWork(in, &database, &args)) return;
  Run(data, database, args, random, data.now(), entry, reply);
  if (data.observer() != nullptr) data.observer()->Ran(args);
}

// A transaction is refused as a whole, so that it does not run without some of its writes.
bool FitsInMemory(Decoder in, const Database& data) {
  if (data.max_memory() == 0) return true;
  uint64_t growth = 0;
  int database = 0;
  for (Args args; in.remaining() > 0 && ReadWork(&in, &database, &args);) {
    if (const Command* command = FindCommand(args[0])) growth += GrowthBound(*command, args);
  }
  return growth == 0 || (data.used_memory() < data.max_memory() &&
                         data.used_memory() + growth <= data.max_memory() + kOvershootBytes);
}

// False: one of the keys has changed.
bool ReadWatched(Decoder* in, Database& data) {
  bool same = true;
  for (auto left = in->Fixed<uint32_t>(); left > 0 && in->ok(); --left) {
    int database = in->Fixed<uint8_t>();
    std::string_view key = in->String();
    auto position = in->Fixed<uint64_t>();
    if (in->ok() && data.LastChange(database, key) > position) same = false;
  }
  return same;
}

}  // namespace

std::string Complaint(const Words& words) {
  const Command* command = FindCommand(words[0]);
  if (command != nullptr) {
    if (ArityFits(*command, words.size())) return "";
    return "ERR wrong number of arguments for '" + Lower(words[0]) + "' command";
  }
  std::string text =
      "ERR unknown command '" + words[0].substr(0, 128) + "', with args beginning with: ";
  for (size_t i = 1; i < words.size() && text.size() < 300; ++i) {
    text += "'" + words[i].substr(0, 128) + "' ";
  }
  return text;
}

std::string RunRead(Database& data, const Work& work, Random& random, int64_t clock) {
  Reply reply;
  Args args(work.words.begin(), work.words.end());
  EntryState entry{Budget(data.rules())};
  if (entry.budget.limited()) reply.BeginLimit(kMostReadBytes);
  data.set_only_read(true);
  Run(data, work.database, args, random, clock, entry, reply);
  data.set_only_read(false);
  if (!reply.EndLimit(0)) reply.Error(kReadTooLarge);
  return reply.Take();
}

std::string SeedRecord(uint64_t seed) {
  std::string record(1, static_cast<char>(Kind::kSeed));
  PutFixed(&record, seed);
  return record;
}

std::string WriteRecord(const Work& work) {
  std::string record(1, static_cast<char>(Kind::kWrite));
  PutWork(work, &record);
  return record;
}

std::string TransactionRecord(const std::vector<Watched>& watched, const std::vector<Work>& works) {
  std::string record(1, static_cast<char>(Kind::kTransaction));
  PutFixed(&record, static_cast<uint32_t>(watched.size()));
  for (const Watched& each : watched) {
    PutFixed(&record, static_cast<uint8_t>(each.database));
    PutString(&record, each.key);
    PutFixed(&record, each.position);
  }
  for (const Work& work : works) PutWork(work, &record);
  return record;
}

std::string MaxMemoryRecord(uint64_t bytes) {
  std::string record(1, static_cast<char>(Kind::kMaxMemory));
  PutFixed(&record, bytes);
  return record;
}

std::string WithListeners(const Listeners& listeners, std::string_view record) {
  std::string whole(1, static_cast<char>(Kind::kListeners));
  listeners.Put(&whole);
  return whole.append(record);
}

bool IsSeedRecord(std::string_view record) {
  return record.size() == 1 + sizeof(uint64_t) && record[0] == static_cast<char>(Kind::kSeed);
}

std::string ApplyRecord(std::string_view record, Database& data) {
  Reply reply;
  Random draws(data.position());
  EntryState entry{Budget(data.rules())};
  if (entry.budget.limited()) reply.BeginLimit(kMostAnswerBytes);
  Decoder in(record);
  auto kind = static_cast<Kind>(in.Fixed<uint8_t>());
  if (kind == Kind::kListeners && entry.budget.limited()) {
    entry.listeners.Read(&in);
    kind = static_cast<Kind>(in.Fixed<uint8_t>());
  }
  if (kind == Kind::kSeed) {
    data.Seed(in.Fixed<uint64_t>());
  } else if (kind == Kind::kMaxMemory && entry.budget.limited()) {
    data.set_max_memory(in.Fixed<uint64_t>());
    reply.Ok();
  } else if (kind == Kind::kWrite) {
    RunNext(&in, data, draws, entry, reply);
  } else if (kind == Kind::kTransaction) {
    bool runs = ReadWatched(&in, data);
    if (runs && !FitsInMemory(in, data)) {
      reply.Error(kOutOfMemory);
      return reply.Take();
    }
    if (data.used_memory() < data.max_memory()) entry.budget.AllowOvershoot();
    reply.Integer(runs ? 1 : 0);
    while (runs && in.ok() && in.remaining() > 0) RunNext(&in, data, draws, entry, reply);
  }
  return reply.EndLimit(0) ? reply.Take() : std::string(kAnswerDropped);
}

}  // namespace vlog::kv
