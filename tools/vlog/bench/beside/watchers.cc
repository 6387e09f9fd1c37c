#include "vlog/bench/beside/watchers.h"

namespace vlog::cli::bench::beside {

constexpr Duration kWatchPatience = std::chrono::seconds(10);

Task<Status> Watchers::Start(const Peer* peer, const Processes* processes, Setup setup) {
  for (; watches_ < setup.readers; ++watches_) {
    if (links_.empty() || setup.own_connections) {
      const env::Address address =
          links_.empty() ? processes->targets().front() : processes->AddressOf(watches_ % kServers);
      StatusOr<std::shared_ptr<env::Connection>> connection =
          co_await env_.network().Connect(address, env_.scheduler().Now() + kWatchPatience);
      VLOG_CO_RETURN_IF_ERROR(connection);
      links_.push_back({*connection, peer->NewDialog(address.ToString(), processes->version(), 0)});
    }
    links_.back().dialog->Watch([this](std::string_view record) {
      confirmed_ += record.empty() ? 1 : 0;
      deliveries_.Receive(record, env_.scheduler().Now());
    });
  }
  for (Link& link : links_) reading_.Spawn(Read(&link));
  constexpr Duration kLookAtWatches = std::chrono::milliseconds(10);
  const Instant deadline = env_.scheduler().Now() + kWatchPatience;
  while (confirmed_ < watches_ && broken_.ok()) {
    if (env_.scheduler().Now() >= deadline)
      co_return absl::DeadlineExceededError("the server has not confirmed all watches in time");
    Status slept = co_await env_.scheduler().Sleep(kLookAtWatches);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return broken_;
}

Task<void> Watchers::Read(Link* link) {
  for (std::vector<Answer> ended; broken_.ok();) {
    if (std::string output = link->dialog->TakeOutput(); !output.empty())
      link->connection->Write(BytesList(1, Bytes(std::move(output))));
    const StatusOr<Bytes> bytes = co_await link->connection->Read(1);
    const StatusOr<size_t> taken =
        bytes.ok() ? link->dialog->Receive(bytes->view(), &ended) : bytes.status();
    broken_.Update(ended.empty() ? taken.status() : absl::UnknownError("the server ended a watch"));
    if (taken.ok()) link->connection->Consume(*taken);
  }
}

Task<Status> Watchers::Close() {
  Status broken = broken_;
  for (const Link& link : links_) link.connection->Close();
  co_await reading_.Join();
  co_return broken;
}

}  // namespace vlog::cli::bench::beside
