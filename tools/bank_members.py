"""Runs members of the SQLite examples on the loopback interface, for their test and their benchmark."""

import ipaddress
import select
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing
from pathlib import Path

from loopback import HOST, environment, free_ports

ROOT = Path(__file__).resolve().parent.parent


def make_database(path: Path, rows: int) -> None:
    """Each row takes about 1 kB, and has a balance of 1."""
    with closing(sqlite3.connect(path)) as db, db:
        db.execute("CREATE TABLE accounts(name TEXT PRIMARY KEY, balance INTEGER, note)")
        db.execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) "
                   "INSERT INTO accounts SELECT printf('a%08d', i), 1, hex(randomblob(490)) FROM n", [rows])


class Members:
    def __init__(self, build: Path, folder: Path, language: str, timeout: float | None) -> None:
        if not ipaddress.ip_address(HOST).is_loopback:
            raise ValueError(f"{HOST} is not a loopback address")
        self.build, self.folder, self.timeout = build.resolve(), folder, timeout
        self.program = ([sys.executable, "-B", str(ROOT / "docs/examples/sqlite/service.py")] if language == "python"
                        else [str(self.build / "bin/example-sqlite")])
        self.addresses = {number: f"{HOST}:{port}" for number, port in enumerate(free_ports(4), 1)}
        self.locks = {number: threading.Lock() for number in self.addresses}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def launch(self, number: int, *flags: str) -> None:
        peers = ",".join(f"{each}={self.addresses[each]}" for each in sorted({1, 2, 3, number}))
        variables = {"PYTHONPATH": str(ROOT / "python"), "VLOG_LIBRARY": str(self.build / "lib/libvlog.so.0")}
        with (self.folder / f"{number}.log").open("ab") as log:
            self.processes[number] = subprocess.Popen(
                [*self.program, str(number), peers, *flags], bufsize=0, cwd=self.folder, env=environment() | variables,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def line(self, number: int) -> str:
        """Raises OSError if the member has exited, or is silent for too long."""
        output = self.processes[number].stdout
        if not output or not select.select([output], [], [], self.timeout)[0] or not (line := output.readline()):
            raise OSError(f"member {number} does not answer:\n" + (self.folder / f"{number}.log").read_text()[-3000:])
        return line.decode().strip()

    def start(self, number: int, *flags: str) -> None:
        with self.locks[number]:
            self.launch(number, *flags)
            self.line(number)

    def found(self, database: Path) -> None:
        self.launch(1, "--init", "--import", str(database))
        for number in (2, 3):
            self.launch(number, "--init")
        for number in (1, 2, 3):
            self.line(number)

    def ask(self, number: int, request: str) -> str:
        with self.locks[number]:
            pipe = self.processes[number].stdin
            if not pipe or pipe.closed:
                raise OSError(f"member {number} is not running")
            pipe.write(request.encode() + b"\n")
            return self.line(number)

    def kill(self, number: int) -> None:
        self.processes[number].kill()
        with self.locks[number], self.processes[number]:
            pass  # closes the pipes, and waits

    def vlog(self, number: int, *words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([str(self.build / "bin/vlog"), "--cluster", self.addresses[number], *words],
                              capture_output=True, text=True, env=environment(), timeout=self.timeout)

    def close(self) -> None:
        for number in self.processes:
            self.kill(number)
