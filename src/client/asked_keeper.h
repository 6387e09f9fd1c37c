// Sends requests about retention and archives to a node.
#ifndef VLOG_CLIENT_ASKED_KEEPER_H_
#define VLOG_CLIENT_ASKED_KEEPER_H_

#include "client/act_caller.h"
#include "virtuallog/keep_service.h"

namespace vlog::client {

// Thread rule: that of `caller`, which outlives it.
class AskedKeeper final : public virtuallog::KeepService {
 public:
  explicit AskedKeeper(ActCaller& caller) : caller_(caller) {}
  Task<StatusOr<virtuallog::KeepReply>> Serve(virtuallog::KeepRequest request) override;

 private:
  ActCaller& caller_;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ASKED_KEEPER_H_
