// An operator makes random changes while nodes pause with requests in their sockets. The logs,
// their settings, the permissions and the members must end as the results of the calls say.
// FIRST_SEED and SEEDS choose the seeds.
#include <catch2/catch.hpp>
#include <cstdlib>
#include <set>

#include "admin/act_table.h"
#include "base/effect_gate.h"
#include "scenario/command_world.h"

namespace vlog::testing::paused_commands_test {
namespace {

using virtuallog::SharedLog;

// What a setting may be: that of the last call that succeeded, or of any that may still take
// effect.
template <typename T>
struct Setting {
  void Note(T value, const Status& result) {
    if (result.ok()) last = value;
    if (absl::IsUnknown(result)) in_doubt.insert(value);
  }
  // For retention and archives, where a success cancels the earlier calls.
  void NoteCancelling(T value, const Status& result) {
    if (result.ok()) in_doubt.clear();
    Note(value, result);
  }
  [[nodiscard]] bool MayBe(const T& value) const {
    return value == last || in_doubt.contains(value);
  }

  T last = {};
  std::set<T> in_doubt = {};
};

struct LogModel {
  SharedLog* log = nullptr;
  uint64_t records = 0;
  Lsn trimmed;    // at least
  Lsn trimmable;  // at most
  Setting<bool> sealed;
  Setting<std::string> kind{"sequencer"};
  Setting<Duration> keep_for;
  Setting<Duration> history;  // of its archive; 0: it has none
};

struct TimedCall {
  explicit TimedCall(async::Scheduler& scheduler) : ended(scheduler) {}
  async::Event ended;
  Status result = absl::UnknownError("timed out");
};

Task<void> Attempt(SharedLog* log, std::shared_ptr<KeepRequest> request,
                   std::shared_ptr<TimedCall> call) {
  call->result = co_await log->ChangeSettings(std::move(request));
  call->ended.NotifyAll();
}

// As a blocking call does it: the attempt outlives the timeout.
Task<Status> SetWithin(SharedLog* log, std::shared_ptr<KeepRequest> request, Duration timeout) {
  async::Scheduler& scheduler = log->env().scheduler();
  const auto gate = request->condition.gate = std::make_shared<EffectGate>();
  const auto call = std::make_shared<TimedCall>(scheduler);
  log->Spawn(Attempt(log, std::move(request), call));
  (void)co_await call->ended.Wait(scheduler.Now() + timeout);
  gate->Close();
  co_return call->result;
}

class Run {
 public:
  Run(uint64_t seed, bool certificates) : w_(seed, certificates) {
    fourth_ = w_.Must(w_.cluster().metastore().ReadDirectory())->default_acceptors.back();
  }

  void PlayRound() {
    w_.on_request = [this](const SentRequest& sent) { MayPause(sent); };
    for (int step = 0; step < 12; ++step) Step();
    w_.on_request = nullptr;
    w_.nodes.RunFor(seconds(40));
    INFO(calls_);
    Compare();
  }
  [[nodiscard]] int pauses() const { return pauses_; }

 private:
  uint64_t Below(uint64_t bound) { return w_.nodes.world.RandomBelow(bound); }

  // Mostly one node is paused, but sometimes the pauses leave no majority.
  void MayPause(const SentRequest& sent) {
    const std::optional<server::ActRequest> act = sent.act();
    const bool changes = act ? server::RepeatOf(sent.fixed.method, *act) != server::Repeat::kAlways
                             : sent.changes_directly();
    const Instant now = w_.nodes.world.now();
    if (!changes || Below(now < paused_until_ ? 12 : 2) != 0) return;
    paused_until_ = now + milliseconds(500 + Below(12'000));
    w_.nodes.world.Pause(w_.nodes.env(sent.node).life(), paused_until_);
    ++pauses_;
  }

  template <typename T>
  Status Call(const std::string& what, Task<T> task) {
    Status result = w_.Try(std::move(task));
    calls_ += what + ": " + result.ToString() + "\n";
    return result;
  }
  // As the manual advises for creations and deletions.
  template <typename Make>
  void Insist(const std::string& what, Make make) {
    for (int tries = 0; !Call(what, make()).ok(); ++tries) {
      INFO(calls_);
      REQUIRE(tries < 50);
      w_.nodes.RunFor(milliseconds(300));
    }
  }

  void Step() {
    const std::string name = Below(3) == 0 ? "b" : "a";
    const bool on = Below(2) == 0;
    const uint64_t choice = Below(11);
    if (choice == 0) {
      permitted_.Note(on, Call(absl::StrCat("permit ", on),
                               w_.cluster().metastore().ChangeAccess(PermissionChange(on), {})));
    } else if (choice == 1) {
      metastore::MemberChange change;
      (on ? change.leave : change.join) = {fourth_};
      drained_.Note(
          on, Call(absl::StrCat("drain ", on), w_.cluster().metastore().ChangeMembers(change)));
    } else if (!logs_.contains(name)) {
      Insist("create " + name, [&] { return w_.cluster().OpenOrCreateLog(name); });
      logs_[name].log = &w_.Log(name);
    } else if (choice < 4) {
      Insist("delete " + name, [&] { return w_.cluster().DeleteLog(name); });
      Insist("read " + name, [log = logs_[name].log] { return NoticeDeletion(log); });
      logs_.erase(name);
    } else {
      Change(choice, &logs_[name]);
    }
    if (logs_.contains(name)) Append(&logs_[name]);
  }

  static Task<Status> NoticeDeletion(SharedLog* log) {
    const Status read = (co_await log->ReadChain()).status();
    co_return log->deleted() ? absl::OkStatus()
                             : Annotate(absl::UnavailableError(read.message()), "open");
  }

  void Change(uint64_t choice, LogModel* model) {
    SharedLog& log = *model->log;
    const Duration time = hours(Below(3));
    const std::string about = absl::StrCat(" ", log.name(), " ", time / hours(1));
    const auto set = [&](const char* what, std::shared_ptr<KeepRequest> request) {
      const Duration timeout = Below(2) == 0 ? milliseconds(400) : minutes(5);
      return Call(what + about, SetWithin(&log, std::move(request), timeout));
    };
    if (choice < 6) {
      model->keep_for.NoteCancelling(
          time, set("retention", RequestToSet(virtuallog::Retention{time}, false)));
    } else if (choice == 6 && time > Duration(0)) {
      virtuallog::ArchiveOptions options = ArchiveWithHistory(time);
      options.local_for = virtuallog::kForever;
      model->history.NoteCancelling(time, set("archive", RequestToSet(options, false)));
    } else if (choice == 6) {
      const auto off = std::make_shared<KeepRequest>(RequestTo(KeepRequest::What::kArchiveOff));
      model->history.NoteCancelling(time, set("archive off", off));
    } else if (choice == 7 && Below(3) == 0) {
      model->sealed.Note(true, Call("seal " + log.name(), log.SealLog("end")));
    } else if (choice < 9) {
      const std::string kind = time == Duration(0) ? "sequencer" : "raft";
      model->kind.Note(kind, Call("swap " + log.name() + " " + kind, log.Reconfigure(kind, "")));
    } else {
      const Status result = Call("trim " + log.name(), log.Trim(kMaxLsn));
      if (result.ok()) model->trimmed = Lsn(model->records);
      if (result.ok() || absl::IsUnknown(result)) model->trimmable = Lsn(model->records);
    }
  }

  void Append(LogModel* model) {
    const StatusOr<Lsn> at = w_.TryAppend(*model->log, absl::StrCat(model->records));
    INFO(calls_ << "append: " << at.status());
    if (absl::IsFailedPrecondition(at.status())) {
      REQUIRE(model->sealed.MayBe(true));
    } else if (absl::IsUnknown(at.status())) {
      // Its segment has ended and is trimmed, so the tail tells whether the record was stored.
      Insist("tail", [model] { return model->log->CheckTail(); });
      if (*w_.Must(model->log->CheckTail()) > Lsn(model->records)) ++model->records;
    } else {
      REQUIRE(at.value_or(kMaxLsn) == Lsn(model->records++));
      REQUIRE_FALSE(model->sealed.last);
    }
  }

  void Compare() {
    const metastore::Directory catalog = *w_.Must(w_.cluster().metastore().ReadDirectory());
    CHECK(permitted_.MayBe(!catalog.access.rules.empty()));
    CHECK(drained_.MayBe(catalog.default_acceptors.size() < CommandWorld::kNodes));
    for (const char* name : {"a", "b"}) {
      CAPTURE(name);
      const std::shared_ptr<const virtuallog::Chain> chain = w_.ChainOf(name);
      REQUIRE((chain != nullptr) == logs_.contains(name));
      if (chain != nullptr) Compare(*chain, logs_[name]);
    }
  }

  void Compare(const virtuallog::Chain& chain, const LogModel& model) {
    REQUIRE(chain.born() == model.log->known_chain()->born());
    CHECK(model.sealed.MayBe(chain.ended()));
    if (!chain.ended()) CHECK(model.kind.MayBe(chain.last().made.kind));
    const virtuallog::Keeping kept = chain.keeping() ? *chain.keeping() : virtuallog::Keeping();
    CHECK(model.keep_for.MayBe(kept.retention.keep_for));
    CHECK(model.history.MayBe(kept.archive ? kept.archive->options.history : Duration(0)));
    const Lsn first = *w_.Must(model.log->TrimPoint());
    CHECK(first >= model.trimmed);
    CHECK(first <= model.trimmable);
    Contents found = *w_.Must(ContentsOf(model.log));
    Contents appended;
    for (uint64_t lsn = first.value(); lsn < model.records; ++lsn) {
      // A trim with an unknown outcome may have reached only the replica that is read.
      const bool trimmed = Lsn(lsn) < model.trimmable && found[lsn] == "trimmed";
      appended[lsn] = trimmed ? "trimmed" : absl::StrCat(lsn);
    }
    CHECK(found == appended);
  }

  CommandWorld w_;
  Replica fourth_;
  std::map<std::string, LogModel> logs_;
  Setting<bool> permitted_;
  Setting<bool> drained_;
  Instant paused_until_;
  int pauses_ = 0;
  std::string calls_;
};

uint64_t NumberIn(const char* variable, uint64_t usual) {
  const char* text = std::getenv(variable);
  return text == nullptr ? usual : std::stoull(text);
}

TEST_CASE("Paused commands: the cluster ends as the results of the calls say") {
  const bool certificates = GENERATE(true, false);
  const uint64_t first = NumberIn("FIRST_SEED", 1);
  int pauses = 0;
  for (uint64_t seed = first; seed < first + NumberIn("SEEDS", 20); ++seed) {
    CAPTURE(seed, certificates);
    Run run(seed, certificates);
    for (int round = 0; round < 3; ++round) run.PlayRound();
    pauses += run.pauses();
  }
  CHECK(pauses > 0);
}

}  // namespace
}  // namespace vlog::testing::paused_commands_test
