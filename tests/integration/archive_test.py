#!/usr/bin/env python3
"""Archives of real nodes and directories, in a folder, on MinIO and on rclone: archive_test.py BUILD_DIR [TEST...]"""

import datetime
import hashlib
import itertools
import json
import math
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import archive_tools
import embedding_rig
import fixture
from archive_tools import KEY, SECRET
from embedding_rig import ROOT, vl
from fixture import poll

sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests/docs")]
import manual  # noqa: E402
from kv_servers import Client  # noqa: E402

# Prints a digest of all records for each reader. Its arguments: the table, the endpoint or "", the files.
READERS = f"""
import hashlib, sys
import deltalake, pyarrow, pyarrow.fs, pyarrow.parquet
url, endpoint, *files = sys.argv[1:]
options, system = None, pyarrow.fs.LocalFileSystem()
if endpoint:
    options = dict(aws_endpoint_url=endpoint, aws_region="us-east-1", aws_access_key_id="{KEY}",
                   aws_secret_access_key="{SECRET}", aws_allow_http="true")
    system = pyarrow.fs.S3FileSystem(endpoint_override=endpoint, region="us-east-1", access_key="{KEY}",
                                     secret_key="{SECRET}")
def show(rows):
    print(hashlib.sha256(repr(sorted(rows)).encode()).hexdigest())
def rows_of(table):
    return zip(table["lsn"].to_pylist(), table["payload"].to_pylist())
paths = [name.partition("://")[2] for name in files]
delta = deltalake.DeltaTable(url, storage_options=options)
show(rows_of(delta.to_pyarrow_table()))
show(row for path in paths for row in rows_of(pyarrow.parquet.read_table(path, filesystem=system,
                                                                         page_checksum_verification=True)))
records = delta.to_pyarrow_dataset()
show(duckdb.sql("SELECT lsn, payload FROM " + ("records" if endpoint else f"read_parquet({{paths}})")).fetchall())
try:
    deltalake.write_deltalake(url, delta.to_pyarrow_table().slice(0, 1), mode="append", storage_options=options)
except deltalake.exceptions.DeltaError:
    print("refuses to write")
"""


class Rig(embedding_rig.Rig):
    endpoint = ""

    def folder_store(self, name="cold"):
        os.makedirs(self.path(name), exist_ok=True)
        return f'[stores.cold]\nurl = "file://{self.path(name)}"\n'

    def s3_store(self, endpoint, bucket="logs"):
        self.set_secret(SECRET)
        return (f'[stores.cold]\nurl = "s3://{bucket}/a/b"\nendpoint = "{endpoint}"\n'
                f'credentials_file = "{self.path("keys")}"\n')

    def set_secret(self, secret):
        pathlib.Path(self.path("keys")).write_text(f'key = "{KEY}"\nsecret = "{secret}"\n')

    def minio(self, **options):
        return archive_tools.Minio(self, fixture.BUILD, self.path("minio"), **options)

    def store(self):
        return self.folder_store()

    def cluster_with(self, store, *flags):
        self.prepare(3, *flags)
        with open(self.path("nodes.toml"), "a") as file:
            file.write(store)
        self.launch(*flags)
        for node in self.nodes:
            node.await_ready()

    def wipe(self):
        for node in self.nodes:
            node.stop(signal.SIGKILL)
            shutil.rmtree(node.directory)
        shutil.rmtree(self.certs)

    def directory_with(self, store, name="d"):
        """The flags of the directory."""
        os.makedirs(self.path(name), exist_ok=True)
        pathlib.Path(self.path(name, "stores.toml")).write_text(store)
        return "--dir", self.path(name)

    def status(self, *where):
        return json.loads(self.attempt(*where, "archive", "status", "--format", "json")[1])

    def await_evicted(self, lsn, *where):
        poll(lambda: self.status(*where)["keeping"]["archive"]["evicted"] >= lsn, lambda: self.status(*where))

    def kv(self):
        port, = fixture.free_ports(1)
        server = self.spawn(fixture.BUILD / "bin/vlog-kv", "--port", port, "--cluster",
                            self.addresses())
        server.await_text("ready on")
        client = Client(port)
        self.addCleanup(client.close)
        return server, client


class AnyStore:
    def test_kv_is_restored_to_before_a_flushall_after_all_nodes_were_wiped(self):
        store = self.store()
        self.cluster_with(store)
        server, kv = self.kv()
        log = ("--log", "kv")
        self.assertIn("state machine", self.vlog(*log, "retention", "--keep-for", "1h", code=2))
        self.vlog(*log, "archive", "on", "cold", "--every", "1s", "--local-for", "0s")
        for number in range(300):
            kv.ask("SET", f"key{number}", f"value{number}")
            if number % 100 == 50:
                kv.ask("BGSAVE")
                self.vlog(*log, "reconfigure", "--to", ["raft", "paxos", "sequencer"][number // 100])
        poll(lambda: self.status(*log)["keeping"]["archive"]["floor"] > 0, lambda: "no snapshot has led to a trim")
        self.vlog(*log, "archive", "now")
        time.sleep(0.002)
        before = datetime.datetime.now(datetime.timezone.utc).isoformat()
        floor = int(self.vlog(*log, "tail"))
        kv.ask("FLUSHALL")
        kv.ask("SET", "later", "1")

        def trimmed():
            self.attempt_save(kv)
            return self.status(*log)["keeping"]["archive"]["floor"] >= floor
        poll(trimmed, lambda: "the snapshots from before were not trimmed")
        self.vlog("backup", "--store", "cold")
        table = self.status(*log)["table"]["name"]
        server.stop()
        self.wipe()

        self.cluster_with(store)
        self.assertIn(table, self.vlog("archive", "list", "cold"))
        self.vlog("restore", "cold", table, "--until", before)
        server, kv = self.kv()
        self.assertEqual(kv.ask("DBSIZE"), 300)
        self.assertEqual([kv.ask("GET", f"key{n}") for n in range(300)], [f"value{n}" for n in range(300)])
        kv.ask("SET", "new", "1")
        self.vlog(*log, "archive", "now")
        self.assertIn("ok:", self.vlog(*log, "archive", "verify"))
        self.assertIn("ok: the files from LSN 9", self.vlog(*log, "archive", "verify", "--from", "9"))

    def attempt_save(self, kv):
        kv.send("BGSAVE")
        try:
            kv.read()
        except Exception as error:
            self.assertIn("progress", str(error))
        time.sleep(0.3)

    def test_other_tools_read_every_byte_in_place(self):
        archive_tools.programs(fixture.BUILD)
        where = self.directory_with(self.store())
        draw = random.Random(1)
        records = [b"", bytes(range(256)) * 4096, b"\xff\0\n"] + [draw.randbytes(900) for _ in range(3000)]
        with vl.open(where[1]) as store:
            log = store.log("default")
            log.set_archive("cold", local_for=0, history=math.inf)
            for record in records[:3]:
                log.append(record)
            for first in range(3, len(records), 1000):
                log.append_all(records[first:first + 1000])
            # Enough commits for merges and a checkpoint.
            for number in range(110):
                records.append(b"small %d" % number)
                log.append(records[-1])
                self.assertEqual(log.archive_now(), len(records))
            self.await_evicted(len(records), *where)
            self.assertEqual([record.data for record in log.read()], records)
            url = self.status(*where)["table"]["url"]
            files = self.vlog(*where, "archive", "files").split()
            self.assertLess(len(files), 30)
            if not self.endpoint:  # The readers must use the checkpoint.
                for commit in sorted(pathlib.Path(url[7:], "_delta_log").glob("*.json"))[:100]:
                    commit.unlink()
            digest = hashlib.sha256(repr(list(enumerate(records))).encode()).hexdigest()
            said = archive_tools.run_reader(fixture.BUILD, READERS, url, self.endpoint, *files)
            self.assertEqual(said.splitlines(), [digest] * 3 + ["refuses to write"])
        self.vlog(*where, "delete", "default", "--yes")
        self.vlog(*where, "archive", "purge", "cold", url.rpartition("/")[2], "--yes")
        self.assertEqual(json.loads(self.vlog(*where, "archive", "list", "cold", "--format", "json")), {"tables": []})


class Folder(AnyStore, Rig):
    def test_the_guides_query_runs_on_a_live_log(self):
        archive_tools.programs(fixture.BUILD)
        self.cluster_with(self.store())
        log = self.connect().log("default")
        log.set_archive("cold")
        log.append_all([b"order %d" % number for number in range(100)])
        log.archive_now()
        query, = manual.blocks("docs/operate/archive.md", "python")
        said = archive_tools.run_reader(fixture.BUILD, query, self.status()["table"]["url"])
        self.assertIn(", 19, 97)]", said)

    def test_an_unmounted_folder_is_unavailable_and_is_not_created_again(self):
        where = self.directory_with(self.store())
        self.vlog(*where, "append", "old")
        self.vlog(*where, "archive", "on", "cold", "--local-for", "0s")
        poll(lambda: self.vlog(*where, "keep") or self.status(*where)["keeping"]["archive"]["evicted"] == 1, str)
        os.rename(self.path("cold"), self.path("mounted"))
        for mount_point in (False, True):
            if mount_point:
                os.mkdir(self.path("cold"))
            self.vlog(*where, "append", "new")
            for command in (["archive", "now"], ["keep"], ["read"], ["archive", "verify"], ["trim", "1"]):
                self.assertIn("mounted", self.vlog(*where, *command, code=1))
            self.assertEqual(os.path.exists(self.path("cold")) and os.listdir(self.path("cold")), mount_point and [])
        os.rename(self.path("mounted"), self.path("cold"))
        self.assertEqual(self.vlog(*where, "archive", "now"), "3\n")
        self.assertEqual(self.vlog(*where, "read"), "old\nnew\nnew\n")

    def test_a_folder_that_one_node_does_not_share_is_refused_until_a_reload(self):
        self.cluster_with(self.store())
        self.vlog("append", "a record")
        config = pathlib.Path(self.path("nodes.toml"))
        shared = config.read_text()
        config.write_text(shared.replace(self.store(), self.folder_store("local")))
        self.nodes[1].process.send_signal(signal.SIGHUP)
        poll(lambda: "every node" in self.attempt("archive", "on", "cold")[1] or not self.vlog("archive", "off"), str)
        config.write_text(shared)
        self.reload()
        self.await_output("on nodes", "archive", "on", "cold")
        self.assertEqual(os.listdir(self.path("local")), [])

    def test_consumers_go_on_after_a_restore(self):
        self.cluster_with(self.store())
        store = self.connect()
        log = store.log("orders")
        log.append_all([b"%d" % number for number in range(10)])
        for name, cursor in (("slow", "2"), ("fast", "9")):
            self.vlog("--log", "orders", "consume", name, "--until-tail", "--", "true")
            self.vlog("--log", "orders", "consumers", "seek", name, cursor)
        self.vlog("backup", "--store", "cold")
        table = self.status("--log", "orders")["table"]["name"]
        self.assertIn("archive purge cold " + table, self.vlog("delete", "orders", "--yes"))
        self.vlog("restore", "cold", table, "--until", "6")
        self.vlog("--log", "orders", "append", "new")
        self.assertEqual(self.vlog("--log", "orders", "trim", "7").splitlines()[-1], "2")
        for name, expected in (("slow", "2345new"), ("fast", "new")):
            self.assertIn(expected, self.vlog("--log", "orders", "consume", name, "--until-tail", "--", "cat"))

    def test_a_restore_prints_the_seek_that_starts_a_consumer_again(self):
        where = self.directory_with(self.store())
        self.vlog(*where, "--log", "orders", "append", "first")
        self.vlog(*where, "--log", "orders", "consume", "start", "--until-tail", "--", "true")
        self.vlog(*where, "backup", "--store", "cold")
        where = self.directory_with(self.store(), "new")
        for _ in range(2):  # The first restore may have been killed before it said so.
            self.assertIn("vlog --log orders consumers seek start 1", self.vlog(*where, "restore", "cold", "--all"))
        self.vlog(*where, "--log", "orders", "consumers", "seek", "start", "1")
        self.assertNotIn("seek", self.vlog(*where, "restore", "cold", "--all"))

    def test_a_restored_record_keeps_its_key_and_a_reused_lsn_gets_another(self):
        def keys(store, batch, *appended):
            found = []
            with store:
                log = store.log("default")
                for record in appended:
                    log.append(record)
                log.consume("c", lambda record: found.append(record.key), batch=batch, until_tail=True)
            return found
        self.cluster_with(self.store())
        self.vlog("append", "a")
        self.vlog("append", "b")
        self.vlog("reconfigure", "--to", "striped")
        self.vlog("append", "c" * 100_000)
        self.vlog("backup", self.path("copy"))
        self.vlog("backup", "--store", "cold")
        table = self.status()["table"]["name"]
        before = keys(self.connect(), 1, b"d")
        self.vlog("consumers", "seek", "c", "0")
        self.vlog("delete", "default", "--yes")
        self.vlog("restore", "cold", table, "--until", "3")
        for store in (self.connect(), vl.open(self.path("copy"))):
            after = keys(store, 3, b"d")
            self.assertEqual([old == new for old, new in zip(before, after)], [True, True, True, False])

    def test_all_logs_are_restored_into_a_directory(self):
        self.cluster_with(self.store())
        for name in ("a", "b"):
            self.vlog("--log", name, "append", "first of " + name)
        self.vlog("--log", "b", "seal", "--yes", "--reason", "over")
        self.vlog("backup", "--store", "cold")
        where = self.directory_with(self.store())
        self.vlog(*where, "restore", "cold", "--all")
        self.assertEqual(self.vlog(*where, "restore", "cold", "--all").count("it exists"), 2)
        self.vlog(*where, "--log", "a", "append", "second")
        self.assertEqual(self.vlog(*where, "--log", "a", "read"), "first of a\nsecond\n")
        self.assertIn("permanently sealed", self.vlog(*where, "--log", "b", "append", "second", code=1))

    def test_all_takes_the_table_of_an_earlier_restore_and_not_the_mistake(self):
        where = self.directory_with(self.store())
        for record in ("good", "mistake"):
            self.vlog(*where, "append", record)
        self.vlog(*where, "backup", "--store", "cold")
        table = self.status(*where)["table"]["name"]
        self.vlog(*where, "delete", "default", "--yes")
        self.vlog(*where, "restore", "cold", table, "--until", "1")
        where = self.directory_with(self.store(), "new")
        self.vlog(*where, "restore", "cold", "--all")
        self.assertEqual(self.vlog(*where, "read"), "good\n")

    def test_a_record_near_the_frame_limit_is_read_after_small_ones(self):
        self.cluster_with(self.store(), "--limits-record", "2MiB", "--limits-frame", "2200KiB")
        log = self.connect().log("default")
        records = [b"s" * 1000] * 900 + [b"L" * (2 << 20)]
        log.append_all(records[:-1])
        log.append(records[-1])
        log.set_archive("cold", local_for=0)
        self.await_evicted(len(records))
        self.assertTrue([record.data for record in log.read()] == records)

    def test_permissions(self):
        self.cluster_with(self.store())
        self.vlog("append", "a record")
        self.vlog("archive", "on", "cold", "--local-for", "0s")
        self.await_evicted(1)
        table = self.status()["table"]["name"]
        self.vlog("cert", "client", "app", "--certs", self.certs)
        self.vlog("access", "remove", "*", "read,append,trim,reconfigure", "*")
        commands = {"read": [["read"], ["archive", "verify"], ["archive", "files"], ["archive", "status"]],
                    "append": [["archive", "now"]], "trim": [["retention", "--keep-for", "9d"]],
                    "reconfigure": [], None: [["archive", "on", "cold"], ["archive", "off"], ["archive", "skip"],
                                              ["archive", "list", "cold"], ["restore", "cold", table, "--into", "x"],
                                              ["archive", "purge", "cold", table, "--yes"]]}
        for right, needing in commands.items():
            for command in needing:
                self.assertIn("has no permission", self.vlog("--as", "app", *command, code=1))
            if right:
                self.vlog("access", "allow", "app", right, "default")
                for command in needing:
                    poll(lambda: self.attempt("--as", "app", *command)[0] == 0, lambda: command)

    def test_full_disks_recover_by_eviction(self):
        for number in (1, 2, 3):
            os.mkdir(self.path(str(number)))
            mount = ["mount", "-t", "tmpfs", "-o", "size=80m", "tmpfs", self.path(str(number))]
            if subprocess.run(mount, capture_output=True).returncode != 0:
                self.skipTest("a small file system cannot be mounted (environment)")
            self.addCleanup(subprocess.run, ["umount", "--lazy", self.path(str(number))])
        self.cluster_with(self.store())
        log = self.connect().log("default")
        log.set_archive("cold", every=3600)
        record = random.Random(1).randbytes(500_000)

        def appended(number):
            """An append gives up on full disks after five seconds, which an eviction can exceed."""
            try:
                return log.append(b"%d" % number + record, at=number) == number
            except vl.Error as error:
                self.assertTrue(isinstance(error, vl.Conflict) or "disk is full" in str(error), error)
                return isinstance(error, vl.Conflict)
        for number in range(500):
            poll(lambda: appended(number), lambda: "the disks stay full")
        self.assertEqual(log.tail(), 500)
        self.assertTrue(all(each.data == b"%d" % each.lsn + record for each in log.read()))

    def test_retention_in_a_directory(self):
        where = ("--dir", self.path("d"))
        with vl.open(where[1]) as store:
            log = store.log("default")
            log.set_retention(keep_bytes=10_000)
            for _ in range(100):
                log.append(b"x" * 1000)
        self.assertIn(self.vlog(*where, "read").count("\n"), (10, 11))
        self.assertEqual(self.vlog(*where, "read", "--since", "0s"), "")
        self.assertEqual(self.vlog(*where, "retention", "--keep-for", "1s"), "kept for 1s up to 10000B\n")
        poll(lambda: self.vlog(*where, "keep") or self.vlog(*where, "read") == "", str)
        self.assertEqual(self.vlog(*where, "retention", "--off"), "off\n")

    def test_an_embedded_node_takes_its_store_from_its_settings(self):
        self.folder_store()
        port, = fixture.free_ports(1)
        settings = {"stores.cold.url": "file://" + self.path("cold")}
        with vl.member(id=1, peers=f"1=127.0.0.1:{port}", directory=self.path("m"), init=True,
                       settings=settings) as store:
            log = store.log("default")
            log.set_archive("cold")
            log.append(b"old")
            self.assertEqual(log.archive_now(), 1)
            poll(lambda: log.lsn_at(time.time()) == 1, lambda: "the record has no mark")
            self.assertEqual(log.lsn_at(time.time() - 3600), 0)
        self.assertEqual(len(list(pathlib.Path(self.path("cold")).glob("*/data/*.parquet"))), 1)

    def test_mistakes(self):
        where = self.directory_with(self.store())
        self.vlog(*where, "append", "a record")
        for command, advice in (
                ("retention --keep-for 90", "h, d (the unit is missing)"), ("retention --keep-for 0", "forever"),
                ("retention --keep-for 6m", "months"), ("retention --keep-bytes 100", "unit"),
                ("retention --keep-for -1h", "duration"), ("retention --keep-bytes 0", "unlimited"),
                ("read --since yesterday", "zone"), ("read --since 2026-01-31T09:30:00", "zone"),
                ("archive on", "STORE"), ("archive on clod", "only cold"), ("archive now", "archive on"),
                ("archive on cold --every 0s", "at least 1s"), ("archive now --every 5s", "flag"),
                ("archive purge cold default-0123456789abcdef", "--yes"), ("archive purge cold .. --yes", "not an archive table"),
                ("restore cold", "--all"), ("restore cold default", "archive list"),
                ("restore cold --all --until 7", "time"), ("backup", "--store")):
            self.assertIn(advice, self.vlog(*where, *command.split(), code=2), command)
        for text, advice in (('[store.cold]\nurl = "x"', "[stores.NAME]"), ('[stores.cold]\nurl = "/mnt"', "file:///"),
                             ('[stores.cold]\nurl = "s3://b"', "endpoint"),
                             ('[stores.cold]\nsecret = "hunter2"', "credentials_file"),
                             ('[stores.cold]\nurl = "s3://b"\nendpoint = "http://me:hunter2@127.0.0.1"', "login")):
            said = self.vlog(*self.directory_with(text), "archive", "on", "cold", code=2)
            self.assertTrue(advice in said and "stores.toml:" in said and "hunter2" not in said, said)
        self.directory_with("\ufeff" + self.store().replace("\n", "\r\n"))
        self.vlog(*where, "archive", "on", "cold")


class AnyS3(AnyStore):
    def store(self):
        self.endpoint = self.endpoint or self.server().endpoint
        return self.s3_store(self.endpoint)

    def test_each_request_breaks_in_turn(self):
        server = self.server()
        direct = self.s3_store(server.endpoint)
        records = "".join(f"{number}\n" for number in range(50))

        def round_trip(how):
            # libcurl itself repeats a request that fails on a connection that it has used before.
            attempts = [how, how, 0] if how in ("lost request", "lost reply") else [how, 0]
            proxy, turns, name = archive_tools.Proxy(self, server), {}, str(how).replace(" ", "-")
            proxy.answer = lambda *request: next(turns.setdefault(request, itertools.cycle(attempts)))
            store = direct.replace(server.endpoint, proxy.endpoint).replace("/a/b", "/" + name)
            old, new = self.directory_with(store, name), self.directory_with(store, name + "-new")
            self.vlog(*old, "append", "--lines", "-", text=records)
            self.vlog(*old, "archive", "on", "cold")
            self.vlog(*old, "archive", "now")
            self.vlog(*old, "archive", "verify")
            self.vlog(*new, "restore", "cold", "--all")
            table = self.status(*new)["table"]["name"]
            self.vlog(*new, "archive", "off", "--recall")
            self.vlog(*new, "archive", "purge", "cold", table, "--yes")
            self.assertEqual(self.vlog(*new, "read"), records)
            self.assertEqual({method for method, _ in turns}, {"GET", "PUT", "DELETE"})

        with ThreadPoolExecutor(len(archive_tools.Proxy.BREAKS)) as pool:
            list(pool.map(round_trip, archive_tools.Proxy.BREAKS))

    def test_a_restore_with_read_only_keys(self):
        proxy = archive_tools.Proxy(self, self.server())
        old, new = (self.directory_with(self.s3_store(proxy.endpoint), name) for name in ("old", "new"))
        self.vlog(*old, "append", "a record")
        self.vlog(*old, "backup", "--store", "cold")
        proxy.answer = lambda method, path: 0 if method == "GET" else 403
        self.assertIn("the log has no archive", self.vlog(*new, "restore", "cold", "--all"))
        proxy.answer = lambda method, path: 403
        self.assertEqual(self.vlog(*new, "read"), "a record\n")

    def test_a_listing_of_several_pages(self):
        where = self.directory_with(self.store())
        table = "gone-0123456789abcdef"
        archive_tools.run_reader(fixture.BUILD, f"""
import pyarrow.fs
system = pyarrow.fs.S3FileSystem(endpoint_override="{self.endpoint}", region="us-east-1", access_key="{KEY}",
                                 secret_key="{SECRET}")
for number in range(1100):
    system.open_output_stream("logs/a/b/{table}/data/%d+&" % number).close()
""")
        said = self.vlog(*where, "archive", "purge", "cold", table, "--yes", "--format", "json")
        self.assertEqual(json.loads(said.splitlines()[-1])["objects"], 1100)


class Rclone(AnyS3, Rig):
    test_other_tools_read_every_byte_in_place = None  # deltalake rejects its replies to range requests

    def server(self):
        return archive_tools.Rclone(self, fixture.BUILD, self.path("rclone"))


class S3(AnyS3, Rig):
    server = Rig.minio

    def test_wrong_keys_and_buckets_are_named_and_keys_are_read_again(self):
        where = self.directory_with(self.store().replace("s3://logs", "s3://lgos"))
        self.vlog(*where, "append", "old")
        self.assertIn("create the bucket", self.vlog(*where, "archive", "on", "cold", code=1))
        self.cluster_with(self.store())
        self.vlog("append", "old")
        self.vlog("archive", "on", "cold", "--local-for", "0s")
        self.await_evicted(1)
        self.set_secret("expired-secret")
        self.vlog("append", "new")
        said = "".join(self.vlog(*command, code=1) for command in (["archive", "now"], ["read"], ["archive", "status"]))
        errors = [line for line in said.splitlines() if "log default is unavailable" not in line]
        self.assertEqual("".join(errors).count("HTTP 403"), 3, said)
        self.assertIn("store 'cold'", self.vlog("status"))
        self.assertEqual(self.nodes[0].metric('vlog_keeper_failing{log="default"}'), 1)
        for text in [said] + [node.log() for node in self.nodes]:
            self.assertFalse(KEY in text or "expired-secret" in text, text)
        self.set_secret(SECRET)
        self.assertEqual(self.vlog("archive", "now"), "2\n")
        self.assertEqual(self.vlog("read"), "old\nnew\n")

    def test_a_busy_store_is_asked_less_often_and_a_hung_request_ends(self):
        proxy = archive_tools.Proxy(self, self.minio())
        where = self.directory_with(self.s3_store(proxy.endpoint))
        self.vlog(*where, "append", "a record")
        asked = []
        proxy.answer = lambda method, path: asked.append(path) or 503
        self.assertIn("503 SlowDown", self.vlog(*where, "archive", "on", "cold", code=1))
        self.assertEqual(len(asked), 5)
        proxy.answer = lambda method, path: "expired token"
        self.assertIn("renew the credentials", self.vlog(*where, "archive", "on", "cold", code=1))
        # A slow command may already start the upload, which must be left for the next one.
        proxy.answer = lambda method, path: asked.append(path) or (503 if len(asked) % 3 or ".parquet" in path else 0)
        self.vlog(*where, "archive", "on", "cold")
        proxy.answer = lambda method, path: None if path.endswith(".parquet") else 0
        self.assertIn("Timeout", self.vlog(*where, "archive", "now", code=1))
        proxy.answer = lambda method, path: 0
        self.assertIn("1", self.vlog(*where, "archive", "now"))

    def test_https_needs_the_right_ca(self):
        certificates = self.path("minio-certificates")
        os.mkdir(certificates)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=minio", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", "private.key", "-out", "public.crt"],
                       cwd=certificates, capture_output=True, check=True)
        store = self.s3_store(self.minio(certificates=certificates).endpoint)
        where = self.directory_with(store)
        self.vlog(*where, "append", "a record")
        self.assertIn("ca_file", self.vlog(*where, "archive", "on", "cold", code=1))
        self.directory_with(store + f'ca_file = "{certificates}/public.crt"\n')
        self.assertEqual(self.vlog(*where, "backup", "--store", "cold"), "log default: confirmed [0, 1)\n")


if __name__ == "__main__":
    fixture.main()
