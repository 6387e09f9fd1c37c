#include "server/act_rights.h"

namespace vlog::server {

using metastore::AccessTable;
using metastore::Directory;
using rpc::Right;

Status MayLook(const rpc::Request& request, const std::string& log) {
  Status reads = request.Check(Right::kRead, log);
  for (Right other : {Right::kTrim, Right::kReconfigure}) {
    if (reads.ok() || request.Check(other, log).ok()) return absl::OkStatus();
  }
  return reads;
}

Status CheckRight(const rpc::Request& request, ActRight right, const std::string& log) {
  switch (right) {
    case ActRight::kNone:
      return absl::OkStatus();
    case ActRight::kLook:
      return MayLook(request, log);
    case ActRight::kRead:
      return request.Check(Right::kRead, log);
    case ActRight::kAppend:
      return request.Check(Right::kAppend, log);
    case ActRight::kAppendOrRead:
      if (request.Check(Right::kRead, log).ok()) return absl::OkStatus();
      return request.Check(Right::kAppend, log);
    case ActRight::kAppendAndOwn:
      if (Status appends = request.Check(Right::kAppend, log); !appends.ok()) return appends;
      return request.Check(Right::kOwn, log);
    case ActRight::kTrim:
      return request.Check(Right::kTrim, log);
    case ActRight::kReconfigure:
      return request.Check(Right::kReconfigure, log);
    case ActRight::kOperate:
      break;
  }
  return request.Check(Right::kOperate, rpc::kCluster);
}

AccessTable VisibleTo(const rpc::Request& request, const AccessTable& table) {
  if (request.Check(Right::kOperate, rpc::kCluster).ok()) return table;
  AccessTable own;
  std::string who = request.Who();
  for (const metastore::AccessRule& rule : table.rules) {
    if (metastore::Covers(rule.who, who)) own.rules.push_back(rule);
  }
  for (const metastore::AccessRate& rate : table.rates) {
    if (rate.who == who) own.rates.push_back(rate);
  }
  return own;
}

Directory VisibleTo(const rpc::Request& request, Directory directory) {
  std::erase_if(directory.logs,
                [&](const auto& entry) { return !MayLook(request, entry.first).ok(); });
  directory.access = VisibleTo(request, directory.access);
  return directory;
}

}  // namespace vlog::server
