#!/usr/bin/env python3
"""The Python package, and through it vlog_store.h: python_test.py BUILD_DIR [TEST...]"""

import asyncio
import contextlib
import ctypes
import gc
import mmap
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import threading
import time

import embedding_rig
import fixture
from embedding_rig import ROOT, vl
from fixture import PATIENCE, environment, free_ports


class Total(vl.Machine):
    def __init__(self):
        self.total = 0

    def apply(self, entry):
        self.total += int(entry.command) * (10 if self.version else 1)
        return self.save()

    def save(self):
        return b"%d" % self.total

    def restore(self, saved):
        self.total = int(saved)


class InADirectory(embedding_rig.Rig):
    def setUp(self):
        super().setUp()
        self.store = vl.open(self.path("data"))
        self.addCleanup(self.store.close)
        self.log = self.store.log("a")

    def data(self, name):
        return [record.data for record in self.store.log(name).read()]

    def test_appends_end_in_a_removed_directory(self):
        self.log.append(b"first")
        shutil.rmtree(self.path("data"))
        time.sleep(1.1)
        with self.assertRaisesRegex(vl.Error, "was removed while it was written"):
            self.log.append(b"lost")
        with contextlib.suppress(vl.Error):
            self.store.close()

    def test_appends_go_on_in_a_renamed_directory(self):
        self.log.append(b"first")
        os.rename(self.path("data"), self.path("moved"))
        time.sleep(1.1)
        self.assertEqual(self.log.append(b"second"), 1)
        os.rename(self.path("moved"), self.path("data"))

    def test_a_writer_leaves_a_new_directory_at_its_old_path_alone(self):
        os.rename(self.path("data"), self.path("moved"))
        with vl.open(self.path("data")) as other:
            with self.assertRaisesRegex(vl.Error, "is now another directory"):
                self.store.log("b")
            self.assertEqual(other.logs(), [])
        with contextlib.suppress(vl.Error):
            self.store.close()

    def test_the_handle_of_a_deleted_log_spares_the_consumers_of_a_later_one(self):
        self.store.delete("a")
        self.store.log("a").consumer("c").close()
        for call in (lambda: self.log.seek_consumer("c", 0), lambda: self.log.delete_consumer("c"),
                     lambda: self.log.consumer("d")):
            self.assertRaises(vl.NotFound, call)

    def test_removing_the_lock_file_admits_no_second_writer(self):
        os.remove(self.path("data/LOCK"))
        with self.assertRaisesRegex(vl.Error, "whose lock file was removed"):
            vl.open(self.path("data"))
        self.assertEqual(self.log.append(b"first"), 0)
        self.store.close()
        with vl.open(self.path("data")) as again:
            self.assertEqual(again.log("a").append(b"second"), 1)

    def test_a_deleted_log_lasts_as_long_as_its_users(self):
        self.log.append(b"1")
        writer, consumer = self.log.take_over(b"2"), self.log.consumer("c")
        replica = self.store.replica("m", Total())
        for name in ("a", "m"):
            self.store.delete(name)
        del self.log
        for number in range(20):
            self.store.log("job").append(b"%d" % number)
            self.store.delete("job")
            time.sleep(0.02)
        for call in (lambda: writer.append(b"3"), consumer.next, lambda: replica.propose(b"1")):
            with self.assertRaises(vl.Error):
                call()
        self.assertEqual(self.store.log("a").append(b"new"), 0)

    def test_batches_reads_and_gaps(self):
        records = [b"", b"\0\xff\n", bytearray(b"b"), memoryview(b"1234").cast("H")]
        self.assertEqual(self.log.append_all(records), 0)
        self.log.reconfigure()
        self.assertEqual(self.log.append(b"x" * 2**20), 4)
        self.assertEqual(list(self.log.read(1, 4)), [(1, b"\0\xff\n"), (2, b"b"), (3, b"1234")])
        self.assertEqual(self.log.trim(2), 2)
        self.assertEqual([record.lsn for record in self.log.read(end=99)], [2, 3, 4])
        with self.assertRaises(vl.Gap) as raised:
            list(self.log.read(0))
        self.assertEqual((raised.exception.end, raised.exception.lost), (2, False))
        with self.assertRaises(vl.Timeout):
            next(self.log.follow(5, timeout=0.01))
        self.store.log("b")
        self.store.delete("a")
        self.assertEqual(self.store.logs(), ["b"])
        self.assertRaises(vl.NotFound, self.log.append, b"x")

    def test_mistakes_store_nothing(self):
        for error, call in (
                (TypeError, lambda: self.log.append("text")), (TypeError, lambda: self.log.append(5)),
                (TypeError, lambda: self.log.append_all(b"ab")), (TypeError, lambda: self.log.append(b"", at=0.0)),
                (vl.InvalidArgument, lambda: self.log.append_all([])),
                (vl.InvalidArgument, lambda: self.log.append_all([b"x" * 2**19] * 3)),
                (vl.InvalidArgument, lambda: self.log.append(b"x", at=-1)),
                (vl.InvalidArgument, lambda: self.log.trim(-1)),
                (vl.InvalidArgument, lambda: self.store.log("a\0b")),
                (vl.InvalidArgument, lambda: self.store.log("../a")),
                (vl.InvalidArgument, lambda: self.log.consumer("c", tries=0)),
                (vl.NotFound, lambda: self.store.log("b", create=False)),
                (vl.AlreadyExists, lambda: vl.open(self.path("data"))),
                (TypeError, lambda: self.store.replica("m", Total))):
            self.assertRaises(error, call)
        self.assertEqual((self.log.tail(), self.store.logs()), (0, ["a"]))
        self.assertFalse(issubclass(vl.OutcomeUnknown, vl.NotDone))
        self.store.close()
        self.assertRaises(vl.Closed, self.log.append, b"x")

    def test_a_writer_pipelines_and_stays_fenced(self):
        writer = self.log.writer(at=0)
        pending = [writer.append_async(b"%d" % i) for i in range(1000)]
        self.assertEqual([each.result() for each in pending], list(range(1000)))
        self.assertEqual(self.log.take_over(b"new").token, 1000)
        for _ in range(2):
            with self.assertRaises(vl.Conflict) as raised:
                writer.append(b"stale")
            self.assertEqual(raised.exception.tail, 1001)

    def test_asyncio_awaits_and_cancels(self):
        async def main():
            waiting = asyncio.ensure_future(self.log.read_async(0))
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(self.log.read_async(0), 0.01)
            lsns = await asyncio.gather(*(self.log.append_async(b"x") for _ in range(3000)))
            return lsns, (await waiting)[0]
        def queues():
            return sum("eventfd" in os.path.realpath(path) for path in pathlib.Path("/proc/self/fd").iterdir())
        gc.collect()  # of the stores of earlier tests
        before = queues()
        self.assertEqual(asyncio.run(main()), (list(range(3000)), (0, b"x")))
        self.assertEqual(queues(), before)

    def test_a_handler_of_the_wrong_shape_passes_no_record(self):
        self.log.append(b"x")
        for handler in (lambda record: record.data, lambda record: ["text"], lambda record: Awaitable()):
            with self.assertRaises(TypeError):
                self.log.consume("c", handler, to="out", tries=1, until_tail=True)
        self.assertEqual([(each.cursor, each.tries, each.holder) for each in self.log.consumers()], [(0, 0, "")])
        with self.log.consumer("c", to="out") as consumer:
            self.assertRaises(vl.InvalidArgument, consumer.ack)
            self.assertEqual(consumer.next()[0].data, b"x")
            self.assertRaises(vl.InvalidArgument, consumer.next)
            self.assertTrue(consumer.ack([b"y"]))
            self.assertRaises(vl.Timeout, consumer.next, 0)
        self.assertEqual(self.data("out"), [b"y"])

    def test_outputs_without_an_output_log_pass_no_record(self):
        self.log.append(b"x")
        self.assertRaises(TypeError, self.log.consume, "c", lambda record: [b"y"], until_tail=True)
        self.assertEqual(self.log.consumers()[0].cursor, 0)

    def test_a_snapshot_that_cannot_be_saved_raises(self):
        class Unsaved(Total):
            def save(self):
                raise ValueError("cannot save")

        with self.store.replica("unsaved", Unsaved()) as replica, self.assertLogs("virtuallog"):
            self.assertRaisesRegex(vl.Error, "cannot save", replica.snapshot)

    def test_the_directory_of_a_node_is_not_opened_as_a_log(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            member = (1, f"1=127.0.0.1:{taken.getsockname()[1]}", self.path("node"))
            self.assertRaises(TypeError, vl.member, *member, init="false")
            self.assertRaisesRegex(vl.AlreadyExists, "without init", vl.member, *member, init=True)
        self.assertRaisesRegex(vl.InvalidArgument, "cluster's node", vl.open, self.path("node"))
        vl.member(*member).close()

    def test_closing_the_store_ends_a_consumer_in_another_thread(self):
        handled = threading.Event()
        thread = threading.Thread(target=self.log.consume, args=("c", lambda record: handled.set()))
        thread.start()
        self.log.append(b"x")
        self.assertTrue(handled.wait(PATIENCE))
        self.store.close()
        thread.join(PATIENCE)
        self.assertFalse(thread.is_alive())

    def test_a_restart_does_not_wait_for_the_dead_holder(self):
        self.log.append(b"x")
        self.store.close()
        code = "vl.open('data').log('a').consume('c', lambda r: os._exit(7), lease=3600, tries=2, until_tail=True)"
        self.assertEqual([self.python(code).wait() for _ in range(4)], [7, 7, 7, 0])

    def test_a_lease_has_one_holder(self):
        first, second = self.store.lease("l"), self.store.lease("l")
        with first:
            self.assertRaises(vl.Timeout, second.acquire, 0.1)
            self.assertEqual((first.held, second.held), (True, False))
        with second:
            self.assertEqual((first.held, second.held), (False, True))
        self.assertGreater(second.token, first.token)

    def test_a_machine_is_restored_and_upgraded(self):
        class Newer(Total):
            known_version = 1
        with self.store.replica("m", Total()) as replica:
            self.assertEqual(replica.propose(b"2"), b"2")
            replica.snapshot()
            self.assertIsNotNone(replica.status().snapshot)
            self.assertRaises(ZeroDivisionError, replica.read, lambda machine: 1 // 0)
            self.assertRaisesRegex(vl.InvalidArgument, "deadlock", replica.read, lambda machine: self.log.tail())
        self.assertRaises(vl.Closed, replica.propose, b"1")
        replica = self.store.replica("m", Newer())
        replica.enable(1)
        self.assertEqual(replica.propose(b"3"), b"32")

    def test_a_callback_may_check_a_lease_but_not_wait_or_close(self):
        with self.store.replica("t", Total()) as replica, self.store.lease("l") as lease:
            self.assertTrue(replica.read(lambda _: lease.held))
            for call in (replica.close, replica.snapshot, self.store.close, self.store.logs,
                         lambda: asyncio.run(self.store.close_async()), lambda: asyncio.run(replica.close_async())):
                self.assertRaisesRegex(vl.InvalidArgument, "not allowed", replica.read, lambda _, call=call: call())
            replica.rebase_clock()
            self.assertEqual(replica.propose(b"2"), b"2")
            self.assertEqual(replica.read(lambda machine: machine.total, within=60), 2)
            self.assertRaises(vl.InvalidArgument, replica.read, str, within=-1)

    def test_a_snapshot_above_2_gib_is_copied_whole(self):
        memory = mmap.mmap(-1, 2**31 + 1, mmap.MAP_PRIVATE)
        memory[-1] = 7
        copied = vl._ffi.bytes_of(vl._ffi.Input(ctypes.addressof(ctypes.c_char.from_buffer(memory)), len(memory)))
        self.assertEqual((len(copied), copied[-1]), (2**31 + 1, 7))

    def test_an_exception_halts_the_replica_and_is_never_a_result(self):
        replica = self.store.replica("m", Total())
        with self.assertLogs("virtuallog"):
            self.assertRaises(vl.OutcomeUnknown, replica.propose, b"no number")
        self.assertIn("ValueError", replica.status().stopped)
        self.assertRaises(vl.Error, replica.read, lambda machine: machine.total)

    def test_exit_closes_and_a_forked_child_is_refused(self):
        program = self.python("""
            log = vl.open("other").log("a")
            if os.fork() == 0:
                try:
                    log.append(b"child")
                except vl.Closed as error:
                    sys.exit(str(error))
            os.wait()
            for i in range(100):
                log.append_async(b"parent")
        """)
        self.assertEqual((program.wait(), program.said().count("parent process")), (0, 1), program.said())
        self.assertEqual(self.vlog("--dir", self.path("other"), "--log", "a", "read"), "parent\n" * 100)

    def test_the_other_examples_run(self):
        for name, text in (("example-store", "2 records from 0"), ("example-consumer", "orders/bill/1/")):
            program = self.spawn(fixture.BUILD / "bin" / name, name)
            self.assertEqual(program.wait(), 0, program.said())
            self.assertIn(text, program.said())


class Awaitable:
    def __await__(self):
        yield


class OnACluster(embedding_rig.Rig):
    def test_ctrl_c_interrupts_every_call_while_the_cluster_is_frozen(self):
        node = self.secure(1)
        calls = ("log.append(b'x')", "log.append(b'x', at=0)", "log.take_over(b'x')", "next(log.follow())",
                 "log.consume('c', print)", "consumer.next()", "consumer.ack()", "lease.acquire()",
                 "replica.propose(b'x')", "replica.snapshot()", "store.wait()", "store.log('new')",
                 "log.append_async(b'x'); store.close()", "__import__('asyncio').run(wait())",
                 "vl.member(1, '1=127.0.0.1:%d,2=127.0.0.1:%d', 'member', init=True)" % tuple(free_ports(2)))
        self.connect().log("a").append(b"x")
        code = """
            class Nothing(vl.Machine):
                apply = restore = lambda self, given: None
                save = lambda self: b""
            async def wait():
                await log.append_async(b"x")
            with connect() as store:
                log, lease = store.log("a"), store.lease("l")
                replica = store.replica("m%d" % os.getpid(), Nothing())
                replica.propose(b"x")
                consumer = log.consumer("c%d" % os.getpid())
                if "ack" in sys.argv[1]:
                    consumer.next()
                print("ready")
                while not os.path.exists("frozen"):
                    time.sleep(0.02)
                signal.signal(signal.SIGALRM, lambda *_: signal.raise_signal(signal.SIGINT))
                signal.setitimer(signal.ITIMER_REAL, 0.1)
                exec(sys.argv[1])
        """
        programs = [self.python(code, call) for call in calls]
        for program in programs:
            program.await_text("ready")
        node.process.send_signal(signal.SIGSTOP)
        open(self.path("frozen"), "w").close()
        for call, program in zip(calls, programs):
            with self.subTest(call):
                self.assertEqual(program.wait(), -signal.SIGINT, program.said())

    def test_a_timeout_tells_writes_from_reads(self):
        node = self.secure(1)
        log = self.connect().log("a")
        log.append(b"x")
        log = self.connect(timeout=3).log("a")
        writer = log.take_over(b"x")
        node.process.send_signal(signal.SIGSTOP)
        calls = [log.append_async(b"x"), writer.append_async(b"x"), log.tail_async()]
        self.assertRaises(TimeoutError, calls[0].result, 0)
        self.assertRaises(vl.OutcomeUnknown, calls[0].result)
        self.assertRaises(vl.OutcomeUnknown, calls[1].result)
        self.assertRaises(vl.NotDone, calls[2].result)
        node.process.send_signal(signal.SIGCONT)
        self.assertRaisesRegex(vl.NotDone, "earlier append", writer.append, b"x")


EXAMPLE_OUTPUTS = {"records": "fenced; the tail is at 3", "consumers": "b'chair costs 5'", "counter": "1",
                   "workflows": "o-18 failed: not approved"}


def check_examples(test, **variables):
    """Runs the manual's examples in the test's folder, with only these variables to find the package."""
    clean = {name: value for name, value in environment().items() if name not in ("PYTHONPATH", "LD_LIBRARY_PATH")}
    examples = sorted((ROOT / "docs/examples/python").glob("*.py"))
    test.assertEqual({example.stem for example in examples}, set(EXAMPLE_OUTPUTS))
    for example in examples:
        done = subprocess.run(["/usr/bin/python3", example, "log-" + example.stem], cwd=test.folder, text=True,
                              env={**clean, **variables}, capture_output=True, timeout=PATIENCE)
        test.assertEqual(done.returncode, 0, done.stderr)
        test.assertIn(EXAMPLE_OUTPUTS[example.stem], done.stdout)


class Installed(embedding_rig.Rig):
    def pip(self, *arguments):
        """The part 'wheel' of tools/test sets VLOG_BUILD to nothing, so that pip compiles the sources."""
        subprocess.run(["/usr/bin/python3", "-m", "pip", *arguments, "--quiet", "--isolated", "--no-index",
                        "--disable-pip-version-check", "--no-cache-dir"], check=True,
                       env={"VLOG_BUILD": str(fixture.BUILD), **os.environ})

    def check_installation(self, source):
        site = pathlib.Path(self.path("site"))
        self.pip("install", "--root-user-action=ignore", "--target", site, source)
        self.assertTrue((site / "virtuallog/py.typed").exists())
        check_examples(self, PYTHONPATH=str(site), VLOG_LIBRARY="")
        self.assertNotIn(b".debug_info", (site / "virtuallog/libvlog.so.0").read_bytes())
        version = subprocess.check_output([site / "bin/vlog", "--version"], text=True)
        self.assertEqual(version, self.vlog("--version"))
        self.assertTrue((site / f"virtuallog-{version.strip()}.dist-info").exists())

    def test_pip_installs_it_from_a_git_url(self):
        if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", "HEAD:python/build_backend.py"]).returncode != 0:
            self.skipTest("the sources are not a git repository (environment)")
        self.check_installation("git+" + ROOT.as_uri())

    def test_pip_builds_a_wheel(self):
        self.pip("wheel", "--wheel-dir", self.folder, ROOT)
        self.check_installation(*pathlib.Path(self.folder).glob("*.whl"))

    def test_without_the_library_it_says_how_to_get_it(self):
        program = self.python("os.environ['VLOG_LIBRARY'] = 'libvlog-missing.so.0'; vl.open('data')")
        self.assertEqual(program.wait(), 1)
        self.assertRegex(program.said(), r"LibraryNotFound: libvlog-missing(?s:.*)tools/build vlog_c")


if __name__ == "__main__":
    fixture.main()
