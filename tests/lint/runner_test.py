"""The parts of tools/test cover all tests, and it reports what happened: runner_test.py BUILD_DIR"""

import os
import re
import runpy
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv.pop(1))
sys.path.append(str(ROOT / "tools"))

import test_parts  # noqa: E402

FAKE_PARTS = """
CORE = Part("core", "", tests="one", targets="a")
CI = [CORE, Part("other", "", setup="spin", tests="two", targets="b")]
RELEASE = [Part("long-1", "", command="sh first")]
PARTS = [*CI, *RELEASE, Part("long-2", "", command="sh second", after="long-1")]
"""


class Table(unittest.TestCase):
    def test_every_test_of_the_build_runs_before_a_release(self):
        parts = [part for part in test_parts.CI + test_parts.RELEASE if part.preset == "release"]
        programs = {name for part in parts for name in part.programs.split()}
        tests = {name for part in parts for name in part.tests.split()} | {"test-count"}
        built = set(re.findall(r"/test_(\w+)$", (BUILD / "test_programs.txt").read_text(), re.M))
        extra = set((BUILD / "extra_tests.txt").read_text().split())
        # A program whose library is missing appears as a test that skips.
        self.assertEqual((built - programs) | (extra - tests - (programs - built)), set(),
                         "add these to a part in tools/test_parts.py")

    def test_the_shards_hold_each_mutation_once(self):
        mutate = runpy.run_path(str(ROOT / "tools/mutate"))
        bugs = mutate["parse"](ROOT / "tools/mutations.txt")
        count = test_parts.MUTATION_SHARDS
        shards = [mutate["shard"](bugs, number, count) for number in range(1, count + 1)]
        self.assertCountEqual(sum(shards, []), bugs)
        self.assertTrue(all(shards))


class Runner(unittest.TestCase):
    """With the real CTest, and scripts in place of the installation, the build and the tests."""

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tools", "build", "src"):
            (self.root / folder).mkdir()
        for name in ("test", "test_runner.py", "list_skips"):
            shutil.copy(ROOT / "tools" / name, self.root / "tools")
        (self.root / "tools/test_parts.py").write_text((ROOT / "tools/test_parts.py").read_text() + FAKE_PARTS)
        for name in ("tools/setup", "tools/build", "one", "two", "first", "second"):
            self.script(name, "")
        self.register("one", "two")

    def register(self, *tests):
        (self.root / "build/CTestTestfile.cmake").write_text("".join(
            f'add_test({name} "{self.root / name}")\nset_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 3)\n'
            for name in tests))

    def script(self, name, text):
        (self.root / name).write_text(f'#!/bin/sh\necho {name} "$@" >>"{self.root}/calls"\n{text}\n')
        (self.root / name).chmod(0o755)

    def call(self, *arguments, code=0, **variables):
        (self.root / "calls").write_text("")
        done = subprocess.run([self.root / "tools/test", *arguments], text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, env={"PATH": os.environ["PATH"], **variables})
        self.assertEqual(done.returncode, code, done.stdout)
        self.calls = (self.root / "calls").read_text().splitlines()
        self.ran = [call for call in self.calls if not call.startswith("tools/")]
        return done.stdout

    def test_the_checks_before_a_release_include_those_of_ci(self):
        self.assertIn("passed: core other long-1\ntest: not run: long-2\n", self.call("--release"))

    def test_a_part_gets_only_what_it_needs_and_the_others_are_named(self):
        self.assertIn("passed: core\ntest: not run: other long\n", self.call())
        self.assertEqual(self.calls, ["tools/setup", "tools/build --preset release a", "one"])
        self.assertIn("not run: core long-2\n", self.call("other", "long-1"))
        self.assertEqual(self.calls[:3], ["tools/setup spin", "tools/build --preset release b", "two"])
        self.call("long-2")
        self.assertEqual(self.ran, ["first", "second"])
        self.script("first", "exit 1")
        self.assertIn("FAILED: long-1\ntest: not run: core other long-2\n", self.call("long", code=1))

    def test_every_way_to_fail_is_a_failure(self):
        for damage in (lambda: self.script("two", "exit 1"), lambda: self.script("two", "kill -9 $$"),
                       (self.root / "two").unlink, lambda: self.register("one")):
            damage()
            self.assertIn("passed: core\ntest: FAILED: other\n", self.call("--ci", code=1))
        for step in ("tools/build", "tools/setup"):
            self.script(step, "exit 1")
            self.call(code=1)
            self.assertTrue(self.calls[-1].startswith(step))

    def test_later_parts_build_while_a_part_waits(self):
        with open(self.root / "tools/test_parts.py", "a") as file:
            file.write('PARTS[1] = CI[1] = Part("other", "", tests="two", targets="b", waits=True)\n')
        os.mkfifo(self.root / "pipe")
        self.script("two", f'timeout 60 cat "{self.root}/pipe"')
        for code in (0, 1):
            self.script("tools/build", f'[ "$3" = b ] || {{ timeout 60 tee pipe </dev/null; exit {code}; }}')
            said = self.call("--ci", code=code)
            self.assertIn("passed: other\ntest: FAILED: core\n" if code else "passed: core other\n", said)
            self.assertRegex(said, r"wall s +CPU s +test\n +[\d.]+ +[\d.]+  two\n")

    def test_a_skip_is_not_a_pass_and_fails_in_ci(self):
        for part, name, text in (("core", "one", "exit 3"), ("core", "one", "echo skipped: no MinIO"),
                                 ("core", "one", "seq 200000; echo skipped: late"), ("long-1", "first", "exit 3")):
            self.script(name, text)
            for _ in range(2):
                self.assertIn("skipped some or all tests: " + part, self.call(part, "--resume"))
            self.call(part, code=1, CI="true")
        self.script("one", "echo 'skipped: needs root (environment)'")
        self.assertIn("needs root", self.call(CI="true"))
        self.script("one", "echo 'skipped: no history (environment)'; exit 3")
        self.assertIn("skipped some or all tests: core", self.call(CI="true"))

    def test_resume_repeats_what_has_not_passed_on_these_sources(self):
        self.script("two", "exit 1")
        self.call("--full", code=1)
        self.script("two", "")
        self.assertIn("passed: core other long\n", self.call("--full", "--resume"))
        self.assertEqual(self.ran, ["two"])
        self.script("one", "exit 1")
        self.call(code=1)
        self.call("--full", "--resume", code=1)
        self.script("one", "")
        (self.root / "src/new.cc").touch()
        for seeds in ("", "5"):
            self.call("--full", "--resume", SEEDS=seeds)
            self.assertEqual(self.ran, ["one", "two", "first", "second"])

    def start_waiting(self, *launcher):
        """Returns a run whose test reads a pipe, and the other end of that pipe."""
        os.mkfifo(self.root / "pipe")
        self.script("one", f'cat "{self.root}/pipe"')
        runner = self.enterContext(subprocess.Popen([*launcher, self.root / "tools/test"], text=True,
                                                    stdout=subprocess.PIPE, start_new_session=True,
                                                    env={"PATH": os.environ["PATH"]}))
        return runner, self.enterContext(open(self.root / "pipe", "wb", buffering=0))

    def test_sigterm_also_ends_the_tests(self):
        runner, pipe = self.start_waiting()
        runner.terminate()
        self.assertIn("interrupted", runner.communicate(timeout=60)[0])
        closed = select.poll()
        closed.register(pipe, select.POLLERR)
        self.assertTrue(closed.poll(60_000))

    def test_nohup_protects_the_tests(self):
        runner, pipe = self.start_waiting("nohup")
        os.killpg(runner.pid, signal.SIGHUP)
        pipe.close()
        self.assertIn("passed: core", runner.communicate(timeout=60)[0])

    def test_mistakes_are_refused_before_anything_runs(self):
        self.assertIn("did you mean 'other'?", self.call("core", "othre", code=2))
        self.assertEqual(self.calls, [])
        self.assertIn("positive integer", self.call(code=2, SEEDS="many"))


if __name__ == "__main__":
    unittest.main()
