#include "loglets/sequencer/router.h"
#include <algorithm>
#include <exception>
#include <utility>

namespace vlog::loglets {

Offset Parcel::begin() const { return data_->store.batches.front().first; }
Offset Parcel::end() const { return data_->store.batches.back().end(); }
size_t Parcel::bytes() const { return data_->bytes; }
size_t Ack::member() const { return data_->member; }
Offset Ack::tail() const { return data_->word.durable_tail; }

namespace sequencer {
namespace {

constexpr size_t kMostSegmentParcelBytes = size_t{64} << 20;
constexpr size_t kMostNodeParcelBytes = size_t{512} << 20;
constexpr size_t kBytesBesideBatch = 256;
constexpr Duration kShortestTimer = std::chrono::microseconds(100);

}  // namespace

ParcelData::ParcelData(std::shared_ptr<RouterAccount> owner, StoreRequest request)
    : account(std::move(owner)), store(std::move(request)) {
  for (const PlacedBatch& placed : store.batches)
    bytes += placed.batch.body.size() + kBytesBesideBatch;
  account->bytes += bytes;
  *account->node_bytes += bytes;
}

ParcelData::~ParcelData() {
  account->bytes -= bytes;
  *account->node_bytes -= bytes;
}

Router::Router(Routing& routing, LogletId id, Params params, size_t self, const NewReplicator& make)
    : routing_(routing),
      id_(std::move(id)),
      params_(std::move(params)),
      encoded_params_(EncodeParams(params_)),
      self_(self),
      account_(std::make_shared<RouterAccount>(RouterAccount{routing.bytes})),
      links_(params_.replica_count()),
      acked_(params_.replica_count()),
      used_at_(scheduler().Now()) {
  for (const Replica& each : params_.replicas)
    members_.push_back({each.node, params_.zones.at(each.node)});
  Call([&] { protocol_ = make(); });
  failed_ = protocol_ == nullptr;
  if (failed_) Complain("its factory returned no Replicator");
}

Status Router::Receive(size_t from, std::optional<StoreRequest> store, const MemberWords& words) {
  for (const auto& [member, word] : words) {
    if (member < members_.size() && member != self_) TakeWord(from, member, word);
  }
  if (!store) return absl::OkStatus();
  committed_ = std::max(committed_, store->known_tail);
  const bool fits =
      account_->bytes < kMostSegmentParcelBytes + 3 * routing_.host.max_record_bytes &&
      *routing_.bytes < kMostNodeParcelBytes;
  if (fits) {
    const Parcel parcel(std::make_shared<ParcelData>(account_, *std::move(store)));
    early_.try_emplace(parcel.begin(), from, parcel);
  } else {
    Complain("its parcels exceed the memory limit; release each Parcel once it is sent");
  }
  Deliver();
  return fits ? absl::OkStatus()
              : absl::ResourceExhaustedError("too many parcels wait on this node");
}

void Router::Deliver() {
  while (!early_.empty() && early_.begin()->first <= std::max(delivered_, committed_)) {
    const std::pair<size_t, Parcel> next = early_.extract(early_.begin()).mapped();
    if (next.second.end() <= delivered_) continue;
    delivered_ = next.second.end();
    used_at_ = scheduler().Now();
    Queue(self_, next.second);
    Call([&] { protocol_->OnParcel(*this, next.first, next.second); });
  }
}

void Router::TakeWord(size_t from, size_t member, const ServerWord& word) {
  const bool acknowledges = word.code == ServerCode::kOk && !word.sealed;
  if (acknowledges && word.durable_tail <= acked_[member]) return;
  used_at_ = scheduler().Now();
  if (acknowledges) {
    acked_[member] = word.durable_tail;
    const Ack ack(std::make_shared<AckData>(AckData{account_, member, word}));
    Call([&] { protocol_->OnAck(*this, from, ack); });
  }
  if (self_ == 0) routing_.tell_sequencer(id_, params_, member, word);
}

void Router::Stored(const Parcel& parcel, const ServerWord& word) {
  used_at_ = scheduler().Now();
  if (word.code == ServerCode::kOk && !word.sealed) {
    const Ack ack(std::make_shared<AckData>(AckData{account_, self_, word}));
    Call([&] { protocol_->OnStored(*this, parcel, ack); });
  } else if (self_ != 0) {
    Queue(0, self_, word);
  }
  if (self_ == 0) routing_.tell_sequencer(id_, params_, self_, word);
}

bool Router::IdleSince(Instant then) const { return used_at_ <= then && links_[self_].calls == 0; }

bool Router::MaySend(size_t to, const std::shared_ptr<RouterAccount>& account) {
  if (to >= members_.size()) {
    Complain(
        absl::StrCat("it sent to member ", to, ", but the last member is ", members_.size() - 1));
    return false;
  }
  if (account != account_) {
    Complain("it sent a Parcel or an Ack that another Replicator was given");
    return false;
  }
  return to != self_;
}

void Router::Send(size_t to, const Parcel& parcel) {
  if (MaySend(to, parcel.data_->account)) Queue(to, parcel);
}

void Router::Send(size_t to, const Ack& ack) {
  if (MaySend(to, ack.data_->account)) Queue(to, ack.member(), ack.data_->word);
}

void Router::SetTimer(Duration delay) {
  if (timer_ != 0) scheduler().CancelTimer(timer_);
  delay = std::clamp<Duration>(delay, kShortestTimer, std::chrono::hours(1));
  timer_ = scheduler().StartTimer(scheduler().Now() + delay, [weak = weak_from_this()] {
    const std::shared_ptr<Router> router = weak.lock();
    if (router == nullptr) return;
    router->timer_ = 0;
    router->Call([&router] { router->protocol_->OnTimer(*router); });
  });
}

uint64_t Router::Random(uint64_t bound) {
  return routing_.host.env.RandomBelow(std::max<uint64_t>(bound, 1));
}

void Router::Call(absl::FunctionRef<void()> code) {
  if (failed_) return;
  try {
    return code();
  } catch (const std::exception& error) {
    Complain(std::string("it threw an exception: ") + error.what());
  } catch (...) {
    Complain("it threw an exception");
  }
  failed_ = true;
}

void Router::Complain(const std::string& what) {
  if (std::exchange(complained_, true) || !routing_.host.stalled) return;
  routing_.host.stalled(id_, absl::StrCat("the protocol '", params_.protocol, "' failed on member ",
                                          self_, ": ", what));
}

}  // namespace sequencer

}  // namespace vlog::loglets
