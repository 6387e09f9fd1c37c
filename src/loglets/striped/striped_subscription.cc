// A subscription to a striped loglet: the order loglet pushes, and the bodies that its pointers
// name are read from the stripes, many at a time.
#include <deque>

#include "async/yield.h"
#include "loglets/on_nodes/push_wire.h"
#include "loglets/striped/striped_loglet.h"

namespace vlog::loglets::striped {

class StripedLoglet::Resolver final : public Subscription,
                                      public std::enable_shared_from_this<Resolver> {
 public:
  Resolver(std::shared_ptr<StripedLoglet> loglet, Subscriber subscriber)
      : loglet_(std::move(loglet)), outer_(std::move(subscriber)) {}

  bool Start() {
    Subscriber inner = outer_;
    inner.deliver = [this](Delivery delivery) { Take(std::move(delivery)); };
    order_credit_ = inner.demand.credit;
    order_ = loglet_->SequencerLoglet::Subscribe(inner);
    return order_ != nullptr;
  }

  void Update(const Demand& demand) override {
    const bool more = std::exchange(outer_.demand, demand).credit < demand.credit;
    Advance(Delivery(), /*wakes=*/false);
    // The order loglet gets no credit for what the bodies have taken.
    if (more || order_needs_ > 0)
      order_credit_ = std::max(order_credit_, order_used_ + (demand.credit - used_));
    order_->Update({demand.from, demand.proven, order_credit_});
  }
  // Reads of bodies have deadlines of their own.
  Instant Urge(Instant since) override {
    return pieces_.empty() ? order_->Urge(since) : Instant::Max();
  }
  bool IsFar() override { return order_->IsFar(); }

 private:
  static constexpr size_t kMostPieces = 128;

  struct Piece {
    ReadResult read;
    bool ready = true;
    bool failed = false;
  };

  static size_t CostOf(const Batch& batch) {
    return CreditFor(IsPointer(batch) ? ReadPointer(batch).bytes : batch.body.size());
  }

  void Take(Delivery delivery) {
    if (delivery.needs > 0 || !delivery.batches.empty()) order_needs_ = delivery.needs;
    for (StoredBatch& stored : delivery.batches) waiting_.push_back(std::move(stored));
    order_ended_ = delivery.ended;
    Advance({.trim = delivery.trim}, /*wakes=*/true);
  }

  // False: nothing waits that the credit covers.
  bool BeginPiece() {
    auto piece = std::make_shared<Piece>();
    for (size_t bytes = 0; !waiting_.empty() && bytes < on_nodes::kMostPushBytes;
         waiting_.pop_front()) {
      const Batch& batch = waiting_.front().batch;
      if (used_ + CostOf(batch) > outer_.demand.credit) break;
      bytes += CostOf(batch);
      used_ += CostOf(batch);
      order_used_ += CreditFor(batch.body.size());
      piece->ready = piece->ready && !IsPointer(batch);
      piece->read.batches.push_back(std::move(waiting_.front()));
    }
    if (piece->read.batches.empty()) return false;
    pieces_.push_back(piece);
    if (!piece->ready) outer_.spawn(Fetch(weak_from_this(), loglet_, piece));
    return true;
  }

  void Advance(Delivery out, bool wakes) {
    if (ended_) return;
    for (; !waiting_.empty() && waiting_.front().end() <= outer_.demand.from; waiting_.pop_front())
      order_used_ += CreditFor(waiting_.front().batch.body.size());
    do {
      for (; !ended_ && !pieces_.empty() && pieces_.front()->ready; pieces_.pop_front()) {
        for (StoredBatch& stored : pieces_.front()->read.batches)
          out.batches.push_back(std::move(stored));
        ended_ = pieces_.front()->failed;
      }
    } while (!ended_ && !waiting_.empty() && pieces_.size() < kMostPieces && BeginPiece());
    out.ended = ended_ = ended_ || (order_ended_ && waiting_.empty() && pieces_.empty());
    if (pieces_.empty())
      out.needs = waiting_.empty() ? order_needs_ : CostOf(waiting_.front().batch);
    if (std::exchange(told_needs_, out.needs) != out.needs || wakes || ended_ ||
        !out.batches.empty())
      outer_.deliver(std::move(out));
  }

  static Task<void> Fetch(std::weak_ptr<Resolver> weak, std::shared_ptr<StripedLoglet> loglet,
                          std::shared_ptr<Piece> piece) {
    (void)co_await async::Yield(loglet->client()->env.scheduler());
    const size_t count = piece->read.batches.size();
    Task<StatusOr<ReadResult>> reading = loglet->WithBodies(std::move(piece->read));
    StatusOr<ReadResult> read = co_await std::move(reading);
    piece->read = read.ok() ? *std::move(read) : ReadResult();
    piece->failed = piece->read.batches.size() < count;
    piece->ready = true;
    if (const auto self = weak.lock()) self->Advance(Delivery(), /*wakes=*/true);
  }

  const std::shared_ptr<StripedLoglet> loglet_;
  Subscriber outer_;
  uint64_t used_ = 0;  // of its credit
  size_t told_needs_ = 0;
  bool ended_ = false;
  std::shared_ptr<Subscription> order_;
  uint64_t order_credit_ = 0;
  uint64_t order_used_ = 0;  // by the batches that no longer wait
  size_t order_needs_ = 0;
  bool order_ended_ = false;
  std::deque<StoredBatch> waiting_;  // for credit
  std::deque<std::shared_ptr<Piece>> pieces_;
};

std::shared_ptr<Subscription> StripedLoglet::Subscribe(const Subscriber& subscriber) {
  auto resolver = std::make_shared<Resolver>(Self(), subscriber);
  return resolver->Start() ? resolver : nullptr;
}

}  // namespace vlog::loglets::striped
