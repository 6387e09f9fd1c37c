#!/usr/bin/env python3
"""The tutorial of state machines: its code is that of the examples, and its commands say what it
shows: tests/integration/smr_tutorial_test.py VLOGD DOCS EXAMPLE-COUNTER

The other examples lie beside the counter. Without RocksDB there is no example-accounts.
"""

import os
import re
import shlex
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import vlogd_test  # noqa: E402
from vlogd_test import PATIENCE, environment  # noqa: E402

DOCS, PROGRAMS = "", ""


def blocks(language: str) -> list[str]:
    """What the page shows in this language."""
    with open(os.path.join(DOCS, "develop", "state_machines.md"), encoding="utf-8") as page:
        return re.findall(r"```%s\n(.*?)```" % language, page.read(), re.S)


class Tutorial(vlogd_test.Vlogd):
    """See above."""

    def run_example(self, command: str) -> str:
        """All that it prints."""
        words = shlex.split(command)
        words[0] = os.path.join(PROGRAMS, words[0])
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=2 * PATIENCE, cwd=self.folder, env=environment())
        return done.stdout

    def test_the_code_is_that_of_the_examples(self) -> None:
        """Which the tests build and run."""
        sources = []
        for name in ("counter", "upgraded_counter", "accounts"):
            with open(os.path.join(DOCS, "examples", name + ".cc"), encoding="utf-8") as source:
                sources.append(source.read())
        shown = blocks("cpp")
        self.assertGreaterEqual(len(shown), 5)
        for code in shown:
            self.assertTrue(any(code in source for source in sources), code)

    def test_the_commands_say_what_the_page_shows(self) -> None:
        """In its order; "..." stands for anything."""
        nodes = self.start(3)
        ran = 0
        for block in blocks("console"):
            for command, expected in re.findall(r"^\$ (.*)\n((?:[^$\n].*\n)*)", block, re.M):
                if not os.path.exists(os.path.join(PROGRAMS, command.split()[0])):
                    self.assertTrue(command.startswith("example-accounts"), command)
                    continue
                command = command.replace("127.0.0.1:7401", "127.0.0.1:%d" % nodes[0].rpc_port)
                pattern = re.escape(expected).replace(r"\.\.\.", ".*")
                said = self.run_example(command)
                self.assertRegex(said, re.compile(r"\A%s\Z" % pattern, re.S), command)
                ran += 1
        self.assertGreater(ran, 5)

    def test_the_counter_is_deterministic(self) -> None:
        """It says nothing then."""
        self.assertEqual(self.run_example("example-upgraded-counter check"), "")


if __name__ == "__main__":
    vlogd_test.VLOGD, DOCS = sys.argv[1:3]
    PROGRAMS = os.path.dirname(os.path.abspath(sys.argv[3]))
    vlogd_test.unittest.main(argv=sys.argv[:1] + sys.argv[4:])
