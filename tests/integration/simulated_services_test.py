#!/usr/bin/env python3
"""Whole services in the simulator: simulated_services_test.py BUILD_DIR [TEST...]"""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from collections import namedtuple
from pathlib import Path

BIN = Path(sys.argv.pop(1)).resolve() / "bin"
Tick = namedtuple("Tick", "time life version age wall served")


class Case(unittest.TestCase):
    program = "buggy-service"

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def simulate(self, bug, *flags, code=4, scenario=None):
        if scenario is not None:
            (self.folder / "a.vlog").write_text(scenario)
            flags = ("a.vlog", "--seed", "1", *flags)
        shrink = () if "--shrink" in flags else ("--shrink", "0")
        done = subprocess.run([BIN / self.program, *flags, *shrink], env={**os.environ, "BUG": bug}, cwd=self.folder,
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class Processes(Case):
    def ticks(self, events):
        said = self.simulate("ticks", code=0, scenario=f"log raft, led by 1\n{events}\n4s end")
        ticks = {}
        for time, name, rest in re.findall(r"^note (\S+) s (\w+): (.*)$", said, re.M):
            ticks.setdefault(name, []).append(Tick(float(time), *map(int, rest.split())))
        return ticks

    def assert_only(self, ticks, names, holds):
        self.assertEqual({name for name, own in ticks.items() if holds(own)}, set(names.split()))

    def test_kills_and_restarts_reach_the_named_processes_and_those_on_a_node(self):
        for event, names in (("kill 2 for 1s", "server2"), ("crash 2 for 1s", "server2"), ("restart 3", "server3"),
                             ("kill server3 for 1s", "server3"), ("kill client 1 for 1s", "client1"),
                             ("restart client all", "client1 client2")):
            with self.subTest(event):
                self.assert_only(self.ticks("1s " + event), names, lambda own: own[0].life != own[-1].life)

    def test_pauses_do(self):
        for event, names in (("pause 2", "server2"), ("pause client2", "client2"), ("kill 3", "server3")):
            with self.subTest(event):
                self.assert_only(self.ticks(f"1s {event} for 2s"), names,
                                 lambda own: not any(1.01 < tick.time < 3 for tick in own))

    def test_cuts_do(self):
        for event, names in (("cut 3 | 1 2", "server3"), ("cut client1", "client1"), ("refuse server2", "server2")):
            with self.subTest(event):
                self.assert_only(self.ticks(f"1s {event} for 2s"), names,
                                 lambda own: not any(tick.served for tick in own if 1.2 < tick.time < 3))

    def test_a_restart_brings_its_version_also_to_a_process_that_is_down(self):
        ticks = self.ticks("1s restart server1 as version 1\n1s kill client2 for 1s\n1.5s restart client2 as version 1")
        self.assert_only(ticks, "server1 client2", lambda own: (own[0].version, own[-1].version) == (0, 1))

    def test_clocks_jump_and_keep_their_rates_until_the_healing(self):
        ticks = self.ticks("1s clock client1 +10 %\n1s clock client2 -10 %\n1s clock 1 +10 %\n2s clock server2 +1h")
        for name, rate in (("client1", 1.1), ("client2", 0.9), ("server3", 1)):
            first, *_, last = (tick for tick in ticks[name] if 1 < tick.time < 4)
            for clock in (last.age - first.age, last.wall - first.wall):
                self.assertAlmostEqual(clock / 1000 / (last.time - first.time), rate, places=2)
        ahead = {name: round(own[-1].wall / 1000 - own[-1].time - 1.7e9) for name, own in ticks.items()}
        self.assertEqual(ahead["server2"] - ahead["client2"], 3600)
        self.assertEqual(ahead["client1"], ahead["client2"])

    def test_crashes_spare_frames_that_own_replicas_leases_and_consumers(self):
        self.simulate("", "--seeds", "4", code=0)
        self.simulate("asio", code=0, scenario="every 130ms kill server any for 1ms\n2s crash all for 10ms\n3s end")

    def test_each_failure_names_its_cause_its_seed_its_faults_and_the_last_notes(self):
        for bug, why in (
                ("fails", r"a process fails\n.*at 0\.\d+ s, client\d: the books do not balance"),
                ("throws", "it throws: out of ink"), ("error", "it ends with NOT_FOUND: no ink"),
                ("aborts", "killed by signal 6"), ("deaf", "does not stop\n.*client1: it or one of its tasks"),
                ("task throws", r"left a task: out of paper, in the client client\d"),
                ("keeps failing", "it ends with UNAVAILABLE: no luck"), ("slow thread", "has started a thread"),
                ("idle", "no progress\n.*no process has called Progress"),
                ("timer", r"not deterministic\n.*client\d: it has created a timer"),
                ("thread", r"not deterministic\n.*client\d: another thread has posted")):
            with self.subTest(bug):
                said = self.simulate(bug, scenario="100ms pause 3 for 10ms\n500ms end")
                self.assertRegex(said, why)
                self.assertRegex(said, r"(?s)seed 1: .*0\.100 s pause 3 for 10ms\n.* s client\d: is about to misbehave")

    def test_replicas_and_runs_are_compared(self):
        for bug, why in (("results", "replicas differ\n.*has the result"), ("states", "replicas differ\n.*has the state"),
                         ("apply throws", "the machine fails\n.*too much"), ("random", "(?s)a second run.*misbehave")):
            with self.subTest(bug):
                self.assertRegex(self.simulate(bug, scenario="1s end"), why)

    def test_bad_input_says_what_is_allowed(self):
        for line, why in (("1s kill servr any", "did you mean server?"), ("1s kill server4", "the last is server3"),
                          ("1s pause server", "all, any"), ("1s restart server1 as version 2", "newest_version is 1"),
                          ("1s clock server1 +11 %", "0 to 10 %"), ("run leases", "remove the line"),
                          ("lasting 10s", "cannot judge a service")):
            with self.subTest(line):
                self.assertIn(why, self.simulate("", code=2, scenario=line + "\n2s end"))
        self.assertIn("is taken by the simulator", self.simulate("name", code=2))


class Inventory(Case):
    program = "planted-inventory"

    def test_the_correct_service_passes(self):
        self.simulate("", "--seeds", os.environ.get("SEEDS", "20"), code=0)

    def test_the_random_schedule_finds_each_mistake(self):
        for bug, why in (("new session", "applied twice"), ("no session", "applied twice"),
                         ("no fencing", "an older token was accepted"), ("local read", "a read is stale"),
                         ("early reply", "not the result of its command"), ("early enable", "a replica is outdated")):
            with self.subTest(bug):
                self.assertIn(why, self.simulate(bug, "--seeds", "200", "--stop-at-failure"))

    def test_a_failure_replays_shrinks_and_is_drawn(self):
        said = self.simulate("early enable", "--seeds", "20", "--stop-at-failure", "--jobs", "1", "--shrink", "1",
                             "--smallest", "small.vlog", "--json", "run.json")
        key = re.search(r"random --replay (\S+)", said)[1]
        again = self.simulate("early enable", "random", "--replay", key)
        self.assertEqual(*(re.search(r"(?s)seed \d+: .*again", text)[0] for text in (said, again)))
        events = re.findall(r"^\S+s +(?!end)(.*)$", (self.folder / "small.vlog").read_text(), re.M)
        self.assertRegex("\n".join(events), r"restart server\d as version 1")
        self.simulate("early enable", "small.vlog", "--seeds", "5")
        self.assertIn("server 2", json.dumps(json.loads((self.folder / "run.json").read_text())))


if __name__ == "__main__":
    unittest.main()
