// Accounts in a SQLite file, as a state machine. The replica catches the exceptions of the store's
// methods, and reopens it.
#ifndef VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_
#define VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>
#include <vlog/smr/machine.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <optional>
#include <sstream>

#include "absl/strings/str_join.h"
#include "sql.h"

class Bank : public vlog::smr::StoredMachine {
 public:
  explicit Bank(const std::string& path) : path_(std::filesystem::absolute(path)) {}
  [[nodiscard]] std::string name() const override { return "bank"; }
  [[nodiscard]] uint32_t known_version() const override { return 1; }
  [[nodiscard]] bool has_comparable_images() const override { return false; }
  Sql& db() { return db_.value(); }

  std::string Apply(const vlog::smr::Entry& entry) override {
    std::istringstream in{std::string(entry.command)};
    std::string client;
    std::string account;
    int64_t number = 0;
    int32_t amount = 0;
    std::string result = "refused: expected CLIENT NUMBER ACCOUNT AMOUNT";
    if (!(in >> client >> number >> account >> amount) || !(in >> std::ws).eof()) return result;
    Change([&] {
      const Sql::Row last =
          db().Run("SELECT number, result FROM _requests WHERE client = ?", {client});
      if (!last.empty() && number <= std::stoll(last[0])) {  // a retry
        result = number == std::stoll(last[0]) ? last[1] : "refused: an old request";
        return;
      }
      result = Deposit(account, amount);
      db().Run("REPLACE INTO _requests VALUES(?, ?, ?)", {client, std::to_string(number), result});
    });
    return result;
  }
  void VersionEnabled(uint32_t /*before*/) override {
    Change([this] {  // an imported database may have the column
      if (db().Run("SELECT 1 FROM pragma_table_xinfo('accounts') WHERE name LIKE 'deposits'")
              .empty())
        db().Run("ALTER TABLE accounts ADD deposits INTEGER DEFAULT 0");
    });
  }

  vlog::StatusOr<vlog::smr::Rows> Open() override {
    // Two replicas on one file would apply everything twice. SQLite owns the locks of its files.
    lock_.reset();
    lock_.reset(fopen((path_ + ".lock").c_str(), "ae"));
    if (!lock_) return absl::ErrnoToStatus(errno, path_ + ".lock");
    if (flock(fileno(lock_.get()), LOCK_EX | LOCK_NB) != 0)
      return absl::FailedPreconditionError("another replica is using " + path_);
    db_.emplace(path_);
    broken_ = absl::OkStatus();
    for (const char* sql :
         {"PRAGMA journal_mode = WAL", "PRAGMA synchronous = NORMAL",
          "PRAGMA journal_size_limit = 8000000",
          "CREATE TABLE IF NOT EXISTS accounts(name TEXT PRIMARY KEY, balance INTEGER)",
          "CREATE TABLE IF NOT EXISTS _requests(client PRIMARY KEY, number, result)",
          "CREATE TABLE IF NOT EXISTS _replica(name PRIMARY KEY, value)"})
      db().Run(sql);
    vlog::smr::Rows rows;
    const Sql::Statement all = db().Prepare("SELECT * FROM _replica");
    for (Sql::Row row; !(row = db().Next(all)).empty();) rows[row[0]] = row[1];
    return rows;
  }
  vlog::Status Commit(const vlog::smr::Rows& changed) override {
    Change([&] {
      for (const auto& [row, value] : changed)
        db().Run("REPLACE INTO _replica VALUES(?, CAST(? AS BLOB))", {row, value});
      db().Run("DELETE FROM _replica WHERE length(value) = 0");
      db().Run("COMMIT");
    });
    return broken_;
  }
  vlog::Status Persist() override { return Sync(path_ + "-wal"); }

  // Commits go to SQLite's WAL, and a read that began on an empty WAL keeps all checkpoints from
  // changing the file. Automatic ones would only waste time.
  std::unique_ptr<vlog::smr::Image> Freeze() override {
    if (db().Run("PRAGMA wal_checkpoint(TRUNCATE)").at(0) != "0")
      throw SqlError(SQLITE_BUSY, "another connection is reading " + path_);
    sqlite3_wal_autocheckpoint(db().get(), 0);
    const std::shared_ptr<sqlite3> pin(db().get(),
                                       [](sqlite3* db) { sqlite3_wal_autocheckpoint(db, 1000); });
    return std::make_unique<Pieces>(
        [pin, check = std::make_shared<IntegrityCheck>(BeginRead()), at = int64_t{0},
         size = static_cast<int64_t>(std::filesystem::file_size(path_))]() mutable {
          // The snapshot must not end before the check, and this thread must not wait for it. So
          // the last tenth of the file goes out one byte at a time while the check runs.
          const int64_t free = size - size / 10 - at;
          const bool checking = at < size && check->Runs(/*waits=*/free <= 0);
          if (!checking) check->ThrowIfFailed();
          std::string piece(
              std::min(kPieceBytes, checking ? std::max<int64_t>(free, 1) : size - at), '\0');
          sqlite3_file* file =
              nullptr;  // closing a descriptor of our own would drop SQLite's locks
          sqlite3_file_control(pin.get(), "main", SQLITE_FCNTL_FILE_POINTER, &file);
          const int code =
              file->pMethods->xRead(file, piece.data(), static_cast<int>(piece.size()), at);
          if (code != SQLITE_OK) throw SqlError(code, sqlite3_errstr(code));
          at += std::ssize(piece);
          return piece;
        });
  }
  std::unique_ptr<vlog::smr::Image> FreezeDigest() override {  // all rows of all tables
    Sql reader = BeginRead();
    const Sql::Statement tables = reader.Prepare(
        "SELECT format('SELECT * FROM \"%w\" NOT INDEXED', name) FROM sqlite_schema WHERE type = "
        "'table' AND rootpage AND name != '_replica' ORDER BY name");
    return std::make_unique<Pieces>([reader, tables, rows = Sql::Statement()]() mutable {
      Sql::Row row = rows ? reader.Next(rows) : Sql::Row();
      if (row.empty() && !(row = reader.Next(tables)).empty()) rows = reader.Prepare(row[0]);
      return row.empty() ? "" : absl::StrJoin(row, " ") + "\n";
    });
  }
  vlog::Status Load(vlog::smr::Image& image) override {
    RemoveNew();
    std::ofstream file(path_ + ".new");
    vlog::StatusOr<std::string> piece;
    while (file && (piece = image.Next()).ok() && !piece->empty()) file << *piece;
    if (file.close(); !file) return absl::ErrnoToStatus(errno, path_ + ".new");
    return piece.ok() ? Install() : piece.status();
  }
  vlog::Status Import(const std::string& source) {
    Sql old(source, SQLITE_OPEN_READONLY);
    for (const char* sql : {kDeposit, "PRAGMA integrity_check"})
      old.Prepare(sql);  // checks the schema
    if (!old.Run(kUnsafe).empty()) {
      return absl::InvalidArgumentError(
          "remove the triggers, ON CONFLICT clauses and computed defaults and checks of accounts");
    }
    if (old.Run("PRAGMA encoding").at(0) != "UTF-8")
      return absl::InvalidArgumentError("convert the database to UTF-8");
    if (vlog::Status locked = Open().status(); !locked.ok()) return locked;
    RemoveNew();
    old.Run("VACUUM INTO ?", {path_ + ".new"});
    Sql(path_ + ".new").Run("DROP TABLE IF EXISTS _replica");  // the position in another log
    return Install();
  }

 private:
  static constexpr char kDeposit[] =
      "INSERT INTO accounts(name, balance) VALUES(?1, ?2 + 0) ON CONFLICT(name) DO UPDATE SET "
      "balance = balance + ?2 RETURNING balance";
  static constexpr char kUnsafe[] =
      "SELECT name FROM sqlite_schema WHERE tbl_name LIKE 'accounts' AND (type = 'trigger' OR sql "
      "LIKE '%ON%CONFLICT%' OR sql LIKE '%random(%' OR sql LIKE '%randomblob(%' OR "
      "upper(sql) GLOB '*CURRENT_[DT][AI]*') UNION SELECT name FROM pragma_table_xinfo('accounts') "
      "WHERE "
      "dflt_value LIKE '%(%'";
  static constexpr int64_t kPieceBytes = 1 << 20;

  // Checks a frozen state on a thread of its own, so that commands go on.
  class IntegrityCheck {
   public:
    explicit IntegrityCheck(const Sql& reader)
        : reader_(reader), done_(std::async(std::launch::async, [this] {
            reader_.Run("PRAGMA ignore_check_constraints = ON");  // a row may have outlived one
            std::string found = reader_.Run("PRAGMA integrity_check(1)").at(0);
            std::ranges::replace(found, '\n', ' ');
            if (found != "ok") throw SqlError(SQLITE_CORRUPT, "the database is corrupt: " + found);
          })) {}
    ~IntegrityCheck() {
      while (Runs(true)) sqlite3_interrupt(reader_.get());
    }
    [[nodiscard]] bool Runs(bool waits) const {
      return done_.wait_for(std::chrono::milliseconds(waits ? 1 : 0)) != std::future_status::ready;
    }
    void ThrowIfFailed() const { done_.get(); }  // waits for the end

   private:
    Sql reader_;
    std::shared_future<void> done_;
  };

  struct Pieces final : vlog::smr::Image {
    explicit Pieces(std::function<std::string()> next) : next(std::move(next)) {}
    vlog::StatusOr<std::string> Next() override { return next(); }
    std::function<std::string()> next;
  };

  Sql BeginRead() {  // it does not see later commits
    Sql reader(path_);
    for (const char* sql : {"BEGIN", "SELECT count(*) FROM _replica"}) reader.Run(sql);
    return reader;
  }
  // A full or broken disk must not affect a result, so its error waits for Commit().
  void Change(const std::function<void()>& change) try {
    if (broken_.ok() && sqlite3_get_autocommit(db().get()) != 0) db().Run("BEGIN");
    if (broken_.ok()) change();
  } catch (const SqlError& error) {
    broken_ = absl::UnavailableError(error.what());
  }
  std::string Deposit(const std::string& account, int32_t amount) try {
    std::string balance = db().Run(kDeposit, {account, std::to_string(amount)}).at(0);
    if (version() >= 1)
      db().Run("UPDATE accounts SET deposits = deposits + 1 WHERE name = ?", {account});
    return balance;
  } catch (const SqlError& error) {
    if (error.code != SQLITE_CONSTRAINT && error.code != SQLITE_ERROR &&
        error.code != SQLITE_MISMATCH)
      throw;
    return "refused: the schema does not allow it";  // on every replica
  }
  // The backup API replaces the content in one transaction, so other connections see it too.
  vlog::Status Install() {
    {
      Sql source(path_ + ".new");
      source.Run("PRAGMA journal_mode = OFF");
      source.Prepare(kDeposit);  // an empty or truncated file must not replace the state
      const Sql::Row page_size = db().Run("PRAGMA page_size");  // a WAL cannot change it
      if (source.Run("PRAGMA page_size") != page_size) {
        source.Run("PRAGMA page_size = " + page_size.at(0));
        source.Run("VACUUM");
      }
      source.CopyTo(db());
    }
    RemoveNew();
    vlog::Status opened = Open().status();
    if (opened.ok()) db().Run("PRAGMA wal_checkpoint(TRUNCATE)");
    return opened;
  }
  void RemoveNew() {
    for (const char* suffix : {".new", ".new-wal", ".new-shm", ".new-journal"})
      std::filesystem::remove(path_ + suffix);
  }
  static vlog::Status Sync(const std::string& path) {
    const int file = open(path.c_str(), O_RDONLY);
    const int error = file >= 0 && fsync(file) == 0 ? 0 : errno;
    close(file);
    return absl::ErrnoToStatus(error, path);
  }

  const std::string path_;
  std::unique_ptr<FILE, int (*)(FILE*)> lock_{nullptr, fclose};
  std::optional<Sql> db_;
  vlog::Status broken_;
};

#endif  // VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_
