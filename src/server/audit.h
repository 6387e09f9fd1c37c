// What a node's log says of those who have proven who they are: lines with component=audit.
#ifndef VLOG_SERVER_AUDIT_H_
#define VLOG_SERVER_AUDIT_H_

#include <map>
#include <string>
#include <utility>

#include "async/scheduler.h"
#include "rpc/message.h"
#include "server/log.h"

namespace vlog::server {

// Thread rule: the scheduler's executor, which outlives it.
class Audit {
 public:
  Audit(async::Scheduler& scheduler, Logger log) : scheduler_(scheduler), log_(std::move(log)) {}

  void Connected(const env::Certificate& who, const std::string& address);
  // One line a minute for each name and method; the next one tells how many were left out. Method
  // 0 is the connection itself.
  void Refused(const rpc::Peer& peer, rpc::Method method, const Status& why);
  // `what` changes `about`, a log or the cluster, because somebody asked for it.
  void Acts(const rpc::Request& request, const std::string& what, const std::string& about,
            const std::string& why);

 private:
  struct Told {
    Instant at;
    uint64_t since = 0;
  };

  async::Scheduler& scheduler_;
  Logger log_;
  std::map<std::pair<std::string, rpc::Method>, Told> refusals_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_AUDIT_H_
