#!/usr/bin/env python3
"""A cluster of the first release becomes one of today, node by node, while clients of both append:
tests/integration/upgrade_test.py BUILD_DIR

Exits with 3 where the first release cannot be built, because its commit is not there.
"""

import os
import signal
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "released")]

import data  # noqa: E402
import fixture  # noqa: E402
from fixture import PATIENCE, environment, poll  # noqa: E402

PROGRAMS = {}  # "old" and "new" -> (vlogd, vlog)


class Writer:
    """A client that appends line after line to one log, and notes the LSN of each."""

    def __init__(self, vlog, place, log, name):
        self.log, self.name, self.lsns, self.stopping = log, name, [], False
        self.process = subprocess.Popen(
            [vlog, *place, "--log", log, "append", "--lines", "-", "--acks"], env=environment(),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        self.threads = [threading.Thread(target=work) for work in (self.write, self.read)]
        for thread in self.threads:
            thread.start()

    def line(self, number):
        return b"%s %d" % (self.name.encode(), number)

    def write(self):
        number = 0
        while not self.stopping and self.process.poll() is None:
            try:
                self.process.stdin.write(self.line(number) + b"\n")
            except BrokenPipeError:
                break
            number += 1
            time.sleep(0.02)
        self.process.stdin.close()

    def read(self):
        with self.process.stdout as acknowledged:
            for line in acknowledged:
                if b" " not in line:  # the last one says from where to where
                    self.lsns.append(int(line))

    def stop(self):
        self.stopping = True
        for thread in self.threads:
            thread.join(PATIENCE)
        with self.process.stderr as errors:
            return self.process.wait(PATIENCE), errors.read().decode()

    def kill(self):
        self.stopping = True
        self.process.kill()


class Upgrade(fixture.Cluster):
    def setUp(self):
        super().setUp()
        self.writers = []
        self.addCleanup(lambda: [writer.kill() for writer in self.writers])

    def log(self, version, name):
        return data.Log(PROGRAMS[version][1], self.place, name)

    def swap(self, version, kind, *flags):
        """Everybody goes on in the segment that follows."""
        self.log(version, "swapped").run("reconfigure", "--to", kind, *flags)
        before = [len(writer.lsns) for writer in self.writers]
        poll(lambda: all(len(writer.lsns) > count for writer, count in zip(self.writers, before)),
             lambda: "after a swap to %s by the %s client nothing is appended" % (kind, version))

    def test_nodes_and_clients_of_two_versions_work_together(self):
        fixture.VLOGD = PROGRAMS["old"][0]
        nodes = self.start(3)
        self.place = ["--cluster", ",".join("127.0.0.1:%d" % node.rpc_port for node in nodes)]
        for kind in data.KINDS:
            self.log("old", "").run("create", kind, "--kind", kind)
            # Nobody uses this one until the end.
            self.log("old", "").run("create", "idle-" + kind, "--kind", kind)
            self.log("old", "idle-" + kind).append([b"first"])
        self.log("old", "").run("create", "swapped")
        self.writers += [Writer(PROGRAMS[version][1], self.place, log, version)
                         for log in ["swapped", *data.KINDS] for version in ("old", "new")]
        self.swap("new", "raft")
        fixture.VLOGD = PROGRAMS["new"][0]
        for node, old_swap, new_swap in zip(nodes, ["paxos", "raft", "sequencer"],
                                            ["sequencer", "paxos", "raft"]):
            self.check_that_nothing_is_deleted()
            self.assertEqual(node.stop(), 0)
            node.start()
            node.await_ready()
            self.swap("old", old_swap)
            self.swap("new", new_swap)
        for writer in self.writers:
            self.assertEqual(writer.stop()[0], 0, (writer.log, writer.name))
        self.check_all()

    def test_old_programs_go_on_beside_certificates_until_these_are_required(self) -> None:
        fixture.VLOGD = PROGRAMS["old"][0]
        *upgraded, old = self.start(3)
        self.place = ["--cluster", ",".join("127.0.0.1:%d" % node.rpc_port for node in upgraded)]
        certs = os.path.join(self.folder, "certs")
        subprocess.run([PROGRAMS["new"][1], "cert", "make", certs, "--nodes", "3", "--cluster-id",
                        self.cluster], capture_output=True, env=environment(), check=True)
        self.log("old", "").run("create", "swapped")
        self.writers.append(Writer(PROGRAMS["old"][1], self.place, "swapped", "old"))
        fixture.VLOGD = PROGRAMS["new"][0]
        self.configure("both")
        for node, kind in zip(upgraded, ["paxos", "raft"]):
            self.assertEqual(node.stop(), 0)
            node.start()
            node.await_ready()
            # No append without the old node.
            self.swap("old", "sequencer", "--nodes", "1,2,3", "--replication", "3/3")
            self.swap("old", kind, "--nodes", "1,2,3", "--replication", "2/3", "--allow-fewer-copies")
        self.assertEqual(self.writers[0].stop()[0], 0)
        self.assertEqual(old.stop(), 0)
        self.configure("required")
        for node in upgraded:
            node.process.send_signal(signal.SIGHUP)
            node.await_log("was=both is=required")
        refused = subprocess.run([PROGRAMS["old"][1], *self.place, "--log", "swapped", "tail"],
                                 capture_output=True, text=True, timeout=PATIENCE,
                                 env=environment(), check=False)
        self.assertIn("TLS is needed here: set VLOG_CERTS", refused.stderr)
        self.configure()
        fixture.VLOGD = PROGRAMS["old"][0]
        old.start()
        old.await_log("has not joined")
        self.place += ["--certs", certs]
        # The old program does not print why it is refused. It is in nobody's way.
        poll(lambda: b"give the node a tls.dir" in self.log("new", "swapped").run("status", code=None),
             old.log)
        self.log("new", "swapped").append([b"one more"])
        self.assertEqual(len(self.log("new", "swapped").read()), len(self.writers[0].lsns) + 1)
        old.stop()
        fixture.VLOGD = PROGRAMS["new"][0]
        old.start()
        old.await_log("a node needs tls.dir")

    def check_that_nothing_is_deleted(self):
        """A chain that says so is nothing that nodes of the first release could read."""
        refused = subprocess.run([PROGRAMS["new"][1], *self.place, "delete", "idle-raft", "--yes"],
                                 capture_output=True, text=True, timeout=PATIENCE,
                                 env=environment(), check=False)
        self.assertEqual(refused.returncode, 1, refused)
        self.assertIn("runs an older version", refused.stderr)

    def check_all(self):
        for name in ["swapped", *data.KINDS]:
            read = self.log("new", name).read()
            self.assertEqual(self.log("old", name).read(), read)
            acknowledged = {lsn: writer.line(number) for writer in self.writers
                            if writer.log == name for number, lsn in enumerate(writer.lsns)}
            self.assertEqual(dict(enumerate(read)), acknowledged)
        for kind in data.KINDS:
            self.log("old", "idle-" + kind).append([b"second"])
            self.log("new", "idle-" + kind).append([b"third"])
            for version in PROGRAMS:
                self.assertEqual(self.log(version, "idle-" + kind).read(),
                                 [b"first", b"second", b"third"])
        self.log("new", "").run("delete", "idle-raft", "--yes")
        self.assertNotIn(b"idle-raft\n", self.log("new", "").run("logs"))


if __name__ == "__main__":
    built = subprocess.run([os.path.join(HERE, "../../tools/released-build")],
                           stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode != 0:
        sys.exit(built.returncode)
    PROGRAMS["old"] = [os.path.join(built.stdout.strip(), name) for name in ("vlogd", "vlog")]
    PROGRAMS["new"] = [os.path.abspath(os.path.join(sys.argv[1], "bin", name)) for name in ("vlogd", "vlog")]
    fixture.main()
