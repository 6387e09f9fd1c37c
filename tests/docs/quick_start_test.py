#!/usr/bin/env python3
"""Runs the quick start and the pages that use its cluster: quick_start_test.py BIN_DIR"""

import shutil
import sys

sys.dont_write_bytecode = True

import manual  # noqa: E402

QUICK_START = "docs/quick_start.md"


class QuickStart(manual.TestCase):
    def run_on_cluster(self, page: str) -> str:
        return self.shell(manual.script(QUICK_START, "Start a cluster") +
                          "".join(manual.blocks(page, "sh")))

    def test_quick_start(self) -> None:
        output = self.shell(manual.script(QUICK_START, "Quick start"))
        self.assertRegex(output, r"ordered by a sequencer\n.*ordered by Raft\n")
        self.assertIn("\nsafe to stop\n", output)

    def test_choosing_a_loglet(self) -> None:
        self.assertIn("acceptors=3", self.run_on_cluster("docs/concepts/choosing_a_loglet.md"))

    def test_kv(self) -> None:
        if not (manual.BIN_DIR / "vlog-kv").exists() or not shutil.which("redis-cli"):
            self.skipTest("needs vlog-kv and redis-cli")
        lines = self.run_on_cluster("docs/develop/kv.md").splitlines()
        self.assertEqual([line for line in lines if line in ("OK", "hello")], ["OK", "OK", "hello", "OK"])


if __name__ == "__main__":
    manual.main()
