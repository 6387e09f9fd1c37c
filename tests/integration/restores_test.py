#!/usr/bin/env python3
"""The loss of a store or a cluster, on real nodes and directories: restores_test.py BUILD_DIR [TEST...]"""

import json
import os
import pathlib
import shutil
import signal

import archive_test
import archive_tools
import fixture
from fixture import poll


class Restores(archive_test.Rig):
    def back_up(self, where, *records):
        """The name of the table."""
        for record in records:
            self.vlog(*where, "append", record)
        self.vlog(*where, "backup", "--store", "cold")
        return self.status(*where)["table"]["name"]

    def fresh(self, name):
        return self.directory_with(self.store(), name)

    def objects(self):
        return {path: path.read_bytes() for path in pathlib.Path(self.path("cold")).rglob("*") if path.is_file()}

    def await_check(self):
        poll(lambda: self.attempt("status", "--check")[0] == 0, lambda: self.attempt("status", "--check"))

    def restore_cluster(self, backup):
        self.kill_all()
        for node in self.nodes:
            shutil.rmtree(node.directory)
        for node in self.nodes:
            node.init(*(("--restore", backup) if node.number == 1 else ()))
            node.start()
            node.await_ready()
            self.vlog("undrain", str(node.number))

    def test_kv_comes_back_from_its_archive_and_one_disk(self):
        self.cluster_with(self.store())
        server, kv = self.kv()
        log = ("--log", "kv")
        self.vlog(*log, "archive", "on", "cold", "--every", "1h", "--local-for", "0s")
        for number in range(300):
            kv.ask("SET", f"key{number}", f"value{number}")
            if number == 100:
                kv.ask("BGSAVE")
                self.vlog(*log, "reconfigure", "--to", "raft")
            if number == 200:
                self.await_evicted(int(self.vlog(*log, "archive", "now").split()[-1]), *log)
                self.vlog(*log, "archive", "on", "cold", "--local-for", "1h")
                self.nodes[0].stop(signal.SIGKILL)  # so that node 3 has every later record
                poll(lambda: self.attempt(*log, "tail")[0] == 0, str)
        self.kill_all()
        server.stop()
        before, disk = self.objects(), self.nodes[2].directory
        said = self.run_program(fixture.VLOGD, "--recover", "half", disk, code=4).stdout
        self.assertIn("add --config", said)
        self.run_program(fixture.VLOGD, "--config", self.path("nodes.toml"), "--recover", "whole", disk)
        self.assertEqual(self.objects(), before)
        shutil.rmtree(self.path("cold"))
        self.restore_cluster(self.path("whole"))
        server, kv = self.kv()
        self.assertEqual([kv.ask("GET", f"key{n}") for n in range(300)], [f"value{n}" for n in range(300)])

    def test_an_emptied_store_fails_the_checks_until_a_repair(self):
        self.cluster_with(self.store())
        table = self.back_up((), "a record")
        self.await_check()
        shutil.rmtree(self.path("cold", table))
        for command in ("status --check", "backup --store cold", "archive now", "archive status"):
            self.assertIn("vlog archive repair", self.vlog(*command.split(), code=1))
        self.vlog("archive", "repair")
        self.await_check()
        new = self.fresh("new")
        self.vlog(*new, "restore", "cold", "--all")
        self.assertEqual(self.vlog(*new, "read"), "a record\n")

    def test_both_kinds_of_backup_carry_policy_retention_and_permissions(self):
        def settings():
            return self.vlog("access", "list"), self.vlog("retention").strip().partition(",")[0]

        self.cluster_with(self.store())
        self.vlog("create", "default", "--kind", "paxos", "--replication", "3/3")
        self.back_up((), "a record")
        self.vlog("retention", "--keep-for", "9d")
        self.vlog("access", "remove", "*", "append,trim,reconfigure", "*")
        self.vlog("access", "allow", "app", "append", "default")
        before = settings()
        self.back_up(())
        self.vlog("backup", self.path("copy"))
        self.restore_cluster(self.path("copy"))
        self.vlog("rehome")
        self.await_check()
        self.assertEqual(settings(), before)
        self.assertRegex(self.vlog("status"), r"(?m)^default +\d+ +paxos +1 +3/3 ")
        self.wipe()
        self.cluster_with(self.store())
        self.vlog("restore", "cold", "--all")
        self.await_check()
        self.assertEqual(settings(), before)
        self.assertRegex(self.vlog("status"), r"(?m)^default +\d+ +paxos +1 +3/3 ")

    def test_all_lists_the_tables_of_a_rehearsal_and_refuses(self):
        production, rehearsal, new = map(self.fresh, ("production", "rehearsal", "new"))
        table = self.back_up(production, "first")
        before = self.objects()
        self.vlog(*self.fresh("harmless"), "restore", "cold", "--all", "--read-only")
        self.assertEqual(self.objects(), before)
        self.vlog(*rehearsal, "restore", "cold", "--all")
        self.back_up(production, "second")
        self.assertIn("[0, 2)", self.vlog(*self.fresh("clear"), "restore", "cold", "--all", "--read-only"))
        other = self.back_up(rehearsal, "rehearsed")
        said = self.vlog(*new, "restore", "cold", "--all", code=2)
        self.assertTrue(table in said and other in said, said)
        listed = json.loads(self.vlog(*new, "archive", "list", "cold", "--format", "json"))["tables"]
        writer, = (each["writer"] for each in listed if each["name"] == table)
        said = self.vlog(*new, "restore", "cold", "--all", "--writer", writer, "--until", "2100-01-01T00:00:00Z")
        self.assertIn("ends before --until, at LSN 2", said)
        self.assertEqual(self.vlog(*new, "read"), "first\nsecond\n")

    def test_all_does_not_take_the_predecessor_of_an_unreadable_table(self):
        where, new = self.fresh("old"), self.fresh("new")
        self.back_up(where, "deleted")
        self.vlog(*where, "append", "never uploaded")
        self.assertIn("[1, 2)", self.vlog(*where, "delete", "default", "--yes"))
        table = self.back_up(where, "current")
        os.rename(self.path("cold", table, "_delta_log"), self.path("commits"))
        self.assertIn(table, self.vlog(*new, "restore", "cold", "--all", code=2))
        os.rename(self.path("commits"), self.path("cold", table, "_delta_log"))
        self.vlog(*new, "restore", "cold", "--all")
        self.assertEqual(self.vlog(*new, "read"), "current\n")

    def test_a_copy_of_the_directory_is_not_taken_for_the_original(self):
        where, copy = self.fresh("old"), ("--dir", self.path("copy"))
        table = self.back_up(where, "trimmed", "kept")
        shutil.copytree(where[1], copy[1])
        self.vlog(*where, "trim", "1")
        self.back_up(where)
        self.vlog(*copy, "append", "of the copy")
        self.vlog(*copy, "archive", "now", code=1)
        self.vlog(*copy, "archive", "repair")
        new = self.fresh("new")
        self.vlog(*new, "restore", "cold", "--all", code=2)
        self.vlog(*new, "restore", "cold", table)
        self.assertEqual(self.vlog(*new, "read"), "kept\n")

    def test_a_restored_table_counts_after_a_trim_and_without_its_commits(self):
        self.back_up(self.fresh("first"), "a", "b")
        second, third = self.fresh("second"), self.fresh("third")
        self.vlog(*second, "restore", "cold", "--all")
        self.vlog(*self.fresh("rehearsal"), "restore", "cold", "--all", "--read-only")
        self.vlog(*second, "trim", "1")
        table = self.back_up(second)
        self.vlog(*third, "restore", "cold", "--all", code=2)
        shutil.rmtree(self.path("cold", table, "_delta_log"))
        self.vlog(*third, "restore", "cold", "--all", code=2)

    def test_retention_waits_until_the_consumers_are_restored(self):
        where, alone, whole = map(self.fresh, ("old", "alone", "whole"))
        self.vlog(*where, "append", "handled")
        self.vlog(*where, "consume", "mail", "--until-tail", "--", "true")
        self.vlog(*where, "retention", "--keep-bytes", "1KiB")
        table = self.back_up(where, *["x" * 1000] * 3)
        self.assertIn("retention is off", self.vlog(*alone, "restore", "cold", table, "--read-only"))
        self.vlog(*whole, "restore", "cold", "--all")
        self.assertEqual(self.vlog(*whole, "retention"), self.vlog(*where, "retention"))
        for new in (alone, whole):
            self.vlog(*new, "keep")
            self.assertEqual(self.vlog(*new, "read").count("x"), 3000)

    def test_a_cursor_without_its_log_applies_to_no_later_log(self):
        where, new = map(self.fresh, ("old", "new"))
        consume = ("consume", "mail", "--until-tail", "--", "true")
        self.vlog(*where, "append", "handled")
        self.vlog(*where, *consume)
        self.vlog(*where, "delete", "default", "--yes")
        self.vlog(*where, "backup", "--store", "cold")
        self.vlog(*new, "restore", "cold", "--all")
        self.vlog(*new, "append", "not handled")
        self.assertIn("created again", self.vlog(*new, *consume, code=1))

    def test_cursors_and_logs_of_different_directories_do_not_mix(self):
        where, early, cut = map(self.fresh, ("old", "early", "cut"))
        consume = ("consume", "mail", "--until-tail", "--", "true")
        for each in where, early:
            self.vlog(*each, "append", "--lines", "-", text="a\nb\n")
            self.vlog(*each, *consume)
        table = self.back_up(where)
        self.vlog(*cut, "restore", "cold", table, "--until", "1")
        self.vlog(*cut, "append", "not handled")
        self.assertIn("consumers seek mail 2", self.vlog(*cut, "restore", "cold", "--all"))
        self.vlog(*early, "delete", "default", "--yes")
        self.assertIn("consumers seek mail 2", self.vlog(*early, "restore", "cold", table))
        for each in cut, early:
            self.assertIn("created again", self.vlog(*each, *consume, code=1))

    def test_the_housekeeping_of_delta_tools_deletes_no_commit(self):
        where = self.fresh("d")
        for record in "abc":
            table = self.back_up(where, record)
        before = self.objects()
        for path in before:
            os.utime(path, (1e9, 1e9))
        archive_tools.run_reader(fixture.BUILD, """
import deltalake, sys
table = deltalake.DeltaTable(sys.argv[1])
table.create_checkpoint()
table.cleanup_metadata()""", self.path("cold", table))
        self.assertLessEqual(before.items(), self.objects().items())
        self.back_up(where, "d")
        self.vlog(*where, "archive", "verify")


if __name__ == "__main__":
    fixture.main()
