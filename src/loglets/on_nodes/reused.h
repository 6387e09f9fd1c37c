// Protobuf messages that keep their memory from one request to the next.
#ifndef VLOG_LOGLETS_ON_NODES_REUSED_H_
#define VLOG_LOGLETS_ON_NODES_REUSED_H_

namespace vlog::loglets::on_nodes {

// This thread's message of that type, cleared. It is valid until the next call for the same type,
// so only a function that neither suspends nor calls back may use it. A nested message keeps its
// memory only if its field is declared `optional`.
template <typename Proto>
Proto& Reused() {
  thread_local Proto message;  // lint: allow(determinism-thread): cleared before every use
  message.Clear();
  return message;
}

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_REUSED_H_
