#!/usr/bin/env python3
"""The SQLite examples, and stored machines in Python: sqlite_test.py BUILD_DIR [TEST...]"""

import concurrent.futures
import itertools
import pathlib
import random
import sqlite3
import subprocess
import sys
import threading

import embedding_rig
import fixture
from embedding_rig import ROOT, vl
from fixture import PATIENCE, poll

sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "docs/examples/sqlite")]

from bank_members import Members, make_database  # noqa: E402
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
            with store.replica("bank", Counting(self.path("a.db"))) as replica:
                replica.propose(b"c 1 x 5")
                replica.snapshot()
                replica.propose(b"c 2 x 5")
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
