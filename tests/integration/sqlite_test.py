#!/usr/bin/env python3
"""The SQLite examples, and stored machines in Python: sqlite_test.py BUILD_DIR [TEST...]"""

import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import sqlite3
import subprocess
import sys
import threading
import unittest.mock

import embedding_rig
import fixture
from embedding_rig import ROOT, vl
from fixture import PATIENCE, poll

sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "docs/examples/sqlite")]

from bank_members import Members, make_database  # noqa: E402
import service  # noqa: E402
from service import Bank  # noqa: E402


class Examples(embedding_rig.Rig):
    def deposit(self, members, done):
        """Sends each request until two answers have come, from any members."""
        while not done.wait(0.01):
            answers = []
            while len(answers) < 2 and not self.failed:
                try:
                    answer = members.ask(random.randint(1, 3), f"deposit client {self.count} new 1")
                except OSError:
                    continue
                if not answer.startswith("error"):
                    answers.append(answer)
            self.count += 1
            self.assertEqual(answers, [str(self.count)] * 2)

    def disturb(self, members, depositing):
        for number, kind in enumerate(("raft", "paxos", "sequencer"), 1):
            other, before = number % 3 + 1, self.count
            poll(lambda: members.vlog(other, "--log", "bank", "reconfigure", "--to", kind).returncode == 0,
                 lambda: "no swap")
            members.kill(number)
            for _ in range(number - 1):
                self.assertEqual(members.ask(other, "snapshot"), "ok")
            if number == 2:
                self.assertEqual(members.ask(other, "upgrade"), "ok")
                self.assertEqual(len(members.ask(other, "show a00000001").split()), 4)
            poll(lambda: self.count > before + 20 or depositing.done(), lambda: "no deposits")
            members.start(number)
        members.start(4, "--init")
        poll(lambda: members.vlog(4, "undrain", "4").returncode == 0, lambda: "member 4 is not admitted")

    def check(self, language):
        folder = pathlib.Path(self.folder)
        make_database(folder / "old.db", 5000)
        members = Members(fixture.BUILD, folder, language, PATIENCE)
        self.addCleanup(members.close)
        members.found(folder / "old.db")
        self.assertIn("refused", members.ask(2, "deposit client one"))
        self.count, self.failed, done = 0, False, threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            depositing = pool.submit(self.deposit, members, done)
            try:
                self.disturb(members, depositing)
            except BaseException:
                self.failed = True
                raise
            finally:
                done.set()
        depositing.result()
        members.close()
        for number in (1, 2, 3, 4):
            members.launch(number)
        for number in (1, 2, 3, 4):
            self.assertEqual(members.line(number), "ready")
            self.assertEqual(members.ask(number, "total"), f"5001 {5000 + self.count}")
        self.assertEqual(members.ask(4, "snapshot"), "ok")
        self.assertEqual(members.vlog(1, "--log", "bank", "smr", "status").returncode, 0)

    def test_cpp_keeps_every_write(self):
        self.check("c++")

    def test_python_keeps_every_write(self):
        self.check("python")

    def check_files(self, language):
        """An import of the service's own database, a second connection, a bad page, and a second replica."""
        folder = pathlib.Path(self.folder)
        old = folder / "old.db"
        make_database(old, 3000)
        with contextlib.closing(sqlite3.connect(old)) as db:
            db.executescript("""ALTER TABLE accounts ADD deposits DEFAULT 0; CREATE TABLE _replica(name PRIMARY KEY, value);
                CREATE TABLE old(a CHECK(a > 0)); PRAGMA ignore_check_constraints = ON; INSERT INTO old VALUES(-1);
                INSERT INTO _replica VALUES('place', x'00'); PRAGMA page_size = 16384; VACUUM; PRAGMA journal_mode = WAL""")
        members = Members(fixture.BUILD, folder, language, PATIENCE)
        self.addCleanup(members.close)
        members.found(old)
        self.assertEqual(members.ask(2, "upgrade"), "ok")

        members.kill(3)
        second = sqlite3.connect(f"file:{folder / 'bank3.db'}?mode=ro", uri=True)
        self.addCleanup(second.close)
        total = "SELECT sum(balance) FROM accounts"
        self.assertEqual(second.execute(total).fetchall(), [(3000,)])
        self.assertEqual(members.ask(1, "deposit client 1 new 5"), "5")
        for _ in range(2):
            asked = members.vlog(1, "--log", "bank", "smr", "snapshot")
            self.assertEqual(asked.returncode, 0, asked.stderr)
        members.start(3)
        self.assertEqual(members.ask(3, "total"), "3001 3005")
        self.assertEqual(second.execute(total).fetchall(), [(3005,)])
        twin = Bank(str(folder / "bank3.db"))
        with self.assertRaisesRegex(sqlite3.OperationalError, "another replica"), twin.opened:
            twin.open()

        members.kill(1)
        with contextlib.closing(sqlite3.connect(folder / "bank1.db")) as db:
            (page,), = db.execute("SELECT max(pageno) FROM dbstat WHERE name LIKE '%autoindex_accounts%'")
        with open(folder / "bank1.db", "r+b") as file:
            file.seek((page - 1) * 4096)
            file.write(bytes(4096))
        members.start(1)
        self.assertRegex(members.ask(1, "snapshot"), "error.*(corrupt|malformed)")
        self.assertEqual(members.ask(1, "deposit client 1 new 5"), "5")

    def test_cpp_guards_its_files(self):
        self.check_files("c++")

    def test_python_guards_its_files(self):
        self.check_files("python")

    def test_an_import_refuses_computed_defaults(self):
        for number, default in enumerate(("CURRENT_TIMESTAMP", "(random())")):
            source = pathlib.Path(self.path(f"{number}.db"))
            with contextlib.closing(sqlite3.connect(source)) as db:
                db.execute(f"CREATE TABLE accounts(name PRIMARY KEY, balance, made DEFAULT {default})")
            with self.assertRaisesRegex(SystemExit, "defaults"):
                Bank(self.path("bank.db")).import_from(source)

    def test_a_snapshot_waits_for_its_check_without_holding_up_commands(self):
        make_database(self.path("a.db"), 3000)
        bank, release = Bank(self.path("a.db")), threading.Event()
        self.addCleanup(bank.opened.close)
        self.addCleanup(release.set)
        bank.open()

        def fail_late(reader):
            release.wait()
            raise sqlite3.DatabaseError("late")

        with unittest.mock.patch.object(service, "check_integrity", fail_late):
            pieces = bank.freeze()
            self.assertEqual([len(piece) for piece in itertools.islice(pieces, 10)][-1], 1)
            self.assertEqual(bank.apply(vl.Entry(1, 0, b"c 1 x 5")), b"5")
            bank.commit({})
            release.set()
            with self.assertRaisesRegex(sqlite3.DatabaseError, "late"):
                list(pieces)

    def test_a_truncated_snapshot_does_not_replace_the_state(self):
        make_database(self.path("a.db"), 300)
        bank = Bank(self.path("a.db"))
        self.addCleanup(bank.opened.close)
        bank.open()
        saved = bank.save()
        for size in (0, len(saved) // 2):
            with self.assertRaises(sqlite3.Error):
                bank.restore(saved[:size])
            self.assertEqual(bank.query("SELECT count(*) FROM accounts"), "300")

    def test_a_load_keeps_the_locks_of_a_second_connection(self):
        bank = Bank(self.path("a.db"))
        self.addCleanup(bank.opened.close)
        bank.open()
        with bank.connect() as second:
            second.execute("SELECT * FROM accounts").fetchall()
            bank.restore(bank.save())
            # The last connection deletes the WAL, and without the locks this one seems to be the last.
            code = "import sqlite3, sys; db = sqlite3.connect(sys.argv[1]); db.execute('SELECT * FROM accounts'); db.close()"
            subprocess.run([sys.executable, "-c", code, bank.path], check=True)
            self.assertTrue(pathlib.Path(bank.path + "-wal").exists())

    def test_the_check_finds_a_store_that_breaks_its_contract(self):
        class Hasty(Bank):
            def apply(self, entry):
                result = super().apply(entry)
                self.commit({})
                return result

        class Forgetful(Bank):
            def open(self):
                super().open()
                return {}

        class Eager(Bank):
            def change(self, function):
                return function()

        class Clinging(Bank):
            def commit(self, rows):
                super().commit({name: value for name, value in rows.items() if value})

        class Gambler(Bank):
            def version_enabled(self, before):
                super().version_enabled(before)
                self.change(lambda: self.query("UPDATE accounts SET deposits = random()"))

        class Alarmed(Bank, vl.TimedMachine):
            def wakes(self):
                return 3600.0

            def tick(self, entry):
                raise ValueError("too late")

        numbers, commands = itertools.count(), [b"c %d x 1" % i for i in range(4)]
        for kind, error in ((Hasty, "must discard"), (Eager, "must discard"), (Forgetful, "rows of its commits"),
                            (Clinging, "without the deleted ones"), (Gambler, "upgrade to version 1"),
                            (Alarmed, "too late")):
            with self.subTest(kind.__name__), self.assertRaisesRegex(AssertionError, error):
                vl.check_machine(lambda kind=kind: kind(self.path(f"{next(numbers)}.db")), commands)

    def test_a_snapshot_can_list_files_in_shared_storage(self):
        shared = pathlib.Path(self.path("shared"))
        shared.mkdir()

        def run(*words):
            command = [sys.executable, "-B", ROOT / "docs/examples/shards.py", self.path("log"), shared, *words]
            return subprocess.run(command, capture_output=True, text=True, env=self.variables())

        for key, value in (("a", "1"), ("b", "2"), ("a", "3")):
            self.assertEqual(run(key, value).stdout, value + "\n")
        self.assertEqual([run(key).stdout for key in "abc"], ["3\n", "2\n", "None\n"])
        self.assertEqual(len(list(shared.iterdir())), 3)
        for file in shared.iterdir():
            file.unlink()
        self.assertIn("the snapshot needs", run("a").stderr)

    def test_the_machine_runs_under_a_scenario(self):
        command = [fixture.BUILD / "bin/example-sqlite-sim", ROOT / "docs/examples/sqlite/faults.vlog", "--seeds", "1"]
        ran = subprocess.run(command, capture_output=True, text=True, env={**self.variables(), "TMPDIR": str(self.folder)})
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    def test_a_restart_continues_and_a_failed_commit_is_replayed(self):
        class Counting(Bank):
            applied, loaded, fail = 0, 0, False

            def apply(self, entry):
                self.applied += 1
                return super().apply(entry)

            def load(self, pieces):
                self.loaded += 1
                super().load(pieces)

            def commit(self, rows):
                if self.fail and self.applied == 1:
                    raise sqlite3.OperationalError("the disk is full")
                super().commit(rows)

        with vl.open(self.path("log")) as store:
            first = Counting(self.path("a.db"))
            with store.replica("bank", first) as replica:
                replica.propose(b"c 1 x 5")
                replica.snapshot()
                replica.propose(b"c 2 x 5")
            first.opened.close()
            again, new = Counting(self.path("a.db")), Counting(self.path("b.db"))
            with store.replica("bank", again) as replica, self.assertLogs("virtuallog", "WARNING"):
                again.fail = True
                self.assertEqual(replica.propose(b"c 3 x 5"), b"15")
            self.assertEqual((again.applied, again.loaded), (2, 0))
            self.assertEqual(store.replica("bank", new).propose(b"c 4 x 5"), b"20")
            self.assertEqual((new.applied, new.loaded), (3, 1))

    def test_a_checkpoint_of_another_connection_does_not_change_a_snapshot(self):
        make_database(self.path("a.db"), 3000)
        bank = Bank(self.path("a.db"))
        self.addCleanup(bank.opened.close)
        bank.open()
        before, pieces = bank.save(), bank.freeze()
        first = next(pieces)
        bank.apply(vl.Entry(1, 0, b"c 1 a00002999 5"))
        bank.commit({})
        with bank.connect() as other:
            other.execute("PRAGMA wal_checkpoint").fetchall()
        self.assertTrue(first + b"".join(pieces) == before)

    def test_the_check_finds_a_snapshot_that_is_not_pinned(self):
        class Late(Bank):
            def freeze(self):
                yield b""
                yield from super().freeze()

        numbers, commands = itertools.count(), [b"c %d x 1" % i for i in range(4)]
        vl.check_machine(lambda: Bank(self.path(f"{next(numbers)}.db")), commands)
        with self.assertRaisesRegex(AssertionError, "after a snapshot was loaded"):
            vl.check_machine(lambda: Late(self.path(f"{next(numbers)}.db")), commands)


if __name__ == "__main__":
    fixture.main()
