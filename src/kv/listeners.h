// The subscribers of the server that proposed a script, as its record states them. PUBLISH in a
// script returns these counts, so that the script does the same on every server.
#ifndef VLOG_KV_LISTENERS_H_
#define VLOG_KV_LISTENERS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "kv/budget.h"

namespace vlog::kv {

class Listeners {
 public:
  // False: the record has no more room, and this name counts 0.
  bool Add(bool pattern, std::string_view name, size_t count);

  [[nodiscard]] int64_t Count(std::string_view channel, Budget& budget) const;

  void Put(std::string* out) const;
  void Read(Decoder* in);

 private:
  struct Listed {
    bool pattern;
    std::string name;
    uint32_t count;
  };
  std::vector<Listed> all_;
  size_t bytes_ = 0;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_LISTENERS_H_
