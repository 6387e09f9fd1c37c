#!/usr/bin/env python3
"""libvlog.so on real nodes, what it shows, and the examples that need one or the other:
tests/integration/c_interface_test.py SOURCE_DIR LIBVLOG VLOGD EXAMPLE_PLAIN_C EXAMPLE_CLUSTER"""

import ctypes
import importlib.util
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import types
import unittest

import readme_test
import fixture
from fixture import PATIENCE, environment, free_ports

SOURCE = LIBVLOG = PLAIN_C = CLUSTER = ""
NOT_FOUND, UNAVAILABLE = 5, 14
MUST_EXIST = 1


def run(*command: str) -> tuple[int, str]:
    """Exit code and all that was said; libvlog.so is found as if it were installed."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=PATIENCE,
                          env={**environment(), "LD_LIBRARY_PATH": os.path.dirname(LIBVLOG)})
    return done.returncode, done.stdout


def python_example() -> types.ModuleType:
    """The example as a module. Once the library is loaded, its name is enough to find it."""
    ctypes.CDLL(LIBVLOG)
    spec = importlib.util.spec_from_file_location("from_python", os.path.join(
        SOURCE, "docs", "examples", "from_python.py"))
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class Options(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("log", ctypes.c_char_p),
                ("segment_bytes", ctypes.c_uint64), ("timeout_ms", ctypes.c_uint32),
                ("flags", ctypes.c_uint32)]


class Library(unittest.TestCase):
    def test_it_shows_what_the_header_declares_and_nothing_else(self) -> None:
        shown = subprocess.run(["nm", "-D", "--defined-only", LIBVLOG], stdout=subprocess.PIPE,
                               text=True, check=True).stdout
        names = [line.split()[-1] for line in shown.splitlines()]
        code = ""
        for header in ("vlog.h", "vlog_cluster.h", "vlog_flow.h", "vlog_op.h", "vlog_replica.h", "vlog_store.h"):
            with open(os.path.join(SOURCE, "src", "c", header)) as file:
                code += re.sub(r"/\*.*?\*/", "", file.read(), flags=re.S)
        self.assertEqual(sorted(names), sorted(re.findall(r"\b(vlog_\w+)\(", code)))

    def test_its_name_has_the_version_of_the_interface(self) -> None:
        said = subprocess.run(["readelf", "-d", LIBVLOG], stdout=subprocess.PIPE, text=True,
                              check=True).stdout
        self.assertIn("[libvlog.so.0]", said)


class Examples(unittest.TestCase):
    def test_each_appends_and_reads_on_in_one_directory(self) -> None:
        python = os.path.join(SOURCE, "docs", "examples", "from_python.py")
        with tempfile.TemporaryDirectory() as folder:
            log = os.path.join(folder, "log")
            self.assertEqual(run(PLAIN_C, log), (0, "0 hello\n1 world\n"))
            self.assertEqual(run(sys.executable, python, log), (0, "2 hello\n3 world\n"))
            self.assertEqual(run(PLAIN_C, log), (0, "4 hello\n5 world\n"))

    def test_the_commands_of_the_readme(self) -> None:
        readme_test.ROOT = SOURCE
        build, *others = readme_test.commands("In C and Python").splitlines(keepends=True)
        self.assertTrue(build.startswith("tools/build "), build)
        with tempfile.TemporaryDirectory() as root:
            os.mkdir(os.path.join(root, "build"))
            os.symlink(os.path.dirname(LIBVLOG), os.path.join(root, "build", "lib"))
            for folder in ("docs", "src"):
                os.symlink(os.path.join(SOURCE, folder), os.path.join(root, folder))
            done = subprocess.run(["bash", "-e", "-c", "".join(others)], cwd=root, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  timeout=PATIENCE, env=environment())
        self.assertEqual((done.returncode, done.stdout),
                         (0, "0 hello\n1 world\n2 hello\n3 world\n"))

    def test_errors_are_told(self) -> None:
        python = os.path.join(SOURCE, "docs", "examples", "from_python.py")
        for command in ([PLAIN_C], [sys.executable, python]):
            code, said = run(*command, "/dev/null/log")
            self.assertEqual(code, 1)
            self.assertIn("/dev/null", said)


class Cluster(fixture.Cluster):
    def setUp(self) -> None:
        super().setUp()
        self.c = python_example()

    def nodes_text(self) -> str:
        return self.addresses()

    def code_of(self, function: str, *arguments: object) -> int:
        """The code that a call fails with."""
        with self.assertRaises(self.c.LogError) as caught:
            self.c.call(function, *arguments)
        return caught.exception.code

    def test_logs_of_a_cluster(self) -> None:
        self.start(3)
        self.assertEqual(run(CLUSTER, self.nodes_text()), (0, "0 hello\n1 world\n"))
        log = self.c.Log("vlog_connect", self.nodes_text())
        self.assertEqual([log.append(b"a"), log.append(b"b")], [0, 1])
        self.c.call("vlog_reconfigure", log.handle, b"paxos", None)
        self.assertEqual(log.append(b"on paxos"), 2)
        self.assertEqual(list(log.follow(0, wait_ms=100)),
                         [(0, b"a"), (1, b"b"), (2, b"on paxos")])
        log.close()

        options = Options(ctypes.sizeof(Options), b"example", 0, 0, MUST_EXIST)
        handle = ctypes.c_void_p()
        connect = ("vlog_connect", self.nodes_text().encode(), ctypes.byref(options),
                   ctypes.byref(handle))
        self.c.call(*connect)
        self.c.call("vlog_close", handle)
        options.log = b"nobody"
        self.assertEqual(self.code_of(*connect), NOT_FOUND)
        self.assertIsNone(handle.value)

    def test_no_call_is_kept_by_nodes_that_are_silent(self) -> None:
        self.start(3)
        options = Options(ctypes.sizeof(Options), None, 0, 300, 0)
        handle = ctypes.c_void_p()
        self.c.call("vlog_connect", self.nodes_text().encode(), ctypes.byref(options),
                    ctypes.byref(handle))
        for node in self.nodes:
            node.process.send_signal(signal.SIGSTOP)
        begin = time.monotonic()
        # Sent, and nobody can say what became of it.
        self.assertEqual(self.code_of("vlog_append", handle, b"x", ctypes.c_size_t(1), None),
                         self.c.UNKNOWN)
        self.assertEqual(self.code_of("vlog_reconfigure", handle, None, None), self.c.UNKNOWN)
        tail = ctypes.c_uint64()
        self.assertIn(self.code_of("vlog_tail", handle, ctypes.byref(tail)),
                      (self.c.DEADLINE_EXCEEDED, UNAVAILABLE))
        self.c.libvlog.vlog_close(handle, None)
        self.assertLess(time.monotonic() - begin, PATIENCE)

    def test_the_limits_of_a_follower_and_of_connect_hold_with_silent_nodes(self) -> None:
        self.start(3)
        log = self.c.Log("vlog_connect", self.nodes_text())
        log.append(b"a")
        reader, record = ctypes.c_void_p(), ctypes.c_void_p()
        self.c.call("vlog_follow", log.handle, ctypes.c_uint64(0), 100, ctypes.byref(reader))
        for node in self.nodes:
            node.process.send_signal(signal.SIGSTOP)
        # The read itself would fail much later, and with another message.
        with self.assertRaisesRegex(self.c.LogError, "timed out and is still in flight"):
            self.c.call("vlog_next", reader, ctypes.byref(record))
        options = Options(ctypes.sizeof(Options), None, 0, 100, 0)
        with self.assertRaisesRegex(self.c.LogError, "not available within the timeout"):
            self.c.call("vlog_connect", self.nodes_text().encode(), ctypes.byref(options),
                        ctypes.byref(ctypes.c_void_p()))
        for node in self.nodes:
            node.process.send_signal(signal.SIGCONT)
        fixture.poll(lambda: self.c.libvlog.vlog_next(reader, ctypes.byref(record), None) == 0,
                        lambda: "the reader does not go on")
        self.c.libvlog.vlog_reader_close(reader)
        log.close()

    def test_the_threads_of_the_library_block_signals(self) -> None:
        self.start(1)
        before = set(os.listdir("/proc/self/task"))
        logs = [self.c.Log("vlog_connect", self.nodes_text()),
                self.c.Log("vlog_open", os.path.join(self.folder, "embedded"))]
        threads = set(os.listdir("/proc/self/task")) - before
        self.assertGreaterEqual(len(threads), 3)
        for thread in threads:
            with open("/proc/self/task/%s/status" % thread) as file:
                blocked = int(file.read().split("SigBlk:")[1].split()[0], 16)
            for number in (signal.SIGTERM, signal.SIGINT, signal.SIGCHLD, signal.SIGSEGV):
                self.assertEqual(blocked >> (number - 1) & 1, number != signal.SIGSEGV)
        for log in logs:
            log.close()

    def test_a_cluster_that_is_not_there(self) -> None:
        port, = free_ports(1)
        with self.assertRaises(self.c.LogError) as caught:
            self.c.Log("vlog_connect", "127.0.0.1:%d" % port)
        self.assertEqual(caught.exception.code, UNAVAILABLE)
        self.assertIn(str(port), str(caught.exception))


if __name__ == "__main__":
    if len(sys.argv) < 6:
        sys.exit(__doc__)
    SOURCE, LIBVLOG, fixture.VLOGD, PLAIN_C, CLUSTER = map(os.path.abspath, sys.argv[1:6])
    unittest.main(argv=sys.argv[:1] + sys.argv[6:])
