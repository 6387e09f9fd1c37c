// The text of a denial, which ends with the command that grants the permission. Pure.
#ifndef VLOG_METASTORE_PAXOS_ACCESS_DENIAL_H_
#define VLOG_METASTORE_PAXOS_ACCESS_DENIAL_H_

#include <string>

#include "metastore/paxos/access_table.h"

namespace vlog::metastore {

std::string Denial(const env::Certificate& who, rpc::Right right, const std::string& log);

// A node denies the read with which every call begins, and only the caller knows what follows.
// Puts `needs`, such as "read,trim", into such a denial. Other messages stay as they are.
std::string DenialFor(const std::string& needs, const std::string& message);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_ACCESS_DENIAL_H_
