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

    def test_a_recovery_joins_each_log_with_its_own_table(self):
        self.cluster_with(self.store())
        for name in "abc":
            self.vlog("--log", name, "append", "of " + name)
        self.vlog("backup", "--store", "cold")
        self.kill_all()
        self.run_program(fixture.VLOGD, "--config", self.path("nodes.toml"), "--recover", "whole",
                         *(node.directory for node in self.nodes))
        for name in "abc":
            self.assertIn("of " + name, self.vlog("--dir", "whole", "--log", name, "read", VLOG_CLUSTER=""))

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
        self.assertIn("was restored", self.vlog(*new, *consume, code=1))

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
        self.assertIn("was restored", self.vlog(*cut, *consume, code=1))
        self.assertIn("created again", self.vlog(*early, *consume, code=1))

    def test_a_restored_cursor_waits_for_a_seek_and_still_checks_its_output(self):
        where, new, again = map(self.fresh, ("old", "new", "again"))
        consume = ("consume", "copy", "--to", "out", "--until-tail", "--", "cat")
        self.vlog(*where, "append", "a")
        self.vlog(*where, *consume)
        self.vlog(*where, "backup", "--store", "cold")
        self.vlog(*where, "append", "b")
        self.vlog(*where, *consume)
        for log in "default", "default.consumer.copy":
            self.vlog(*where, "--log", log, "archive", "now")
        self.assertIn("consumers seek copy 2", self.vlog(*new, "restore", "cold", "--all"))
        self.assertIn("consumers seek copy 2", self.vlog(*new, *consume, code=1))
        self.assertEqual(self.vlog(*new, "trim", "2").splitlines()[-1], "0")
        # The record that stops the cursor does not make the tables of this restore count.
        self.vlog(*new, "backup", "--store", "cold")
        self.vlog(*again, "restore", "cold", "--all", "--read-only")
        self.vlog(*again, "consumers", "seek", "copy", "2")
        self.vlog(*again, "append", "c")
        self.assertIn("seek", self.vlog(*again, *consume, code=1))
        self.vlog(*new, "consumers", "seek", "copy", "1")
        self.vlog(*new, *consume)
        self.assertEqual(self.vlog(*new, "--log", "out", "read"), "a\nb\n")

    def test_a_restored_log_waits_for_its_write_quorum(self):
        self.cluster_with(self.store())
        kinds = ("sequencer", "ledger", "isr", "striped", "raft", "paxos")
        for kind in kinds:
            self.vlog("create", kind, "--kind", kind)
            self.vlog("--log", kind, "append", "old")
        self.vlog("append", "old")
        self.vlog("consume", "mail", "--until-tail", "--", "true")
        self.vlog("--log", "archived", "append", "old")
        self.vlog("--log", "archived", "archive", "on", "cold")
        self.vlog("--log", "archived", "archive", "now")
        self.vlog("delete", "archived", "--yes")
        self.kill_all()
        self.run_program(fixture.VLOGD, "--recover", "copy", *(node.directory for node in self.nodes))
        for node in self.nodes:
            shutil.rmtree(node.directory)
        first = self.nodes[0]
        first.init("--restore", self.path("copy"))
        first.start()
        first.await_ready()
        self.assertIn("vlog undrain", self.vlog("restore", "cold", "--all", "--leave-evicted"))
        self.vlog("--log", "archived", "archive", "off", "--recall")
        # A restart makes each log fail over.
        first.stop(signal.SIGKILL)
        first.start()
        first.await_ready()
        for log in (*kinds, "archived"):
            self.assertEqual(self.vlog("--log", log, "read"), "old\n")
            self.assertRegex(self.vlog("--log", log, "append", "early", code=1), "undrain.*--replication")
        self.assertIn("takes no appends", self.attempt("status", "--check")[1])
        self.vlog("reconfigure", "--replication", "1/1", "--reason", "x; appends wait for a write quorum of 9")
        self.vlog("append", "accepted")
        for node in self.nodes[1:]:
            node.init()
            node.start()
            node.await_ready()
            self.vlog("undrain", str(node.number))
        for log in (*kinds, "archived"):
            poll(lambda log=log: self.attempt("--log", log, "append", "late")[0] == 0, lambda: self.attempt("status"))
            self.assertEqual(self.vlog("--log", log, "read"), "old\nlate\n")
        # Stopped disks may have a cursor that is newer than its handler's effects.
        self.assertIn("consumers seek", self.vlog("consume", "mail", "--until-tail", "--", "true", code=1))

    def test_an_operator_chooses_between_two_lists_of_permissions(self):
        self.cluster_with(self.store())
        self.vlog("access", "allow", "reports", "read", "metrics")
        table = self.back_up((), "salaries")
        self.vlog("access", "revoke", "0xabc123")
        saved = pathlib.Path(self.path("cold", table, "_vlog/access"))
        poll(lambda: b"abc123" in saved.read_bytes(), saved.read_bytes)
        self.wipe()
        self.cluster_with(self.store())
        self.vlog("access", "allow", "*", "append", "*")
        before = self.vlog("access", "list")
        self.assertIn("--permissions", self.vlog("restore", "cold", "--all", code=2))
        self.assertEqual((self.vlog("logs"), self.vlog("access", "list")), ("", before))
        self.vlog("restore", "cold", table, "--into", "one", "--read-only")
        self.assertEqual(self.vlog("access", "list"), before + "revoked: abc123\n")
        for choice, entry in (("current", "client/*"), ("archived", "client/reports")):
            self.vlog("restore", "cold", "--all", "--read-only", "--permissions", choice)
            self.assertEqual([line.split()[0] for line in self.vlog("access", "list").splitlines()[1:]],
                             [entry, "revoked:"])  # The second restore finds no log missing.

    def test_a_table_is_private_and_only_its_writer_purges_it_unasked(self):
        self.addCleanup(os.umask, os.umask(0))
        where, other = self.fresh("live"), self.fresh("other")
        table = self.back_up(where, "a record")
        self.assertEqual({path.stat().st_mode & 0o777 for path in pathlib.Path(self.path("cold")).rglob("*")},
                         {0o660, 0o770})
        self.vlog(*other, "append", "a record")
        before, purge = self.objects(), (*other, "archive", "purge", "cold", table, "--yes")
        writer = self.vlog(*purge, code=2).partition("--writer ")[2].split()[0]
        self.vlog(*purge, "--writer", "0" * 16, code=2)
        self.assertEqual(self.objects(), before)
        self.vlog(*purge, "--writer", writer)
        self.assertEqual(self.objects(), {})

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
