#!/usr/bin/env python3
"""The example experiments show what the manual says. All times in them are simulated.

tests/integration/experiments_test.py VLOG_SIM [TEST...]
"""

import os
import re
import runpy
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

COMPARE = runpy.run_path(str(Path(__file__).resolve().parents[2] / "tools/compare_loglets"))
SIM = ""


def simulate(scenario, seeds=1):
    return COMPARE["simulate"](SIM, scenario, seeds)


class Experiments(unittest.TestCase):
    def test_the_table_of_the_manual_is_current(self):
        number = r"(?<=\| )[\d.]+(?= \|)"
        printed = COMPARE["TABLE"].search(COMPARE["PAGE"].read_text())[0]
        fresh = COMPARE["table"](SIM)
        self.assertEqual(re.sub(number, "", printed), re.sub(number, "", fresh))
        for old, new in zip(re.findall(number, printed), re.findall(number, fresh), strict=True):
            self.assertAlmostEqual(float(old) / float(new), 1, delta=0.1, msg="run tools/compare_loglets")

    def test_an_owner_saves_a_round_trip(self):
        p50 = COMPARE["medians"](simulate("a_roles"), "kind", "p50_ms")
        self.assertLessEqual(p50["ledger"], 0.6 * p50["sequencer"])

    def test_two_in_sync_replicas_write_fewer_bytes(self):
        written = COMPARE["medians"](simulate("lan"), "log", "disk_bytes_per_byte")
        self.assertLessEqual(written["isr, 2/2"], 0.7 * written["sequencer"])

    def test_a_move_copies_no_record(self):
        """What the old nodes still send are heartbeats, which do not depend on the size of the records."""
        small = Path(self.enterContext(tempfile.TemporaryDirectory()), "small")
        scenario = (COMPARE["EXPERIMENTS"] / "c_segments.vlog").read_text()
        small.with_suffix(".vlog").write_text(scenario.replace("1 KiB", "60 B"))
        (run,), (control,) = simulate("c_segments"), simulate(small)
        sent, heartbeats = (sum(int(row[f"n{n}_sent"]) for n in (1, 2, 3)) for row in (run, control))
        self.assertLess(int(control["n4_sent"]), int(run["n4_sent"]) / 4)
        self.assertLess(sent - heartbeats, 2 * 1024)
        self.assertLess(sent, int(run["n4_sent"]) / 80)
        longer = small.with_name("longer")
        longer.with_suffix(".vlog").write_text(re.sub(r"2s +end", "4s end", scenario))
        (run,) = simulate(longer)
        self.assertLess(sum(int(run[f"n{n}_sent"]) for n in (1, 2, 3)), int(run["n4_sent"]) / 100)

    def test_the_order_loglet_stores_few_bytes(self):
        (run,) = simulate("d_pointers")
        self.assertLess(int(run["n5_written"]), 0.022 * int(run["n2_written"]))

    def test_stripes_add_bandwidth(self):
        rate = COMPARE["medians"](simulate("e_stripes"), "stripes", "appends_per_s")
        self.assertGreaterEqual(rate["4"], 3.4 * rate["1"])
        self.assertGreaterEqual(rate["8"], 6 * rate["1"])

    def test_the_others_meet_their_own_expectations(self):
        for scenario, variants in (("b_control_plane", 1), ("f_leaderless", 1), ("zones", 7)):
            self.assertEqual([run["ok"] for run in simulate(scenario, 3)], ["true"] * 3 * variants)

    def play(self, scenario, *arguments):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "it.vlog").write_text(scenario + "\n1s end\n")
            command = [SIM, "it.vlog", "--seeds", "1", "--shrink", "0", *arguments]
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def test_a_missed_rate_or_percentile_fails(self):
        load = "write 1 writer, 100 B, 100/s\ndelay 5ms\n"
        for expectation, code in (
            ("rate >= 90/s", 0),
            ("rate >= 110/s", 1),
            ("p99 < 60ms", 0),
            ("p50 < 15ms", 1),
            ("segments <= 1", 0),
        ):
            self.assertEqual(self.play(f"{load}expect {expectation}")[0], code, expectation)

    def test_a_zone_is_cut_off_with_its_clients(self):
        head = "zones a 1, b 2, c 3\nwrite 1 writer, 100 B, 50/s\nlog raft, led by 2\nexpect pause < 300ms\n"
        for lines, code in (
            ("clients in a\n100ms cut zone a for 800ms", 0),
            ("clients in a\n100ms cut zone a with clients for 800ms", 1),
            ("clients in b\n100ms cut zone a with clients for 800ms", 0),
        ):
            self.assertEqual(self.play(head + lines)[0], code, lines)
        # The clients of other zones do not reach it.
        code, said = self.play("zones a 1, b 2 3\nclients in b\nlog sequencer, on 1, 1/1\nexpect pause < 300ms\n"
                               "100ms cut zone a with clients for 800ms")
        self.assertEqual(code, 1, said)

    def test_a_disk_fault_finds_the_leader(self):
        head = "log sequencer, led by 2, on 2, 1/1\nexpect p50 < 10ms\n"
        code, said = self.play(head + "0s disk leader slow by 20ms")
        self.assertEqual(code, 1, said)
        self.assertIn("disk leader slow by 20ms (node 2)", said)
        self.assertEqual(self.play(head + "0s disk 1 slow by 20ms")[0], 0)

    def test_a_disk_that_lies_fails_the_run_only_if_a_record_loses_its_copies(self):
        done = subprocess.run([SIM, COMPARE["EXPERIMENTS"] / "lying_disks.vlog", "--seeds", "3", "--shrink", "0"],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 4, done.stdout)
        self.assertEqual(len(re.findall(r"in 3 of 3 seeds.* is left on 0 of the 2 .* disks of nodes 1, 2, 3", done.stdout)), 2)
        for lines, code in (
            ("0s disk all lies\n500ms kill all for 100ms", 0),
            ("0s disk all lies for 400ms\n500ms crash all for 100ms", 0),
            ("0s disk 2 lies\n0s pause 3\n500ms crash 2", 4),
            ("0s disk 2 lies\n300ms load 0.001/s\n700ms crash 2 for 100ms", 0),
        ):
            found, said = self.play("log raft, led by 1\n" + lines)
            self.assertEqual(found, code, said)
            self.assertEqual("the disk of node 2 had acknowledged fsyncs early" in said, code == 4)

    def test_a_replaced_disk_is_no_excuse_for_what_it_has_lost(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "it.vlog").write_text("nodes 5\nlog sequencer, on 1 2 3\n1s disk 1 lies\n1s disk 2 lies\n"
                                               "2s crash 1 for 100ms\n3s crash 2 for 100ms\n6s end")
            done = subprocess.run([SIM, "it.vlog", "--seeds", "1", "--shrink", "0"], cwd=folder, capture_output=True, text=True)
        self.assertIn("is left on 1 of the 2 replicas", done.stdout)

    def test_a_writer_that_is_killed_or_stuck_stalls_no_others(self):
        for lines in ("write 1 writer, 100 B, 100/s\n101ms kill client 1 for 600ms", "100ms cut client 1"):
            self.assertEqual(self.play(lines + "\nexpect pause < 100ms")[0], 0, lines)

    def test_no_random_schedule_has_a_disk_that_lies(self):
        files = list((COMPARE["EXPERIMENTS"].parents[2] / "src/sim/runner/built_in").glob("*.vlog"))
        self.assertGreater(len(files), 10)
        self.assertEqual([file.name for file in files if re.search(r"disk .* lies", file.read_text())], [])

    def test_mistakes_are_usage_errors(self):
        for scenario, arguments, words in (
            ("log raft, 3/3", [], "majority quorums"),
            ("log isr, stripes 2", [], "only the loglet type striped"),
            ("log isr, least copies 5", [], "it.vlog:1"),
            ("zones a 1 2", [], "node 3 is in no zone"),
            ("500ms kill zone a", [], "there is no zone"),
            ("500ms disk zone a slow", [], "there is no zone"),
            ("500ms disk all stale", [], "one disk at a time"),
            ("run kv\nread 1 reader\nexpect pause < 1s", [], "write 2 writers"),
            ("500ms cut leader with clients", [], "it.vlog:1"),
            ("clients in a", [], "there is no zone"),
            ("expect read p99 < 1ms", [], "mix 90 % reads"),
            ("target loglet\n500ms kill 1", [], "cannot be swapped or fail over"),
            ("links fast", [], "it.vlog:1"),
            ("batches 2 MiB", [], "1 B to 512 KiB"),
            ("", ["--csv", "a", "--results", "a"], "different files"),
            ("", ["--csv", "it.vlog"], "is a scenario"),
            ("", ["--csv", "no/folder.csv"], "no/folder.csv"),
        ):
            code, said = self.play(scenario, *arguments)
            self.assertEqual(code, 2, said)
            self.assertIn(words, said)


if __name__ == "__main__":
    SIM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
