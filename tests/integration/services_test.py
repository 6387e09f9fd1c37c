#!/usr/bin/env python3
"""Sessions, positions, leases and the manual's recipes on real processes: services_test.py BUILD_DIR [TEST...]"""

import json
import pathlib
import signal
import sys

import embedding_rig
import fixture
from embedding_rig import ROOT, vl
from fixture import poll

RECIPES = ROOT / "docs/examples/recipes"
SESSIONS = vl.ReplicaOptions(sessions=True, max_sessions=2, max_result_bytes=1, snapshot_grace=0.01)


class Counter(vl.Machine):
    name = "counter"
    known_version = 1
    total = 0

    def apply(self, entry):
        self.total += int(entry.command) * (1 + self.version)
        return self.save()

    def save(self):
        return b"%d" % self.total

    def restore(self, saved):
        self.total = int(saved)


class Services(embedding_rig.Rig):
    def recipe(self, name, *arguments):
        return self.spawn(sys.executable, RECIPES / f"{name}.py", self.variables()["VLOG_CLUSTER"], *arguments)

    def output(self, name, *arguments):
        program = self.recipe(name, *arguments)
        self.assertEqual(program.wait(), 0, program.said())
        return program.said()

    def test_the_recipes(self):
        self.secure(3)
        self.assertEqual({each.stem for each in RECIPES.glob("*.py")}, {"local_reads", "producer"})
        self.assertEqual(self.output("local_reads"), "b'blue'\nb'green'\n")
        store = self.connect()
        lines = [b"%d\n" % i for i in range(50_000)]
        pathlib.Path(self.path("lines")).write_bytes(b"".join(lines))
        log, first = store.log("lines"), self.recipe("producer", "lines")
        poll(lambda: log.tail() > 0, first.said)
        first.stop()
        # An append of the killed process can still arrive, and then this one meets a conflict.
        self.recipe("producer", "lines").wait()
        self.assertEqual(self.output("producer", "lines"), "50000 lines\n")
        self.assertEqual([record.data for record in log.read()], lines)

    def test_the_inventory_survives_kills_pauses_and_an_early_enable(self):
        addresses = [f"127.0.0.1:{port}" for port in fixture.free_ports(6)]
        peers = ",".join(f"{n + 1}={address}" for n, address in enumerate(addresses[3:]))
        inventory = fixture.program("example-inventory")

        def serve(n, version, *flags):
            return self.spawn(inventory, "serve", addresses[n], version, n + 1, peers, *flags)

        def answer(client):
            self.assertEqual(client.wait(), 0, client.said())
            return client.said().strip()

        def begin(command, to=",".join(addresses[:3])):
            return self.spawn(inventory, "send", to, command)

        # A server that still waits for its peers stops too.
        first = serve(0, 0, "--init")
        first.await_text("node 1: ")
        self.assertEqual(first.stop(signal.SIGTERM), 0, first.said())
        servers = [serve(0, 0), serve(1, 0, "--init"), serve(2, 0, "--init")]
        self.assertEqual(answer(begin("take bolts 1")), "99 left")
        clients = [begin("take bolts 1") for _ in range(20)]
        servers[0].stop()
        servers[0] = serve(0, 1)
        servers[1].process.send_signal(signal.SIGSTOP)
        clients += [begin("take bolts 1") for _ in range(20)]
        self.assertCountEqual([answer(each) for each in clients], [f"{left} left" for left in range(59, 99)])
        servers[1].process.send_signal(signal.SIGCONT)
        self.assertEqual(answer(begin("take nuts 95")), "5 left")
        poll(lambda: answer(begin("stock nuts")) == "105", lambda: "the nuts were not restocked")

        self.assertEqual(answer(begin("return bolts 1")), "invalid")
        self.assertEqual(answer(begin("enable", addresses[0])), "enabled")
        self.assertEqual(servers[1].stop(signal.SIGTERM), 0, servers[1].said())
        servers[1] = serve(1, 0)
        servers[2].stop()
        self.assertEqual(answer(begin("return bolts 1")), "60 left")
        for server in servers[:2]:
            self.assertEqual(server.stop(signal.SIGTERM), 0, server.said())

    def test_the_command_of_a_session_is_shown_as_any_other(self):
        directory = self.path("data")
        with vl.open(directory) as store:
            replica = store.replica("counter", Counter(), SESSIONS)
            replica.propose_once(replica.open_session(), 1, b"7")
        self.assertIn('"command":{"text":"7"}', self.vlog("--dir", directory, "--log", "counter", "read", "--format", "json"))

    def test_a_held_lease_is_deleted_only_by_force(self):
        self.secure(1)
        store = self.connect()
        with store.lease("a", length=3600), store.lease("b", length=3600):
            self.assertRaisesRegex(vl.NotDone, "holds the lease", store.delete, "a.lease")
            self.assertIn("--force", self.run_vlog("delete", "b.lease", "--yes", code=1).stderr)
            store.delete("a.lease", force=True)
            self.vlog("delete", "b.lease", "--yes", "--force")
        self.assertEqual(store.logs(), [])

    def test_a_python_service_gets_sessions_through_adopt_and_keeps_them(self):
        directory = self.path("data")
        with vl.open(directory) as store:
            replica = store.replica("counter", Counter())
            self.assertRaisesRegex(vl.NotDone, "option 'sessions'", replica.open_session)
            replica.enable(1)
            replica.propose(b"1")
            replica.snapshot()
        self.vlog("--dir", directory, "--log", "counter", "smr", "adopt", "counter+sessions", "--yes")
        with vl.open(directory) as store:
            replica = store.replica("counter", Counter(), SESSIONS)
            small, large = replica.open_session(), replica.open_session()
            self.assertRaisesRegex(vl.NotDone, "limit on sessions", replica.open_session)
            first = replica.propose_once(small, 2, b"1")
            self.assertEqual((first.result, replica.propose_once(large, 1, b"10").result), (b"4", b"24"))
            replica.snapshot()
        with vl.open(directory) as store:
            self.assertRaisesRegex(vl.NotDone, "set the option", store.replica, "counter", Counter())
            replica = store.replica("counter", Counter(), SESSIONS)
            self.assertEqual(replica.propose_once(small, 2, b"1"), first)
            self.assertRaises(vl.ResultDropped, replica.propose_once, large, 1, b"10")
            self.assertRaises(vl.RequestForgotten, replica.propose_once, small, 1, b"1")
            self.assertRaises(vl.InvalidArgument, replica.propose_once, "mine", 1, b"1")
            replica.close_session(small)
            self.assertRaises(vl.RequestForgotten, replica.propose_once, small, 3, b"1")
            self.assertEqual(replica.read(lambda counter: counter.total), 24)

    def test_a_read_after_an_lsn_needs_no_quorum(self):
        self.secure(3)
        replica = self.connect().replica("counter", Counter())
        lsn = replica.propose_with_lsn(b"5").lsn
        for node in self.nodes:
            node.process.send_signal(signal.SIGSTOP)
            self.addCleanup(node.process.send_signal, signal.SIGCONT)
        seen = replica.read_after(lsn, lambda counter: counter.total, timeout=20)
        self.assertEqual(seen.value, 5)
        self.assertRaises(vl.Timeout, replica.read_after, lsn + 1000, id, timeout=0)
        waiting = replica.read_after_async(lsn + 1000, id, timeout=3600)
        for node in self.nodes:
            node.process.send_signal(signal.SIGCONT)
        replica.close()
        self.assertRaises(vl.Closed, waiting.result)

    def test_a_dead_holder_is_shown_and_loses_the_lease_to_brief_callers(self):
        self.secure(3)
        store = self.connect()
        self.assertIsNone(store.lease_holder("job"))
        self.assertIn("no lease 'job'", self.vlog("leases", "job", code=1))
        self.assertEqual(store.logs(), [])
        holder = self.python("""
            with connect().lease("job", length=2):
                print("holding")
                time.sleep(1000)""")
        holder.await_text("holding")
        self.assertTrue(store.lease_holder("job").process.endswith(f":{holder.process.pid}"))
        holder.stop()
        poll(lambda: "(silent)" in self.vlog("leases"), lambda: self.vlog("leases"))
        self.assertEqual(json.loads(self.vlog("leases", "--format", "json"))["leases"][0]["holder"]["length_ms"], 2000)
        poll(lambda: self.python("connect().lease('job').acquire(timeout=0)").wait() == 0, lambda: "it stays taken")


if __name__ == "__main__":
    fixture.main()
