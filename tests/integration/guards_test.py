#!/usr/bin/env python3
"""One table of destructive calls through every interface: guards_test.py BUILD_DIR [TEST...]"""

import os
import signal
import time

import embedding_rig
import fixture
from embedding_rig import vl
from fixture import poll

INTERFACES = ["cli", "c++", "c", "c-store", "python"]
# The log, the call, and whether it takes effect without the override and with it.
TABLE = [
    ("machine", "trim", "all", False, True),
    ("cursor", "trim", "all", False, True),
    ("consumed", "trim", "all", False, True),
    ("strict", "swap", "isr", False, True),
    ("plain", "swap", "marker", False, False),
    ("plain", "trim", "all", True, True),
    ("consumed", "trim", "1", True, True),
    ("cursor", "trim", "1", True, True),
    ("plain", "swap", "isr", True, True),
    ("pair", "swap", "isr", True, True),
    ("strict", "swap", "paxos", True, True),
    ("machine", "swap", "raft", True, True),
]


class Counter(vl.Machine):
    name = "counter"
    total = 0

    def apply(self, entry):
        self.total += 1
        return self.save()

    def save(self):
        return b"%d" % self.total

    def restore(self, saved):
        self.total = int(saved)


class Guards(embedding_rig.Rig):
    def variables(self):
        names = super().variables()
        return names if os.path.isdir(self.certs) else {**names, "VLOG_CERTS": "", "VLOG_AS": ""}

    def make_log(self, what, name):
        """Returns the log to aim at, and a check of what the guard protects."""
        if what == "machine":
            def count():
                with self.store.replica(name, Counter()) as replica:
                    return replica.propose(b"+")
            count()
            return name, lambda: self.assertEqual(count(), b"2")
        if what in ("strict", "pair"):
            self.vlog("create", name, "--replication", "3/3" if what == "strict" else "2/2")
        log = self.store.log(name)
        log.append(b"first")
        if what not in ("cursor", "consumed"):
            return name, lambda: self.assertEqual(log.append(b"second"), 1)

        def consume():
            seen = []
            log.consume("m", lambda record: seen.append(record.data), until_tail=True)
            log.append(b"next")
            return seen
        consume()
        return name + ".consumer.m" * (what == "cursor"), lambda: self.assertEqual(consume(), [b"next"])

    def call(self, interface, name, action, argument, force):
        """Returns whether the call reported success."""
        if interface == "python":
            log = self.store.log(name)
            try:
                if action == "trim":
                    log.trim(int(argument), force=force)
                else:
                    log.reconfigure(argument, allow_fewer_copies=force)
            except vl.InvalidArgument:
                return False
            return True
        if interface == "cli":
            words = (["trim", argument, "--force"] if action == "trim" else
                     ["reconfigure", "--to", argument, "--allow-fewer-copies"])
            return self.attempt("--log", name, *words[:None if force else -1])[0] == 0
        done = self.run_program(fixture.program("guard-call"), interface, name, action, argument,
                                *["force"] * force, code=None)
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        return done.returncode == 0

    def takes_effect(self, interface, name, action, argument, force):
        log = self.store.log(name)
        argument = str(log.tail()) if argument == "all" else argument
        succeeded = self.call(interface, name, action, argument, force)
        if action == "trim":
            return log.trim(0) >= int(argument) and succeeded
        self.assertEqual(f" {argument} " in self.vlog("--log", name, "chain"), succeeded)
        return succeeded

    def run_table(self, store):
        self.store = store
        for column, interface in enumerate(INTERFACES):
            for row, (what, action, argument, plain, forced) in enumerate(TABLE):
                with self.subTest(interface=interface, row=TABLE[row]):
                    name, check = self.make_log(what, f"log-{column}-{row}")
                    self.assertEqual(self.takes_effect(interface, name, action, argument, False), plain)
                    check()
                    self.assertEqual(self.takes_effect(interface, name, action, argument, True), forced)

    def refuse_unsealable_swaps(self):
        """A 1/3 log takes appends without node 3, and no interface may stop it with a seal."""
        said = self.run_vlog("create", "low", "--replication", "1/3", "--sequencer", "1")
        self.assertEqual(said.stdout, "low\n")
        self.assertIn("appends tolerate 2 more failures, linearizable reads tolerate no more failures", said.stderr)
        self.assertIn("appends tolerate 2 more", self.vlog("--log", "low", "reconfigure", "--dry-run"))
        self.nodes[2].stop(signal.SIGKILL)
        self.assertIn("log low: appends tolerate 1 more failure, linearizable reads are unavailable, and a failover "
                      "is impossible", self.attempt("status")[1])
        code, text = self.attempt("--log", "low", "reconfigure", "--dry-run")
        self.assertEqual(code, 1)
        self.assertIn("the open segment cannot be sealed", text)
        log = self.store.log("low")
        for lsn, interface in enumerate(INTERFACES):
            with self.subTest(interface=interface):
                if interface == "python":
                    with self.assertRaisesRegex(vl.Unavailable, "the open segment cannot be sealed"):
                        log.reconfigure("sequencer")
                else:
                    self.assertFalse(self.call(interface, "low", "swap", "sequencer", False))
                self.assertEqual(log.append(b"it goes on"), lsn)

    def test_without_tls(self):
        self.start(3)
        with vl.connect(self.addresses()) as store:
            self.run_table(store)
        with vl.connect(self.addresses(), timeout=5) as self.store:
            self.refuse_unsealable_swaps()

    def test_with_tls(self):
        self.secure(3)
        self.run_table(self.connect())
        self.store = self.connect(timeout=5)
        self.refuse_unsealable_swaps()

    @staticmethod
    def opened(store, name):
        try:
            return store.log(name)
        except (vl.Unavailable, TimeoutError):
            return None

    def test_an_open_that_has_failed_creates_no_log(self):
        nodes = self.start(3)
        with vl.connect(self.addresses(), timeout=1) as store:
            # An interrupted first open leaves the consumer's log empty.
            for name in "source", "source.consumer.late":
                self.vlog("create", name)
            source = poll(lambda: self.opened(store, "source"), lambda: "the log does not open")
            for node in nodes:
                node.process.send_signal(signal.SIGSTOP)
                self.addCleanup(node.process.send_signal, signal.SIGCONT)
            for opening in store.log, lambda name: store.lease(name).acquire(), source.consumer:
                with self.assertRaises(vl.NotDone):
                    opening("late")
            for node in nodes:
                node.process.send_signal(signal.SIGCONT)
            # The attempts above go on in the background, and end before this creation does.
            self.vlog("create", "other")
            time.sleep(2)
            self.assertEqual([name for name in self.vlog("logs").split() if name.startswith("late")], [])
            self.assertEqual(self.vlog("--log", "source.consumer.late", "tail").strip(), "0")

    def test_in_a_directory(self):
        with vl.open(self.path("data")) as self.store:
            for what in "machine", "cursor":
                name, check = self.make_log(what, what)
                self.assertFalse(self.takes_effect("python", name, "trim", "all", False))
                check()


if __name__ == "__main__":
    fixture.main()
