// The configuration of the node that MemberOptions describe. Pure.
#ifndef VLOG_MEMBER_CONFIG_H_
#define VLOG_MEMBER_CONFIG_H_

#include "config/node_config.h"
#include "member/member_options.h"

namespace vlog::member {

// kInvalidArgument names the option that is wrong.
StatusOr<server::LoadedConfig> ConfigOf(const MemberOptions& options);

}  // namespace vlog::member

#endif  // VLOG_MEMBER_CONFIG_H_
