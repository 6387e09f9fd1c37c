// Who may call a method. What a peer is its certificate has proven (env/certificate.h); what that
// may do a node asks its rules, anew for each request. On a plain connection all may do everything.
#ifndef VLOG_RPC_ACCESS_H_
#define VLOG_RPC_ACCESS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "env/certificate.h"

namespace vlog::rpc {

// All but kOperate are rights on a log. Each is a bit, so that several fit one number.
enum class Right : uint8_t {
  kRead = 1,         // records, tails, the chain
  kAppend = 2,       // implies kRead: doubts are settled by reading
  kTrim = 4,         // erase records
  kReconfigure = 8,  // create, swap, seal, move, delete
  kOperate = 16,     // on the cluster: members, disks, rules
  kOwn = 32,         // order a ledger's records; kAppend and kReconfigure together imply it
};
// "read", "append", ...
const char* ToString(Right right);

// For whom a method is registered.
enum class Access : uint8_t {
  kNode,     // nodes of the cluster
  kAnybody,  // whoever has a certificate of the cluster
  // Who has this right on a log. The handler decodes the name, then asks Request::Check().
  kRead,
  kAppend,
  kTrim,
  kReconfigure,
  kOperate,     // who has this right on the cluster
  kEverything,  // who has all rights on all logs: for methods of which nobody says what they do
};

// Stands for the cluster, and for all logs, where a right on a log is asked about.
inline constexpr char kCluster[] = "";
inline constexpr char kAllLogs[] = "*";

// Whether the owner of a certificate has a right now. kPermissionDenied says how to allow it.
using AskRight =
    std::function<Status(const env::Certificate& who, Right right, const std::string& log)>;

// What is asked about one request. Knows whether anybody did.
class Inquiry {
 public:
  // `who`: null if it may do everything. `right`: that the method is registered for.
  Inquiry(std::shared_ptr<const env::Certificate> who, Right right,
          std::shared_ptr<const AskRight> ask)
      : who_(std::move(who)), right_(right), ask_(std::move(ask)) {}

  Status Check(const std::string& log) { return Check(right_, log); }
  Status Check(Right right, const std::string& log);
  bool asked() const { return asked_; }

 private:
  const std::shared_ptr<const env::Certificate> who_;
  const Right right_;
  const std::shared_ptr<const AskRight> ask_;
  bool asked_ = false;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_ACCESS_H_
