// The folder that holds certificates: ca.crt, and a pair for each name, node-3.crt and node-3.key,
// operator-ann.crt, client-billing.crt. Whoever makes certificates also has ca.key.
#ifndef VLOG_ENV_REAL_TLS_TLS_FILES_H_
#define VLOG_ENV_REAL_TLS_TLS_FILES_H_

#include <string>
#include <vector>

#include "base/status.h"
#include "env/real/tls/tls_context.h"

namespace vlog::env {

inline constexpr char kAuthorityFile[] = "ca.crt";
inline constexpr char kAuthorityKeyFile[] = "ca.key";

// The pair of a Kubernetes secret, tls.crt and tls.key. It is used if no pair has the wanted name.
inline constexpr char kSecretPair[] = "tls";

// "client-billing" of the name client/billing.
std::string FileNameOf(const Certificate& certificate);

// The pairs whose certificates lie there, sorted; without the authority's. kNotFound: no folder.
StatusOr<std::vector<std::string>> PairsIn(const std::string& folder);
// Which pair of the folder `name` means: "client-billing" or "client/billing"; "billing" if only a
// client or only an operator is called so; "" if there is only one that is no node's. kNotFound,
// kInvalidArgument: what there is instead.
StatusOr<std::string> FindPair(const std::string& folder, const std::string& name);

// The texts of ca.crt and of one pair. kPermissionDenied: others can read the key; with the command
// that mends it. kNotFound: a file is missing.
StatusOr<TlsTexts> ReadPair(const std::string& folder, const std::string& pair);
// Changes whenever one of these files does; cheap.
std::string StampOf(const std::string& folder, const std::string& pair);

// Whether only those who should can read a key: the owner, or root's group that this process is in.
Status CheckKeyFile(const std::string& path);
// Of the process' environment; "" if it is not set.
std::string Variable(const char* name);
StatusOr<std::string> ReadSmallFile(const std::string& path);
// Replaces the file in one step, with these rights and synced.
Status WriteSmallFile(const std::string& path, const std::string& text, unsigned mode);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_FILES_H_
