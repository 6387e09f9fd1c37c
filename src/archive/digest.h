// Digests. Pure.
#ifndef VLOG_ARCHIVE_DIGEST_H_
#define VLOG_ARCHIVE_DIGEST_H_

#include <string>
#include <string_view>

namespace vlog::archive {

// In hexadecimal.
std::string Sha256(std::string_view data);
// These two as raw bytes.
std::string Md5(std::string_view data);
std::string HmacSha256(std::string_view key, std::string_view data);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_DIGEST_H_
