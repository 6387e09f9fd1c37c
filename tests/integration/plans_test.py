#!/usr/bin/env python3
"""One scenario file in the simulator and on real nodes: tests/integration/plans_test.py BUILD_DIR"""

import csv
import json
import pathlib

import fixture

HEAD = "log sequencer, led by 1; zones a 1, b 2 3; write 2 writers, 2000 B, 100/s"


class Run:
    """What a run's messages and figures show, whichever program wrote them."""

    def __init__(self, trace, results):
        self.file, = results["files"]
        self.figures, = self.file["variants"][0]["runs"]
        self.writes = self.figures["operations"][0]
        self.events = [(each["type"], each["source"], each.get("new_leader")) for each in self.figures["events"]]
        self.marks = [(each["type"], each["source"], each.get("new_leader")) for each in trace["marks"]]
        self.kinds = [each["kind"] for each in trace["segments"]]
        self.reasons = "; ".join(each["why"] for each in trace["segments"])
        hosts = [lane["id"] for lane in trace["lanes"]]
        self.end = trace["end"]
        self.messages = [(each[0], hosts[each[2]], hosts[each[3]], trace["names"][each[5]])
                         for each in trace["messages"] if each[1] is not None and 0 <= each[0] <= each[1] < self.end]
        self.late = [each[1:] for each in self.messages if each[0] > 0.75 * self.end]

    def storing(self):
        """The nodes that exchange records in the last quarter."""
        return "".join(sorted({host[1] for host, _, name in self.late if name == "store" and host[0] == "n"}))

    def answering(self):
        return "".join(sorted({host[1] for host, _, _ in self.late if host[0] == "n"}))

    def sent(self, name):
        return any(each[3] == name for each in self.messages)

    def failed_over(self):
        return len(self.kinds) > 1


EFFECTS = {
    "300ms swap to raft": lambda run: run.kinds[-1] == "raft",
    "300ms swap to any": lambda run: "swap to" in run.reasons,
    "300ms swap to paxos, led by 1; when entries reaches 2 kill 3": lambda run: run.answering() == "12",
    "0s slow zone b by 40ms; 300ms swap to raft; 310ms kill operator": lambda run: "raft" not in run.kinds and any(
        each["name"] == "swap" and each["unanswered"] == 1 for each in run.figures["operations"]),
    "300ms swap to sequencer, 3/3; 600ms swap to isr; 900ms kill operator": lambda run: run.kinds[-1] == "isr",
    "300ms kill leader": lambda run: run.answering() == "23",
    "300ms kill follower": lambda run: run.answering() in ("12", "13"),
    "300ms kill any": lambda run: len(run.answering()) == 2,
    "300ms kill zone b; 700ms heal": lambda run: run.writes["stall_ms"] > 350 and run.storing() == "123",
    "300ms pause 1": lambda run: run.answering() == "23",
    "300ms restart 1": lambda run: run.failed_over() and run.storing() == "123",
    "300ms disk 1 wiped": lambda run: run.failed_over() and run.storing() == "23",
    "300ms disk leader wiped": lambda run: run.failed_over() and run.storing() == "23",
    "300ms cut zone a": lambda run: run.storing() == "23",
    "300ms cut any": lambda run: len(run.storing()) == 2,
    "300ms refuse 1 | 2 3": lambda run: run.storing() == "23",
    "0s slow zone b by 40ms": lambda run: run.writes["p50_ms"] > 80,
    "0s slow client 1 by 100ms": lambda run: run.writes["p90_ms"] > 200,
    "300ms lose 20 % for 500ms": lambda run: run.writes["max_ms"] > 200,
    "0s throttle 0.3 MB/s": lambda run: 40 < run.writes["per_s"] < 77,
    "links 0.3 MB/s": lambda run: 40 < run.writes["per_s"] < 77,
    "0s load 300/s; 500ms phase busy": lambda run: 280 < run.writes["phases"][0]["offered_per_s"] < 320,
    "arrivals poisson": lambda run: len({tick[1] for tick in run.writes["timeline"]}) > 4,
    "700ms trim": lambda run: run.sent("trim"),
    "100ms add; 200ms drain 1": lambda run: "drain of node 1" in run.reasons and run.storing() == "234",
    "100ms drain 1 for 300ms": lambda run: "drain of node 1" in run.reasons and run.storing() == "123",
    "100ms add; 200ms drain 1; 300ms rehome": lambda run: any(
        each[1] == "n4" and each[2][0] == "n" and each[3] == "read" for each in run.messages) or run.sent("repair"),
    "300ms replace 1": lambda run: run.failed_over() and run.storing() == "123",
    "300ms remove 1": lambda run: "drain of node 1" in run.reasons and run.answering() == "23",
}


class Plans(fixture.Cluster):
    def read(self, name):
        return pathlib.Path(self.path(name)).read_text()

    def simulate(self, *words, **options):
        return self.run_program(fixture.program("vlog-sim"), *words, **options)

    def play(self, real, lines, *flags, code=0):
        pathlib.Path(self.path("a.vlog")).write_text(lines.replace("; ", "\n"))
        words = ([fixture.VLOG, "bench", "--plan", "a.vlog", "--messages"] if real else
                 [fixture.program("vlog-sim"), "a.vlog", "--seed", "1", "--shrink", "0", "--json"])
        self.done = self.run_program(*words, "trace.json", "--results", "results.json", *flags, code=code)
        return Run(json.loads(self.read("trace.json")), json.loads(self.read("results.json")))

    def has_effect(self, real, lines, seconds):
        run = self.play(real, f"{HEAD}; {lines}; {seconds}s end", *["--strict"] * real, code=None)
        self.assertIn(self.done.returncode, (0, 1), self.done)
        return self.done.returncode == 0 and run.figures["events_failed"] == 0 and EFFECTS[lines](run)

    def test_each_event_has_its_effect_in_both_programs(self):
        for lines in EFFECTS:
            for real in (False, True):
                with self.subTest(lines, real=real):
                    # A busy machine needs a longer run.
                    self.assertTrue(any(self.has_effect(real, lines, seconds) for seconds in (2, 6, 20)), self.done)

    def test_a_run_without_events_shows_none_of_the_effects(self):
        run = self.play(False, HEAD + "; 0s phase calm; 2s end")
        self.assertEqual([lines for lines, holds in EFFECTS.items() if holds(run)], [])

    def test_both_programs_count_what_did_not_happen_and_say_what_ran(self):
        lines = "nodes 7; 0s kill 7; 100ms kill 7; 0s drain 6; 100ms drain 5; when fetch reaches 1 heal; 3s end"
        for real in (False, True):
            run = self.play(real, lines, code=1)
            self.assertIn("1 of 5 events failed, 1 never began, and 1 was skipped", self.done.stdout)
            self.assertEqual([run.figures[key] for key in ("cluster_nodes", "log_replicas", "log_write_quorum")], [7, 5, 3])
            self.assertIn("drain 6", run.file["variants"][0]["scenario"])
            self.assertIn(run.file["version"], self.vlog("--version").split())
            self.assertIn("Linux", run.file["machine"])

    def test_idle_time_is_no_write_stall(self):
        for real in (False, True):
            run = self.play(real, "write 1 writer, 100 B, 5/s; arrivals poisson; 1s swap to raft; 3s end")
            self.assertGreater(run.writes["stall_ms"], 0)
            self.assertLessEqual(run.writes["stall_ms"], run.writes["max_ms"])

    def test_one_list_of_events_feeds_the_summary_the_files_and_the_diagram(self):
        lines = "log sequencer, led by 1; 500ms kill leader for 1s; 3s swap to raft, led by 2; 5s kill leader; 8s end"
        for real in (False, True):
            run = self.play(real, lines, "--csv", "a.csv")
            self.assertEqual(run.marks, run.events)
            # A busy machine can add failovers and elections.
            self.assertEqual([each for each in run.events if each[1] == "plan" and each[0] != "other"],
                             [("fault", "plan", None), ("swap", "plan", "node 2"), ("fault", "plan", None)])
            self.assertIn(run.events[1], [("failover", "cluster", f"node {node}") for node in (2, 3)])
            self.assertIn(run.events[-1], [("election", "cluster", f"node {node}") for node in (1, 3)])
            row, = csv.DictReader(self.read("a.csv").splitlines())
            for kind in ("fault", "swap", "failover", "election"):
                count = [each[0] for each in run.events].count(kind)
                self.assertEqual((int(row[kind + "s"]), run.figures[kind + "s"]), (count, count))
                self.assertIn(f"{count} {kind}", self.done.stdout)
            self.assertRegex(self.done.stdout, rf"election in raft segment \d+.* {run.events[-1][2]} leads")
            variant, = run.file["variants"]
            self.assertEqual(sum(count for _, count in variant["histograms"]["append"]), run.writes["due"])

    def test_a_leader_that_wins_again_is_an_election_and_the_healing_is_no_event(self):
        for real in (False, True):
            run = self.play(real, "delay 0ms; nodes 1; log raft; 1s kill 1 for 200ms; 4s end")
            self.assertIn(("election", "cluster", "node 1"), run.events)
        run = self.play(True, "delay 0ms; log sequencer, led by 1; 300ms kill 2; 500ms kill 1; 1s end", code=None)
        self.assertEqual([each[0] for each in run.events], ["fault", "fault"])

    def test_a_result_names_no_fault_that_was_left_out(self):
        self.play(True, "cpu 1ms; 0s disk 3 slow; 0s kill 2; 150ms kill 2; 1s end", "--csv", "a.csv")
        row, = csv.DictReader(self.read("a.csv").splitlines())
        self.assertEqual((row.pop("left_out"), row["faults"]), ("cpu; 0s disk 3 slow; kill 2", "1"))
        self.assertNotRegex(row["scenario_text"], "disk|cpu")
        for line in ("0s disk 3 slow by $x", "disks $x"):
            pathlib.Path(self.path("a.vlog")).write_text(f"each kind raft paxos\neach x 5ms 50ms\nlog $kind\n{line}\n1s end")
            self.assertIn("would run alike", self.vlog("bench", "--plan", "a.vlog", code=2))
        self.vlog("bench", "--plan", "a.vlog", "--set", "x=5ms")

    def test_strict_fails_a_line_that_never_succeeds(self):
        self.play(True, "0s kill 3; 100ms kill 3; 2s end")
        self.play(True, "0s kill 3; 100ms kill 3; 2s end", "--strict", code=1)
        self.assertIn("NEVER SUCCEEDED: kill 3", self.done.stdout)
        self.play(True, "every 900ms kill 3; 2600ms end", "--strict")

    def test_a_fault_stays_while_the_last_operations_wait(self):
        for real in (False, True):
            run = self.play(real, "nodes 1; 500ms pause 1; 3s end; expect p99 < 60s", code=1)
            self.assertGreater(run.writes["max_ms"], 10_000)
            self.assertIn("it was at least", self.done.stdout)

    def test_the_simulator_honors_each_flag_or_warns(self):
        done = self.simulate("--scenario", "quorum", "--seed", "1", "--csv", "a.csv", "--json", "a.json", "--history", "h")
        self.assertRegex(done.stdout + done.stderr, r"^seed 1  quorum  ok  hash .*\n$")
        self.assertEqual([row["log_replicas"] for row in csv.DictReader(self.read("a.csv").splitlines())], ["3"])
        self.assertIn("# Seed 1", json.loads(self.read("a.json"))["origin"])
        self.vlog("check", "h")
        self.simulate("--scenario", "quorum", "--seed", "1", "--replay", "garbage", code=2)
        done = self.simulate("crashes", "--seed", "1", "--csv", "a.csv")
        self.assertEqual(done.stdout, self.simulate("--scenario", "crashes", "--seed", "1").stdout)
        self.assertIn("warning: --csv has no effect", done.stderr)
        done = self.simulate("quorum", "--seeds", "1000000", "--seconds", "0.1", "--scenario", "x", "--swaps-a-pair", "1")
        for flag in ("--scenario", "--swaps-a-pair"):
            self.assertIn(f"warning: {flag} has no effect", done.stderr)


if __name__ == "__main__":
    fixture.main()
