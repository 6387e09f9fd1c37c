// Marks the branches that could lose or duplicate a record and that random faults hardly reach.
// Each name needs a test with the tag [reaches NAME], which fails unless the branch runs.
#ifndef VLOG_BASE_RARE_H_
#define VLOG_BASE_RARE_H_

namespace vlog {

// Only the test programs set it, before they start a thread.
inline void (*count_rare_branch)(const char* name) = nullptr;

inline void RareBranch(const char* name, bool taken = true) {
  if (count_rare_branch != nullptr && taken) count_rare_branch(name);
}

}  // namespace vlog

#endif  // VLOG_BASE_RARE_H_
