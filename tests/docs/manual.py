"""What the tests of the manual share: they read code blocks from a page and run them.

    class QuickStart(manual.TestCase):
        def test_cluster(self):
            output = self.shell(manual.script("docs/quick_start.md", "Start a cluster"))

    if __name__ == "__main__":
        manual.main()
"""

import ipaddress
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools"))

from loopback import free_block  # noqa: E402

BIN_DIR = pathlib.Path()  # Holds all programs; set by main().

_FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
_HEADING = re.compile(r"^(#+) (.*)$", re.M)
# The documented ports: 74xx for nodes, 63xx for vlog-kv. A shell variable may be the last digit.
_PORT_PREFIX = re.compile(r"(?<![\w.,])((?:74|63)\d)(?=\d\b|\$|%d)")
_ADDRESS = re.compile(r"\b\d+\.\d+\.\d+\.\d+\b|\b[A-Za-z][\w.-]*(?=:(?:74|63)\d)")


def pages() -> list[str]:
    """The README, the changelog and every page under docs/, relative to ROOT."""
    return ["README.md", "CHANGELOG.md"] + sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))


def without_blocks(text: str) -> str:
    """The text with its fenced blocks blanked out; offsets stay the same."""
    return _FENCE.sub(lambda block: re.sub(r".", " ", block.group()), text)


def read(page: str, heading: str | None = None) -> str:
    """A page, or one section of it with its subsections."""
    text = (ROOT / page).read_text(encoding="utf-8")
    if heading is None:
        return text
    headings = list(_HEADING.finditer(without_blocks(text)))
    for index, found in enumerate(headings):
        if found[2] == heading:
            ends = (each.start() for each in headings[index + 1:] if len(each[1]) <= len(found[1]))
            return text[found.end():next(ends, len(text))]
    raise LookupError(f"{page} has no heading '{heading}'")


def blocks(page: str, language: str, heading: str | None = None) -> list[str]:
    """The fenced blocks of one language in a page or section."""
    return [code for tag, code in _FENCE.findall(read(page, heading)) if tag == language]


def script(page: str, *headings: str) -> str:
    """The `sh` blocks of these sections, in the order given, as one script."""
    parts = []
    for heading in headings:
        found = blocks(page, "sh", heading)
        if not found:
            raise LookupError(f"{page} has no sh block under '{heading}'")
        parts += found
    return "".join(parts)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _kill_group(process: subprocess.Popen) -> None:
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    process.wait()


class TestCase(unittest.TestCase):
    """Gives each test a temporary `folder`, an `environment` and its own ports."""

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="vlog-manual-", ignore_cleanup_errors=True)
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("VLOG") and not name.lower().endswith("_proxy")}
        self.environment.update(PATH=f"{BIN_DIR}:{os.environ['PATH']}", TMPDIR=folder.name)
        self._port_prefixes: dict[str, int] = {}

    def map_ports(self, text: str) -> str:
        """Replaces documented ports with free ones, the same way throughout a test."""
        def replace(found: re.Match) -> str:
            if found[1] not in self._port_prefixes:
                self._port_prefixes[found[1]] = free_block().start // 10
            return str(self._port_prefixes[found[1]])
        return _PORT_PREFIX.sub(replace, text)

    def shell(self, commands: str, timeout: float = 300) -> str:
        """Runs commands in `folder`, fails at the first error, and returns stdout and stderr.

        Background processes keep running until the test ends. The commands must name every port
        that they use, because a program's default port is not mapped.
        """
        for host in _ADDRESS.findall(commands):
            self.assertTrue(_is_loopback(host), f"{host} is not a loopback address")
        prelude = "trap 'echo \"failed: $BASH_COMMAND\" >&2' ERR\n"
        # A file, because a background process would keep a pipe open.
        with tempfile.TemporaryFile("a+", errors="replace") as log:
            process = subprocess.Popen(
                ["bash", "-e", "-o", "pipefail", "-c", prelude + self.map_ports(commands)],
                cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, start_new_session=True)
            self.addCleanup(_kill_group, process)
            try:
                status = process.wait(timeout)
            except subprocess.TimeoutExpired:
                status = "timed out"
            log.seek(0)
            output = log.read()
        self.assertEqual(status, 0, f"\n{commands}\n{output}")
        return output


def main() -> None:
    """Runs the tests of a file that was started as `python3 FILE BIN_DIR [TEST...]`."""
    global BIN_DIR
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BIN_DIR [TEST...]")
    BIN_DIR = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
