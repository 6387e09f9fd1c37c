// The fields of an admin request and of its reply that are not at their defaults, as "name=value".
#ifndef VLOG_SERVER_AUDIT_FIELDS_H_
#define VLOG_SERVER_AUDIT_FIELDS_H_

#include <string>

#include "admin/act_wire.h"

namespace vlog::server {

std::string FieldsText(const ActRequest& request);
std::string ResultText(rpc::Method method, const ActReply& reply);

}  // namespace vlog::server

#endif  // VLOG_SERVER_AUDIT_FIELDS_H_
