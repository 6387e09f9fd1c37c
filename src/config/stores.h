// The tables [stores.NAME], of a node and of a directory. Pure.
#ifndef VLOG_CONFIG_STORES_H_
#define VLOG_CONFIG_STORES_H_

#include <string>

#include "keep/driver.h"

namespace vlog::server {

// All errors are kInvalidArgument. None repeats a value, which may be a misplaced secret.
Status SetStoreKey(const std::string& key, const std::string& value, keep::StoreConfig* store);
// Whether the name is valid and the keys fit together.
Status CheckStore(const std::string& name, const keep::StoreConfig& store);
// The tables of a file. Anything else is an error with `only_stores`, and is ignored without.
StatusOr<keep::Stores> ParseStoresFile(const std::string& name, const std::string& text,
                                       bool only_stores = true);
// The tables as TOML.
std::string StoresText(const keep::Stores& stores);

}  // namespace vlog::server

#endif  // VLOG_CONFIG_STORES_H_
