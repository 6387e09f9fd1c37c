#!/usr/bin/env python3
"""Runs the procedures of docs/operate/backup.md."""

import example_cluster
import manual
from example_cluster import CHECK_LOG

PAGE = "docs/operate/backup.md"


class Backup(example_cluster.TestCase):
    def test_backup_and_restore(self):
        self.on_cluster("vlog access allow billing read orders", manual.script(PAGE, "Back up"),
                        "vlog --log orders append 'after the backup'", manual.script(PAGE, "Restore"),
                        "vlog access list > rules", "stop_node 1", CHECK_LOG)
        self.assertIn("billing", self.text_of("rules"))

    def test_restore_from_file_copies(self):
        self.on_cluster(manual.script(PAGE, "File copies"), manual.script(PAGE, "Restore"), CHECK_LOG)

    def test_recover_from_a_survivor(self):
        self.on_cluster("until vlog status --check; do sleep 0.1; done", "stop_node 2; stop_node 3",
                        manual.script(PAGE, "Quorum loss"), manual.script(PAGE, "Restore"), CHECK_LOG)

    def test_embedded_backup(self):
        self.shell(manual.script(PAGE, "Embedded logs"))
        self.assertEqual(self.shell("vlog --dir data.backup read"), "a record\n")


if __name__ == "__main__":
    manual.main()
