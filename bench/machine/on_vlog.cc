// VirtualLog's driver for bench/machines: an embedded member with the default settings.
#include <deque>

#include "machine/driver.h"
#include "member/member.h"

namespace vlog::bench::machine {
namespace {

struct Counter final : smr::SmallMachine {
  [[nodiscard]] std::string name() const override { return "counter"; }
  std::string Apply(const smr::Entry& entry) override {
    tally.Apply(entry.command.data());
    return "";
  }
  [[nodiscard]] std::string Save() const override { return tally.Save(); }
  Status Restore(std::string_view saved) override {
    tally.Restore(std::string(saved));
    return absl::OkStatus();
  }
  Tally tally;
};

void Check(const Status& status) {
  if (!status.ok()) Fail(status.ToString());
}

void Run(const Setup& setup) {
  MemberOptions options;
  options.id = setup.id;
  options.peers =
      "1=" + setup.addresses[0] + ",2=" + setup.addresses[1] + ",3=" + setup.addresses[2];
  options.directory = setup.directory;
  options.init = true;
  const auto member = Member::Start(options);
  Check(member.status());
  Counter counter;
  const auto replica = (*member)->OpenReplica("counter", counter);
  Check(replica.status());
  const auto call = [&](std::string_view command) { Check((*replica)->Propose(command).status()); };
  const auto start = [&](std::string_view command, Applied applied) {
    (*replica)->ProposeAsync(command,
                             [applied = std::move(applied)](const StatusOr<std::string>& result) {
                               Check(result.status());
                               applied();
                             });
  };
  std::deque<Counter> idle;
  std::vector<std::unique_ptr<smr::BlockingReplica>> replicas;
  const auto open = [&](int count) {
    while (count-- > 0) {
      auto opened = (*member)->OpenReplica("idle-" + std::to_string(count), idle.emplace_back());
      Check(opened.status());
      replicas.push_back(*std::move(opened));
    }
  };
  Serve(setup, counter.tally, {[] { return -1; }, call, start, open});
}

}  // namespace
}  // namespace vlog::bench::machine

int main(int argc, char** argv) {
  vlog::bench::machine::Run(vlog::bench::machine::Setup({argv, argv + argc}));
}
