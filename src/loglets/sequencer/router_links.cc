// A Router's queues to the other members and to its own log server.
#include <utility>
#include "base/backoff.h"
#include "loglets/sequencer/router.h"

namespace vlog::loglets::sequencer {
namespace {

// In flight on one link. As many bytes may wait, before committed parcels are dropped.
constexpr size_t kLinkBytes = size_t{8} << 20;
constexpr size_t kLinkCalls = 256;
constexpr Duration kLinkConnect = std::chrono::seconds(2);
constexpr Backoff kLinkBackoff{std::chrono::milliseconds(10), std::chrono::milliseconds(200)};

}  // namespace

void Router::Queue(size_t to, const Parcel& parcel) {
  Link& link = links_[to];
  if (link.queued.emplace(parcel.begin(), parcel).second) link.queued_bytes += parcel.bytes();
  // A member that is down or slow skips what is committed, and a repair fills that gap.
  const size_t kept = link.pause > kLinkBackoff.first ? 0 : kLinkBytes;
  while (link.queued_bytes > kept && link.queued.begin()->second.end() <= committed_) {
    link.dropped = std::max(link.dropped, link.queued.begin()->second.end());
    link.queued_bytes -= link.queued.extract(link.queued.begin()).mapped().bytes();
  }
  FlushSoon();
}

void Router::Queue(size_t to, size_t member, const ServerWord& word) {
  ServerWord& queued = links_[to].words[member];
  if (word.code != ServerCode::kOk || word.durable_tail >= queued.durable_tail) queued = word;
  FlushSoon();
}

void Router::FlushSoon() {
  if (std::exchange(flushing_soon_, true)) return;
  scheduler().Post([weak = weak_from_this()] {
    const std::shared_ptr<Router> router = weak.lock();
    if (router == nullptr) return;
    router->flushing_soon_ = false;
    for (size_t to = 0; to < router->links_.size(); ++to) router->Flush(to);
  });
}

void Router::Flush(size_t to) {
  Link& link = links_[to];
  link.replies.Release(settled_, &link.words);
  while (!link.paused && link.calls < kLinkCalls) {
    std::optional<Parcel> parcel;
    if (!link.queued.empty() && link.sent_bytes < kLinkBytes) {
      parcel = link.queued.extract(link.queued.begin()).mapped();
      link.queued_bytes -= parcel->bytes();
      link.sent_bytes += parcel->bytes();
    }
    if (!std::exchange(link.must_call, false) && !parcel && link.words.empty()) return;
    Start(to, std::move(parcel));
  }
}

void Router::Start(size_t to, std::optional<Parcel> parcel) {
  rpc::Peers& peers = routing_.host.peers;
  const Replica& replica = params_.replicas[to];
  MemberWords words = std::exchange(links_[to].words, {});
  StoreRequest store{replica.disk, params_.sequencer, Offset(), {}};
  if (parcel) {
    // Any higher known tail would let the log server skip these very batches.
    store.known_tail = std::min(committed_, parcel->begin());
    store.batches = parcel->data_->store.batches;
  }
  rpc::Message message =
      to == self_
          ? Encode(id_, store)
          : EncodeRoute(id_, links_[to].has_params ? std::string() : encoded_params_,
                        parcel ? &store : nullptr, words, std::max(skipped_, links_[to].dropped));
  rpc::Call call(to == self_ ? kStoreMethod : kRouteMethod, std::move(message.header),
                 std::move(message.payload),
                 scheduler().Now() + peers.round_trip().Nested(kLinkConnect));
  call.disk = replica.disk;
  call.expiry = rpc::Expiry::kWithConnection;
  ++links_[to].calls;
  auto done = [weak = weak_from_this(), to, parcel,
               words = std::move(words)](const StatusOr<rpc::Reply>& reply) {
    const std::shared_ptr<Router> router = weak.lock();
    if (router == nullptr || router->scheduler().stopping()) return;
    Link& link = router->links_[to];
    --link.calls;
    if (parcel) link.sent_bytes -= parcel->bytes();
    if (router->Succeeded(to, parcel, reply)) {
      link.pause = Duration(0);
      return router->Flush(to);
    }
    link.has_params = false;
    link.must_call = to != router->self_;
    router->Pause(to);
    if (parcel) router->Queue(to, *parcel);
    for (const auto& [member, word] : words) router->Queue(to, member, word);
  };
  peers.To(replica.node)->Start(std::move(call), std::move(done));
}

// False: the call is to be repeated.
bool Router::Succeeded(size_t to, const std::optional<Parcel>& parcel,
                       const StatusOr<rpc::Reply>& reply) {
  if (!reply.ok()) return false;
  if (to != self_ || !parcel) {
    const StatusOr<MemberWords> words = DecodeRouteReply(reply->header);
    if (!words.ok()) return false;
    links_[to].has_params = !reply->header.empty() && !links_[to].must_call;
    for (const auto& [member, word] : *words) TakeWord(to, member, word);
    return true;
  }
  const StatusOr<ServerAnswer> answer = DecodeServerAnswer(reply->header, reply->payload);
  if (!answer.ok() || answer->word.code == ServerCode::kGap) return false;
  Stored(*parcel, answer->word);
  return answer->word.code != ServerCode::kFull;
}

void Router::Pause(size_t to) {
  Link& link = links_[to];
  if (std::exchange(link.paused, true)) return;
  link.pause = kLinkBackoff.Following(link.pause);
  routing_.host.peers.Retry(members_[to].node, link.pause, [weak = weak_from_this(), to] {
    const std::shared_ptr<Router> router = weak.lock();
    if (router == nullptr) return;
    router->links_[to].paused = false;
    router->Flush(to);
  });
}

}  // namespace vlog::loglets::sequencer
