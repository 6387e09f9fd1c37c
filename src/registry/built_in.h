// The loglet types of vlogd.
#ifndef VLOG_REGISTRY_BUILT_IN_H_
#define VLOG_REGISTRY_BUILT_IN_H_

#include <deque>
#include "registry/registry.h"

namespace vlog::registry {

std::deque<LogletType> BuiltInTypes();

}  // namespace vlog::registry

#endif  // VLOG_REGISTRY_BUILT_IN_H_
