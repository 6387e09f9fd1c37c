// Prints the first records of a cluster's log: client HOST:PORT
#include <vlog/async/task_group.h>
#include <vlog/virtuallog.h>

#include <boost/asio/io_context.hpp>
#include <cstdio>

vlog::Task<vlog::Status> Print(vlog::virtuallog::SharedLog* log) {
  auto reader = log->NewReader(vlog::Lsn(0));
  vlog::StatusOr<vlog::virtuallog::ReadItem> item = co_await reader->Next();
  if (!item.ok()) co_return item.status();
  for (const vlog::virtuallog::RecordRun& run : item->runs) {
    run.ForEach([](vlog::Lsn at, std::string_view text) {
      std::printf("%d %s\n", static_cast<int>(at.value()), std::string(text).c_str());
    });
  }
  co_return absl::OkStatus();
}

vlog::Task<vlog::Status> Find(boost::asio::any_io_executor executor, std::string node) {
  vlog::StatusOr<vlog::env::Address> seed = vlog::env::Address::Parse(node);
  if (!seed.ok()) co_return seed.status();
  vlog::client::ClusterOptions options;
  options.seeds.push_back(*seed);
  auto cluster = co_await vlog::client::Cluster::Connect(executor, std::move(options));
  if (!cluster.ok()) co_return cluster.status();
  std::string name = "default";
  auto log = co_await (*cluster)->OpenLog(std::move(name));
  vlog::Status result = log.status();
  if (log.ok()) result = co_await Print(*log);
  co_await (*cluster)->Close();
  co_return result;
}

vlog::Task<void> Run(boost::asio::any_io_executor executor, std::string node,
                     vlog::Status* result) {
  *result = co_await Find(executor, std::move(node));
}

int main(int, char** argv) {
  boost::asio::io_context loop(1);
  vlog::Status result;
  vlog::async::SpawnRoot(loop.get_executor(), Run(loop.get_executor(), argv[1], &result));
  loop.run();
  if (!result.ok()) std::fprintf(stderr, "%s\n", result.ToString().c_str());
  return result.ok() ? 0 : 1;
}
