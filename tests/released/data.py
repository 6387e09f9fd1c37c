#!/usr/bin/env python3
"""What the first release stored, and what must come back of it.

    tests/released/data.py     makes the two archives beside this file again

directory.tar.xz is an embedded directory, cluster.tar.xz the disks of three nodes. Both were
written by the programs that tools/released-build builds, and are opened by
tests/integration/released_data_test.py.
"""

import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "integration"))

import fixture  # noqa: E402
from fixture import environment  # noqa: E402

KINDS = ["sequencer", "raft", "paxos"]
ODD = [b"", b"\xff\x00 binary \x01"]  # records that are no text


def lines(log, begin, end):
    return [b"%s, line %d of a log that the first release wrote" % (log.encode(), number)
            for number in range(begin, end)]


def directory():
    """log -> (its trim point, all records from LSN 0 on, whether it has ended)"""
    records = lines("default", 0, 2000) + ODD + lines("default", 2000, 3000)
    return {"default": (1500, records, False), "ended": (0, [b"last words"], True)}


def cluster():
    """The same. Each kind has a log that it serves, and a part of the log 'swapped'."""
    logs = {kind: (0, lines(kind, 0, 300), False) for kind in KINDS}
    logs["swapped"] = (450, lines("swapped", 0, 900) + ODD, False)
    logs["ended"] = (0, lines("ended", 0, 10), True)
    return logs


class Log:
    """One log as a program sees it; `place` is --dir or --cluster with its value."""

    def __init__(self, vlog, place, name):
        self.start = [vlog, *place, "--log", name]

    def run(self, *arguments, stdin=b"", code=0):
        done = subprocess.run([*self.start, *arguments], input=stdin, capture_output=True,
                              timeout=120, env=environment(), check=False)
        assert code is None or done.returncode == code, (self.start, arguments, done)
        return done.stdout

    def append(self, records):
        """All but the odd ones in one go."""
        text = [record for record in records if record not in ODD]
        if text:
            self.run("append", "--lines", "-", stdin=b"".join(line + b"\n" for line in text))
        for record in records:
            if record in ODD:
                self.run("append", "--file", "-", stdin=record)

    def read(self):
        return self.run("read").split(b"\n")[:-1]


def make_directory(vlog, folder):
    def log(name):
        return Log(vlog, ["--dir", folder, "--segment-size", "4M"], name)
    _, records, _ = directory()["default"]
    log("default").append(records[:2000])
    log("default").run("reconfigure")
    log("default").append(records[2000:2002])
    log("default").append(records[2002:])
    log("default").run("trim", "1500")
    log("ended").append(directory()["ended"][1])
    log("ended").run("seal", "--reason", "it is over")


def make_cluster(vlog, vlogd, folder):
    """Node 3 misses the end of each log and is killed; the others stop in good order."""
    fixture.VLOGD = vlogd
    world = fixture.Cluster()
    world.folder = folder
    nodes = world.start(3)
    place = ["--cluster", ",".join("127.0.0.1:%d" % node.rpc_port for node in nodes)]

    def append(name, begin, end):
        Log(vlog, place, name).append(cluster()[name][1][begin:end])
    for kind in KINDS:
        Log(vlog, place, kind).run("create", kind, "--kind", kind)
        append(kind, 0, 200)
    swapped = Log(vlog, place, "swapped")
    for turn, kind in enumerate(["raft", "paxos", "sequencer", "raft", "sequencer", "paxos"]):
        append("swapped", 150 * turn, 150 * (turn + 1))
        swapped.run("reconfigure", "--to", kind)
    swapped.run("trim", "450")
    append("ended", 0, 10)
    Log(vlog, place, "ended").run("seal", "--reason", "it is over")
    nodes[2].stop(signal.SIGKILL)
    for kind in KINDS:
        append(kind, 200, 300)
    append("swapped", 900, 902)
    for node in nodes[:2]:
        node.stop()
        os.remove(node.log_name)


def pack(folder, name):
    """The same bytes for the same content, whoever packs it."""
    def plain(entry):
        entry.mtime = entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        return entry
    with tarfile.open(os.path.join(HERE, name), "w:xz", preset=9) as archive:
        for each in sorted(os.listdir(folder)):
            if os.path.isdir(os.path.join(folder, each)):
                archive.add(os.path.join(folder, each), each, filter=plain)


def unpack(name, folder):
    with tarfile.open(os.path.join(HERE, name)) as archive:
        archive.extractall(folder)


def main():
    tool = os.path.join(HERE, "../../tools/released-build")
    programs = subprocess.run([tool], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    vlog, vlogd = os.path.join(programs, "vlog"), os.path.join(programs, "vlogd")
    folder = tempfile.mkdtemp()
    try:
        os.mkdir(os.path.join(folder, "embedded"))
        os.mkdir(os.path.join(folder, "cluster"))
        make_directory(vlog, os.path.join(folder, "embedded", "logs"))
        make_cluster(vlog, vlogd, os.path.join(folder, "cluster"))
        pack(os.path.join(folder, "embedded"), "directory.tar.xz")
        pack(os.path.join(folder, "cluster"), "cluster.tar.xz")
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    sys.exit(__doc__) if sys.argv[1:] else main()
