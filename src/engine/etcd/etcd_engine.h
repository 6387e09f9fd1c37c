// The driver for etcd 3.4 and later.
#ifndef VLOG_ENGINE_ETCD_ETCD_ENGINE_H_
#define VLOG_ENGINE_ETCD_ETCD_ENGINE_H_

#include <memory>

#include "engine/engine.h"

namespace vlog::engine {

// It connects on first use. REQUIRES: the Env's workers have threads.
std::unique_ptr<Engine> NewEtcdEngine(env::Env& env, Location location);

// Call it before NewEtcdEngine(). kFailedPrecondition: this process was forked after such a call.
// It would share gRPC's poller, which outlives every engine, and using that could crash the parent.
Status CheckGrpcIsOwn();

void SilenceGrpc();

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ETCD_ETCD_ENGINE_H_
