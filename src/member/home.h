// The logs of a cluster, one of whose nodes runs in this process.
#ifndef VLOG_MEMBER_HOME_H_
#define VLOG_MEMBER_HOME_H_

#include <memory>

#include "client/home.h"
#include "member/member_options.h"
#include "store/store_home.h"

namespace vlog::member {

// Errors of its Open(): see Member::Start().
std::unique_ptr<blocking::StoreHome> NewHome(MemberOptions options);
// A further client of the member's cluster, with its identity. From any thread.
// REQUIRES: `home` is from NewHome(), and has been opened.
std::unique_ptr<client::ClusterHome> NewClientOf(const blocking::StoreHome& home);

}  // namespace vlog::member

#endif  // VLOG_MEMBER_HOME_H_
