// What a node's own acceptor knows of its cluster's register: perhaps old, never wrong. Pure.
#ifndef VLOG_SERVER_KNOWN_DIRECTORY_H_
#define VLOG_SERVER_KNOWN_DIRECTORY_H_

#include <functional>
#include <vector>

#include "metastore/paxos/acceptor_core.h"
#include "metastore/paxos/directory.h"
#include "virtuallog/consumer_log.h"

namespace vlog::server {

struct KnownDirectory {
  Version version;              // of the register; 0: as the cluster began
  std::vector<Replica> voters;  // on its next version; empty while the node has not joined
  metastore::Directory directory;
};

// One that cannot be read, of a later version of the program, counts as none.
KnownDirectory DirectoryKnownTo(const metastore::AcceptorCore& acceptor,
                                metastore::Parts parts = metastore::Parts::kAll);

// A function that lists the consumers in that directory, deleted ones too. The acceptor outlives
// it.
std::function<std::vector<virtuallog::ConsumerName>()> ConsumersKnownTo(
    const metastore::AcceptorCore& acceptor);

}  // namespace vlog::server

#endif  // VLOG_SERVER_KNOWN_DIRECTORY_H_
