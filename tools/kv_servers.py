"""Servers on loopback that end with the program that started them, and a client for them."""

import ctypes
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from typing import BinaryIO

from loopback import HOST, environment, free_ports, peer_tables

PATIENCE = 60.0  # seconds; far more than a start or an answer takes
KINDS = ["raft", "paxos", "sequencer"]
LIBC = ctypes.CDLL(None)
DIES_WITH_PARENT = 1  # PR_SET_PDEATHSIG

Reply = str | int | None | list["Reply"]


class Failed(Exception):
    """What went wrong, for people."""


class Refused(Failed):
    """An error reply of a server: certainly not done."""


def run(*command: str, notes: bool = False) -> str:
    """Standard output of a program that ends well. With `notes`, its standard error follows."""
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False,
                              env=environment())
    except subprocess.TimeoutExpired as error:
        raise Failed(f"'{' '.join(command)}' does not end") from error
    if done.returncode != 0:
        raise Failed(f"'{' '.join(command)}' ended with {done.returncode}:\n"
                     f"{done.stderr}{done.stdout}")
    return done.stdout + (done.stderr if notes else "")


def _prepare() -> None:
    """Of a child: an interrupt is the parent's to handle, and nobody outlives it."""
    os.setpgid(0, 0)
    LIBC.prctl(DIES_WITH_PARENT, signal.SIGKILL)


class Client:
    """A connection that speaks RESP2 and waits for each answer."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection((HOST, port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file: BinaryIO = self.socket.makefile("rb")

    def send(self, *words: str | int) -> None:
        """Sends a request without waiting for its reply."""
        self.socket.sendall(request(*words))

    def ask(self, *words: str | int) -> Reply:
        """Raises Refused, or OSError if the connection ended: then nobody knows what was done."""
        self.send(*words)
        return self.read()

    def ask_all(self, requests: list[bytes], at_once: int = 500) -> list[Reply]:
        """Their answers, in pipelines."""
        answers: list[Reply] = []
        for begin in range(0, len(requests), at_once):
            some = requests[begin:begin + at_once]
            self.socket.sendall(b"".join(some))
            answers += [self.read() for _ in some]
        return answers

    def read(self) -> Reply:
        """The next answer."""
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = line[:1], line[1:-2].decode()
        if kind == b"-":
            raise Refused(text)
        if kind == b"+":
            return text
        if kind == b":":
            return int(text)
        if int(text) < 0:
            return None
        if kind == b"*":
            return [self.read() for _ in range(int(text))]
        return self.file.read(int(text) + 2)[:-2].decode(errors="surrogateescape")

    def close(self) -> None:
        """The end."""
        self.file.close()
        self.socket.close()


def request(*words: str | int) -> bytes:
    """As it is sent."""
    texts = [str(word).encode(errors="surrogateescape") for word in words]
    return b"*%d\r\n" % len(texts) + b"".join(b"$%d\r\n%s\r\n" % (len(text), text) for text in texts)


class Server:
    """A process with a log file, one life after the other."""

    def __init__(self, name: str, port: int, command: list[str], log: str,
                 ready: Callable[["Server"], bool]) -> None:
        self.name, self.port, self.command, self.log, self.ready = name, port, command, log, ready
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Begins a life, without waiting."""
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, env=environment(),
                                            preexec_fn=_prepare)

    def said(self) -> str:
        """What this life has written."""
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()

    def is_ready(self) -> bool:
        """Raises Failed if it has ended."""
        if self.process is None or self.process.poll() is not None:
            raise Failed(f"{self.name} ended:\n{self.said()}")
        return self.ready(self)

    def await_ready(self) -> None:
        """Returns when it serves."""
        end = time.monotonic() + PATIENCE
        while not self.is_ready():
            if time.monotonic() > end:
                raise Failed(f"{self.name} does not become ready:\n{self.said()}")
            time.sleep(0.02)

    def kill(self, how: signal.Signals = signal.SIGKILL) -> int | None:
        """Signals the process, if it runs, and returns its exit status."""
        if self.process is None:
            return None
        self.process.send_signal(how)
        return self.process.wait(PATIENCE)


def says(words: str) -> Callable[[Server], bool]:
    """It is ready when these words are in its log."""
    return lambda server: words in server.said()


def answers_ping(server: Server) -> bool:
    """For servers of Redis' protocol."""
    try:
        client = Client(server.port)
        client.ask("PING")
        client.close()
        return True
    except (OSError, Refused):
        return False


class Servers:
    """Servers with a scratch folder, which end and vanish with the `with` block."""

    def __init__(self, programs: str, parent: str | None) -> None:
        """`programs`: where vlogd, vlog and vlog-kv are; `parent`: of the scratch folder."""
        self.programs = programs
        for name in ("vlogd", "vlog", "vlog-kv"):
            if not os.access(self.program(name), os.X_OK):
                raise Failed(f"there is no {self.program(name)}: run tools/build {name}")
        self.folder = tempfile.mkdtemp(prefix="kv-", dir=parent)
        self.all: list[Server] = []
        self.nodes: list[Server] = []

    def __enter__(self) -> "Servers":
        return self

    def __exit__(self, *_: object) -> None:
        for server in self.all:
            server.kill()
        shutil.rmtree(self.folder)

    def program(self, name: str) -> str:
        """With its folder."""
        return os.path.join(self.programs, name)

    def path(self, *names: str) -> str:
        """In the scratch folder."""
        return os.path.join(self.folder, *names)

    def add(self, name: str, port: int, command: list[str],
            ready: Callable[[Server], bool] = answers_ping) -> Server:
        """It has been started, but is not ready yet."""
        server = Server(name, port, command, self.path(name + ".log"), ready)
        self.all.append(server)
        server.start()
        return server

    def start_nodes(self, settings: str = "", pages: list[int] | None = None) -> None:
        """Three vlogd, or one for each HTTP port in `pages`, ready. `settings` are added to their configuration file."""
        ports = free_ports(len(pages) if pages else 3)
        config = self.path("nodes.toml")
        with open(config, "w", encoding="utf-8") as file:
            file.write(peer_tables(dict(enumerate(ports, 1))) + settings)
        cluster: list[str] = []
        for number, port in enumerate(ports, 1):
            command = [self.program("vlogd"), "--config", config, "--node-id", str(number),
                       "--node-data-dir", self.path(f"node{number}"), "--network-listen",
                       f"{HOST}:{port}", "--network-http",
                       f"{HOST}:{pages[number - 1]}" if pages else ""]
            made = run(*command, "--init", *cluster).strip()
            cluster = ["--cluster-id", made]
            self.nodes.append(self.add(f"node{number}", port, command, says("msg=ready ")))
        for node in self.nodes:
            node.await_ready()

    @property
    def place(self) -> str:
        """Of the cluster."""
        return ",".join(f"{HOST}:{node.port}" for node in self.nodes)

    def start_kv(self, name: str) -> Server:
        """A vlog-kv on the cluster, ready."""
        port, = free_ports(1)
        server = self.add(name, port, [self.program("vlog-kv"), "--cluster", self.place, "--port",
                                       str(port)], says("ready on"))
        server.await_ready()
        return server

    def vlog(self, *arguments: str) -> str:
        """What `vlog` prints about the data's log."""
        return run(self.program("vlog"), "--cluster", self.place, "--log", "kv", *arguments)


class Throttle:
    """Lets the nodes run for `share` of each 25 ms, until the `with` block ends."""

    def __init__(self, servers: Servers, share: float) -> None:
        self.servers, self.share = servers, share
        self.thread = threading.Thread(target=self._run)

    def __enter__(self) -> None:
        self.thread.start()

    def __exit__(self, *_: object) -> None:
        self.share = 1
        self.thread.join()

    def _run(self) -> None:
        while self.share < 1:
            processes = [node.process for node in self.servers.nodes if node.process]
            for how, part in (signal.SIGSTOP, 1 - self.share), (signal.SIGCONT, self.share):
                for process in processes:
                    process.send_signal(how)
                time.sleep(0.025 * part)


def end_on_signals() -> None:
    """SIGTERM ends the program as an interrupt does: what it started ends as well."""
    def end(*_: object) -> None:
        raise KeyboardInterrupt
    signal.signal(signal.SIGTERM, end)
