// A SQLite connection whose errors are exceptions. Nothing here is specific to VirtualLog.
#ifndef VLOG_DOCS_EXAMPLES_SQLITE_SQL_H_
#define VLOG_DOCS_EXAMPLES_SQLITE_SQL_H_

#include <sqlite3.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

struct SqlError : std::runtime_error {
  SqlError(int code, const std::string& text) : runtime_error(text), code(code) {}
  int code;
};

class Sql {
 public:
  using Row = std::vector<std::string>;
  using Statement = std::shared_ptr<sqlite3_stmt>;

  explicit Sql(const std::string& path, int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open_v2(path.c_str(), &opened, flags, nullptr);
    db_.reset(opened, sqlite3_close_v2);
    Check(code);
  }
  Statement Prepare(const std::string& sql, const Row& values = {}) {
    sqlite3_stmt* made = nullptr;
    Check(sqlite3_prepare_v2(get(), sql.c_str(), -1, &made, nullptr));
    Statement statement(made, sqlite3_finalize);
    for (int at = 0; const std::string& value : values)
      Check(sqlite3_bind_text64(made, ++at, value.data(), value.size(), SQLITE_TRANSIENT,
                                SQLITE_UTF8));
    return statement;
  }
  Row Next(const Statement& statement) {  // empty at the end
    Check(sqlite3_step(statement.get()));
    Row row;
    for (int at = 0; at < sqlite3_data_count(statement.get()); ++at) {
      const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement.get(), at));
      row.emplace_back(bytes, bytes + sqlite3_column_bytes(statement.get(), at));
    }
    return row;
  }
  Row Run(const std::string& sql, const Row& values = {}) {  // returns the last row
    const Statement statement = Prepare(sql, values);
    Row last;
    for (Row row; !(row = Next(statement)).empty();) last.swap(row);
    return last;
  }
  void CopyTo(Sql& target) {  // replaces all of it
    sqlite3_backup* backup = sqlite3_backup_init(target.get(), "main", get(), "main");
    if (backup == nullptr)
      throw SqlError(sqlite3_errcode(target.get()), sqlite3_errmsg(target.get()));
    const int code = sqlite3_backup_step(backup, -1);
    sqlite3_backup_finish(backup);
    if (code != SQLITE_DONE) throw SqlError(code, sqlite3_errstr(code));
  }
  sqlite3* get() { return db_.get(); }

 private:
  void Check(int code) {
    if (code != SQLITE_OK && code < SQLITE_ROW) throw SqlError(code, sqlite3_errmsg(get()));
  }
  std::shared_ptr<sqlite3> db_;
};

#endif  // VLOG_DOCS_EXAMPLES_SQLITE_SQL_H_
