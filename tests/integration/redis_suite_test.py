#!/usr/bin/env python3
"""Redis' own tests against a real vlog-kv:

    tests/integration/redis_suite_test.py BUILD_DIR [--swap] [--keep FOLDER] [UNIT...]

Their source comes from Debian into the build folder. UNIT is one of their files, as type/list; by
default all for commands that vlog-kv has. redis_suite_skips.txt names tests that it cannot pass, with
the reason. A unit runs a second time only if redis_suite_timing.txt lists all its failed tests. With
--swap the log lies on three nodes, its loglet is swapped each second, and a node is killed now and
then. FOLDER gets what the suite wrote. Without tclsh or the source the exit code is 3: nothing was
tested.
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Callable

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import kv_test  # noqa: E402
import fixture  # noqa: E402

SKIPPED = 3
UNITS = ["type/string", "type/incr", "type/list", "type/list-3", "type/set", "type/zset", "type/hash",
         "type/stream", "type/stream-cgroups", "keyspace", "protocol", "quit", "scan", "info-command",
         "expire", "multi", "pubsub", "other", "scripting", "sort", "bitops", "bitfield"]
LEAST_SHARE = 0.95
LONGEST = "400"  # seconds of a unit; a client that waits for ever would never end it
# What they want of a server that is not theirs, and what they may not do to it.
FLAGS = ["--singledb", "--ignore-encoding", "--ignore-digest", "--clients", "1", "--durable", "--tags",
         "-slow -needs:debug -needs:repl -needs:save -needs:config-maxmemory -needs:pfdebug"]
GOOD = {"ok", "skip"}
KINDS = ["raft", "paxos", "sequencer"]
DEATH_EACH = 20  # swaps
RESULT = re.compile(r"^\[(ok|err|exception|skip|timeout)\]: (.*?)(?: in tests/\S+)?(?: \(\d+ ms\))?$")
COLOUR = re.compile(r"\x1b\[[\d;]*m")


def configured_sources() -> str:
    """The deb-src lines for the Debian mirrors that apt is configured with."""
    # Without release information this also works where the package lists were deleted.
    targets = subprocess.run(["apt-get", "indextargets", "--no-release-info", "--format",
                              "deb-src $(REPO_URI) $(RELEASE) main", "Created-By: Packages",
                              "Component: main", "Release: bookworm"],
                             capture_output=True, text=True, check=False).stdout
    return "".join(sorted(set(targets.splitlines(keepends=True))))


def fetch(folder: str) -> str:
    """Where the source is; "" if it cannot be had."""
    found = [name for name in os.listdir(folder) if name.startswith("redis-")] if os.path.isdir(
        folder) else []
    if not found:
        os.makedirs(os.path.join(folder, "lists", "partial"), exist_ok=True)
        sources = os.path.join(folder, "sources.list")
        with open(sources, "w", encoding="utf-8") as file:
            file.write(configured_sources())
        apt = ["apt-get", "-o", "Dir::Etc::SourceList=" + sources, "-o",
               "Dir::Etc::SourceParts=/dev/null", "-o", "Dir::State::Lists=" + folder + "/lists", "-o",
               "Dir::Cache=" + folder, "-o", "Acquire::Retries=5"]
        for command in (apt + ["update"], apt + ["source", "--download-only", "redis"],
                        ["sh", "-c", "tar -xzf redis_*.orig.tar.gz"]):
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                print(done.stderr)
                return ""
        found = [name for name in os.listdir(folder) if name.startswith("redis-")]
    source = os.path.join(folder, found[0])
    # Each test of scripts is run as a function as well, under the same name; functions are not there.
    change(os.path.join(source, "tests", "unit", "scripting.tcl"),
           r"foreach is_eval \{0 1\}", "foreach is_eval {1}")
    # A client is to wait, and another one writes what ends that, but does not look whether it waits by
    # now. A read on a cluster asks the nodes first, so the write could come before it.
    change(os.path.join(source, "tests", "unit", "type", "stream-cgroups.tcl"),
           r"( BLOCK 0 STREAMS mystream .*\n)( +r )", r"\1        wait_for_blocked_client\n\2")
    # The runner probes for a free port on all addresses, which succeeds on IPv6 alone while another
    # test listens on 127.0.0.1. It must probe the address that it then binds.
    change(os.path.join(source, "tests", "support", "util.tcl"),
           r"socket -server 127\.0\.0\.1 ", "socket -server unused -myaddr 127.0.0.1 ")
    return source


def change(name: str, pattern: str, by: str) -> None:
    """One of their files. The second time nothing is found."""
    with open(name, encoding="utf-8", errors="surrogateescape") as file:
        text = file.read()
    with open(name, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.write(re.sub(pattern, by, text))


def read_names(name: str) -> list[str]:
    """Names of tests; a line with # before them is the reason."""
    with open(os.path.join(HERE, name), encoding="utf-8") as file:
        return [line.rstrip("\n") for line in file if line.strip() and not line.startswith("#")]


def with_retry(run: Callable[[], dict[str, str]], timing: set[str]) -> dict[str, str]:
    """The results of a unit. A timing test must pass in one of two runs, and every other in each."""
    first = run()
    failed = {name for name, result in first.items() if result not in GOOD}
    if not failed or not failed <= timing:
        return first
    print("retrying the unit for its timing tests", sorted(failed))
    return first | {name: result for name, result in run().items()
                    if not (name in timing and first.get(name) == "ok")}


class Retries(unittest.TestCase):
    def test_only_timing_tests_get_a_second_run(self) -> None:
        for runs, expected in ((["ok err", "ok ok"], "ok err"), (["err ok", "ok ok"], "ok ok"),
                               (["err ok", "ok err"], "ok err"), (["err ok", "err ok"], "err ok"),
                               (["err err", "ok ok"], "err err"), (["err ok", ""], "err ok")):
            results = iter([dict(zip(("timing", "other"), run.split())) for run in runs])
            self.assertEqual(" ".join(with_retry(lambda: next(results), {"timing"}).values()), expected)


class Suite(kv_test.Kv):
    """One server, and what happens under it."""

    source = ""
    units: list[str] = []
    swaps = False
    keep = ""
    swapped = 0
    refused: list[str] = []

    def swap_until(self, over: threading.Event, place: str) -> None:
        """Each second; now and then another node dies, and comes back after five."""
        turn = 0
        while not over.wait(1):
            victim = self.nodes[turn // DEATH_EACH % len(self.nodes)]
            if turn % DEATH_EACH == 5:
                victim.stop(signal.SIGKILL)
            if turn % DEATH_EACH == 10:
                victim.start()
            done = subprocess.run([fixture.VLOG, "--cluster", place, "--log", "kv", "reconfigure", "--to",
                                   KINDS[turn % len(KINDS)]], capture_output=True, text=True, check=False,
                                  timeout=fixture.PATIENCE, env=fixture.environment())
            if done.returncode == 0:
                self.swapped += 1
            else:
                self.refused.append(done.stderr.strip())
            turn += 1

    def run_unit(self, unit: str, port: int, skips: str) -> dict[str, str]:
        """What became of each test."""
        done = subprocess.run(["timeout", LONGEST, "./runtest", "--host", "127.0.0.1", "--port",
                               str(port), "--single", "unit/" + unit, "--skipfile", skips, *FLAGS],
                              cwd=self.source, capture_output=True, text=True, errors="replace",
                              check=False)
        text = COLOUR.sub("", done.stdout)
        if self.keep:
            with open(os.path.join(self.keep, unit.replace("/", "-") + ".txt"), "a",
                      encoding="utf-8") as file:
                file.write(text)
        results: dict[str, str] = {}
        for line in text.splitlines():
            found = RESULT.match(line)
            # Several tests can share a name; a later pass does not hide a failure.
            if found and results.get(unit + ": " + found[2], "ok") in GOOD:
                results[unit + ": " + found[2]] = found[1]
        if "[1/1 done]" not in text:
            print(text[-2000:], done.stderr[-2000:])
            results[unit + ": did not end, after " + " ".join(text.splitlines()[-3:])] = "err"
        return results

    def test_all(self) -> None:
        """All pass but those that are skipped, and these are few."""
        over = threading.Event()
        swapping = None
        if self.swaps:
            self.start(3)
            place = self.addresses()
            server = self.server("kv", "--cluster", place)
            swapping = threading.Thread(target=self.swap_until, args=(over, place))
            swapping.start()
        else:
            memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else self.folder
            data = tempfile.mkdtemp(prefix="vlog-kv-", dir=memory)
            self.addCleanup(shutil.rmtree, data)
            server = self.server("kv", "--dir", data)
        skips = os.path.join(self.folder, "skips")
        with open(skips, "w", encoding="utf-8") as file:
            file.write("\n".join(read_names("redis_suite_skips.txt")) + "\n")
        results: dict[str, str] = {}
        timing = set(read_names("redis_suite_timing.txt"))
        try:
            for unit in self.units:
                ended = with_retry(lambda: self.run_unit(unit, server.port, skips), timing)
                results.update(ended)
                print("%-22s %d passed of %d" % (unit, list(ended.values()).count("ok"), len(ended)),
                      flush=True)
        finally:
            over.set()
            if swapping is not None:
                swapping.join()
                print("%d swaps, %d refused %s" % (self.swapped, len(self.refused),
                                                   self.refused[:3]), flush=True)
        bad = [name for name, result in results.items() if result not in GOOD]
        self.assertEqual(bad, [])
        passed = list(results.values()).count("ok")
        self.assertGreaterEqual(passed, LEAST_SHARE * len(results), "too many are skipped")
        if self.swaps:
            self.assertGreater(self.swapped, 0)


def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--swap", action="store_true")
    parser.add_argument("--keep", default="")
    parser.add_argument("units", nargs="*", default=[])
    given = parser.parse_intermixed_args()
    fixture.use_build(given.build)
    source = fetch(os.path.join(fixture.BUILD, "redis")) if shutil.which("tclsh") else ""
    if not source:
        print("skipped: tcl is not installed" if not shutil.which("tclsh") else
              "skipped: apt's mirror did not deliver the source of redis")
        return SKIPPED
    Suite.source, Suite.swaps, Suite.keep = source, given.swap, given.keep
    Suite.units = given.units or UNITS
    tests = unittest.defaultTestLoader.loadTestsFromTestCase(Retries)
    tests.addTest(Suite("test_all"))
    result = unittest.TextTestRunner().run(tests)
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
