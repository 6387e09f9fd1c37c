#!/usr/bin/env python3
"""Runs the state machine tutorial and compares the output with the page:
tests/integration/smr_tutorial_test.py VLOGD DOCS EXAMPLE-COUNTER

All programs must be in one directory. Without RocksDB there is no example-accounts.
"""

import pathlib
import re
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "docs"))

import manual  # noqa: E402

PAGE = "docs/develop/state_machines.md"


class Tutorial(manual.TestCase):
    def test_the_project_configures_and_its_source_compiles(self) -> None:
        """subproject_test.py covers building and linking the library, which takes minutes."""
        (self.folder / "virtuallog").symlink_to(manual.ROOT)
        (self.folder / "counter.cc").write_text(manual.blocks(PAGE, "cpp", "Write a counter")[0])
        (self.folder / "CMakeLists.txt").write_text(manual.blocks(PAGE, "cmake")[0])
        build = "cmake --build build"
        commands = manual.script(PAGE, "Build and run")
        self.assertIn(build, commands)
        only_counter = " --target CMakeFiles/example-counter.dir/counter.cc.o"
        self.shell(commands.replace(build, build + only_counter))

    def test_the_commands_print_what_the_page_shows(self) -> None:
        """On the page, "..." stands for any text."""
        self.shell(manual.script("docs/quick_start.md", "Start a cluster"))
        self.environment["VLOG_CERTS"] = str(self.folder / "v" / "certs")
        transcript = "".join(manual.blocks(PAGE, "console") + manual.blocks("docs/operate/replicas.md", "console"))
        steps = re.findall(r"^\$ (.*)\n((?:[^$\n].*\n)*)", transcript, re.M)
        self.assertGreater(len(steps), 5)
        for command, expected in steps:
            program = manual.BIN_DIR / command.split()[0]
            if program.name == "example-accounts" and not program.exists():
                continue
            pattern = re.escape(expected).replace(r"\.\.\.", ".*")
            output = self.shell(command + " || true")  # The page also shows a failure.
            self.assertRegex(output, re.compile(rf"\A{pattern}\Z", re.S), command)

    def test_the_upgraded_counter_runs_on_a_cluster(self) -> None:
        output = self.shell(manual.script("docs/quick_start.md", "Start a cluster") +
                            "example-upgraded-counter 127.0.0.1:7401")
        self.assertEqual(output.splitlines()[-1], "15")

    def test_the_counter_is_deterministic(self) -> None:
        self.assertEqual(self.shell("example-upgraded-counter check"), "")


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    manual.BIN_DIR = pathlib.Path(sys.argv[3]).absolute().parent
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
