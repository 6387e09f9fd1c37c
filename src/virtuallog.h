// All that an application needs. Link VirtualLog::embedded for logs in a directory,
// VirtualLog::client for those of a cluster, and VirtualLog::member to run a node in the process.
#ifndef VLOG_VIRTUALLOG_H_
#define VLOG_VIRTUALLOG_H_

#include "client/blocking_log.h"
#include "client/cluster.h"
#include "client/open_replica.h"
#include "client/open_store.h"
#include "client/process.h"
#include "consume/consumer.h"
#include "consume/lease.h"
#include "embedded/blocking_log.h"
#include "embedded/directory.h"
#include "embedded/open_replica.h"
#include "embedded/open_store.h"
#include "env/real/logging.h"
#include "member/member.h"
#include "store/workflows.h"

#endif  // VLOG_VIRTUALLOG_H_
