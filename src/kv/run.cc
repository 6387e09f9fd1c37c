#include "kv/run.h"

#include "kv/command_table.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

enum class Kind : uint8_t { kSeed = 1, kWrite = 2, kTransaction = 3 };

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
         Reply& reply) {
  const Command* command = FindCommand(args[0]);
  if (command == nullptr || command->run == nullptr || !ArityFits(*command, args.size())) {
    return reply.Error("ERR unknown command '" + std::string(args[0]) + "'");
  }
  Call call{data, database, args, random, reply, clock};
  RunCommand(*command, call);
}

void RunNext(Decoder* in, Database& data, Random& random, Reply& reply) {
  int database = 0;
  Args args;
  if (!ReadWork(in, &database, &args)) return;
  Run(data, database, args, random, data.now(), reply);
  if (data.observer() != nullptr) data.observer()->Ran(args);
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
  data.set_only_read(true);
  Run(data, work.database, args, random, clock, reply);
  data.set_only_read(false);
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

std::string ApplyRecord(std::string_view record, Database& data) {
  Reply reply;
  Random draws(data.position());
  Decoder in(record);
  auto kind = static_cast<Kind>(in.Fixed<uint8_t>());
  if (kind == Kind::kSeed) {
    data.Seed(in.Fixed<uint64_t>());
  } else if (kind == Kind::kWrite) {
    RunNext(&in, data, draws, reply);
  } else if (kind == Kind::kTransaction) {
    bool runs = ReadWatched(&in, data);
    reply.Integer(runs ? 1 : 0);
    while (runs && in.ok() && in.remaining() > 0) RunNext(&in, data, draws, reply);
  }
  return reply.Take();
}

}  // namespace vlog::kv
