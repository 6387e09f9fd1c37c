#!/usr/bin/env python3
"""Runs the procedures of docs/operate/backup.md."""

import example_cluster
import manual
from example_cluster import CHECK_LOG

PAGE = "docs/operate/backup.md"


class Backup(example_cluster.TestCase):
    def check_restore(self, backup: str):
        self.on_cluster(manual.script(PAGE, backup), "vlog --log orders append 'after the backup'",
                        manual.script(PAGE, "Restore"), CHECK_LOG)

    def test_offline_backup(self):
        self.check_restore("Offline backup")

    def test_rolling_backup(self):
        self.check_restore("Rolling backup")

    def test_export_from_a_survivor(self):
        self.on_cluster("until [[ $(vlog status) == *' 100 '*' 1:0'* ]]; do sleep 0.1; done",  # No lag.
                        "stop_node 2; stop_node 3",
                        manual.script(PAGE, "Quorum loss").strip() + " || test $? = 1")
        self.assertEqual(len(self.text_of("orders.jsonl").splitlines()), 100)

    def test_embedded_backup(self):
        self.shell(manual.script(PAGE, "Embedded logs"))
        self.assertEqual(self.shell("vlog --dir data.backup read"), "a record\n")


if __name__ == "__main__":
    manual.main()
