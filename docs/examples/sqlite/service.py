#!/usr/bin/env python3
"""One member of a replicated SQLite service. It answers each line of standard input."""

import argparse
import fcntl
import os
import re
import sqlite3
import sys
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing
from pathlib import Path
from typing import BinaryIO

import virtuallog as vl

SCHEMA = """
    PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 8000000;
    CREATE TABLE IF NOT EXISTS accounts(name TEXT PRIMARY KEY, balance INTEGER);
    CREATE TABLE IF NOT EXISTS _requests(client PRIMARY KEY, number, result);
    CREATE TABLE IF NOT EXISTS _replica(name PRIMARY KEY, value)"""
DEPOSIT = """INSERT INTO accounts(name, balance) VALUES(?, ?)
    ON CONFLICT(name) DO UPDATE SET balance = balance + excluded.balance RETURNING balance"""
TABLES = """SELECT format('SELECT * FROM "%w" NOT INDEXED', name) FROM sqlite_schema
    WHERE type = 'table' AND rootpage AND name != '_replica' ORDER BY name"""
UNSAFE = """SELECT name FROM sqlite_schema WHERE tbl_name LIKE 'accounts' AND (type = 'trigger' OR sql LIKE '%ON%CONFLICT%'
        OR sql LIKE '%random(%' OR sql LIKE '%randomblob(%' OR upper(sql) GLOB '*CURRENT_[DT][AI]*')
    UNION SELECT name FROM pragma_table_xinfo('accounts') WHERE dflt_value LIKE '%(%'"""


def check_integrity(reader: sqlite3.Connection) -> None:
    reader.execute("PRAGMA ignore_check_constraints = ON")  # a row may have outlived one
    if (found := reader.execute("PRAGMA integrity_check(1)").fetchall()[0][0]) != "ok":
        raise sqlite3.DatabaseError("the database is corrupt: " + found.replace("\n", " "))


def fail_if_busy(status: int, remaining: int, total: int) -> None:
    if status in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
        raise sqlite3.OperationalError("another connection is writing to the database")


def sync(path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    try:
        os.fsync(file)
    finally:
        os.close(file)


class Bank(vl.StoredMachine):
    name = "python-bank"
    known_version = 1
    comparable = False

    def __init__(self, path: str) -> None:
        self.path, self.opened = os.path.abspath(path), ExitStack()
        self.broken: sqlite3.Error | None = None
        self.file: BinaryIO | None = None

    def connect(self) -> "closing[sqlite3.Connection]":
        return closing(sqlite3.connect(self.path, timeout=0, isolation_level=None, check_same_thread=False))

    def query(self, sql: str, *values: object) -> str:
        return " ".join(str(value) for row in self.db.execute(sql, values) for value in row)

    def change(self, function: Callable[[], str]) -> str:
        """A full or broken disk must not affect a result, so its error waits for commit()."""
        try:
            if not self.broken and not self.db.in_transaction:
                self.db.execute("BEGIN")
            return "" if self.broken else function()
        except sqlite3.Error as error:
            self.broken = error
            return ""

    def apply(self, entry: vl.Entry) -> bytes:
        found = re.fullmatch(r" *(\S+) +(\d{1,18}) +(\S+) +(-?\d{1,9})", entry.command.decode(errors="replace"), re.ASCII)
        if not found:
            return b"refused: expected CLIENT NUMBER ACCOUNT AMOUNT"
        client, number, account, amount = found.groups()
        return self.change(lambda: self.deposit(client, int(number), account, int(amount))).encode()

    def deposit(self, client: str, number: int, account: str, amount: int) -> str:
        last = self.db.execute("SELECT number, result FROM _requests WHERE client = ?", [client]).fetchone()
        if last and number <= last[0]:  # a retry
            return str(last[1]) if number == last[0] else "refused: an old request"
        try:
            result = self.query(DEPOSIT, account, amount)
            if self.version >= 1:
                self.query("UPDATE accounts SET deposits = deposits + 1 WHERE name = ?", account)
        except sqlite3.Error as error:
            if not isinstance(error, sqlite3.IntegrityError) and error.sqlite_errorcode != sqlite3.SQLITE_ERROR:
                raise
            result = "refused: the schema does not allow it"  # on every replica
        self.query("REPLACE INTO _requests VALUES(?, ?, ?)", client, number, result)
        return result

    def version_enabled(self, before: int) -> None:
        # An imported database may have the column.
        self.change(lambda: self.query("SELECT 1 FROM pragma_table_xinfo('accounts') WHERE name LIKE 'deposits'")
                    or self.query("ALTER TABLE accounts ADD deposits INTEGER DEFAULT 0"))

    def open(self) -> Mapping[str, bytes]:
        self.opened.close()
        try:  # Two replicas on one file would apply everything twice. SQLite owns the locks of its files.
            fcntl.flock(self.opened.enter_context(open(self.path + ".lock", "a")), fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise sqlite3.OperationalError("another replica is using " + self.path) from None
        # This stays open, because closing any descriptor of the file would drop the locks of all connections.
        if not (self.file and os.path.exists(self.path) and os.path.samestat(os.fstat(self.file.fileno()), os.stat(self.path))):
            self.file = Path(self.path).open("a+b", buffering=0)
        self.db: sqlite3.Connection = self.opened.enter_context(self.connect())
        self.broken = None
        self.db.executescript(SCHEMA)
        return dict(self.db.execute("SELECT * FROM _replica"))

    def commit(self, rows: Mapping[str, bytes]) -> None:
        if self.broken:
            raise self.broken
        if not self.db.in_transaction:
            self.db.execute("BEGIN")
        self.db.executemany("REPLACE INTO _replica VALUES(?, ?)", rows.items())
        self.db.execute("DELETE FROM _replica WHERE length(value) = 0")
        self.db.execute("COMMIT")

    def persist(self) -> None:
        sync(self.path + "-wal")

    def freeze(self) -> Iterator[bytes]:
        """Commits go to SQLite's WAL, and a read that began on an empty WAL keeps checkpoints from changing the file."""
        if not self.query("PRAGMA wal_checkpoint(TRUNCATE)").startswith("0"):
            raise OSError("another connection is reading " + self.path)
        self.query("PRAGMA wal_autocheckpoint = 0")  # they would only waste time
        try:
            with self.connect() as reader:
                reader.executescript("BEGIN; SELECT count(*) FROM _replica")
                yield from self.read_checked(reader)
        finally:
            self.query("PRAGMA wal_autocheckpoint = 1000")

    def read_checked(self, reader: sqlite3.Connection) -> Iterator[bytes]:
        """The snapshot must not end before its check, and this thread must not wait for that.

        So the last tenth of the file goes out one byte at a time while the check runs.
        """
        assert self.file
        at, size = 0, os.path.getsize(self.path)
        with ThreadPoolExecutor(1) as pool:
            check = pool.submit(check_integrity, reader)
            try:
                while at < size:
                    free = size - size // 10 - at
                    checking = wait([check], 0.001 if free <= 0 else 0).not_done
                    if not checking:
                        check.result()
                    piece = os.pread(self.file.fileno(), min(1 << 20, max(free, 1) if checking else size), at)
                    if not piece:
                        raise OSError(self.path + " has shrunk during the snapshot")
                    at += len(piece)
                    yield piece
                check.result()
            finally:
                while wait([check], 0.001).not_done:
                    reader.interrupt()

    def freeze_digest(self) -> Iterator[bytes]:
        """All rows of all tables, from one read transaction, which does not see later commits."""
        with self.connect() as reader:
            reader.text_factory = bytes
            for (select,) in reader.execute("BEGIN").execute(TABLES).fetchall():
                with closing(reader.execute(select.decode())) as table:
                    while rows := table.fetchmany(100):
                        yield ascii(rows).encode()

    def load(self, pieces: Iterator[bytes]) -> None:
        self.remove_new()
        with open(self.path + ".new", "wb") as file:
            file.writelines(pieces)
        self.install()

    def import_from(self, source: Path) -> None:
        with closing(sqlite3.connect(source.resolve().as_uri() + "?mode=ro", uri=True)) as old:
            old.execute("EXPLAIN " + DEPOSIT, ["", 0]).close()  # checks the schema
            old.execute("EXPLAIN PRAGMA integrity_check").close()
            if old.execute(UNSAFE).fetchall():
                sys.exit("remove the triggers, ON CONFLICT clauses and computed defaults and checks of accounts")
            if old.execute("PRAGMA encoding").fetchall() != [("UTF-8",)]:
                sys.exit("convert the database to UTF-8")
            self.open()
            self.remove_new()
            old.execute("VACUUM INTO ?", [self.path + ".new"])
        with closing(sqlite3.connect(self.path + ".new")) as copy:
            copy.executescript("DROP TABLE IF EXISTS _replica")  # the position in another log
        self.install()

    def install(self) -> None:
        """The backup API replaces the content in one transaction, so other connections see it too."""
        with closing(sqlite3.connect(self.path + ".new", isolation_level=None)) as source:
            source.executescript("PRAGMA journal_mode = OFF")
            source.execute("EXPLAIN " + DEPOSIT, ["", 0]).close()  # an empty or truncated file must not replace the state
            page_size = int(self.query("PRAGMA page_size"))  # a WAL cannot change it
            if source.execute("PRAGMA page_size").fetchall() != [(page_size,)]:
                source.executescript(f"PRAGMA page_size = {page_size}; VACUUM")
            source.backup(self.db, progress=fail_if_busy)
        self.remove_new()
        self.open()
        self.query("PRAGMA wal_checkpoint(TRUNCATE)")

    def remove_new(self) -> None:
        for suffix in (".new", ".new-wal", ".new-shm", ".new-journal"):
            Path(self.path + suffix).unlink(missing_ok=True)


def answer(replica: vl.Replica[Bank], line: str) -> str:
    verb, _, rest = line.partition(" ")
    if verb == "deposit":
        return replica.propose(rest.encode()).decode()
    if verb == "show":
        return str(replica.read(lambda bank: bank.query("SELECT * FROM accounts WHERE name = ?", rest)))
    if line == "total":
        return str(replica.read(lambda bank: bank.query("SELECT count(*), ifnull(sum(balance), 0) FROM accounts")))
    if line == "upgrade":
        replica.enable(1)
    elif line == "snapshot":
        replica.snapshot()
    else:
        return "refused: use deposit, show, total, upgrade or snapshot"
    return "ok"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("id", type=int)
    parser.add_argument("peers")
    parser.add_argument("--init", action="store_true")
    parser.add_argument("--replace-disk", action="store_true")
    parser.add_argument("--import", dest="source", type=Path, metavar="FILE")
    given = parser.parse_args()
    if given.source and not given.source.is_file():
        parser.error(f"cannot read {given.source}")
    bank = Bank(f"bank{given.id}.db")
    with vl.member(given.id, given.peers, f"data{given.id}", init=given.init, replace_disk=given.replace_disk) as store:
        # Imported rows are in no command, so all members start from member 1's first snapshot.
        founded = store.log("bank-founded")
        founds = given.id == 1 and founded.tail() == 0
        if given.source and not founds:
            sys.exit("only member 1 of a new service can import")
        if given.source:
            bank.import_from(given.source)
        if not founds:
            next(founded.follow(0))
        try:
            replica = store.replica("bank", bank)
        except vl.ProgramOutdated:
            store.wait()  # The upgraded members still need this node.
            raise
        if founds:
            replica.snapshot()
            founded.append(b"yes")

        print("ready", flush=True)
        for line in sys.stdin.buffer:
            try:
                print(answer(replica, line.decode().strip()), flush=True)
            except (vl.Error, sqlite3.Error, UnicodeError) as error:
                print("error:", error, flush=True)


if __name__ == "__main__":
    try:
        main()
    except (vl.Error, sqlite3.Error) as failure:
        sys.exit(str(failure))
