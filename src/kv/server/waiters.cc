#include "kv/server/waiters.h"

#include <algorithm>

#include "kv/reply.h"

namespace vlog::kv {
namespace {

template <typename T>
size_t SizeOf(const Database::Entry& entry) {
  auto* held = std::get_if<std::unique_ptr<T>>(&entry.value);
  return held == nullptr ? 0 : (*held)->size();
}

// What is there for those with this share; more than `most` need not be counted.
size_t Elements(const Database& data, int database, const std::string& key,
                const std::string& share, size_t most) {
  const Database::Entry* entry = data.Find(database, key);
  if (entry == nullptr) return 0;
  if (share == kListShare) return SizeOf<List>(*entry);
  if (share == kSortedShare) return SizeOf<SortedSet>(*entry);
  auto* stream = std::get_if<std::unique_ptr<Stream>>(&entry->value);
  if (stream == nullptr) return 0;
  auto group = (*stream)->groups.find(share.substr(kGroupShare.size()));
  if (group == (*stream)->groups.end()) return 0;
  const auto& entries = (*stream)->entries;
  size_t count = 0;
  for (auto at = entries.upper_bound(group->second.last); at != entries.end() && count < most;
       ++at) {
    ++count;
  }
  return count;
}

// The error for those who wait for a stream's group that is there no more; "" if it is.
std::string WhyGone(const Database& data, int database, const std::string& key,
                    const std::string& share) {
  if (!share.starts_with(kGroupShare)) return "";
  const Database::Entry* entry = data.Find(database, key);
  auto* stream = entry == nullptr ? nullptr : std::get_if<std::unique_ptr<Stream>>(&entry->value);
  if (stream == nullptr) return "UNBLOCKED the stream key no longer exists";
  if ((*stream)->groups.count(share.substr(kGroupShare.size())) > 0) return "";
  return "NOGROUP the consumer group this client was blocked on no longer exists";
}

bool IsNothing(std::string_view answer) {
  return answer.starts_with('!') || answer.starts_with('_');
}

}  // namespace

void Waiters::Add(std::shared_ptr<Waiter> waiter) {
  for (const std::string& key : waiter->keys) {
    std::vector<std::shared_ptr<Waiter>>& there = by_key_[{waiter->work.database, key}];
    if (there.empty() || there.back() != waiter) there.push_back(waiter);
  }
  ++size_;
  waiter->number = next_number_++;
  ServeKeys(*waiter);
}

void Waiters::Remove(const std::shared_ptr<Waiter>& waiter) {
  for (const std::string& key : waiter->keys) {
    auto there = by_key_.find({waiter->work.database, key});
    if (there == by_key_.end()) continue;
    auto& all = there->second;
    all.erase(std::remove(all.begin(), all.end(), waiter), all.end());
    if (all.empty()) by_key_.erase(there);
  }
  --size_;
  // It may have stood before others.
  for (const std::string& key : waiter->keys) Touched(waiter->work.database, key);
  Serve();
}

void Waiters::Touched(int database, std::string_view key) {
  if (by_key_.empty()) return;
  Place place(database, key);
  if (by_key_.count(place) > 0) Touch(place);
}

void Waiters::TouchedAll() {
  for (const auto& [place, all] : by_key_) Touch(place);
}

void Waiters::Touch(const Place& place) {
  if (known_touched_.insert(place).second) touched_.push_back(place);
}

void Waiters::Serve() {
  known_touched_.clear();
  for (const Place& place : std::exchange(touched_, {})) ServeKey(place);
}

void Waiters::ServeKeys(const Waiter& waiter) {
  for (const std::string& key : waiter.keys) ServeKey({waiter.work.database, key});
}

void Waiters::ServeKey(const Place& place) {
  auto there = by_key_.find(place);
  if (there == by_key_.end()) return;
  std::map<std::string, size_t> left;  // by share
  for (const std::shared_ptr<Waiter>& waiter : there->second) {
    bool served = waiter->answer || waiter->leaves;
    if (served) continue;
    if (waiter->share.empty()) {
      ServeReader(*waiter);
      continue;
    }
    std::string gone = WhyGone(data_, place.first, place.second, waiter->share);
    if (!gone.empty()) {
      if (!waiter->popping) Refuse(*waiter, gone);
      continue;
    }
    auto [some, is_new] = left.try_emplace(waiter->share, 0);
    if (is_new) {
      some->second =
          Elements(data_, place.first, place.second, waiter->share, there->second.size());
    }
    bool takes = some->second > 0 && (!waiter->popping || waiter->popping == place.second);
    if (!takes) continue;
    --some->second;
    if (!waiter->popping) Pop(waiter, place.second);
  }
}

void Waiters::Refuse(Waiter& waiter, const std::string& why) {
  Reply reply;
  reply.Error(why);
  waiter.answer = reply.Take();
  waiter.changed.NotifyAll();
}

bool Waiters::ServeReader(Waiter& waiter) {
  Random unused(0);
  std::string answer = RunRead(data_, waiter.work, unused, data_.now());
  bool other_type = answer.starts_with("-WRONGTYPE");  // no stream yet
  if (IsNothing(answer) || other_type) return false;
  waiter.answer = std::move(answer);
  waiter.changed.NotifyAll();
  return true;
}

void Waiters::Pop(std::shared_ptr<Waiter> waiter, const std::string& key) {
  waiter->popping = key;
  under_way_.insert(waiter->number);
  // From this key only: another one may hold another type by now.
  Work pop = waiter->work;
  std::string& name = pop.words[0];
  bool many = name == "blmpop" || name == "bzmpop";
  if (many) {
    size_t keys = waiter->keys.size();
    pop.words.erase(pop.words.begin() + 3, pop.words.begin() + 3 + static_cast<ptrdiff_t>(keys));
    pop.words[2] = "1";
    pop.words.insert(pop.words.begin() + 3, key);
  } else if (name != "blmove" && name != "brpoplpush" && name != "xreadgroup") {
    pop.words = {name, key, "0"};
  }
  auto done = [self = shared_from_this(), waiter](StatusOr<std::string> result) {
    self->Popped(*waiter, std::move(result));
  };
  log_->Propose(WriteRecord(pop), std::move(done));
}

void Waiters::Popped(Waiter& waiter, StatusOr<std::string> result) {
  under_way_.erase(waiter.number);
  ended_.NotifyAll();
  waiter.popping.reset();
  bool missed = result.ok() && IsNothing(*result);
  if (result.ok() && *result == kAnswerDropped)
    result = absl::UnknownError("the command's reply is too large");
  if (!missed) waiter.answer = std::move(result);
  waiter.changed.NotifyAll();
  if (missed) ServeKeys(waiter);
  Serve();  // it may have moved to another key
}

Task<Status> Waiters::AwaitPops() {
  uint64_t later = next_number_;
  while (!under_way_.empty() && *under_way_.begin() < later) {
    Status waited = co_await ended_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::kv
