// A replicated state machine whose state lies in RocksDB: accounts, and transfers between them.
//   example-accounts DIRECTORY bank alice 100    (only the bank may owe)
//   example-accounts DIRECTORY alice bob 30
#include <cstdio>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "embedded/open_store.h"
#include "smr/rocks.h"

class Accounts final : public vlog::smr::StoredMachine {
 public:
  std::string name() const override { return "accounts"; }
  explicit Accounts(rocksdb::DB* db) : db_(db) {}
  std::string Apply(const vlog::smr::Entry& entry) override {  // "FROM TO AMOUNT"
    std::vector<std::string> words = absl::StrSplit(std::string(entry.command), ' ');
    int32_t amount = 0;
    if (words.size() != 3 || !absl::SimpleAtoi(words[2], &amount) || amount <= 0) return "refused";
    int64_t from = Balance(words[0]) - amount, to = Balance(words[1]) + amount;
    if (words[0] == words[1] || (from < 0 && words[0] != "bank")) return "refused";
    batch_.Put("a/" + words[0], std::to_string(from));
    batch_.Put("a/" + words[1], std::to_string(to));
    return words[0] + " " + std::to_string(from) + ", " + words[1] + " " + std::to_string(to);
  }
  vlog::Status Commit(const vlog::smr::Rows& changed) override {  // effects and position at once
    vlog::smr::PutRows(changed, "s/", &batch_);
    if (broken_.ok()) broken_ = db_->Write(vlog::smr::WithoutWal(), batch_.GetWriteBatch());
    if (broken_.ok()) batch_.Clear();
    return vlog::smr::FromRocks(broken_);
  }
  vlog::StatusOr<vlog::smr::Rows> Open() override {  // also after a Commit() that failed
    batch_.Clear();
    broken_ = rocksdb::Status::OK();
    return vlog::smr::ReadRows(db_, "s/");
  }
  vlog::Status Persist() override { return vlog::smr::PersistRocks(db_); }
  std::unique_ptr<vlog::smr::Image> Freeze() override { return vlog::smr::FreezeRocks(db_, "a/"); }
  vlog::Status Load(vlog::smr::Image& in) override { return vlog::smr::LoadRocks(db_, "a/", in); }

 private:
  int64_t Balance(const std::string& name) {
    std::string text;
    int64_t balance = 0;
    rocksdb::Status read =
        batch_.GetFromBatchAndDB(db_, rocksdb::ReadOptions(), "a/" + name, &text);
    if (!read.ok() && !read.IsNotFound()) broken_ = read;  // Commit() will tell
    return read.ok() && absl::SimpleAtoi(text, &balance) ? balance : 0;
  }
  rocksdb::DB* db_;
  rocksdb::WriteBatchWithIndex batch_;
  rocksdb::Status broken_;
};

vlog::StatusOr<std::string> Transfer(const std::string& directory, const std::string& command) {
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* db = nullptr;
  auto opened = vlog::smr::FromRocks(rocksdb::DB::Open(options, directory + ".accounts", &db));
  VLOG_RETURN_IF_ERROR(opened);
  std::unique_ptr<rocksdb::DB> goes_last(db);
  Accounts accounts(db);
  auto store = vlog::embedded::OpenStore(directory);
  VLOG_RETURN_IF_ERROR(store);
  auto replica = (*store)->OpenReplica("default", accounts);
  VLOG_RETURN_IF_ERROR(replica);
  return (*replica)->Propose(command);
}

int main(int argc, char** argv) {
  if (argc != 5) return std::puts("usage: example-accounts DIRECTORY FROM TO AMOUNT"), 2;
  auto result = Transfer(argv[1], std::string(argv[2]) + " " + argv[3] + " " + argv[4]);
  std::puts(result.ok() ? result->c_str() : result.status().ToString().c_str());
  return result.ok() ? 0 : 1;
}
