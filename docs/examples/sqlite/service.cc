// One member of a replicated SQLite service. It answers each line of standard input.
#include <vlog/member/member.h>

#include <iostream>

#include "absl/strings/numbers.h"
#include "bank.h"

vlog::StatusOr<std::string> Answer(vlog::smr::BlockingReplica& replica, Bank& bank,
                                   const std::string& line) {
  const auto query = [&](const char* sql, const Sql::Row& values) {
    return replica.Read([&] { return absl::StrJoin(bank.db().Run(sql, values), " "); });
  };
  if (line.starts_with("deposit ")) return replica.Propose(line.substr(8));
  if (line.starts_with("show "))
    return query("SELECT * FROM accounts WHERE name = ?", {line.substr(5)});
  if (line == "total") return query("SELECT count(*), ifnull(sum(balance), 0) FROM accounts", {});
  if (line != "upgrade" && line != "snapshot")
    return "refused: use deposit, show, total, upgrade or snapshot";
  const vlog::Status done = line == "upgrade" ? replica.Enable(1) : replica.MakeImage();
  return done.ok() ? vlog::StatusOr<std::string>("ok") : done;
}

void Must(const vlog::Status& status) {
  if (!status.ok()) throw std::runtime_error(status.ToString());
}

int main(int argc, char** argv) try {
  vlog::MemberOptions options;
  std::string source;
  bool valid = argc >= 3 && absl::SimpleAtoi(argv[1], &options.id);
  for (int i = 3; i < argc; ++i) {
    const std::string flag = argv[i];
    options.init |= flag == "--init";
    options.replace_disk |= flag == "--replace-disk";
    if (flag == "--import" && i + 1 < argc) source = argv[++i];
    valid &=
        flag == "--init" || flag == "--replace-disk" || (flag == "--import" && !source.empty());
  }
  if (!valid) throw std::runtime_error("usage: ID PEERS [--init | --replace-disk] [--import FILE]");
  if (!source.empty() && !std::ifstream(source)) throw std::runtime_error("cannot read " + source);
  options.peers = argv[2];
  options.directory = "data" + std::to_string(options.id);
  Bank bank("bank" + std::to_string(options.id) + ".db");
  const auto member = vlog::Member::Start(options).value();

  // Imported rows are in no command, so all members start from member 1's first snapshot.
  const auto founded = member->OpenLog("bank-founded").value();
  const bool founds = options.id == 1 && founded->Tail().value() == vlog::Lsn();
  if (!source.empty() && !founds)
    throw std::runtime_error("only member 1 of a new service can import");
  if (!source.empty()) Must(bank.Import(source));
  while (!founds && founded->Tail().value() == vlog::Lsn()) usleep(100'000);
  auto opened = member->OpenReplica("bank", bank);
  // The upgraded members still need this node.
  if (vlog::HasCause(opened.status(), vlog::kCauseProgramOutdated)) Must(member->Wait());
  const auto replica = std::move(opened).value();
  if (founds) Must(replica->MakeImage());
  if (founds) Must(founded->Append("yes").status());

  std::cout << "ready" << std::endl;
  for (std::string line; std::getline(std::cin, line);) {
    const vlog::StatusOr<std::string> answer = Answer(*replica, bank, line);
    std::cout << (answer.ok() ? *answer : "error: " + answer.status().ToString()) << std::endl;
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
