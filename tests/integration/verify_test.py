#!/usr/bin/env python3
"""'vlog verify' and 'vlogd --recover' on corrupt disks: verify_test.py BUILD_DIR [TEST...]"""

import json
import os
import pathlib
import signal

import fixture
from fixture import poll


def flip(node, text):
    with min(pathlib.Path(node.directory).glob("journal/*.seg")).open("r+b") as file:
        file.seek(file.read().index(text))
        file.write(b"#")
        file.flush()
        os.fsync(file.fileno())


class Verify(fixture.Cluster):
    def fill(self, *flags):
        self.vlog("create", "a", *flags)
        for number in range(4):
            self.vlog("--log", "a", "append", f"record-{number}" + "." * 5000)
        self.await_clean()

    def await_clean(self):
        poll(lambda: self.attempt("status", "--check")[0] == 0, lambda: self.attempt("status", "--check"))

    def verify_directory(self, node, code):
        return self.vlog("--dir", node.directory, "verify", code=code, VLOG_CLUSTER="")

    def recover(self, *nodes):
        code, out, _ = fixture.run("--recover", self.path(f"saved-{len(nodes)}"), *(node.directory for node in nodes))
        return code, out

    def test_a_running_node_finds_and_repairs_a_flipped_bit(self):
        *_, node = self.start(3, "--monitor-replace-after", "1s")
        self.fill("--kind", "raft")
        self.assertEqual(self.vlog("verify").count("no corrupt records"), 3)
        flip(node, b"record-1")
        result = json.loads(self.run_vlog("verify", "--format", "json", code=4).stdout)
        self.assertEqual([each["found"] for each in result["nodes"]], [0, 0, 1])
        self.assertEqual(int(node.metric("vlog_journal_corruptions_total")), 1)
        node.await_log("a replica is no longer corrupt")
        self.assertEqual(int(node.metric("vlog_journal_damaged")), 0)
        self.await_clean()
        self.vlog("verify", "--rate", "100MiB")
        self.assertIn("running node", self.verify_directory(node, 2))
        node.stop()
        self.assertIn("node 3: not verified", self.vlog("verify", code=1))
        self.assertIn("can read all records", self.verify_directory(node, 0))

    def test_a_scrub_that_skipped_a_file_is_not_clean(self):
        (node,) = self.start(1)
        self.fill()
        file = min(pathlib.Path(node.directory).glob("journal/*.seg"))
        moved = file.rename(self.path("moved"))
        file.symlink_to(file)  # opening it fails with ELOOP
        self.vlog("verify", code=1)
        self.assertIn("the scrub is incomplete", self.vlog("status", "--check", code=1))
        moved.rename(file)
        self.vlog("verify")
        self.await_clean()

    def test_stopped_nodes(self):
        first, second, _ = self.start(3)
        self.fill()
        for node in self.nodes:
            node.stop()
        self.assertIn("no damage", self.verify_directory(first, 0))
        flip(first, b"record-1")
        self.assertIn("log a: segment 0: corrupt or missing records: 1", self.verify_directory(first, 4))
        code, out = self.recover(first)
        self.assertEqual(code, 4, out)
        self.assertIn(f"disk {first.directory} is damaged", out)
        self.assertIn("missing [1, 2)", out)
        self.assertEqual(self.recover(first, second)[0], 0)
        os.truncate(os.path.join(second.directory, "lives"), 0)
        self.assertIn("its file lives is corrupt", self.verify_directory(second, 4))

    def test_a_log_without_a_surviving_replica_is_missing(self):
        self.start(3)
        self.fill("--nodes", "1")
        for node in self.nodes:
            node.stop()
        code, out = self.recover(*self.nodes[1:])
        self.assertEqual(code, 4, out)
        self.assertIn("log a: missing from LSN 0 on", out)

    def test_status_names_a_disk_that_has_lost_votes(self):
        *_, node = self.start(3)
        self.fill()
        node.stop(signal.SIGKILL)
        flip(node, b"record-1")
        node.start()
        node.await_ready()
        self.assertIn("vlog replace-disk 3", self.vlog("status", "--check", code=1))
        self.assertIn("vlog replace-disk 3", self.vlog("verify", code=4))


if __name__ == "__main__":
    fixture.main()
