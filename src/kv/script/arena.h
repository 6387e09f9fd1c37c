// The memory of a Lua state that is reused. It is reset to the same bytes before every script, and
// lies at a multiple of 4 GiB, because Lua hashes the low 32 bits of pointers. So table order,
// garbage collection and the point of exhaustion are the same on every server. The layout is part
// of rules 2, which is why it is not left to a library.
#ifndef VLOG_KV_SCRIPT_ARENA_H_
#define VLOG_KV_SCRIPT_ARENA_H_

#include <cstddef>
#include <cstdint>
#include <string>

namespace vlog::kv {

class Arena {
 public:
  static constexpr size_t kBytes = 256 << 20;

  // Throws std::bad_alloc if there is no address space.
  Arena();
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  // As realloc(); size 0 frees. Null: the arena is full, or the system has refused memory.
  void* Resize(void* old, size_t size);
  // Whether the system has refused memory since the last Reset(). That is not deterministic.
  [[nodiscard]] bool refused() const { return refused_; }

  // Reset() returns to the content at this call.
  void KeepPristine();
  void Reset();
  // Gives back the pages that a large script has used. The content is invalid until Reset().
  void Shrink();

 private:
  struct Head;
  struct Block;

  [[nodiscard]] Head& head() const;
  [[nodiscard]] Block& at(uint32_t offset) const;
  uint32_t Allocate(uint32_t size);
  bool Extend(uint32_t size);
  void Split(uint32_t offset, uint32_t size);
  void Free(uint32_t offset);
  void Link(uint32_t offset);
  void Unlink(uint32_t offset);

  char* base_ = nullptr;
  size_t committed_ = 0;
  bool refused_ = false;
  std::string pristine_;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_ARENA_H_
