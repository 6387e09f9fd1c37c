"""Follows docs/develop/writing_a_protocol.md, and uses its nodes with the stock programs: own_protocol_test.py BUILD_DIR"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from unittest import mock

import fixture

GUIDE = (fixture.ROOT / "docs/develop/writing_a_protocol.md").read_text()
BLOCKS = dict(re.findall(r"^```sh\n# (\w+): [^\n]*\n(.*?)^```", GUIDE, re.M | re.S))
EXAMPLE = fixture.ROOT / "docs/examples/own_protocol"
PYTHON = """import sys, virtuallog
with virtuallog.connect(sys.argv[1]) as store:
    store.log("orders").append(b"python")
    print(*(record.data.decode() for record in store.log("orders").read(0)))
"""


class OwnProtocol(fixture.Cluster):
    @classmethod
    def setUpClass(cls):
        cls.top = pathlib.Path(tempfile.mkdtemp(prefix="own-protocol-"))
        cls.addClassCleanup(shutil.rmtree, cls.top)
        cls.work = shutil.copytree(EXAMPLE, cls.top / "chain")
        os.symlink(fixture.BUILD, cls.top / "build")
        cls.block("install", cls.top)
        cls.block("build")

    @classmethod
    def block(cls, name, folder=None):
        done = subprocess.run(["bash", "-ec", BLOCKS[name]], cwd=folder or cls.work, text=True, timeout=600,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**fixture.environment(), "PREFIX": str(cls.top / "prefix"),
                                   "CMAKE_BUILD_PARALLEL_LEVEL": "2"})
        assert done.returncode == 0, done.stdout[-5000:]
        return done.stdout

    def own_nodes(self):
        return mock.patch.object(fixture, "VLOGD", str(self.work / "build/vlogd"))

    def variables(self):
        certs = {"VLOG_CERTS": self.certs} if os.path.exists(self.certs) else {}
        return {**super().variables(), **certs, "PYTHONPATH": str(fixture.ROOT / "python"),
                "PYTHONDONTWRITEBYTECODE": "1", "VLOG_LIBRARY": os.environ["VLOG_LIBRARY"]}

    def orders(self, *words, **options):
        return self.vlog("--log", "orders", *words, **options)

    def test_the_guide_shows_all_files(self):
        texts = [file.read_text() for file in EXAMPLE.iterdir()]
        for text in texts:
            self.assertIn(text, GUIDE)
        self.assertLess("".join(texts).count("\n"), 100)

    def test_the_guide_runs(self):
        self.assertRegex(self.block("test"), r"(?s)members.vlog.*All tests passed.*random: ok, 4 seeds")
        self.assertIn("append on chain", self.block("bench"))
        self.block("plot")
        self.assertIn("chain", (self.work / "compare.html").read_text())
        stall = self.block("stall")
        self.assertIn(re.search("The run fails with `(.*?)`", GUIDE)[1], stall)
        self.assertNotIn("swap", stall.split("The smallest scenario")[1])

    def test_an_exception_fails_a_benchmark(self):
        faulty = shutil.copytree(EXAMPLE, self.top / "faulty")
        header = faulty / "chain.h"
        header.write_text(re.sub(r"(void OnAck.*?\{)", r'\1 if (group.Random(100) == 0) throw 1;', header.read_text()))
        self.run_program("cmake", "-S", faulty, "-B", faulty / "build", f"-DCMAKE_PREFIX_PATH={self.top / 'prefix'}")
        self.run_program("cmake", "--build", faulty / "build", "--target", "vlogd")
        shutil.copy(self.work / "build/vlog", faulty / "build")
        bench = faulty / "build/vlog", "bench", "--time", "2s", "--rate", "500", "--at", "100ms swap to chain"
        self.assertRegex(self.run_program(*bench, code=None).stdout, r"THE RUN FAILED: node \d logged: .*threw an exception")
        self.assertNotIn("THE RUN FAILED", self.run_program(*bench, "--allow-protocol-errors", code=None).stdout)

    def use_stock_clients(self, tls):
        with self.own_nodes():
            self.start(3, tls=tls)
        self.orders("append", "first")
        self.orders("reconfigure", "--to", "chain", "--sequencer", "1")
        self.orders("append", "second")
        self.nodes[0].stop(signal.SIGKILL)
        read = self.run_program(sys.executable, "-c", PYTHON, self.addresses(2, 3)).stdout
        self.assertEqual(read, "first second python\n")
        self.assertEqual(json.loads(self.orders("chain", "--format", "json"))["segments"][-1]["kind"], "chain")
        self.vlog("backup", "saved")
        for node in self.nodes[1:]:
            node.stop()
        self.run_program(fixture.VLOGD, "--recover", "recovered", *(node.directory for node in self.nodes))
        for folder in ("saved", "recovered"):
            self.assertRegex(self.orders("--dir", folder, "read"), r"(?s)first.*second.*python")

    def test_stock_programs_use_the_log_with_tls(self):
        self.use_stock_clients(tls=True)

    def test_stock_programs_use_the_log_and_then_its_disks(self):
        self.use_stock_clients(tls=False)
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.await_ready()
        self.assertIn("needs nodes with the loglet type 'chain'", self.vlog("status", "--check", code=1))
        self.orders("reconfigure", "--to", "sequencer")
        self.orders("append", "last")
        self.assertRegex(self.orders("read"), r"(?s)first.*second.*python.*last")
        self.assertIn("lacks the loglet type 'chain'", self.orders("reconfigure", "--to", "chain", code=2))


if __name__ == "__main__":
    fixture.main()
