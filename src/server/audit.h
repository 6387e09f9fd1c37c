// What a node's log says of those who have proven who they are: lines with component=audit.
// Neither logging.level nor the rate limit of other lines applies to them.
#ifndef VLOG_SERVER_AUDIT_H_
#define VLOG_SERVER_AUDIT_H_

#include <map>
#include <string>
#include <utility>

#include <optional>
#include "admin/act_table.h"
#include "async/scheduler.h"
#include "rpc/message.h"
#include "server/log.h"

namespace vlog::server {

// Thread rule: the scheduler's executor, which outlives it.
class Audit {
 public:
  Audit(async::Scheduler& scheduler, Logger log) : scheduler_(scheduler), log_(std::move(log)) {}

  void Connected(const env::Certificate& who, const std::string& address);
  // One line a minute for each name and method; the next one tells how many were left out. A method
  // is an RPC number, 0x0000 for the connection itself, or an HTTP path.
  void Refused(const rpc::Peer& peer, const std::string& method, const Status& why);
  // Whether a request asks for a change, and if so how the audit trail describes it.
  struct Entry {
    std::string what;
    std::string about;  // a log, or "cluster"
    std::string why;
    bool only_if_denied = false;
    std::string request = {};  // see audit_fields.h
    std::string result = {};
  };
  static std::optional<Entry> Describe(const ActRow& row, const ActRequest& act);
  // One line for each such request, also a refused one.
  void Acts(const rpc::Peer& peer, const Entry& entry, const Status& outcome);

 private:
  struct Told {
    Instant at;
    uint64_t since = 0;
  };

  async::Scheduler& scheduler_;
  Logger log_;
  std::map<std::pair<std::string, std::string>, Told> refusals_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_AUDIT_H_
