// Feeds seeded mutations to every parser; the same seed gives the same inputs.
//   fuzz-seeded [SEED [INPUTS]]
//   fuzz-seeded --corpus DIR     writes the valid inputs to DIR/TARGET/, for fuzz-guided
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <random>

#include "fuzz/targets.h"

namespace {

using vlog::testing::FuzzTarget;
using vlog::testing::FuzzTargets;

std::string Mutate(const std::vector<std::string>& corpus, std::mt19937_64& random) {
  std::string bytes = corpus[random() % corpus.size()];
  for (uint64_t changes = 1 + random() % 4; changes > 0 && !bytes.empty(); --changes) {
    size_t at = random() % bytes.size();
    size_t length = 1 + random() % 8;
    const std::string& other = corpus[random() % corpus.size()];
    switch (random() % 6) {
      case 0:
        bytes[at] = static_cast<char>(random());
        break;
      case 1:
        bytes[at] = static_cast<char>(bytes[at] + 1);
        break;
      case 2:
        bytes.replace(at, length, length, random() % 2 == 0 ? '\xFF' : '\0');
        break;
      case 3:
        bytes.erase(at, length);
        break;
      case 4:
        bytes.insert(at, 3 * length, '9');
        break;
      default:
        bytes.insert(at, other, random() % other.size(), 4 * length);
    }
  }
  return bytes;
}

void WriteCorpus(const std::filesystem::path& directory) {
  for (const FuzzTarget& target : FuzzTargets()) {
    std::filesystem::create_directories(directory / target.name);
    int number = 0;
    for (const std::string& bytes : target.corpus()) {
      std::ofstream(directory / target.name / std::to_string(++number), std::ios::binary) << bytes;
    }
  }
}

// False if the run shows nothing, because all inputs or none were accepted.
bool Fuzz(const FuzzTarget& target, uint64_t seed, uint64_t inputs) {
  std::vector<std::string> corpus = target.corpus();
  for (const std::string& valid : corpus) {
    if (target.parse(valid)) continue;
    std::cout << target.name << ": a valid input is rejected\n";
    return false;
  }
  std::mt19937_64 random(seed);
  uint64_t accepted = 0;
  for (uint64_t i = 0; i < inputs; ++i) accepted += target.parse(Mutate(corpus, random)) ? 1 : 0;
  std::cout << target.name << ": " << accepted << " of " << inputs << " accepted" << std::endl;
  return accepted > 0 && accepted < inputs;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 3 && std::string_view(argv[1]) == "--corpus") {
    WriteCorpus(argv[2]);
    return 0;
  }
  uint64_t seed = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1;
  uint64_t inputs = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 20'000;
  bool good = true;
  for (const FuzzTarget& target : FuzzTargets()) good = Fuzz(target, seed, inputs) && good;
  return good ? 0 : 1;
}
