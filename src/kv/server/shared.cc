#include "kv/server/shared.h"

#include <utility>

namespace vlog::kv {

void Counts::CountCommand(Instant now) {
  int64_t at = std::chrono::duration_cast<std::chrono::seconds>(now.since_start()).count();
  if (at > second) {
    in_second_before = at == second + 1 ? in_second : 0;
    in_second = 0;
    second = at;
  }
  ++commands;
  ++in_second;
}

Shared::Shared(env::Env& world, ServerOptions given)
    : env(world),
      options(std::move(given)),
      started(world.scheduler().Now()),
      run_id(world.RandomId()),
      clock(world),
      log(std::make_shared<LogAccess>(world)),
      waiters(std::make_shared<Waiters>(world.scheduler(), machine.data(), log)),
      draws(world.RandomId()),
      tasks(world.scheduler()) {
  machine.set_clock(&clock);
  machine.data().set_observer(this);
}

// Whoever waits for the answer to this entry serves at once; of others' entries nobody hears here.
void Shared::ServeSoon() {
  if (!waiters->has_touched() || std::exchange(serve_posted_, true)) return;
  env.scheduler().Post([self = shared_from_this()] {
    self->serve_posted_ = false;
    self->waiters->Serve();
  });
}

void Shared::Changed(int database, std::string_view name) {
  if (!settings.Get("notify-keyspace-events").empty()) {
    changed_.push_back({database, std::string(name), false});
  }
  waiters->Touched(database, name);
  ServeSoon();
}

void Shared::Expired(int database, std::string_view name) {
  changed_.clear();
  Tell({database, std::string(name), 'x', "expired"});
}

void Shared::Ran(const Args& args) {
  if (changed_.empty()) return;
  std::vector<ChangedKey> changed = std::exchange(changed_, {});
  for (ChangedKey& key : changed) key.gone = data().Find(key.database, key.name) == nullptr;
  for (const KeyEvent& event : KeyEvents(args, changed)) Tell(event);
}

void Shared::Tell(const KeyEvent& event) {
  const std::string& wanted = settings.Get("notify-keyspace-events");
  auto has = [&](char c) { return wanted.find(c) != std::string::npos; };
  if (!has(event.kind) && !has('A')) return;
  std::string place = "@" + std::to_string(event.database) + "__:";
  if (has('K')) subscriptions.Publish("__keyspace" + place + event.key, event.name);
  if (has('E')) subscriptions.Publish("__keyevent" + place + std::string(event.name), event.key);
}

void Shared::Replaced() {
  waiters->TouchedAll();
  ServeSoon();
}

int64_t Shared::Published(std::string_view channel, std::string_view message) {
  return subscriptions.Publish(channel, message);
}

}  // namespace vlog::kv
