#include "kv/commands/all.h"

namespace vlog::kv {

void Publish(Call& call) {
  Observer* observer = call.data.observer();
  int64_t heard = observer == nullptr ? 0 : observer->Published(call.arg(1), call.arg(2));
  // A script may branch on the count, so it must not be this server's.
  if (call.in_script && call.entry.budget.limited()) {
    heard = call.entry.listeners.Count(call.arg(1), call.entry.budget);
  }
  call.reply.Integer(heard);
}

}  // namespace vlog::kv
