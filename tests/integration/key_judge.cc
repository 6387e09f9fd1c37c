// Judges what real clients did to keys: lines of "WHAT KEY VALUE COUNT BEGAN ENDED" on standard
// input, as testing/key_judge.h has them, with "-" for no value and for an end that nobody saw.
#include "sim/workloads/key_judge.h"

#include <iostream>
#include <map>
#include <sstream>

int main() {
  using vlog::testing::KeyCall;
  using What = KeyCall::What;
  const std::map<std::string, What> kinds = {{"set", What::kSet},   {"get", What::kGet},
                                             {"add", What::kAdd},   {"count", What::kCount},
                                             {"push", What::kPush}, {"pop", What::kPop}};
  std::vector<KeyCall> calls;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream in(line);
    std::string what;
    std::string ended;
    KeyCall call;
    in >> what >> call.key >> call.value >> call.count >> call.began >> ended;
    if (!in || !kinds.contains(what)) {
      std::cerr << "not a call: " << line << "\n";
      return 2;
    }
    call.what = kinds.at(what);
    if (call.value == "-") call.value.clear();
    if (ended != "-") call.ended = std::stoull(ended);
    calls.push_back(std::move(call));
  }
  std::string wrong = vlog::testing::JudgeKeys(calls);
  std::cout << (wrong.empty() ? "one order explains each key" : wrong) << "\n";
  return wrong.empty() ? 0 : 1;
}
