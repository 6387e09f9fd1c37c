// Accounts in a SQLite file, as a state machine. The replica catches the exceptions of the store's
// methods, and reopens it.
#ifndef VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_
#define VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <optional>
#include <sstream>

#include "absl/strings/str_join.h"
#include "smr/machine.h"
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
    Change([this] { db().Run(kUpgrade); });
  }

  vlog::StatusOr<vlog::smr::Rows> Open() override {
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
    return std::make_unique<Pieces>([pin, reader = BeginRead(), at = int64_t{0},
                                     size = std::filesystem::file_size(path_)]() mutable {
      sqlite3_file* file = nullptr;  // closing a descriptor of our own would drop SQLite's locks
      sqlite3_file_control(pin.get(), "main", SQLITE_FCNTL_FILE_POINTER, &file);
      std::string piece(std::min<size_t>(size - at, 1 << 20), '\0');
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
    std::ofstream file(path_ + ".new");
    vlog::StatusOr<std::string> piece;
    while (file && (piece = image.Next()).ok() && !piece->empty()) file << *piece;
    if (file.close(); !file) return absl::ErrnoToStatus(errno, path_ + ".new");
    return piece.ok() ? Install() : piece.status();
  }
  vlog::Status Import(const std::string& source) {
    Sql old(source, SQLITE_OPEN_READONLY);
    for (const char* sql : {kDeposit, kUpgrade}) old.Prepare(sql);  // checks the schema
    if (!old.Run("SELECT name FROM sqlite_schema WHERE tbl_name LIKE 'accounts' AND (type = "
                 "'trigger' OR sql LIKE '%ON%CONFLICT%')")
             .empty())
      return absl::InvalidArgumentError("remove the triggers and ON CONFLICT clauses of accounts");
    std::filesystem::remove(path_ + ".new");
    old.Run("VACUUM INTO ?", {path_ + ".new"});
    return Install();
  }

 private:
  static constexpr char kDeposit[] =
      "INSERT INTO accounts(name, balance) VALUES(?1, ?2 + 0) ON CONFLICT(name) DO UPDATE SET "
      "balance = balance + ?2 RETURNING balance";
  static constexpr char kUpgrade[] = "ALTER TABLE accounts ADD deposits DEFAULT 0";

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
  // A crash in between leaves no database, and the replica loads the snapshot again.
  vlog::Status Install() {
    if (vlog::Status synced = Sync(path_ + ".new"); !synced.ok()) return synced;
    db_.reset();
    for (const char* suffix : {"", "-wal", "-shm"}) std::filesystem::remove(path_ + suffix);
    std::filesystem::rename(path_ + ".new", path_);
    const vlog::Status synced = Sync(std::filesystem::path(path_).parent_path());
    return synced.ok() ? Open().status() : synced;
  }
  static vlog::Status Sync(const std::string& path) {
    const int file = open(path.c_str(), O_RDONLY);
    const int error = file >= 0 && fsync(file) == 0 ? 0 : errno;
    close(file);
    return absl::ErrnoToStatus(error, path);
  }

  const std::string path_;
  std::optional<Sql> db_;
  vlog::Status broken_;
};

#endif  // VLOG_DOCS_EXAMPLES_SQLITE_BANK_H_
