#!/usr/bin/env python3
"""Runs the README's examples: tests/integration/readme_test.py SOURCE_DIR PATH-OF-VLOG

vlogd, vlog-sim and example-member must be in the same directory as vlog.
"""

import pathlib
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "docs"))

import manual  # noqa: E402

ROOT = ""


def commands(heading: str) -> str:
    """The shell commands of one section."""
    return manual.script(str(pathlib.Path(ROOT, "README.md").resolve()), heading)


class Readme(manual.TestCase):
    def test_three_copies_share_one_counter(self) -> None:
        output = self.shell("{\n" + commands("Replicate a state machine") + """} 2> said
            until [ "$(grep -c 'start number' said)" = 3 ]; do sleep 0.2; done
            grep 'start number' said | sort""")
        self.assertEqual(output, "start number 1\nstart number 2\nstart number 3\n")

    def test_the_benchmark_writes_a_report(self) -> None:
        self.assertIn("raft", self.shell(commands("Measure a live protocol swap")))
        self.assertTrue((self.folder / "bench.html").exists())

    def test_the_scenario_passes_for_each_loglet_type(self) -> None:
        output = self.shell(commands("Run a fault experiment"))
        for kind in ("sequencer", "paxos", "raft"):
            self.assertIn(kind, output)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    ROOT = sys.argv.pop(1)
    manual.BIN_DIR = pathlib.Path(sys.argv.pop(1)).absolute().parent
    unittest.main()
