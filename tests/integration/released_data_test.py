#!/usr/bin/env python3
"""What the first release stored opens whole, and goes on:
tests/integration/released_data_test.py BUILD_DIR [TEST...]"""

import os
import shutil
import sys

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "released")]

import data  # noqa: E402
import fixture  # noqa: E402


class ReleasedData(fixture.Cluster):
    def check(self, log, content):
        """All records are there; a log that has not ended takes one more. What it holds then."""
        trim, records, ended = content
        self.assertEqual(log.read(), records[trim:])
        if ended:
            log.run("append", "one more", code=1)
            return content
        at = log.run("append", "one more").split()
        self.assertEqual(at, [str(len(records)).encode()] * 2)
        return trim, records + [b"one more"], ended

    def test_an_embedded_directory(self):
        data.unpack("directory.tar.xz", self.folder)
        place = ["--dir", os.path.join(self.folder, "logs")]
        for name, content in data.directory().items():
            log = data.Log(fixture.VLOG, place, name)
            log.run("verify")
            content = self.check(log, content)
            if not content[2]:
                log.run("reconfigure")
                content = self.check(log, content)
                log.run("trim", "2500")
                self.check(log, (2500, *content[1:]))
            log.run("verify")

    def test_the_disks_of_a_cluster(self):
        self.make(3)  # peers are where they are today
        for node in self.nodes:
            shutil.rmtree(node.directory)
        data.unpack("cluster.tar.xz", self.folder)
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.await_ready()
        place = ["--cluster", self.addresses()]
        logs = {name: data.Log(fixture.VLOG, place, name) for name in data.cluster()}
        now = {name: self.check(logs[name], content) for name, content in data.cluster().items()}
        for kind in data.KINDS:
            logs["swapped"].run("reconfigure", "--to", kind)
            now["swapped"] = self.check(logs["swapped"], now["swapped"])
        logs["swapped"].run("trim", "700")
        now["swapped"] = (700, *now["swapped"][1:])
        # Each node's disk is one of today by now, and starts again as one.
        for node in self.nodes:
            self.assertEqual(node.stop(), 0)
            node.start()
            node.await_ready()
        for name, content in now.items():
            self.check(logs[name], content)


if __name__ == "__main__":
    fixture.main()
