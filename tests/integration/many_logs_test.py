#!/usr/bin/env python3
"""What small calls cost on real processes: many_logs_test.py BUILD_DIR [TEST...]"""

import itertools
import os
import pathlib
import shutil

import fixture
from embedding_rig import vl

# The nodes send over 1,000 requests of their own after the last log was created. That work ends,
# but work that a call does for the other logs shows in every try.
TRIES = 50
# The nodes also ask each other. Work for each of 1,000 logs would take at least 1,000 requests.
ALLOWANCE = 200


class SmallCalls(fixture.Cluster):
    numbers = itertools.count()

    def library_calls(self, store):
        """The Python package passes each of them to the C++ call of the same name."""
        log = store.log("orders")

        def connect(_):
            with vl.connect(self.addresses()) as other:
                other.log("orders").tail()

        def lease(name):
            with store.lease(name):
                store.lease_holder(name)

        def consume(name):
            store.log(name + "-out")
            log.consume(name, lambda record: [record.data], to=name + "-out", until_tail=True, batch=100)
            log.seek_consumer(name, "tail")
            log.delete_consumer(name)

        return {"connect": connect, "create": lambda name: store.log(name), "append": lambda _: log.append(b"lamp"),
                "read": lambda _: list(log.read()), "chain": lambda _: log.chain(), "swap": lambda _: log.swap(),
                "reconfigure": lambda _: log.reconfigure(), "trim": lambda _: log.trim(0),
                "retention": lambda _: log.set_retention(keep_for=3600), "consumers": lambda _: log.consumers(),
                "consume": consume, "lease": lease, "delete": lambda name: (store.log(name), store.delete(name))}

    def commands(self):
        lines = ["--log orders " + line for line in ("append x", "tail", "read", "chain", "reconfigure", "trim 0", "consumers")]
        lines += ["leases held", "create NAME", "--log NAME append x"]
        return {"vlog " + line: lambda name, line=line: self.vlog(*line.replace("NAME", name).split()) for line in lines}

    def requests(self):
        return sum(int(node.metric("vlog_rpc_requests_total")) for node in self.nodes)

    def count(self, call, tries, enough=0):
        """The lowest count of several tries, or the first that is low enough."""
        counts = []
        while len(counts) < tries and (not counts or counts[-1] > enough):
            before = self.requests()
            call(f"new-{next(self.numbers)}")
            counts.append(self.requests() - before)
        return min(counts)

    def create_others(self, store, first, end):
        for begin in range(first, end, 110):
            for pending in [store.log_async(f"other-{i}") for i in range(begin, min(end, begin + 110))]:
                pending.result()

    def test_a_call_on_one_log_makes_no_request_for_the_others(self):
        self.start(3)
        store = vl.connect(self.addresses(), timeout=4 * fixture.PATIENCE)
        self.addCleanup(store.close)
        store.log("orders").append(b"lamp")
        store.log("orders").consume("mail", lambda _: None, until_tail=True)
        with store.lease("held"):
            pass
        calls = self.library_calls(store) | self.commands()
        self.create_others(store, 0, 10)
        few = {what: self.count(call, 3) for what, call in calls.items()}
        self.create_others(store, 10, 1000)
        many = {what: self.count(call, TRIES, few[what] + ALLOWANCE) for what, call in calls.items()}
        self.assertEqual({what: (few[what], many[what]) for what in calls if many[what] > few[what] + ALLOWANCE}, {})

    def test_only_commands_that_need_the_drivers_load_them(self):
        data = self.path("data")
        alone = pathlib.Path(self.path("bin"), "vlog")
        alone.parent.mkdir()
        shutil.copy(fixture.VLOG, alone)
        self.assertNotRegex(self.run_program("ldd", alone).stdout, "grpc|curl|thrift|zookeeper")
        self.assertEqual(self.run_program(alone, "--dir", data, "append", "x", VLOG_CLUSTER="").stderr, "")
        os.mkdir(self.path("cold"))
        pathlib.Path(data, "stores.toml").write_text(f'[stores.cold]\nurl = "file://{self.path("cold")}"\n')
        refused = self.run_program(alone, "--dir", data, "archive", "on", "cold", code=None, VLOG_CLUSTER="")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("lib/vlog-drivers.so", refused.stderr)
        self.vlog("--dir", data, "archive", "on", "cold", VLOG_CLUSTER="")


if __name__ == "__main__":
    fixture.main()
