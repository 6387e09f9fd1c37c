#!/usr/bin/env python3
"""What the simulator says about planted bugs in a state machine: machines_test.py BUILD_DIR [TEST...]"""

import os
import re
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.join(sys.argv.pop(1), "bin", "buggy-machine")


class Machines(unittest.TestCase):
    def simulate(self, bug, code=4, lines="run machine", flags=("--seed", "1")):
        with tempfile.NamedTemporaryFile("w", suffix=".vlog") as scenario:
            print(lines + "\n500ms end", file=scenario, flush=True)
            done = subprocess.run([PROGRAM, scenario.name, *flags], env={**os.environ, "BUG": bug},
                                  capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def test_a_sound_machine_passes_and_one_seed_shows_its_output(self):
        self.assertIn("firing\n", self.simulate("", code=0).stderr)

    def test_each_bug_is_named_and_shrinks_to_the_commands_that_it_needs(self):
        elsewhere = r'the results differ for "fire" at LSN \d+ in a new process'
        for bug, commands, why in (
                *((bug, ["arm", "fire"], elsewhere) for bug in ("hash", "pid", "time", "chrono")),
                ("query", ["arm"], "when queries run between the commands"),
                ("merge", ["arm"], "loading must replace the whole state"),
                ("crash", ["arm", "fire"], r'killed by signal 11 .* in "fire" at LSN'),
                ("hang", ["arm", "fire"], r'hangs in "fire" at LSN \d+, on the client machine\d')):
            with self.subTest(bug):
                said = self.simulate(bug).stdout
                self.assertRegex(said, why)
                self.assertEqual(re.findall(r'LSN \d+, time \d+: "(\w+)"', said), commands, said)
                self.assertEqual(said.count("firing"), commands.count("fire"), said)

    def test_state_in_a_global_shrinks_too(self):
        self.assertRegex(self.simulate("global").stdout, "(?s)after 2 entries.*in a second machine")

    def test_a_protocol_must_neither_block_nor_read_a_clock(self):
        for bug, seeds, why in (("protocol blocks", "1", "hangs"), ("protocol reads a clock", "10", "determinis")):
            with self.subTest(bug):
                self.assertIn(why, self.simulate(bug, lines="log star", flags=("--seeds", seeds, "--shrink", "0")).stdout)

    def test_a_process_that_never_sleeps_is_named(self):
        self.assertIn("simulated time has stopped: the client machine2 ", self.simulate("spin").stdout)


if __name__ == "__main__":
    unittest.main()
