// Three copies of this program are a replicated counter, with nothing else to run.
#include <cstdio>

#include "absl/strings/numbers.h"
#include "member/member.h"

class Counter final : public vlog::smr::SmallMachine {
 public:
  std::string name() const override { return "counter"; }
  std::string Apply(const vlog::smr::Entry& /*entry*/) override { return std::to_string(++total_); }
  std::string Save() const override { return std::to_string(total_); }
  vlog::Status Restore(std::string_view saved) override {
    if (absl::SimpleAtoi(std::string(saved), &total_)) return absl::OkStatus();
    return absl::DataLossError("not a number");
  }

 private:
  uint64_t total_ = 0;
};

int Fail(const vlog::Status& why) {
  std::fprintf(stderr, "%s\n", why.ToString().c_str());
  return 1;
}

int main(int argc, char** argv) {
  vlog::MemberOptions options;
  if (argc < 3 || !absl::SimpleAtoi(argv[1], &options.id)) {
    return Fail(absl::InvalidArgumentError("usage: ID PEERS [--init | --replace-disk]"));
  }
  options.peers = argv[2];
  options.directory = "data" + std::to_string(options.id);
  options.init = argc > 3 && argv[3] == std::string("--init");  // the first start only
  options.replace_disk = argc > 3 && argv[3] == std::string("--replace-disk");
  auto member = vlog::Member::Start(options);
  if (!member.ok()) return Fail(member.status());

  Counter counter;
  auto replica = (*member)->OpenReplica("counter", counter);
  const bool outdated = vlog::HasCause(replica.status(), vlog::kCauseProgramOutdated);
  if (outdated) return Fail((*member)->Wait());  // upgraded copies still need this node
  if (!replica.ok()) return Fail(replica.status());
  auto count = (*replica)->Propose("started");  // durable on two nodes, applied on all
  if (!count.ok()) return Fail(count.status());
  std::fprintf(stderr, "start number %s\n", count->c_str());
  return Fail((*member)->Wait());  // the other copies need this node
}
