// What the messages of all kinds are made of whose loglets live on nodes: a protobuf header, and
// the bodies of batches beside it, as they lie. Each body travels with its checksum, and the
// receiver verifies that before it believes it. Pure.
#ifndef VLOG_LOGLETS_ON_NODES_WIRE_H_
#define VLOG_LOGLETS_ON_NODES_WIRE_H_

#include <span>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/time.h"
#include "loglets/loglet.h"
#include "loglets/on_nodes/copies_core.h"
#include "rpc/message.h"

namespace vlog::loglets::on_nodes {

namespace pb {
class Loglet;
}  // namespace pb

// kInvalidArgument.
Status Malformed(const std::string& what);

inline constexpr size_t kMaxProposalBytes = 64 * 1024;
void Put(const LogletId& id, pb::Loglet* out);
Status CheckNameLength(std::string_view log);
StatusOr<LogletId> Get(const pb::Loglet& in);
// How long a node may keep a request is the caller's choice, up to a minute.
uint64_t PutWait(Duration wait);
Duration GetWait(uint64_t millis);

// ---- batches ----

// A batch has a row in the header: its own header, size and checksum of the body.
inline constexpr size_t kRowBytes = kBatchHeaderBytes + 2 * sizeof(uint32_t);
void PutRow(const BatchHeader& header, const Bytes& body, uint32_t body_crc, std::string* rows,
            BytesList* bodies);
inline void PutRow(const Batch& batch, std::string* rows, BytesList* bodies) {
  PutRow(batch.header, batch.body, batch.body_crc, rows, bodies);
}

// Takes bodies off a message's payload in the order of their rows. The pieces outlive it.
class BodyReader {
 public:
  explicit BodyReader(std::span<const Bytes> pieces) : pieces_(pieces) {}
  // False if there are not so many bytes left in one piece.
  bool Take(size_t size, Bytes* body);
  bool done() const;

 private:
  std::span<const Bytes> pieces_;
  size_t piece_ = 0;
  size_t at_ = 0;
};

// One batch of a row; whoever takes it verifies the checksum.
StatusOr<Batch> GetRow(Decoder& row, BodyReader& bodies);
// As many rows as there are, `most` at most, and nothing behind the last body.
StatusOr<std::vector<Batch>> GetRows(std::string_view rows, const Bytes& payload, size_t most);
// Batch::expected of an append's batches: empty if none has one, else 8 bytes each, the offset plus
// one or 0. Such an append has a method of its own.
bool HasExpected(const std::vector<Batch>& batches);
std::string PutExpected(const std::vector<Batch>& batches);
Status GetExpected(std::string_view encoded, std::vector<Batch>* batches);

// kDataLoss.
Status VerifyBody(const Bytes& body, uint32_t crc);
// Of a batch that comes from its writer: the one place where the records of a body are counted;
// from here on its checksum vouches. kDataLoss: it changed on its way.
Status VerifyNew(const Batch& batch);
// Consecutive batches at their places, each with its checksum, unless this node has `verified` it.
StatusOr<std::vector<StoredBatch>> PlaceRows(uint64_t first, std::vector<Batch> batches,
                                             bool verified = false);

// ---- nodes ----

rpc::Message Encode(const NodeAnswer& answer);
StatusOr<NodeAnswer> DecodeNodeAnswer(const std::string& header);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_WIRE_H_
