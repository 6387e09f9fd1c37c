// What a machine needs whose state lies in one column family of RocksDB; docs/examples/accounts.cc
// is one. An optional library, VirtualLog::smr_rocks: it is there where RocksDB was found.
//
// The state lies under keys that begin with one prefix, the replica's rows under those of another;
// neither begins with the other. Keys are in the order of their bytes, as RocksDB has them unless
// told otherwise.
#ifndef VLOG_SMR_ROCKS_H_
#define VLOG_SMR_ROCKS_H_

#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>

#include <memory>
#include <string>

#include "smr/machine.h"

namespace vlog::smr {

// With the codes of base/status.h: a full disk is kResourceExhausted, rot kDataLoss.
Status FromRocks(const rocksdb::Status& status);

// Without RocksDB's own log: the shared log is the write-ahead log. A crash then takes the last
// writes, of each column family as many as it pleases: hence a single one.
rocksdb::WriteOptions WithoutWal();

// For StoredMachine::Open(): the rows, by their names without `prefix`. After an error of the disk
// RocksDB refuses all writes until it is told to go on, which this does as well; kUnavailable: it
// does so by itself, a few seconds after a full disk has room again. kInvalidArgument: the
// database has inplace_update_support or a row_cache, which break snapshots.
StatusOr<Rows> ReadRows(rocksdb::DB* db, const std::string& prefix);
// For Commit(): the rows that changed; an empty one goes.
void PutRows(const Rows& changed, const std::string& prefix, rocksdb::WriteBatchWithIndex* batch);
// For Persist(). DB::Flush() alone is not enough: once RocksDB 7.8 has recovered from a full disk,
// it says OK before anything is durable.
Status PersistRocks(rocksdb::DB* db);

// The state as it is written now, from a snapshot, in pieces of up to 64 KiB. To be destroyed
// before `db`. Memory: a piece and the longest value.
std::unique_ptr<Image> FreezeRocks(rocksdb::DB* db, const std::string& prefix);
// Puts the image in place of all keys with the prefix, bit by bit: after an error or a crash the
// state is neither the old nor the new one, and only another call helps. kDataLoss: the image is
// damaged or cut. Memory: 1 MiB and the longest value.
Status LoadRocks(rocksdb::DB* db, const std::string& prefix, Image& image);

}  // namespace vlog::smr

#endif  // VLOG_SMR_ROCKS_H_
