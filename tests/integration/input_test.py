#!/usr/bin/env python3
"""Oversized and oddly encoded input, and users' text on terminals:
tests/integration/input_test.py DIRECTORY-OF-THE-PROGRAMS [TEST...]"""

import contextlib
import os
import pathlib
import pty
import resource
import socket
import subprocess
import sys
import tempfile
import unittest

from fixture import PATIENCE, environment, free_ports, poll

BIN = ""
SCENARIO = "write 1 writer, 60 B, 50/s\n200ms end\n"


def as_windows_saves(text: str) -> bytes:
    return b"\xef\xbb\xbf" + ("\n" + text + " \n").replace("\n", "\r\n").encode()


class Input(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def file(self, data: bytes) -> str:
        (self.folder / "file").write_bytes(data)
        return "file"

    def call(self, program: str, *arguments: str, code: int = 0) -> str:
        def cap() -> None:
            resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))
        done = subprocess.run([os.path.join(BIN, program), *arguments], cwd=self.folder,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=PATIENCE, env=environment(),
                              preexec_fn=cap)
        said = done.stdout.decode()
        self.assertEqual(done.returncode, code, said[:2000])
        return said

    def on_terminal(self, *arguments: str, typed: bytes = b"") -> tuple[int, bytes]:
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with subprocess.Popen([os.path.join(BIN, "vlog"), "--dir", "d", *arguments], cwd=self.folder,
                              stdin=theirs, stdout=theirs, stderr=theirs, env=environment()) as child:
            os.close(theirs)
            os.write(ours, typed)
            shown = b""
            with contextlib.suppress(OSError):
                while piece := os.read(ours, 4096):
                    shown += piece
        return child.returncode, shown

    def readers(self) -> list[tuple[str, ...]]:
        """Commands that parse the file that follows them."""
        commands = [("vlogd", "--check-config", "--config"), ("vlog-sim",), ("vlog", "check"),
                    ("vlog", "report"), ("vlog", "bench", "--plan"), ("vlog", "cert", "show"),
                    ("vlog-kv", "--dir", "d", "--password-file")]
        return [each for each in commands if os.path.exists(os.path.join(BIN, each[0]))]

    def test_a_huge_file_is_refused_with_the_limit(self) -> None:
        with open(self.folder / "file", "wb") as file:
            file.truncate(3 << 30)
        for command in self.readers():
            self.assertIn("than the limit of", self.call(*command, "file", code=2))

    def test_a_small_input_with_a_huge_effect_is_refused(self) -> None:
        self.assertIn("not enough memory",
                      self.call("vlog", "report", self.file(b'{"a":[' + b"0," * 100_000_000 + b"0]}"), code=2))
        self.assertIn("at most", self.call("vlog", "cert", "make", "certs", "--nodes", "4000000000", code=2))
        self.assertFalse((self.folder / "certs").exists())

    def test_utf16_is_named(self) -> None:
        for command in self.readers():
            said = self.call(*command, self.file("[node]\n".encode("utf-16")), code=2)
            self.assertIn("PEM" if "cert" in command else "UTF-16", said)

    def test_a_huge_argument_is_refused_with_the_limit(self) -> None:
        huge = "x" * 100_000
        self.call("vlog", "--dir", "d", "append", huge)
        commands = [("vlog", "--dir", "d", "seal", "--reason"), ("vlog", "--dir", "d", "--log"),
                    ("vlog", "--dir", "d", "reconfigure", "--reason")]
        for command in commands + self.readers():
            said = self.call(*command, huge, code=2)
            self.assertIn("the limit is 4096", said)
            self.assertLess(len(said), 500)

    def test_a_huge_key_or_scenario_is_refused(self) -> None:
        for text in ("a." * 200_000 + "a = 1", "a." * 8000 + "a = 1", "a" * 500_000 + " = 1", "[node"):
            said = self.call("vlogd", "--check-config", "--config", self.file(text.encode()),
                             "--node-id", "1", code=2)
            self.assertLess(len(said), 1000)
        for text in ("every 1ms trim\n100000h end\n", "write 1 MiB, 1000000 outstanding\n1s end\n"):
            self.assertIn("more than", self.call("vlog-sim", self.file(text.encode()), code=2))

    def test_seeds_are_run_as_given_or_refused(self) -> None:
        for flags in (["--seed", "-1"], ["--seeds", "3", "--first", str(2**64 - 2)]):
            self.assertIn("seeds must be", self.call("vlog-sim", "--scenario", "calm", *flags, code=2))
        self.assertIn("seed 900", self.call("vlog-sim", self.file(SCENARIO.encode()), "--seeds", "1", "--first", "900"))

    def test_a_bom_crlf_and_blank_lines_change_nothing(self) -> None:
        config = self.file(as_windows_saves('[node]\nid = 7\n'))
        self.assertIn("id = 7", self.call("vlogd", "--check-config", "--config", config))
        runs = [self.call("vlog-sim", self.file(data), "--seeds", "1", "--history", "history")
                for data in (SCENARIO.encode(), as_windows_saves(SCENARIO))]
        self.assertEqual(runs[0].splitlines()[0], runs[1].splitlines()[0])
        history = self.file(as_windows_saves((self.folder / "history").read_text()))
        self.assertEqual(self.call("vlog", "check", history), self.call("vlog", "check", "history"))

    def test_a_password_works_as_typed(self) -> None:
        if not os.path.exists(os.path.join(BIN, "vlog-kv")):
            self.skipTest("configured without liblua5.1-0-dev")
        (port,) = free_ports(1)
        server = self.enterContext(subprocess.Popen(
            [os.path.join(BIN, "vlog-kv"), "--dir", "d", "--bind", "127.0.0.1", "--port", str(port),
             "--password-file", self.file(as_windows_saves("example\n"))],
            cwd=self.folder, stderr=subprocess.DEVNULL, env=environment()))
        self.addCleanup(server.kill)

        def answer() -> bytes:
            with contextlib.suppress(ConnectionError):
                with socket.create_connection(("127.0.0.1", port), PATIENCE) as client:
                    client.sendall(b"AUTH example\r\n")
                    return client.recv(100)
            return b""
        self.assertEqual(poll(answer, lambda: "vlog-kv does not answer"), b"+OK\r\n")

    def test_seal_asks_on_a_terminal_and_text_stays_text(self) -> None:
        text = "\x1b[31mred\u009b\u202e"
        self.call("vlog", "--dir", "d", "append", text)
        self.assertEqual(self.call("vlog", "--dir", "d", "read"), text + "\n")
        self.assertEqual(self.on_terminal("read"), (0, b"?[31mred??\r\n"))
        seal = ("seal", "--reason", text + "\nsecond")
        self.assertEqual(self.on_terminal(*seal, typed=b"\n")[0], 1)
        self.call("vlog", "--dir", "d", "append", "still open")
        self.assertEqual(self.on_terminal(*seal, typed=b"y\n")[0], 0)
        self.assertIn("?[31mred???second", self.call("vlog", "--dir", "d", "append", "x", code=1))
        self.assertIn("?[31mred???second", self.call("vlog", "--dir", "d", "chain"))


if __name__ == "__main__":
    BIN = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0]] + sys.argv[2:])
