#!/usr/bin/env python3
"""Runs the procedures of docs/operate/archive.md, and those of backup.md that use a store."""

import example_cluster
import manual
from example_cluster import CHECK_LOG

PAGE = "docs/operate/archive.md"
BACKUP = "docs/operate/backup.md"


class Archive(example_cluster.TestCase):
    def test_retention_and_archive(self):
        said = self.on_cluster(manual.script(PAGE, "Retention", "Configure a store", "Archive a log"), CHECK_LOG)
        self.assertIn("in store    [0, 100)", said)

    def test_restore_to_before_a_mistake(self):
        self.on_cluster(manual.script(PAGE, "Configure a store"),
                        manual.script(BACKUP, "Back up to a store", "Restore from an archive"), CHECK_LOG)

    def test_directory(self):
        self.assertIn(".parquet", self.shell(manual.script(PAGE, "In a directory")))


if __name__ == "__main__":
    manual.main()
