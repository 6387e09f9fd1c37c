// The logs of a cluster, one of whose nodes runs in this process.
#ifndef VLOG_MEMBER_HOME_H_
#define VLOG_MEMBER_HOME_H_

#include <memory>

#include "member/member_options.h"
#include "store/store_home.h"

namespace vlog::member {

// Errors of its Open(): see Member::Start().
std::unique_ptr<blocking::StoreHome> NewHome(MemberOptions options);

}  // namespace vlog::member

#endif  // VLOG_MEMBER_HOME_H_
