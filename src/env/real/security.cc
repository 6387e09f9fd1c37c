#include "env/real/security.h"

#include <cstdlib>
#include <cstring>

#include "base/check.h"

namespace vlog::env {
namespace {

constexpr size_t kSecurePageBytes = 4096;

char* NewSecurePages(size_t bytes) {
  void* memory = std::aligned_alloc(kSecurePageBytes, bytes);
  VLOG_CHECK(memory != nullptr, "there is memory to send from");
  return static_cast<char*>(memory);
}

}  // namespace

SealedBytes::SealedBytes() : memory_(NewSecurePages(kCapacity)) {}

SealedBytes::~SealedBytes() { std::free(memory_); }

bool SealedBytes::Append(std::string_view bytes) {
  if (bytes.size() > kCapacity - size_) return false;
  std::memcpy(memory_ + size_, bytes.data(), bytes.size());
  size_ += bytes.size();
  return true;
}

}  // namespace vlog::env
