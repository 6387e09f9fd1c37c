#include "kv/server/shared.h"

#include <algorithm>
#include <set>
#include <utility>
#include "kv/numbers.h"

namespace vlog::kv {

namespace {

bool MentionsPublish(std::string_view text) {
  constexpr std::string_view kWord = "publish";
  auto same = [](char a, char b) { return (a | ('a' - 'A')) == b; };
  return std::search(text.begin(), text.end(), kWord.begin(), kWord.end(), same) != text.end();
}

bool MayPublish(const Words& words, const Database& data) {
  if (EqualsIgnoreCase(words[0], "evalsha")) {
    auto script = data.scripts().find(Lower(words[1]));
    if (script == data.scripts().end() || MentionsPublish(script->second)) return true;
  } else if (!EqualsIgnoreCase(words[0], "eval")) {
    return false;
  }
  return std::any_of(words.begin(), words.end(), MentionsPublish);
}

}  // namespace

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
      log(std::make_shared<LogAccess>(world)),
      waiters(std::make_shared<Waiters>(world.scheduler(), machine.data(), log)),
      draws(world.RandomId()),
      tasks(world.scheduler()) {
  machine.data().set_observer(this);
}

int64_t Shared::now() const {
  return (log->replica() == nullptr ? env.WallNow() : log->replica()->Now()).unix_millis;
}

Task<Status> Shared::Save(std::shared_ptr<Shared> self) {
  constexpr Duration kLongestSave = std::chrono::minutes(30);
  if (self->log->replica() == nullptr)
    co_return absl::UnavailableError("the server is still loading the dataset");
  ++self->saves;
  Status saved = co_await self->log->Fresh(Duration(0));
  if (self->log->replica() == nullptr) saved = absl::CancelledError("the server is shutting down");
  Instant deadline = self->env.scheduler().Now() + kLongestSave;
  if (saved.ok()) saved = co_await self->log->replica()->MakeImage(deadline);
  --self->saves;
  self->save_failed = !saved.ok();
  if (!saved.ok() && !absl::IsCancelled(saved))
    self->env.Warn("no snapshot was taken: " + Message(saved));
  co_return saved;
}

std::string Shared::ForScripts(std::span<const Work> works, std::string record) {
  bool listens = !subscriptions.channels().empty() || !subscriptions.patterns().empty();
  if (!listens || data().rules() < kRulesWithBudgets) return record;
  std::set<std::string_view> named;
  for (const Work& work : works) {
    if (MayPublish(work.words, data())) named.insert(work.words.begin(), work.words.end());
  }
  return named.empty() ? record : WithListeners(subscriptions.Count(named), record);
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
  peak_memory = std::max(peak_memory, data().used_memory());
  if (changed_.empty()) return;
  std::vector<ChangedKey> changed = std::exchange(changed_, {});
  for (ChangedKey& key : changed)
    key.gone = std::as_const(data()).Find(key.database, key.name) == nullptr;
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
