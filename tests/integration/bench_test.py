#!/usr/bin/env python3
"""The bench, on nodes of its own and on a cluster that runs: tests/integration/bench_test.py BUILD_DIR"""

import json
import os
import pathlib
import signal
import subprocess

import fixture

PATIENCE = 120  # seconds; far more than anything here takes


class Bench(fixture.Cluster):
    def setUp(self):
        super().setUp()
        self.temporary = self.path("tmp")
        os.mkdir(self.temporary)

    def run_program(self, *words, **options):
        """No command may leave temporary files behind."""
        done = super().run_program(*words, TMPDIR=self.temporary, **options)
        self.assertEqual(os.listdir(self.temporary), [])
        return done

    def run_file(self):
        with open(os.path.join(self.folder, "run.json")) as file:
            return json.load(file)

    def test_a_run_survives_swaps_and_the_death_of_the_leader_and_verifies_all(self):
        out, err = self.run_vlog("bench", "--rate", "500", "--time", "3s", "--tails", "10/s",
                                 "--at", "0.5s swap to raft, led by 2", "--at", "1s swap to paxos",
                                 "--at", "1.5s kill leader for 300ms", "--expect", "swaps >= 2",
                                 "--json", "run.json", "--report", "run.html")
        self.assertIn("2 live swaps: write stall", out)
        self.assertIn("none lost, doubled or reordered", out)
        self.assertIn("ok: expected swaps >= 2", out)
        self.assertIn("records/s", err)  # while it ran
        run = self.run_file()
        self.assertEqual(run["format"], "vlog-bench/1")
        verdict = run["verdict"]
        # How much was written, and when the node was back, depends on the machine.
        self.assertGreater(verdict["acked"], 0)
        self.assertEqual(verdict["acked"], verdict["read"])
        self.assertEqual(verdict["failed"], 0)
        self.assertEqual(sum(run["acked"]), verdict["acked"])
        run["events"] = [event for event in run["events"] if not event.get("observed")]
        kinds = [event["kind"] for event in run["events"]]
        self.assertEqual(kinds[:3], ["swap", "swap", "kill"])
        for event in run["events"][:3]:
            self.assertGreater(event["gap_ms"], 0)
            self.assertGreater(len(event["acks"]), 0)
        for swap in run["events"][:2]:
            self.assertEqual(sorted(swap["parts_ms"]),
                             ["first_append", "plan", "prepare", "seal", "write_chain"])
        # A monitor may have made segments of its own between them.
        made = iter([segment["kind"] for segment in run["segments"]])
        self.assertTrue("raft" in made and "paxos" in made, run["segments"])
        self.assertTrue(os.path.exists(os.path.join(self.folder, "run.html")))

    def test_it_says_that_its_own_nodes_ignore_certificates(self):
        _, err = self.run_vlog("--certs", "certs", "bench", "--calm", "--rate", "100", "--time", "1s")
        self.assertIn("do not use TLS", err)

    def test_what_cannot_be_is_refused_before_anything_begins(self):
        for arguments, hint in [
                (["--rate", "fast"], "50k"), (["--rate", "5", "--outstanding", "5"], "excludes"),
                (["--at", "1s swap to zab"], "there are sequencer, paxos, raft"),
                (["--at", "1s swop to raft"], "swop"), (["--at", "90s swap to raft"], "--time"),
                (["--at", "1s disk 1 full"], "vlog-sim"), (["--size", "10"], "--size must be 20"),
                (["--outstanding", "0"], "--outstanding must be 1"),
                (["--report", "-"], "--report"),
                (["--time", "60"], "60"), (["--json", "no/such/folder/run.json"], "no/such"),
                (["--dir", "d"], "--cluster"), (["--log", "mine"], "--log")]:
            with self.subTest(arguments):
                out, err = self.run_vlog("bench", *arguments, code=2)
                self.assertEqual(out, "")
                self.assertIn(hint, err)

    def test_a_scenario_file_is_played_and_all_messages_are_drawn(self):
        plan = os.path.join(self.folder, "race.vlog")
        with open(plan, "w") as file:
            file.write("log sequencer, led by 1\nwrite 2 writers, 60 B, 200/s\n"
                       "0.5s swap to raft, led by 2\nwhen seal reaches 3 kill operator\n"
                       "1s cut 1 | 2 3 for 300ms\n1.5s disk 1 full for 1s\n2s end\n"
                       "expect raft is open\n")
        out, err = self.run_vlog("bench", "--plan", plan, "--messages", "messages.json")
        self.assertIn("none lost, doubled or reordered", out)
        self.assertIn("ok: expected raft is open", out)
        self.assertIn("left out (simulator only): 1.5s disk 1 full", err)
        with open(os.path.join(self.folder, "messages.json")) as file:
            drawn = json.load(file)
        self.assertEqual(drawn["format"], "vlog-trace/1")
        self.assertEqual([lane["label"] for lane in drawn["lanes"]],
                         ["writers", "operator", "node 1", "node 2", "node 3"])
        self.assertIn("seal", drawn["names"])
        marks = {mark["text"]: mark["t"] for mark in drawn["marks"]}
        self.assertLessEqual({"kill operator", "cut 1 | 2 3 for 300ms", "end of cut 1 | 2 3 for 300ms"}, set(marks))
        # Whoever has finished the swap, it counts once.
        self.assertEqual([mark["source"] for mark in drawn["marks"]
                          if mark["kind"] == "swap" and "swap to raft, led by 2" in mark["text"]], ["plan"])
        # None from the one that was cut off went to another node meanwhile.
        begin = marks["cut 1 | 2 3 for 300ms"]
        passed = [each for each in drawn["messages"]
                  if each[2] == 2 and each[3] > 2 and begin + 50_000 < each[1] < begin + 250_000]
        self.assertEqual(passed, [])
        self.vlog("report", "messages.json")

    def plan(self, *lines):
        with open(self.path("plan.vlog"), "w") as file:
            print(*lines, sep="\n", file=file)
        return "bench", "--plan", self.path("plan.vlog"), "--json", self.path("run.json")

    def test_a_crash_of_a_node_fails_the_run_even_if_the_plan_kills_it_later(self):
        plan = self.plan("log sequencer, led by 3", "delay 0ms", "write 1 writer, 50/s", "5s kill 3 for 100ms", "6s end")
        with subprocess.Popen([fixture.VLOG, *plan], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              cwd=self.folder, env={**self.variables(), "TMPDIR": self.temporary}) as bench:
            next(line for line in bench.stderr if "records/s" in line)
            children = pathlib.Path(f"/proc/{bench.pid}/task/{bench.pid}/children").read_text().split()
            for child in children:
                if "--node-id\0003\0" in pathlib.Path(f"/proc/{child}/cmdline").read_text():
                    os.kill(int(child), signal.SIGKILL)
            out, _ = bench.communicate()
        self.assertEqual(bench.returncode, 1, out)
        self.assertRegex(out, r"THE RUN FAILED: node 3 was killed by signal 9\n(.*\n)*.*msg=ready node=3")
        self.assertEqual([event["node"] for event in self.run_file()["events"] if event["kind"] == "exit"], [3])

    def test_a_report_keeps_trimmed_segments_and_lists_unplanned_ones(self):
        plan = self.plan("log raft", "delay 0ms", "write 1 writer, 200/s", "500ms swap to sequencer",
                         "1500ms kill leader", "3500ms trim", "4s end")
        self.assertRegex(self.run_vlog(*plan)[0], r"(?s)failovers?: write stall .*unplanned segment")
        run = self.run_file()
        self.assertGreater(next(event["gap_ms"] for event in run["events"] if event.get("failover")), 0)
        self.assertEqual([segment["kind"] for segment in run["segments"]][:3], ["raft", "sequencer", "sequencer"])
        self.assertRegex(run["setup"]["started"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")

    def test_a_seed_gives_each_type_the_same_faults(self):
        def faults(kind, seed):
            plan = self.plan("log " + kind, "delay 0ms", "sometimes pause any for 1..20ms, 10/s", "1s end")
            self.assertIn(f"--seed {seed} repeats", self.run_vlog(*plan, "--seed", seed)[0])
            return sorted((event["due_ms"], event["what"]) for event in self.run_file()["events"] if event["kind"] == "pause")
        first = faults("raft", "5")
        self.assertGreater(len(first), 2)
        self.assertEqual(faults("any", "5"), first)
        self.assertNotEqual(faults("raft", "6"), first)

    def test_each_expectation_is_evaluated_or_named(self):
        missed = ["p99 < 1us in busy", "goodput >= 5 MB/s", "requests <= 1"]
        out, _ = self.run_vlog(*self.plan("500ms phase busy", "1s end", *("expect " + each for each in missed)), code=1)
        for each in missed:
            self.assertIn("NOT SO: expected " + each, out)
        plan = self.plan("1s end", "expect queued <= 1 MiB", "expect resent <= 99 %")
        self.assertIn("NOT CHECKED: expect queued <= 1 MiB", self.run_vlog(*plan)[0])
        self.run_vlog(*plan, "--strict", code=1)
        self.assertEqual(self.run_file()["not_checked"], ["expect queued <= 1 MiB"])

    def test_a_sweep_measures_each_target_with_distant_and_slow_clients(self):
        self.run_vlog(*self.plan("each target log machine", "target $target", "write 1 writer, 20..900 B, 100/s",
                                 "mix 50 % reads", "read 1 reader", "zones a 1 2 3, b 4", "nodes 4",
                                 "log raft, on 1 2 3", "delay 0ms, 20ms between zones", "clients in b",
                                 "0s slow client 2 by 100ms", "warmup 1s", "3s end"), "--strict")
        file, = self.run_file()["files"]
        self.assertFalse(file["simulated"])
        for variant, writes in zip(file["variants"], ("append", "command"), strict=True):
            found = {each["name"]: each for each in variant["runs"][0]["operations"]}
            self.assertEqual(list(found), [writes, "read", "delivery"])
            # No machine is faster than the delays.
            for name, least in ((writes, 40), ("read", 40), ("delivery", 140)):
                self.assertGreaterEqual(found[name]["due"], 100)
                self.assertGreaterEqual(found[name]["p50_ms"], least)

    def test_on_a_cluster_that_runs_it_leaves_nothing_and_hurts_no_node(self):
        node, = self.start(1)
        cluster = ["--cluster", self.addresses()]
        _, err = self.run_vlog(*cluster, "bench", "--at", "1s kill leader", code=2)
        self.assertIn("only into nodes that the benchmark starts", err)
        out, err = self.run_vlog(*cluster, "bench", "--outstanding", "16", "--time", "1s",
                                 "--at", "0.5s swap to raft", "--json", "-")
        run = json.loads(out)
        self.assertIn(f"{run['verdict']['acked']:,} records acknowledged", err)
        self.assertEqual(run["setup"]["loop"], "closed")
        self.assertGreater(run["verdict"]["acked"], 0)
        self.assertEqual(run["verdict"]["acked"], run["verdict"]["read"])
        self.run_vlog(*cluster, *self.plan("300ms load 4 outstanding", "500ms trim", "1s end"), "--strict")
        _, err = self.run_vlog(*cluster, *self.plan("500ms crash 1", "1s end"), code=2)
        self.assertIn("only into nodes that the benchmark starts", err)
        self.assertEqual(self.run_vlog(*cluster, "logs")[0], "")
        self.assertIsNone(node.process.poll())

    def test_a_fault_that_the_end_of_the_run_cuts_short_gets_a_warning(self):
        _, err = self.run_vlog("bench", "--rate", "100", "--time", "1s",
                               "--at", "100ms pause 2 for 100ms", "--at", "900ms pause 3 for 5s")
        self.assertIn("the end of the run cuts 'pause 3 for 5s' short", err)
        self.assertNotIn("cuts 'pause 2", err)

    def test_other_systems_get_the_same_load(self):
        out, err = self.run_vlog("bench", "--calm", "--time", "1s", "--outstanding", "16",
                                 "--writers", "2", "--beside", "floor", "--beside", "etcd",
                                 "--beside", "redis", "--json", "run.json", "--report", "run.html")
        beside = {peer["name"]: peer for peer in self.run_file()["beside"]}
        self.assertEqual(list(beside), ["floor", "etcd", "redis"])
        self.assertIn("baseline without a log", out)
        for name, peer in beside.items():
            if "is not installed" in peer.get("error", ""):
                self.assertIn("left out: " + name, err)
                continue
            self.assertGreater(peer["got_per_second"], 0, peer)
            self.assertGreater(peer["latency_ms"]["p50"], 0)
            self.assertGreater(peer["server_cpu_percent"], 0)
            self.assertEqual("delivery" in str(peer["operations"]), "libnghttp2" in peer["terms"])
        self.assertNotIn("error", beside["floor"])
        _, err = self.run_vlog("--cluster", "127.0.0.1:1", "bench", "--beside", "etcd", code=2)
        self.assertIn("leave out --cluster", err)


if __name__ == "__main__":
    fixture.main()
