#include "base/bytes.h"

#include "base/check.h"

namespace vlog {

Bytes::Bytes(std::string data) {
  auto owned = std::make_shared<const std::string>(std::move(data));
  view_ = *owned;
  owner_ = std::move(owned);
}

Bytes Bytes::CopyOf(std::string_view data) {
  if (data.empty()) return Bytes(nullptr, "");
  auto owned = std::make_shared_for_overwrite<char[]>(data.size());
  const std::string_view window(owned.get(), data.copy(owned.get(), data.size()));
  return Bytes(std::move(owned), window);
}

Bytes Bytes::Slice(size_t offset, size_t length) const {
  VLOG_CHECK(offset <= view_.size() && length <= view_.size() - offset,
             "a slice lies inside its window");
  return Bytes(owner_, view_.substr(offset, length));
}

}  // namespace vlog
