"""The cluster of real vlogd processes that the Python tests share.

A test that uses it ends with `fixture.main()` and is started as: SCRIPT BUILD_DIR [TEST...]
"""

import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from typing import Any, NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools"))

from loopback import HOST, environment as environment, free_ports as free_ports, peer_tables  # noqa: E402

BUILD = pathlib.Path()
VLOG, VLOGD = "", ""
PATIENCE = 30  # seconds; far more than anything here takes


def program(name: str) -> str:
    return str(BUILD / "bin" / name)


def use_build(folder: str) -> None:
    global BUILD, VLOG, VLOGD
    BUILD = pathlib.Path(folder).resolve()
    VLOG, VLOGD = program("vlog"), program("vlogd")
    os.environ["VLOG_LIBRARY"] = str(BUILD / "lib/libvlog.so.0")


def main() -> None:
    if len(sys.argv) < 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(f"usage: {sys.argv[0]} BUILD_DIR [TEST...]")
    use_build(sys.argv.pop(1))
    unittest.main()


def run(*arguments, **more):
    """(exit code, stdout, stderr) of a vlogd that ends by itself."""
    done = subprocess.run([VLOGD, *arguments], capture_output=True, text=True, timeout=PATIENCE,
                          env={**environment(), **more})
    return done.returncode, done.stdout, done.stderr


class Node:
    """One node: its directory, its ports, and the process, if it runs."""

    def __init__(self, folder, number, rpc_port):
        self.folder, self.number, self.rpc_port = folder, number, rpc_port
        self.directory = os.path.join(folder, str(number))
        self.log_name = os.path.join(folder, "log%d" % number)
        self.process: Any = None

    def flags(self):
        return ["--config", os.path.join(self.folder, "nodes.toml"),
                "--node-id", str(self.number), "--node-data-dir", self.directory,
                "--network-listen", "127.0.0.1:%d" % self.rpc_port,
                "--network-http", "127.0.0.1:0", "--storage-segment-size", "8MiB"]

    def init(self, *more):
        code, out, err = run(*self.flags(), "--init", *more)
        assert code == 0, err
        return out.strip()

    def start(self, *more, files=None):
        def limit():
            if files:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.begin = os.path.getsize(self.log_name) if os.path.exists(self.log_name) else 0
        with open(self.log_name, "ab") as log:
            self.process = subprocess.Popen([VLOGD, *self.flags(), *more], stderr=log,
                                            preexec_fn=limit, env=environment())

    def log(self):
        """What the newest process wrote."""
        with open(self.log_name) as log:
            log.seek(self.begin)
            return log.read()

    def await_log(self, pattern):
        def look():
            found = re.search(pattern, self.log())
            if not found and self.process.poll() is not None:
                raise AssertionError("it ended with %s:\n%s" % (self.process.returncode, self.log()))
            return found
        return poll(look, lambda: "no '%s' in\n%s" % (pattern, self.log()))

    def get(self, page, **headers):
        """(status, body) over HTTP."""
        http = self.await_log(r'msg="serves pages" http=(\S+)').group(1)
        try:
            request = urllib.request.Request("http://%s%s" % (http, page), headers=headers)
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def status(self):
        return json.loads(self.get("/status")[1])

    def metric(self, name):
        found = re.search("^%s (\\S+)$" % re.escape(name), self.get("/metrics")[1], re.M)
        assert found, name
        return float(found.group(1))

    def await_ready(self):
        self.await_log(r"msg=ready .*http=\d")

    def wait(self):
        return self.process.wait(timeout=PATIENCE)

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        return self.wait()


def poll(look, complaint):
    end = time.monotonic() + PATIENCE
    while True:
        found = look()
        if found:
            return found
        if time.monotonic() > end:
            raise AssertionError(complaint())
        time.sleep(0.02)


class Output(NamedTuple):
    stdout: str
    stderr: str


class Cluster(unittest.TestCase):
    """Gives each test a temporary `folder`, in which it can start nodes and run programs."""

    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="vlogd-test-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.certs = self.path("certs")
        self.nodes: list[Node] = []
        self.addCleanup(self.kill_all)

    def path(self, *parts: str) -> str:
        return os.path.join(self.folder, *parts)

    def kill_all(self):
        for node in self.nodes:
            if node.process is not None:
                node.process.kill()
                node.process.wait()

    def configure(self, tls_mode: str | None = None) -> None:
        """Writes the file that all nodes share. The mode None means no TLS, and "" the default mode."""
        text = peer_tables({node.number: node.rpc_port for node in self.nodes})
        if tls_mode is not None:
            text += f'[tls]\ndir = "{self.certs}"\n' + (f'mode = "{tls_mode}"\n' if tls_mode else "")
        pathlib.Path(self.path("nodes.toml")).write_text(text)

    def make(self, count: int, *flags: str, tls: bool = False) -> list[Node]:
        """Initializes nodes that all know each other. Certificates tell them their cluster's ID."""
        if tls:
            self.vlog("cert", "make", self.certs, "--nodes", str(count))
        self.nodes = [Node(self.folder, i + 1, port) for i, port in enumerate(free_ports(count))]
        self.configure("" if tls else None)
        self.cluster = self.nodes[0].init(*flags)
        for node in self.nodes[1:]:
            self.assertEqual(node.init(*flags, *([] if tls else ["--cluster-id", self.cluster])), self.cluster)
        return self.nodes

    def start(self, count: int, *flags: str, tls: bool = False) -> list[Node]:
        for node in self.make(count, tls=tls):
            node.start(*flags)
        for node in self.nodes:
            node.await_ready()
        return self.nodes

    def restart(self, node: Node) -> None:
        node.stop(signal.SIGKILL)
        node.start()
        node.await_ready()

    def addresses(self, *numbers: int) -> str:
        """The value of --cluster for these nodes, or for all."""
        return ",".join(f"{HOST}:{node.rpc_port}" for node in self.nodes if not numbers or node.number in numbers)

    def variables(self) -> dict[str, str]:
        """The environment of the programs that a test runs."""
        return {**environment(), "VLOG_CLUSTER": self.addresses()}

    def run_program(self, *words, code=0, text="", stderr=subprocess.PIPE, **variables):
        """Expects the exit status `code`, or any for None. `text` is the standard input."""
        done = subprocess.run(words, input=text, stdout=subprocess.PIPE, stderr=stderr, text=True, cwd=self.folder,
                              timeout=4 * PATIENCE, env={**self.variables(), **variables})
        if code is not None:
            self.assertEqual(done.returncode, code, (words, done.stdout[-5000:], done.stderr))
        return done

    def run_vlog(self, *arguments: str, **options) -> Output:
        """The options are those of run_program()."""
        done = self.run_program(VLOG, *arguments, **options)
        return Output(done.stdout, done.stderr)

    def vlog(self, *arguments: str, **options) -> str:
        """The same with both streams as one text, as a terminal shows them."""
        return self.run_vlog(*arguments, stderr=subprocess.STDOUT, **options).stdout

    def start_with_large_pair(self, log: str) -> None:
        """Three nodes, and a log on the first two. The third would need minutes to copy a segment of 20 MB."""
        self.start(3, "--monitor-rehome-rate", "64KiB")
        self.vlog("create", log, "--nodes", "1,2", "--replication", "2/2")

    def hide(self, log: str, write) -> None:
        """Freezes node 2, calls `write`, and waits for a seal that keeps its record on node 1 alone."""
        self.nodes[1].process.send_signal(signal.SIGSTOP)
        write()
        poll(lambda: "on 1 node only" in self.attempt("--log", log, "chain")[1], lambda: "no record is hidden")

    def attempt(self, *arguments: str, **variables: str) -> tuple[int, str]:
        """The exit status of a vlog command, and all its output."""
        done = self.run_program(VLOG, *arguments, code=None, stderr=subprocess.STDOUT, **variables)
        return done.returncode, done.stdout
