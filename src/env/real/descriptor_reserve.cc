#include "env/real/descriptor_reserve.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/payload.h"

namespace vlog::env {
namespace {

// A journal that begins a segment has about so many files open at once that it had not before.
constexpr size_t kSpare = 6;
constexpr char kLackUrl[] = "vlog/no-descriptor";

}  // namespace

Status LacksDescriptor(Status error) { return WithPayload(std::move(error), kLackUrl); }

bool IsLackOfDescriptor(const Status& status) { return status.GetPayload(kLackUrl).has_value(); }

DescriptorReserve::~DescriptorReserve() {
  for (int fd : spare_) ::close(fd);
}

bool DescriptorReserve::GiveOne() {
  std::lock_guard lock(mutex_);
  if (spare_.empty()) return false;
  ::close(spare_.back());
  spare_.pop_back();
  return true;
}

void DescriptorReserve::Refill() {
  std::lock_guard lock(mutex_);
  while (spare_.size() < kSpare) {
    int fd = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return;
    spare_.push_back(fd);
  }
}

}  // namespace vlog::env
