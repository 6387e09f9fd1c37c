#include "env/real/name_lookup.h"

#include <netdb.h>

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <mutex>
#include <system_error>
#include <thread>
#include "env/real/quiet_thread.h"

namespace vlog::env {

StatusOr<IpAddresses> LookUpName(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (failed != 0) {
    return DisconnectError(Disconnect::kUnreachable,
                           "the name " + host + " cannot be looked up: " + ::gai_strerror(failed));
  }
  IpAddresses addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    boost::asio::ip::tcp::endpoint endpoint;
    if (each->ai_addrlen > endpoint.capacity()) continue;
    std::copy_n(reinterpret_cast<const char*>(each->ai_addr), each->ai_addrlen,
                reinterpret_cast<char*>(endpoint.data()));
    endpoint.resize(each->ai_addrlen);
    addresses.push_back(endpoint.address());
  }
  ::freeaddrinfo(found);
  if (!addresses.empty()) return addresses;
  return DisconnectError(Disconnect::kUnreachable, "the name " + host + " has no address");
}

// Where the threads bring their answers, as long as somebody lives there.
struct NameLookup::Home {
  std::mutex mutex;
  boost::asio::any_io_executor executor;
  NameLookup* lookup;  // null: gone. Changes on the executor only.
};

NameLookup::NameLookup(async::Scheduler& scheduler, SystemLookup ask)
    : scheduler_(scheduler), ask_(std::move(ask)), home_(std::make_shared<Home>()) {
  home_->executor = scheduler.executor();
  home_->lookup = this;
}

NameLookup::~NameLookup() {
  std::lock_guard lock(home_->mutex);
  home_->lookup = nullptr;
  home_->executor = nullptr;
}

Task<StatusOr<IpAddresses>> NameLookup::Find(std::string host, Instant deadline) {
  boost::system::error_code no_address;
  auto itself = boost::asio::ip::make_address(host, no_address);
  if (!no_address) co_return IpAddresses(1, itself);
  Name& name = names_.try_emplace(host, scheduler_).first->second;
  Instant now = scheduler_.Now();
  bool known = !name.known.empty();
  if (known && now - name.known_at < kFresh) co_return name.known;
  if (!name.asking) Ask(host, name);
  // The loop must not run dry while somebody waits for a thread.
  auto work = boost::asio::make_work_guard(scheduler_.executor());
  Instant until = known ? std::min(deadline, now + kHaste) : deadline;
  Status answered = co_await name.answered.Wait(until);
  if (absl::IsCancelled(answered)) co_return answered;  // this object may be gone
  if (!name.known.empty()) co_return name.known;
  if (answered.ok()) co_return name.error;
  co_return DisconnectError(Disconnect::kSilent, "timed out resolving the host name " + host);
}

void NameLookup::Ask(const std::string& host, Name& name) {
  name.asking = true;
  auto tell = [home = home_, host](StatusOr<IpAddresses> answer) {
    std::lock_guard lock(home->mutex);
    if (!home->executor) return;
    boost::asio::post(home->executor, [home, host, answer = std::move(answer)]() mutable {
      if (home->lookup != nullptr) home->lookup->OnAnswer(host, std::move(answer));
    });
  };
  try {
    StartQuietThread("vlog-names", [tell, host, ask = ask_] { tell(ask(host)); }).detach();
  } catch (const std::system_error& error) {
    tell(DisconnectError(Disconnect::kUnreachable,
                         "cannot start a thread to resolve " + host + ": " + error.what()));
  }
}

void NameLookup::OnAnswer(const std::string& host, StatusOr<IpAddresses> answer) {
  Name& name = names_.at(host);
  name.asking = false;
  name.error = answer.status();
  if (answer.ok()) {
    name.known = *std::move(answer);
    name.known_at = scheduler_.Now();
  }
  name.answered.NotifyAll();
}

}  // namespace vlog::env
