#include "kv/script/arena.h"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <new>

namespace vlog::kv {
namespace {

constexpr size_t kArenaAlignment = size_t{1} << 32;
constexpr uintptr_t kArenaPlaces = 1 << 15;  // in an address space of 47 bits
constexpr size_t kCommitStep = 1 << 20;
constexpr size_t kKeptBytes = 8 << 20;
constexpr int kReserveFlags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;

constexpr uint32_t kBlockHeader = 8;
constexpr uint32_t kSmallestBlock = 16;
constexpr uint32_t kFreeBit = 1;
constexpr size_t kSizeClasses = 192;

// Eight classes for each doubling; below 128 bytes each size has its own.
size_t ClassOf(uint32_t size) {
  if (size < 64) return size / 8;
  auto shift = static_cast<size_t>(std::bit_width(size)) - 4;
  return (shift - 3) * 8 + (size >> shift);
}

// The first class in which every block has at least `size` bytes.
size_t ClassFor(uint32_t size) { return ClassOf(size - 8) + 1; }

}  // namespace

// Blocks lie side by side, and free neighbors are merged. Offsets count from the arena's start.
struct Arena::Block {
  uint32_t size;   // with the header, and kFreeBit
  uint32_t below;  // the size of the block before it; 0: none
  uint32_t next;   // these two only while it is free
  uint32_t previous;
};

struct Arena::Head {
  uint32_t top = sizeof(Head);  // all from here on is unused
  uint32_t last_size = 0;       // of the block that ends there
  std::array<uint32_t, kSizeClasses> free{};
  std::array<uint64_t, kSizeClasses / 64> has_free{};
};

Arena::Head& Arena::head() const { return *reinterpret_cast<Head*>(base_); }
Arena::Block& Arena::at(uint32_t offset) const { return *reinterpret_cast<Block*>(base_ + offset); }

Arena::Arena() : committed_(kCommitStep) {
  // Reserving enough to align it afterwards would exceed a modest limit on the address space.
  for (uintptr_t place = 1; base_ == nullptr; ++place) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    void* wanted = reinterpret_cast<void*>(place * kArenaAlignment);
    void* mapped = mmap(wanted, kBytes, PROT_NONE, kReserveFlags, -1, 0);
    if (mapped == MAP_FAILED || place == kArenaPlaces) throw std::bad_alloc();
    if (reinterpret_cast<uintptr_t>(mapped) % kArenaAlignment == 0) {
      base_ = static_cast<char*>(mapped);
    } else {
      munmap(mapped, kBytes);
    }
  }
  if (mprotect(base_, committed_, PROT_READ | PROT_WRITE) != 0) {
    munmap(base_, kBytes);
    throw std::bad_alloc();
  }
  new (base_) Head();
}

Arena::~Arena() { munmap(base_, kBytes); }

void Arena::KeepPristine() { pristine_.assign(base_, head().top); }

void Arena::Reset() {
  refused_ = false;
  if (pristine_.empty()) new (base_) Head();
  pristine_.copy(base_, pristine_.size());
}

void Arena::Shrink() {
  if (committed_ <= kKeptBytes) return;
  size_t surplus = committed_ - kKeptBytes;
  madvise(base_ + kKeptBytes, surplus, MADV_DONTNEED);
  if (mprotect(base_ + kKeptBytes, surplus, PROT_NONE) == 0) committed_ = kKeptBytes;
}

void Arena::Link(uint32_t offset) {
  Block& block = at(offset);
  size_t of = ClassOf(block.size);
  block.size |= kFreeBit;
  block.previous = 0;
  block.next = head().free[of];
  if (block.next != 0) at(block.next).previous = offset;
  head().free[of] = offset;
  head().has_free[of / 64] |= uint64_t{1} << of % 64;
}

void Arena::Unlink(uint32_t offset) {
  Block& block = at(offset);
  block.size &= ~kFreeBit;
  size_t of = ClassOf(block.size);
  (block.previous == 0 ? head().free[of] : at(block.previous).next) = block.next;
  if (block.next != 0) at(block.next).previous = block.previous;
  if (head().free[of] == 0) head().has_free[of / 64] &= ~(uint64_t{1} << of % 64);
}

void Arena::Free(uint32_t offset) {
  uint32_t end = offset + at(offset).size;
  uint32_t below = offset - at(offset).below;
  if (below != offset && (at(below).size & kFreeBit) != 0) {
    Unlink(below);
    offset = below;
  }
  if (end == head().top) {
    head().top = offset;
    head().last_size = at(offset).below;
    return;
  }
  if ((at(end).size & kFreeBit) != 0) {
    Unlink(end);
    end += at(end).size;
  }
  at(offset).size = at(end).below = end - offset;
  Link(offset);
}

// Frees what the block has beyond `size`.
void Arena::Split(uint32_t offset, uint32_t size) {
  uint32_t rest = at(offset).size - size;
  if (rest < kSmallestBlock) return;
  at(offset).size = size;
  at(offset + size).size = rest;
  at(offset + size).below = size;
  Free(offset + size);
}

bool Arena::Extend(uint32_t size) {
  size_t top = size_t{head().top} + size;
  if (top > kBytes) return false;
  if (top > committed_) {
    size_t wanted = (top + kCommitStep - 1) / kCommitStep * kCommitStep;
    if (mprotect(base_ + committed_, wanted - committed_, PROT_READ | PROT_WRITE) != 0) {
      refused_ = true;
      return false;
    }
    committed_ = wanted;
  }
  head().top = static_cast<uint32_t>(top);
  return true;
}

uint32_t Arena::Allocate(uint32_t size) {
  for (size_t of = ClassFor(size); of < kSizeClasses; of = (of / 64 + 1) * 64) {
    uint64_t classes = head().has_free[of / 64] >> of % 64;
    if (classes == 0) continue;
    uint32_t offset = head().free[of + static_cast<size_t>(std::countr_zero(classes))];
    Unlink(offset);
    Split(offset, size);
    return offset;
  }
  uint32_t offset = head().top;
  if (!Extend(size)) return 0;
  at(offset).size = size;
  at(offset).below = head().last_size;
  head().last_size = size;
  return offset;
}

void* Arena::Resize(void* old, size_t size) {
  if (size > kBytes) return nullptr;
  uint32_t from = 0;
  if (old != nullptr) from = static_cast<uint32_t>(static_cast<char*>(old) - base_) - kBlockHeader;
  if (size == 0) {
    if (from != 0) Free(from);
    return nullptr;
  }
  uint32_t wanted =
      std::max(kSmallestBlock, static_cast<uint32_t>(size + 7) / 8 * 8 + kBlockHeader);
  uint32_t has = from == 0 ? 0 : at(from).size;
  if (wanted <= has) {
    Split(from, wanted);
    return old;
  }
  if (from != 0 && from + has == head().top && Extend(wanted - has)) {
    at(from).size = head().last_size = wanted;
    return old;
  }
  uint32_t to = Allocate(wanted);
  if (to == 0) return nullptr;
  if (from != 0) {
    std::memcpy(base_ + to + kBlockHeader, old, has - kBlockHeader);
    Free(from);
  }
  return base_ + to + kBlockHeader;
}

}  // namespace vlog::kv
