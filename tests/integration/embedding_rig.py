"""Real nodes with certificates, and Python programs beside them that use the package virtuallog."""

import os
import pathlib
import signal
import subprocess
import sys
import textwrap

import tls_rig
from fixture import PATIENCE, poll

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "python"))

import virtuallog as vl  # noqa: E402

# Each type follows each type once.
ALL_SWAPS = "raft raft paxos paxos sequencer paxos raft sequencer sequencer".split()


class Program:
    """A process whose standard output and error go to one file."""

    def __init__(self, test, command):
        self.output = test.path("output%d" % len(test.programs))
        with open(self.output, "wb") as file:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file,
                                            stderr=subprocess.STDOUT, cwd=test.folder,
                                            env=test.variables())
        test.programs.append(self)

    def said(self):
        return pathlib.Path(self.output).read_text(errors="replace")

    def await_text(self, text):
        def look():
            ended = self.process.poll() is not None
            found = text in self.said()
            assert found or not ended, "it ended without '%s':\n%s" % (text, self.said())
            return found
        poll(look, lambda: "no '%s' in:\n%s" % (text, self.said()))

    def wait(self):
        return self.process.wait(PATIENCE)

    def stop(self, how=signal.SIGKILL):
        self.process.send_signal(how)
        return self.wait()


class Rig(tls_rig.Rig):
    def setUp(self):
        super().setUp()
        self.programs = []
        self.addCleanup(lambda: [each.stop() for each in self.programs])

    def variables(self):
        return {**super().variables(), "PYTHONPATH": str(ROOT / "python"), "PYTHONUNBUFFERED": "1",
                "PYTHONDONTWRITEBYTECODE": "1", "VLOG_LIBRARY": os.environ["VLOG_LIBRARY"]}

    def spawn(self, *command):
        return Program(self, [str(word) for word in command])

    def python(self, code, *arguments):
        """`connect()` opens the cluster."""
        prelude = ("import os, signal, sys, time\nimport virtuallog as vl\n"
                   "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
                   "connect = lambda: vl.connect(os.environ['VLOG_CLUSTER'])\n")
        return self.spawn(sys.executable, "-c", prelude + textwrap.dedent(code), *arguments)

    def connect(self, **options):
        store = vl.connect(self.addresses(), certificates=self.certs, **options)
        self.addCleanup(store.close)
        return store

    def swap(self, log, kind):
        """A swap can fail while a node restarts, or lose against a failover."""
        def attempt():
            try:
                log.reconfigure(kind)
            except vl.Error as error:
                errors.append(error)
                return False
            return True
        errors = []
        poll(attempt, lambda: errors[-1])
