"""The measurements of bench/page. Each is stored with what it depends on, so that a page never mixes commits or machines."""

import contextlib
import fcntl
import functools
import hashlib
import json
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

SOURCES = ["CMakeLists.txt", "CMakePresets.json", "bench", "cmake", "docs/examples", "python", "src", "tools",
           ":!bench/page*", ":!*.md"]
BLOCK = re.compile(r"(<!-- bench/page: (\S+) -->\n).*?(<!-- end -->)", re.S)


def output_of(root: Path, *command: str) -> str:
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"bench/page: {command[0]} failed: {done.stderr.strip()}")
    return done.stdout.rstrip()


def run_tool(root: Path, command: str) -> None:
    if subprocess.call(command.split(), cwd=root) != 0:
        sys.exit(f"bench/page: '{command}' failed")


def stop(process: subprocess.Popen[bytes]) -> None:
    """Ends its whole group, after giving it time to stop its servers."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(30)


def describe_machine(disk: Path) -> str:
    models = re.findall(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text()) or [platform.machine()]
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return (f"{len(os.sched_getaffinity(0))} cores of {models[0]}, {memory:.0f} GiB of memory, "
            f"{output_of(disk, 'findmnt', '-nfo', 'FSTYPE', '-T', '.')}, Linux {platform.release().partition('-')[0]} "
            f"and {platform.freedesktop_os_release()['PRETTY_NAME']}")


def replace_blocks(pages: list[Path], blocks: dict[str, str]) -> None:
    texts = {page: page.read_text(encoding="utf-8") for page in pages}
    if odd := {found[2] for text in texts.values() for found in BLOCK.finditer(text)} ^ set(blocks):
        sys.exit(f"bench/page: these need both a table and a pair of markers in a page: {' '.join(sorted(odd))}")
    for page, text in texts.items():
        draft = page.with_suffix(".new")
        draft.write_text(BLOCK.sub(lambda found: f"{found[1]}\n{blocks[found[2]]}\n\n{found[3]}", text), encoding="utf-8")
        draft.replace(page)


class Results:
    def __init__(self, root: Path, disk: Path, folder: Path, commands: dict[str, str], own_files: dict[str, set[str]]) -> None:
        self.own_files = own_files
        self.root, self.disk, self.folder, self.commands = root, disk, folder, commands
        self.edited: list[int] | None = None
        self.lock = -1
        self.machine = describe_machine(disk)
        self.commit = self.git("log", "-1", "--format=%h")
        self.files = [line.split(None, 3) for line in self.git("ls-files", "--stage").splitlines()]

    def git(self, *words: str) -> str:
        return output_of(self.root, "git", *words, "--", *SOURCES)

    def origin(self) -> str:
        return f"All figures of real processes were measured at commit `{self.commit}`, on one machine with {self.machine}."

    def key(self, name: str) -> str:
        """Covers all sources but those that only other measurements use."""
        others = {path for paths in self.own_files.values() for path in paths} - self.own_files[name]
        files = [file for file in self.files if file[3] not in others]
        return hashlib.sha256(repr((self.commands[name], self.machine, platform.node(), str(self.disk), files)).encode()).hexdigest()

    def read(self, name: str) -> Any:
        """None unless it is complete."""
        with contextlib.suppress(FileNotFoundError, ValueError):
            return json.loads((self.folder / f"{name}.json").read_text())
        return None

    def has(self, name: str) -> bool:
        return (self.read(name) or {}).get("key") == self.key(name)

    def figure(self, name: str, figure: str) -> Any:
        """The largest, if the measurement has recorded it several times."""
        found = [each for each in self.read(name)["figures"] if each["name"] == figure]
        if not found:
            sys.exit(f"bench/page: {name} has no figure '{figure}'; see {self.folder / name}.txt, and repeat it with --again {name}")
        return max(found, key=lambda each: float(each["value"]))

    def edit_times(self) -> list[int]:
        return [(self.root / file[3]).lstat().st_mtime_ns for file in self.files]

    def check_sources(self) -> None:
        if changes := self.git("status", "--porcelain"):
            sys.exit(f"bench/page: the page names a commit, so commit or stash these changes first:\n{changes}")
        if self.git("log", "-1", "--format=%h") != self.commit or self.edited not in (None, self.edit_times()):
            sys.exit("bench/page: the sources have changed during the run; start it again")

    def begin(self, again: list[str]) -> None:
        self.check_sources()
        self.folder.mkdir(parents=True, exist_ok=True)
        self.edited, self.lock = self.edit_times(), os.open(self.folder, os.O_RDONLY)
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"bench/page: another run is using {self.folder}; wait for it")
        for name in again:
            (self.folder / f"{name}.json").unlink(missing_ok=True)

    def measure(self, name: str) -> bool:
        """The command runs in the folder of the results."""
        program, *words = self.commands[name].split()
        log = self.folder / f"{name}.txt"
        # The name is the same in each run, so that the data of a killed one is removed too.
        scratch = self.disk / f"bench.{hashlib.sha256(bytes(self.folder)).hexdigest()[:8]}"
        shutil.rmtree(scratch, ignore_errors=True)
        os.sync()  # The last measurement's writes must not delay this one's.
        lines = scratch / "figures"
        environment = {key: value for key, value in os.environ.items() if not key.startswith(("VLOG_", "VLOGD_"))}
        with contextlib.ExitStack() as stack, log.open("w") as output:
            scratch.mkdir()
            stack.callback(shutil.rmtree, scratch, ignore_errors=True)
            lines.touch()
            # A signal before its stop is registered would leave the process running.
            mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM, signal.SIGHUP})
            unblock = functools.partial(signal.pthread_sigmask, signal.SIG_SETMASK, mask)
            # It shares the lock, so that no later run measures beside it.
            process = subprocess.Popen([self.root / program, *words, "--dir", scratch], cwd=self.folder, stdout=output, stderr=output,
                                       env={**environment, "BENCH_FIGURES": str(lines)}, start_new_session=True,
                                       pass_fds=[self.lock], preexec_fn=unblock)
            stack.callback(stop, process)
            unblock()
            process.wait()
            figures = lines.read_text().splitlines()
        self.check_sources()
        if process.returncode != 0 or not figures:
            print(f"bench/page: {name} failed; {log} ends with:\n{log.read_text(errors='replace')[-1000:]}", file=sys.stderr)
            return False
        stored = {"key": self.key(name), "figures": [json.loads(line) for line in figures]}
        (self.folder / f"{name}.json").write_text(json.dumps(stored, indent=1))
        return True
