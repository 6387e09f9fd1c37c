#include "server/known_chains.h"

#include <utility>

namespace vlog::server {
namespace {

constexpr size_t kMostLogs = 1000;  // that are remembered
constexpr size_t kMostReads = 32;   // at once
// Beyond that number a log stays while it is in use: a ledger's owner asks with every store.
constexpr Duration kInUse = std::chrono::milliseconds(250);
// A client with very many logs takes this long to repeat a request that was refused.
constexpr Duration kRetriedWithin = std::chrono::seconds(30);
// A log whose chain lacks the loglet is read again after this.
constexpr Duration kAgain = std::chrono::milliseconds(20);

// Null: the chain neither holds nor intends a segment of this index.
const virtuallog::Proposal* ProposalAt(const virtuallog::Chain& chain, SegmentIndex index) {
  if (const virtuallog::Segment* segment = chain.Find(index)) return &segment->made;
  bool intended = chain.intent() && chain.intent()->replaces.value() + 1 == index.value();
  return intended ? &chain.intent()->successor : nullptr;
}

}  // namespace

bool KnownChains::Holds(const LogletId& id, std::optional<std::string_view> params) {
  Instant now = env_.scheduler().Now();
  if (logs_.size() > kMostLogs && now - forgot_at_ >= kInUse) {
    forgot_at_ = now;
    std::erase_if(logs_, [now](const auto& entry) {
      const Known& each = entry.second;
      return !each.reading && (!each.chain || now - each.asked_at >= kRetriedWithin);
    });
  }
  Known& known = logs_[id.log];
  known.asked_at = now;
  const virtuallog::Proposal* made = known.chain ? ProposalAt(*known.chain, id.segment) : nullptr;
  if (made != nullptr && made->id == id.proposal && (!params || made->params == *params))
    return true;
  if (made != nullptr && factory_.KindOf(*made).ok()) {
    std::vector<std::string> parts = (*factory_.KindOf(*made))->PartsOf(made->params);
    uint64_t part = id.proposal.value() - made->id.value();
    if (part < parts.size() && (!params || parts[part] == *params)) return true;
  }
  bool fresh = known.read_at != Instant() && now - known.read_at < kAgain;
  if (fresh || (!known.reading && reads_ >= kMostReads)) return false;
  known.read_at = now;
  if (std::exchange(known.reading, true)) {
    // A node that reaches no majority reads for a second, and an owner loses its ledger sooner.
    if (const auto cached = metastore_.Cached(id.log)) known.Learn(*cached);
    return false;
  }
  ++reads_;
  reading_.Spawn(Read(id.log));
  return false;
}

Task<void> KnownChains::Read(std::string log) {
  const Version before = logs_[log].version;
  StatusOr<metastore::Versioned> read = co_await metastore_.ReadKnown(log);
  Known& known = logs_[log];
  known.reading = false;
  known.read_at = env_.scheduler().Now();
  --reads_;
  if (!read.ok()) co_return;
  // Only what was learned during the read can be newer than its result.
  if (known.version == before) known.version = Version();
  known.Learn(*read);
}

void KnownChains::Known::Learn(const metastore::Versioned& read) {
  if (read.version <= version) return;
  StatusOr<virtuallog::Chain> decoded = virtuallog::Chain::Decode(read.value);
  if (!decoded.ok()) return;
  chain = *std::move(decoded);
  version = read.version;
}

}  // namespace vlog::server
