#include "kv/script/sha1.h"

#include <openssl/sha.h>

#include "absl/strings/escaping.h"

namespace vlog::kv {

std::string Sha1(std::string_view text) {
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  ::SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return absl::BytesToHexString(digest);
}

}  // namespace vlog::kv
