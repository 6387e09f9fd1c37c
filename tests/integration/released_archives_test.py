"""What each release stored opens whole: released_archives_test.py BUILD_DIR [TEST...]

tests/released/COMMIT.tar.xz holds what that commit's programs wrote: a directory `d`, three nodes of which one was
killed, and the records and keys that must come back. The scripts beside the archives wrote the rest with `store`.
"""

import pathlib
import shutil
import sys

import fixture
from kv_servers import Server, says

RELEASED = fixture.ROOT / "tests/released"


def numbered(last, place):
    return [f"{number} {place} record of the first release".encode() for number in range(1, last + 1)]


class Archives(fixture.Cluster):
    def unpack(self, name, top=""):
        shutil.unpack_archive(RELEASED / f"{name}.tar.xz", self.path("old"))
        return pathlib.Path(self.path("old", top))

    def start_on(self, disks):
        for node in self.make(3):
            shutil.rmtree(node.directory)
            shutil.move(disks / str(node.number), node.directory)
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.await_ready()
        return ["--cluster", self.addresses()]

    def read(self, *place):
        """The bytes that 'vlog read' prints."""
        self.run_program("sh", "-c", '"$@" > read.out', "sh", fixture.VLOG, *place, "read")
        return pathlib.Path(self.path("read.out")).read_bytes()

    def check_log_and_keys(self, old, prefix, place):
        self.assertEqual(self.read(*place), (old / f"{prefix}.records").read_bytes())
        self.vlog(*place, "append", "more")
        self.vlog(*place, "reconfigure")
        port, = fixture.free_ports(1)
        server = Server(prefix, port, [fixture.program("vlog-kv"), *place, "--port", str(port)], self.path("kv.log"),
                        says("ready on"))
        server.start()
        self.addCleanup(server.kill)
        server.await_ready()
        # Debian installs the client library for its own Python only.
        keys = self.run_program("/usr/bin/python3", "-B", RELEASED / "kv_dump.py", str(port)).stdout
        self.assertEqual(keys, (old / f"{prefix}.kv").read_text())

    def check_program(self, old, script):
        self.run_program("env", "-C", old, sys.executable, "-B", RELEASED / script, "check", self.addresses(),
                         PYTHONPATH=str(fixture.ROOT / "python"), VLOG_LIBRARY=fixture.program("../lib/libvlog.so"))

    def check_backup_and_archive(self, old):
        first = self.nodes[0]
        for node in self.nodes:
            node.stop()
        shutil.rmtree(first.directory)
        first.init("--restore", old / "backup", "--cluster-id", self.cluster)
        first.start()
        first.await_ready()
        # These backups do not say that their logs had three replicas.
        self.assertIn("write quorum of 2", self.vlog("append", "x", code=1))
        self.vlog("reconfigure", "--replication", "1/1")
        self.vlog("append", "x")
        self.assertEqual(self.read("--dir", old / "backup"), (old / "c.records").read_bytes())
        self.vlog("--dir", "new", "--log", "other", "append", "x")
        pathlib.Path(self.path("new", "stores.toml")).write_text(f'[stores.cold]\nurl = "file://{old}/cold"\n')
        self.vlog("--dir", "new", "restore", "cold", "--all")
        self.assertEqual(self.read("--dir", "new").split(), [b"%d" % number for number in range(1, 5001)])

    def check(self, commit, *scripts):
        old = self.unpack(commit, commit)
        self.check_log_and_keys(old, "d", ["--dir", str(old / "d")])
        self.check_log_and_keys(old, "c", self.start_on(old))
        self.assertIn("billing", self.vlog("access", "list"))
        for script in scripts:
            self.check_program(old, script)
        if scripts:
            self.check_backup_and_archive(old)

    def test_a_directory_of_0_1_0(self):
        place = ["--dir", str(self.unpack("d2a699a-directory", "e"))]
        records = numbered(20000, "embedded")
        self.assertEqual(self.read(*place).split(b"\n"), [*records[5000:], b"", *records, b"\xff\x00bin", b""])
        self.assertEqual(self.run_vlog(*place, "append", "more").stdout, "40002 40002\n")
        self.vlog(*place, "--log", "ended", "append", "x", code=1)
        self.assertEqual(self.read(*place, "--log", "ended"), b"last words\n")
        self.vlog(*place, "verify")

    def test_a_cluster_of_0_1_0(self):
        self.start_on(self.unpack("d2a699a-cluster", "c"))
        self.assertEqual(self.read("--log", "orders").splitlines(), (5 * numbered(3000, "cluster"))[1000:])
        self.assertEqual(self.read("--log", "payments"), b"one\ntwo\n")
        self.vlog("--log", "old", "append", "x", code=1)
        self.vlog("--log", "orders", "append", "more")
        self.vlog("--log", "orders", "reconfigure", "--to", "raft")

    def test_0_1_3(self):
        self.check("28b65eb")

    def test_0_1_4(self):
        self.check("02a6799", "shop.py")

    def test_0_1_5(self):
        self.check("abb3e49", "shop.py")

    def test_0_1_6(self):
        self.check("707f280", "shop.py")

    def test_0_1_7(self):
        self.check("596c6b9", "shop.py", "words.py")

    def test_0_1_8(self):
        self.check("d8c5669", "shop.py", "words.py")

    def test_0_1_9(self):
        self.check("b7e28ff", "shop.py", "words.py", "tickets.py")


if __name__ == "__main__":
    fixture.main()
