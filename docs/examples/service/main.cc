// example-inventory serve ADDRESS VERSION ID PEERS [--init]
// example-inventory send SERVERS COMMAND
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "inventory.h"
#include "member/member.h"

using boost::asio::experimental::awaitable_operators::operator||;
using Words = std::vector<std::string>;

// `||` can discard a result, so the member is stored here.
vlog::Task<vlog::Status> Start(vlog::MemberOptions options, std::unique_ptr<vlog::Member>* member) {
  auto started = co_await vlog::Member::AwaitStart(options);
  if (started.ok()) *member = std::move(*started);
  co_return started.status();
}

vlog::Task<void> StopAtFailure(vlog::Process* process, vlog::Member* member,
                               vlog::Status* failure) {
  const auto first = co_await (member->AwaitEnd() || process->AwaitStop());
  if (first.index() == 0) *failure = std::get<0>(first);
  process->RequestStop();
}

vlog::Task<vlog::Status> Serve(vlog::Process& process, Words words) {
  vlog::MemberOptions options{.peers = words[5], .directory = "data" + words[4]};
  options.init = words.size() > 6 && words[6] == "--init";
  uint32_t version = 0;
  if (!absl::SimpleAtoi(words[3], &version) || !absl::SimpleAtoi(words[4], &options.id))
    co_return absl::InvalidArgumentError("VERSION and ID must be numbers");
  std::unique_ptr<vlog::Member> member;
  const auto first = co_await (Start(options, &member) || process.AwaitStop());
  if (member == nullptr) co_return first.index() == 0 ? std::get<0>(first) : absl::OkStatus();

  const auto cluster = co_await member->Connect(process.executor());
  vlog::Status result = cluster.status();
  if (cluster.ok()) {
    process.set_cluster(cluster->get());
    process.Spawn(StopAtFailure(&process, member.get(), &result));
    result.Update(co_await RunServer(process, words[2], version));
    co_await (*cluster)->Close();
  }
  result.Update(co_await member->AwaitClose());
  co_return result;
}

vlog::Task<vlog::Status> Send(vlog::Process& process, Words words) {
  Client client(process, absl::StrSplit(words[2], ','));
  const bool plain = words[3] == "enable" || words[3].starts_with("stock ");
  auto call = plain ? client.Ask(words[3]) : client.Send(words[3]);
  const auto first = co_await (std::move(call) || process.AwaitStop());
  if (first.index() == 1) co_return absl::UnknownError("interrupted");
  if (std::get<0>(first).ok()) std::puts(std::get<0>(first)->c_str());
  co_return std::get<0>(first).status();
}

vlog::Task<void> Run(boost::asio::any_io_executor executor, Words words, vlog::Status* result) {
  const auto process = vlog::Process::New(executor);
  if (!process.ok()) co_return result->Update(process.status());
  boost::asio::signal_set signals(executor, SIGTERM, SIGINT);
  signals.async_wait([&process](boost::system::error_code error, int) {
    if (!error) (*process)->RequestStop();
  });
  if (words.size() >= 6 && words[1] == "serve") {
    *result = co_await Serve(**process, words);
  } else if (words.size() == 4 && words[1] == "send") {
    *result = co_await Send(**process, words);
  } else {
    *result = absl::InvalidArgumentError(
        "usage: serve ADDRESS VERSION ID PEERS [--init], or send SERVERS COMMAND");
  }
  signals.cancel();
  co_await (*process)->Close();
}

int main(int argc, char** argv) {
  boost::asio::io_context loop(1);
  vlog::Status result;
  vlog::async::SpawnRoot(loop.get_executor(),
                         Run(loop.get_executor(), Words(argv, argv + argc), &result));
  loop.run();
  if (!result.ok()) std::fprintf(stderr, "%s\n", result.ToString().c_str());
  return result.ok() ? 0 : 1;
}
