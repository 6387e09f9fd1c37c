"""Install missing packages, build, and run the tests.

Without arguments, it runs the part 'core', which needs only the packages of the build.

environment:
  SEEDS=N       seeds for each built-in simulation
  FIRST_SEED=N  repeat a run of the part 'fresh-seeds' or 'explore'
  MINUTES=N     the duration of the part 'explore'
  SANITIZE=all  also run the parts 'asan', 'asan-simulator' and 'asan-protocols'
  CI=true       compiler warnings and skipped tests are errors
"""

import argparse
import collections
import contextlib
import difflib
import fcntl
import hashlib
import itertools
import os
import re
import signal
import subprocess
import sys
import textwrap
import time
from collections.abc import Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree

from test_parts import ASAN_PROTOCOLS, CI, CORE, PARTS, RELEASE, Part

PASSED, INCOMPLETE, FAILED = "passed", "skipped some or all tests", "FAILED"
STAMPS = Path("build/passed-parts")
SKIP_STATUS = 3
COMMAND_TIMEOUT = "3h"  # ends a command that hangs, unless SEEDS asks for a longer run
FAILURE_LINES, MOST_FAILURES = 25, 3  # in the summary, because a log may show only its end
failures: list[str] = []


def say(text: str) -> None:
    print(textwrap.fill("test: " + text, 110, subsequent_indent="      ", break_on_hyphens=False), flush=True)


def under_nohup() -> bool:
    return signal.getsignal(signal.SIGHUP) == signal.SIG_IGN


def call(command: list[str]) -> int:
    """CTest resets ignored signals for its tests, so only another session shields them from a hangup."""
    return subprocess.call(command, start_new_session=under_nohup())


def terminate(*_: object) -> None:
    """Passes a signal on to all descendants, as a terminal does with Ctrl-C."""
    parents = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            parents[int(process.name)] = int((process / "stat").read_bytes().rpartition(b")")[2].split()[1])
    generation = {os.getpid()}
    while generation := {pid for pid, parent in parents.items() if parent in generation}:
        for pid in generation:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGTERM)
    raise KeyboardInterrupt


def family(part: Part) -> str:
    return re.sub(r"-\d+$", "", part.name)


def names(parts: Iterable[Part]) -> str:
    """Abbreviates a complete set of shards by its name."""
    listed = []
    for name, group in itertools.groupby(parts, family):
        shards = list(group)
        listed += [name] if shards == find(name) else [part.name for part in shards]
    return " ".join(listed)


def find(name: str) -> list[Part]:
    return [part for part in PARTS if name in (part.name, family(part))]


def with_earlier(parts: Iterable[Part]) -> set[Part]:
    return {each for part in parts
            for each in (part, *with_earlier(found for name in part.after.split() for found in find(name)))}


def print_list() -> None:
    for heading, parts in (("In CI (--ci)", CI), ("\nAlso in --release", RELEASE),
                           ("\nAlso in --full", PARTS[len(CI + RELEASE):])):
        print(heading + ":")
        for name, group in itertools.groupby(parts, family):
            shards = list(group)
            print(f"  {name + f'-1..{len(shards)}' * (len(shards) > 1):<23}{shards[0].about}")
    print("\nA name such as 'mutations-3' selects one shard, and 'mutations' all of them.")


def fingerprint() -> str:
    """Changes with the sources, and with the settings that decide what a part checks."""
    settings = [os.environ.get(name, "") for name in ("SEEDS", "FIRST_SEED", "MINUTES", "CI")]
    digest = hashlib.sha256(repr(settings).encode())
    folders = ("bench", "cmake", "docs", "packaging", "python", "src", "tests", "tools")
    patterns = ("CMake*", "*.md", "pyproject.toml", ".clang-*", *(folder + "/**/*" for folder in folders))
    for path in sorted(path for pattern in patterns for path in Path().glob(pattern)):
        if path.is_file() and not {"__pycache__", ".mypy_cache"} & set(path.parts):
            digest.update(bytes(path) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


def ctest_patterns(part: Part) -> list[str]:
    # The count would be wrong while other test programs are being linked.
    tests = part.tests.split() + ["test-count"] * bool(part.programs and not part.waits)
    return [f"^{name}:" for name in part.programs.split()] + [f"^{name}$" for name in tests]


def skip_outcome() -> str:
    return FAILED if os.environ.get("CI") else INCOMPLETE


def outcome_in(report: Path, part: Part) -> str:
    """A part passes only if CTest has reported each of its tests."""
    cases = list(ElementTree.parse(report).iter("testcase"))
    outcome = PASSED
    for pattern in ctest_patterns(part):
        matching = [case for case in cases if re.match(pattern, case.attrib["name"])]
        if not matching:
            say(f"the part {part.name} needs the test '{pattern.strip('^$:')}', which this build does not have")
            return FAILED
        for case in matching:
            skipped = case.find(f"skipped[@message='SKIP_RETURN_CODE={SKIP_STATUS}']") is not None
            if case.get("status") != "run" and not skipped:
                return FAILED
            output = case.findtext("system-out") or ""
            reasons = re.findall(r"^skipped: .*|test output was removed since", output, re.M) or [""] * skipped
            excused = all(reason.endswith("(environment)") for reason in reasons)
            if not excused and skip_outcome() == FAILED:
                failures.append(f"{case.attrib['name']} skipped something, or printed too much to tell: {reasons}")
                return FAILED
            if skipped or not excused:
                outcome = INCOMPLETE
    return outcome


def print_times(report: Path) -> None:
    """One row for each script, and for the cases of each program together; CTest prints the single cases."""
    wall: dict[str, float] = collections.defaultdict(float)
    for case in ElementTree.parse(report).iter("testcase"):
        wall[re.sub(r"^(\w+):.*", r"test_\1", case.attrib["name"])] += float(case.attrib["time"])
    print("  wall s   CPU s  test")
    for name in sorted(wall, key=wall.__getitem__, reverse=True):
        file = report.parent / "cpu-times" / name
        seconds = re.findall(r"^(\d+\.\d+) (\d+\.\d+)$", file.read_text().replace(",", "."), re.M) if file.exists() else []
        print(f"{wall[name]:8.1f}{sum(float(user) + float(system) for user, system in seconds):8.1f}  {name}", flush=True)


def failures_in(report: Path) -> list[str]:
    """The name and the last output of each test that has failed."""
    found = []
    for case in ElementTree.parse(report).iter("testcase"):
        if case.get("status") == "fail":
            last = (case.findtext("system-out") or "").splitlines()[-FAILURE_LINES:]
            heading = f"failed after {float(case.attrib['time']):.0f} s: {case.attrib['name']}"
            found.append("\n    ".join([heading, *(line[:200] for line in last)]))
    return found


def run_ctest(parts: list[Part], launcher: list[str]) -> dict[Part, str]:
    folder = "build" if parts[0].preset == "release" else "build-" + parts[0].preset
    report = Path(folder, "results.xml")
    for file in (report, *Path(folder).glob("cpu-times/*")):
        file.unlink(missing_ok=True)
    patterns = sorted({pattern for part in parts for pattern in ctest_patterns(part)})
    jobs = 2 * max(2, len(os.sched_getaffinity(0)))  # Most tests take two slots.
    jobs += "^simulation$" in patterns  # which takes only idle time
    call([*launcher, "ctest", "--test-dir", folder, "--output-on-failure", "--progress",
          "-j", str(jobs), "-R", "|".join(patterns),
          "--output-junit", report.name, "--test-output-size-passed", "1000000",
          "--test-output-size-failed", "1000000"])
    if not report.exists():
        return dict.fromkeys(parts, FAILED)
    print_times(report)
    failures.extend(failures_in(report))
    call(["tools/list_skips", str(report)])
    return {part: outcome_in(report, part) for part in parts}


def launcher_of(part: Part) -> list[str]:
    """The ThreadSanitizer of g++ 12 cannot start with the address randomization of recent kernels."""
    launcher = ["setarch", "--addr-no-randomize"]
    needed = part.preset == "tsan" and subprocess.run([*launcher, "true"], capture_output=True).returncode == 0
    return launcher if needed else []


def install(parts: list[Part]) -> bool:
    return call(["tools/setup", *sorted({purpose for part in parts for purpose in part.setup.split()})]) == 0


def build(parts: list[Part], *launcher: str) -> bool:
    targets = sorted({target for part in parts
                      for target in (*part.targets.split(), *("test_" + name for name in part.programs.split()))})
    if not targets and not any(map(ctest_patterns, parts)):
        return True
    return call([*launcher, *launcher_of(parts[0]), "tools/build", "--preset", parts[0].preset,
                 *(targets or ["build.ninja"])]) == 0


def run_together(parts: list[Part]) -> dict[Part, str]:
    """Runs one part with a command, or parts of the same preset without one."""
    first = parts[0]
    if first.command:
        limit = "0" if os.environ.get("SEEDS") or first.name == "explore" else COMMAND_TIMEOUT
        status = call(["timeout", "--verbose", "--foreground", "--kill-after=1m", limit,
                       "bash", "-euo", "pipefail", "-c", first.command])
        return {first: {0: PASSED, SKIP_STATUS: skip_outcome()}.get(status, FAILED)}
    return run_ctest(parts, launcher_of(first)) if any(map(ctest_patterns, parts)) else dict.fromkeys(parts, PASSED)


def batches_of(parts: list[Part], each_alone: bool) -> list[list[Part]]:
    """Parts that share a run of CTest keep all cores busy. Those that wait come first."""
    if each_alone:
        return [[part] for part in parts]
    groups = itertools.groupby(sorted(parts, key=lambda part: not part.waits),
                               lambda part: (part.preset, part.waits) if part in CI and not part.command else part)
    return [list(group) for _, group in groups]


def run(parts: list[Part], arguments: argparse.Namespace, outcomes: dict[Part, str],
        background: ThreadPoolExecutor) -> None:
    """Fills `outcomes` as the parts end, so that the caller has them after an interrupt."""
    sources = fingerprint()
    for part in parts:
        stamp = STAMPS / part.name
        if arguments.resume and stamp.exists() and stamp.read_text() == sources:
            outcomes[part] = PASSED
    if arguments.resume:
        say(f"passed earlier: {names(outcomes)}" if outcomes else "no part has passed with these sources and seeds")

    # --full saves its progress after each part.
    batches = batches_of([part for part in parts if part not in outcomes], each_alone=arguments.full)
    building: dict[Part, Future[bool]] = {}  # by the first part of each batch
    for batch in batches:
        began = time.monotonic()
        if FAILED in map(outcomes.get, with_earlier(batch)):
            continue
        say("running " + names(batch))
        for part in batch:
            (STAMPS / part.name).unlink(missing_ok=True)
        # Their packages come first, because a new package makes CMake rewrite the files that CTest reads.
        ahead = [later for later in batches[1:] if batch[0].waits and not arguments.full and later[0] in CI and install(later)]
        if batch[0] in building:  # from the sources of the last fingerprint
            built = building[batch[0]].result()
        else:
            sources = fingerprint()
            built = install(batch) and build(batch)
        building |= {later[0]: background.submit(build, later, "nice", "-n", "19") for later in ahead if built}
        for part, outcome in (run_together(batch) if built else dict.fromkeys(batch, FAILED)).items():
            outcomes[part] = outcome
            if outcome == PASSED:
                (STAMPS / part.name).write_text(sources)
        say(f"{names(batch)} took {(time.monotonic() - began) / 60:.1f} minutes")


def summarize(outcomes: dict[Part, str]) -> None:
    for failure in failures[:MOST_FAILURES]:
        print("test: " + failure, flush=True)
    for outcome in (PASSED, INCOMPLETE, FAILED, None):
        if listed := names(part for part in PARTS if outcomes.get(part) == outcome):
            say(f"{outcome or 'not run'}: {listed}")
    if len(outcomes) < len(PARTS):
        say("'tools/test --list' describes the parts, and 'tools/test PART...' runs them")


def choose(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> list[Part]:
    for variable in ("SEEDS", "FIRST_SEED", "MINUTES"):
        if not re.fullmatch(r"([1-9][0-9]{0,14})?", os.environ.get(variable, "")):
            parser.error(f"{variable} is '{os.environ[variable]}'; set it to a positive integer of up to 15 digits")
    chosen = [*(PARTS if arguments.full else CI + RELEASE if arguments.release else CI if arguments.ci else [])]
    for name in arguments.parts:
        if not find(name):
            close = difflib.get_close_matches(name, {*map(family, PARTS)}, 1)
            hint = f"did you mean '{close[0]}'? " if close else ""
            if close and len(find(close[0])) > 1:
                hint = f"'{close[0]}' has the shards 1 to {len(find(close[0]))}; "
            parser.error(f"there is no part '{name}'; {hint}--list shows all parts")
        chosen += find(name)
    if arguments.resume and not chosen:
        parser.error("--resume needs --full, --release, --ci or the names of parts")
    chosen = chosen or [CORE]
    if os.environ.get("SANITIZE") == "all":
        chosen += find("asan") + ASAN_PROTOCOLS
    return sorted(with_earlier(chosen), key=PARTS.index)


def main() -> int:
    parser = argparse.ArgumentParser("tools/test", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="the parts to run")
    parser.add_argument("--list", action="store_true", help="describe all parts")
    parser.add_argument("--ci", action="store_true", help="run the parts that CI runs")
    parser.add_argument("--release", action="store_true", help="also run the checks before a release, which need root")
    parser.add_argument("--full", action="store_true", help="run all parts, which takes many hours")
    parser.add_argument("--resume", action="store_true",
                        help="omit the parts that have passed with the same sources and environment")
    arguments = parser.parse_intermixed_args()
    parts = choose(parser, arguments)
    if arguments.list:
        print_list()
        return 0
    STAMPS.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(STAMPS, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        parser.error("another tools/test is running in this checkout; wait for it, or use a second clone")
    signal.signal(signal.SIGTERM, terminate)
    signal.signal(signal.SIGINT if under_nohup() else signal.SIGHUP, terminate)
    outcomes: dict[Part, str] = {}
    background = ThreadPoolExecutor(max_workers=1)
    try:
        run(parts, arguments, outcomes, background)
    except KeyboardInterrupt:
        background.shutdown(wait=False, cancel_futures=True)
        with contextlib.suppress(KeyboardInterrupt):
            terminate()  # The next build may have started after the signal.
        summarize(outcomes)
        say("interrupted" + "; the same command with --resume continues" * (len(parts) > 1))
        return 130
    summarize(outcomes)
    return int(FAILED in outcomes.values())


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    sys.exit(main())
