// The entry point of libFuzzer; tools/fuzz builds and runs it. FUZZ_TARGET names the parser.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/check.h"
#include "fuzz/targets.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const char* name = std::getenv("FUZZ_TARGET");
  for (const vlog::testing::FuzzTarget& target : vlog::testing::FuzzTargets()) {
    if (name == nullptr || target.name != name) continue;
    target.parse({reinterpret_cast<const char*>(data), size});
    return 0;
  }
  VLOG_CHECK(false, "FUZZ_TARGET names a parser");
}
