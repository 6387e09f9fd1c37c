// Sends requests about retention and archives to a node.
#ifndef VLOG_CLIENT_ASKED_KEEPER_H_
#define VLOG_CLIENT_ASKED_KEEPER_H_

#include <set>
#include <string>

#include "client/act_caller.h"
#include "metastore/metastore.h"
#include "virtuallog/keep_service.h"

namespace vlog::client {

// Thread rule: that of `caller`. It and the metastore outlive this.
class AskedKeeper final : public virtuallog::KeepService {
 public:
  AskedKeeper(ActCaller& caller, metastore::Metastore& metastore)
      : caller_(caller), metastore_(metastore) {}
  Task<StatusOr<virtuallog::KeepReply>> Serve(virtuallog::KeepRequest request) override;

 private:
  Task<StatusOr<server::ActReply>> Ask(virtuallog::KeepRequest request);
  Task<StatusOr<server::ActReply>> AskToRestore(virtuallog::KeepRequest request);

  ActCaller& caller_;
  metastore::Metastore& metastore_;
  // Logs whose unfinished restore, repair or recall has lost the answer to a step. That step can
  // still complete the work, so only success is a definite result.
  std::set<std::string> in_doubt_;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ASKED_KEEPER_H_
