#!/usr/bin/env python3
"""Conditional appends and consumers on real processes: consume_test.py BUILD_DIR [TEST...]"""

import json
import os
import pathlib
import re
import signal
import subprocess

import embedding_rig
import fixture
from embedding_rig import ALL_SWAPS, vl
from fixture import poll

RIVAL = """
    log = connect().log("seats")
    tail = log.tail()
    for attempt in range(10**9):
        record = b"%d.%d at %d" % (os.getpid(), attempt, tail)
        try:
            log.append(record, at=tail)
            os.write(1, b"won %s\\n" % record)
            tail += 1
        except vl.Conflict as conflict:
            os.write(1, b"lost %s\\n" % record)
            tail = conflict.tail
        except vl.OutcomeUnknown:
            pass
"""

# The outputs differ on each run, so a repeated batch cannot pass for the first one.
COPY = """
    store = connect()
    store.log("in").consume("copy", lambda r: [b"%s %d" % (r.data, os.getpid())], to="out", batch=500,
                            lease=1)
"""


def runs(pid):
    try:
        return "State:\tZ" not in pathlib.Path("/proc/%s/status" % pid).read_text()
    except OSError:
        return False


class UnderFaults(embedding_rig.Rig):
    def test_rival_writers_never_both_win_a_position(self):
        self.secure(3)
        log = self.connect().log("seats")
        rivals = [self.python(RIVAL) for _ in range(3)]
        for step, kind in enumerate(ALL_SWAPS):
            goal = log.tail() + 100
            poll(lambda: log.tail() >= goal, rivals[0].said)
            self.swap(log, kind)
            self.restart(self.nodes[step % 3])
            self.assertEqual(rivals[step % 3].stop(), -signal.SIGKILL, rivals[step % 3].said()[-999:])
            rivals[step % 3] = self.python(RIVAL)
        for rival in rivals:
            rival.stop()
        stored = {record.data.decode(): record.lsn for record in log.read(0)}
        self.assertEqual([record for record, lsn in stored.items() if not record.endswith(" %d" % lsn)], [])
        said = "".join(each.said() for each in self.programs)
        won, lost = (set(re.findall("^%s (.*)\n" % word, said, re.M)) for word in ("won", "lost"))
        self.assertTrue(won and lost)
        self.assertEqual(won - stored.keys(), set())
        self.assertEqual(lost & stored.keys(), set())

    def test_python_copies_a_million_records_exactly_once(self):
        self.secure(3)
        store = self.connect()
        source, out = store.log("in"), store.log("out")
        source.consumer("copy", to=out).close()
        holders = [self.python(COPY) for _ in range(2)]
        for step, kind in enumerate([*ALL_SWAPS, "raft"]):
            for first in range(step * 100_000, (step + 1) * 100_000, 20_000):
                source.append_all([b"%d" % i for i in range(first, first + 20_000)])
            poll(lambda: out.tail() > step * 100_000, holders[0].said)
            name = source.consumers()[0].holder
            index = 0 if name.endswith(":%d" % holders[0].process.pid) else 1
            if step % 3 == 2:
                holders[index].process.send_signal(signal.SIGSTOP)
                poll(lambda: source.consumers()[0].holder != name, source.consumers)
                holders[index].process.send_signal(signal.SIGCONT)
            else:
                self.assertEqual(holders[index].stop(), -signal.SIGKILL, holders[index].said())
                holders[index] = self.python(COPY)
            for log in (source, out, store.log("in.consumer.copy")):
                self.swap(log, kind)
            if step % 2 == 1:
                self.restart(self.nodes[step % 3])
            source.trim(source.tail())
        poll(lambda: out.tail() >= 1_000_000 and source.consumers()[0].lag == 0, source.consumers)
        copied = [record.data.split() for record in out.read(0)]
        self.assertTrue([int(number) for number, _ in copied] == list(range(1_000_000)))
        self.assertGreater(len({pid for _, pid in copied}), 3)


class CommandLine(embedding_rig.Rig):
    def setUp(self):
        super().setUp()
        self.secure(1)
        self.log = self.connect().log("default")

    def consume(self, *arguments):
        return self.spawn(fixture.VLOG, "consume", *arguments)

    def consumer(self):
        return json.loads(self.vlog("consumers", "--format", "json"))["consumers"][0]

    def test_append_at(self):
        self.assertEqual(self.vlog("append", "--at", "0", "a"), "0 0\n")
        self.assertIn("expected the tail at 0, but it is at 1", self.vlog("append", "--at", "0", "b", code=1))
        self.assertIn('{"conflict":true,"tail":1}', self.vlog("append", "--at", "5", "b", "--format", "json", code=1))
        self.vlog("--log", "typo", "append", "--at", "1", "b", code=1)
        self.assertEqual(self.vlog("logs") + self.vlog("read"), "default\na\n")

    def test_outputs_retries_and_dead_letters(self):
        self.log.append_all([b"a", b"bad", b"slow", b"$(id) '\n\xff"])
        script = ('r=$(cat); case $r in bad) exit 3;; slow) sleep 600;; esac; '
                  'printf "%s %s %s %s\\n" "$VLOG_LSN" "$VLOG_TRY" "$VLOG_KEY" "$1"')
        said = self.vlog("consume", "c", "--to", "out", "--tries", "2", "--timeout", "2s", "--until-tail",
                         "--", "sh", "-c", script, "-", "[a,b]")
        self.assertIn("record 1, try 2: the command exited with status 3", said)
        self.assertRegex(self.vlog("--log", "out", "read"),
                         r"\A0 1 default/c/0/([0-9a-f]{16}) \[a,b]\n3 1 default/c/3/\1 \[a,b]\n\Z")
        dead = [json.loads(line) for line in self.vlog("--log", "default.dead.c", "read").splitlines()]
        self.assertEqual([(each["lsn"], each["text"], each["tries"]) for each in dead], [(1, "bad", 2), (2, "slow", 2)])
        self.assertIn("--timeout", dead[1]["error"])

    def test_the_whole_pipeline_dies_with_its_holder_and_the_standby_goes_on(self):
        self.log.append(b"a")
        holder = self.consume("c", "--lease", "2s", "--", "sh", "-c", 'sleep 600 & echo "child $! "; wait')
        holder.await_text("child")
        child = re.search(r"child (\d+)", holder.said())[1]
        standby = self.consume("c", "--", "sh", "-c", 'echo "got $(cat)"')
        standby.await_text("standing by")
        holder.stop()
        poll(lambda: not runs(child), lambda: "the command outlives its holder")
        standby.await_text("got a")
        self.assertEqual(standby.stop(signal.SIGTERM), 0)
        self.assertEqual((self.consumer()["cursor"], self.consumer()["holder"]), (1, ""))

    def test_a_seek_kills_the_command_and_a_deletion_ends_the_consumer(self):
        self.log.append_all([b"600", b"0"])
        holder = self.consume("c", "--", "sh", "-c", 'echo "begins $VLOG_LSN"; sleep $(cat)')
        holder.await_text("begins 0")
        self.assertEqual(self.vlog("consumers", "seek", "c", "1"), "1\n")
        holder.await_text("begins 1")
        self.vlog("consumers", "delete", "c")
        self.assertEqual(holder.wait(), 1)
        self.assertIn("was deleted", holder.said())

    def test_lag_shows_in_status_and_metrics_and_holds_trims(self):
        self.log.append_all([b"x"] * 5)
        self.log.consumer("mail", start=2).close()
        self.assertRegex(self.vlog("status"), r"\nmail +default +2 +3 ")
        self.assertEqual(json.loads(self.vlog("status", "--format", "json"))["consumers"][0]["lag"], 3)
        poll(lambda: re.search(r'vlog_consumer_lag_records\{.*"mail".*\} 3\n', self.nodes[0].get("/metrics")[1]),
             lambda: self.nodes[0].get("/metrics"))
        self.assertRegex(self.vlog("trim", "4"), r"consumer 'mail'.*\n2\n")
        self.assertEqual(self.vlog("trim", "4", "--force"), "4\n")
        self.assertIn("seek the consumer to 4", self.vlog("consume", "mail", "--", "true", code=4))

    def test_a_client_that_cannot_see_the_consumer_is_held_too(self):
        self.log.append_all([b"x"] * 5)
        self.log.consumer("mail", start=2).close()
        self.vlog("cert", "client", "cleaner")
        self.vlog("access", "remove", "*", "read,append,trim,reconfigure", "*")
        self.vlog("access", "allow", "cleaner", "read,trim", "default")
        cleaner = vl.connect(self.addresses(), certificates=self.certs, client_name="cleaner")
        with cleaner:
            poll(lambda: cleaner.logs() == ["default"], cleaner.logs)
            self.assertEqual(cleaner.log("default").trim(5), 2)

    def test_mistakes_are_refused_and_move_nothing(self):
        self.log.append_all([b"one", b"two\nlines"])
        for arguments, code, text in (
                (["c"], 2, "-- COMMAND"), (["c", "cat"], 2, "-- COMMAND"), (["--", "cat", "x"], 2, "-- COMMAND"),
                (["c", "--", "./missing"], 2, "not an executable"), (["a.b", "--", "cat"], 2, "not a valid consumer name"),
                (["c", "--to", "default", "--", "cat"], 2, "output log must not be the source"),
                (["c", "--from", "9", "--", "cat"], 2, "between the trim point"),
                (["c", "--batch", "0", "--", "cat"], 2, "a batch"), (["c", "--lease", "10", "--", "cat"], 2, "--lease"),
                (["--log", "typo", "c", "--", "cat"], 1, "no log")):
            with self.subTest(arguments):
                self.assertIn(text, self.vlog("consume", *arguments, code=code))
        self.assertEqual(self.vlog("logs"), "default\n")
        self.assertIn("line break", self.vlog("consume", "c", "--batch", "2", "--", "cat", code=1))
        self.assertIn("without an output", self.vlog("consume", "c", "--to", "out", "--", "cat", code=2))
        self.assertIn("no consumer 'd'", self.vlog("consumers", "seek", "d", "0", code=1))
        self.assertEqual(self.consumer()["cursor"], 0)

    def test_a_closed_output_is_no_failure_of_the_records(self):
        self.log.append_all([b"a", b"b"])
        reading, writing = os.pipe()
        os.close(reading)
        done = subprocess.run([fixture.VLOG, "consume", "c", "--tries", "1", "--", "cat"], stdout=writing,
                              env=self.variables(), timeout=60)
        os.close(writing)
        self.assertEqual(done.returncode, 141)
        self.assertEqual([self.consumer()[key] for key in ("cursor", "tries", "holder")], [0, 0, ""])

    def test_its_logs_are_guarded_and_damage_is_shown(self):
        self.log.append_all([b"a"])
        run = ("--to", "out", "--until-tail", "--", "cat")
        self.vlog("consume", "c", *run)
        self.assertIn("output log of the consumer 'c'", self.vlog("consume", "d", *run, code=2))
        self.assertIn("consumer's cursor", self.vlog("--log", "default.consumer.c", "trim", "99", code=2))
        self.log.append_all([b"b", b"c"])
        self.vlog("delete", "out", "--yes")
        self.assertIn("seek this consumer to", self.vlog("consume", "c", *run, code=1))
        self.vlog("trim", "3", "--force")
        self.assertIn("seek the consumer to 3", self.consumer()["problem"])

    def test_in_a_directory_it_ends_at_the_tail(self):
        where = ("--dir", self.path("dir"))
        for record in "abc":
            self.vlog(*where, "append", record)
        self.vlog(*where, "consume", "up", "--batch", "2", "--to", "upper", "--", "tr", "a-z", "A-Z")
        self.vlog(*where, "consume", "up", "--batch", "2", "--to", "upper", "--", "false")
        self.assertEqual(self.vlog(*where, "--log", "upper", "read"), "A\nB\nC\n")
        self.assertRegex(self.vlog(*where, "consumers"), r"up +default +3 +0 ")
        self.vlog("--dir", self.path("none"), "consumers", "delete", "up", code=1)
        self.assertFalse(os.path.exists(self.path("none")))


if __name__ == "__main__":
    fixture.main()
