#!/usr/bin/env python3
"""The repairs of 'vlog smr' on real processes: repairs_test.py BUILD_DIR [TEST...]"""

import os
import subprocess
import tempfile

import fixture
from fixture import PATIENCE, environment, poll


class Replica:
    def __init__(self, test, name, fault):
        handle, self.errors = tempfile.mkstemp(dir=test.folder)
        self.process = subprocess.Popen([fixture.program("repair-program"), test.addresses(), name, fault],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=handle, text=True,
                                        env={**environment(), "VLOG_SMR_TRACE": "1"})
        os.close(handle)
        test.addCleanup(self.kill)
        self.started = self.process.stdout.readline().strip()

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def said(self):
        with open(self.errors, encoding="utf-8") as file:
            return file.read()

    def await_words(self, words):
        poll(lambda: words in self.said(), self.said)

    def kill(self):
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate(timeout=PATIENCE)


class Repairs(fixture.Cluster):
    def setUp(self):
        super().setUp()
        self.start(3)

    def replica(self, fault="none", name="words"):
        replica = Replica(self, name, fault)
        self.assertEqual(replica.started, "OK", replica.said())
        return replica

    def poison(self, fault, report):
        """Returns a survivor, and the entry at which another replica is stuck."""
        survivor, victim = self.replica(), self.replica(fault)
        survivor.ask("one")
        entry = survivor.ask("bad")
        survivor.ask("two")
        victim.await_words(report.format(entry))
        victim.kill()
        return survivor, entry

    def test_skip_after_an_exception_keeps_what_a_survivor_has(self):
        _, entry = self.poison("throw", "at entry {} the state machine threw an exception: a bad word")
        self.assertIn(f"smr skip {entry}", Replica(self, "words", "throw").started)
        self.assertIn("stays in effect", self.vlog("smr", "skip", entry))
        self.assertEqual(self.replica("throw").ask("?state"), "one,bad,two,")

    def test_skip_after_a_crash_needs_consent_without_a_survivor(self):
        survivor, entry = self.poison("crash", "applying entry {}\n")
        survivor.kill()
        self.assertIn("only commands", self.vlog("smr", "skip", "0", "--yes", code=2))
        self.assertRegex(self.vlog("smr", "skip", entry, code=2), '(?s)"bad".*--yes')
        self.assertIn("left out", self.vlog("smr", "skip", entry, "--yes"))
        self.assertEqual([self.replica(fault).ask("?state") for fault in ("crash", "none")],
                         ["one,two,"] * 2)

    def test_skip_after_a_hang(self):
        _, entry = self.poison("hang", "entry {} has been running")
        self.vlog("smr", "skip", entry)
        self.assertEqual(self.replica("hang").ask("?state"), "one,bad,two,")

    def test_resolve(self):
        right, wrong = self.replica(), self.replica("differ")
        self.vlog("smr", "resolve", right.ask("?id"), code=1)
        right.ask("bad")
        right.ask("?image")
        for replica in (right, wrong):
            replica.await_words("DIVERGED")
        self.assertIn(f"replica {wrong.ask('?id')} differs", self.vlog("smr", "status", code=4))
        self.vlog("smr", "resolve", right.ask("?id"))
        wrong.await_words("has loaded a snapshot")
        self.assertEqual(wrong.ask("?state"), "bad,")
        self.vlog("smr", "status")

    def test_adopt(self):
        unnamed = self.replica(name="")
        unnamed.ask("one")
        self.assertIn("belongs to an unnamed state machine", Replica(self, "words", "none").started)
        self.vlog("smr", "adopt", "words")
        unnamed.await_words("has stopped")
        self.assertEqual(self.replica().ask("?state"), "one,")
        self.assertIn("--yes", self.vlog("smr", "adopt", "other", code=2))

    def test_trim_needs_force_and_a_running_replica_survives_it(self):
        replica = self.replica()
        tail = str(int(replica.ask("one")) + 1)
        self.assertIn("--force", self.vlog("trim", tail, code=2))
        self.vlog("trim", tail, "--force")
        replica.process.communicate(timeout=4 * PATIENCE)
        self.assertEqual(self.replica().ask("?state"), "one,")

    def test_a_blocking_call_inside_the_machine_is_an_error(self):
        replica = self.replica()
        for line in ("nested", "?nested"):
            self.assertIn("FAILED_PRECONDITION", replica.ask(line))
        self.assertEqual(replica.ask("?state"), "")


if __name__ == "__main__":
    fixture.main()
