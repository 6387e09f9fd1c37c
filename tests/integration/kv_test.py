#!/usr/bin/env python3
"""Real vlog-kv processes and what people use with Redis:
tests/integration/kv_test.py BUILD_DIR [TEST...]

SECONDS=N lets the test with faults go on for so long (default 8). What is not installed (redis-cli,
redis-benchmark, a client library) is skipped and said.
"""

import functools
import os
import random
import re
import resource
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time

import fixture
from kv_servers import Client, Refused, Server, request, says
from partitions import Partitions
from fixture import PATIENCE, environment, poll

CLIENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "kv_clients")
KINDS = ["sequencer", "paxos", "raft"]
# What key-judge calls them, and their keys.
COMMANDS = {"set": ("SET", "register"), "get": ("GET", "register"), "add": ("INCR", "counter"),
            "count": ("GET", "counter"), "push": ("RPUSH", "queue"), "pop": ("LPOP", "queue")}


class Using(threading.Thread):
    """Uses keys that others use too, at any server that answers, and notes each call for JUDGE."""

    def __init__(self, ports: list[int], number: int, until: float) -> None:
        super().__init__()
        self.ports, self.number, self.until = ports, number, until
        self.random = random.Random(number)
        self.calls: list[str] = []
        self.values = 0

    def run(self) -> None:
        turn = self.number
        while time.monotonic() < self.until:
            try:
                client = Client(self.ports[turn % len(self.ports)])
                client.socket.settimeout(5)
                while time.monotonic() < self.until:
                    self.call(client, self.random.choice(list(COMMANDS)))
                client.close()
            except OSError:
                time.sleep(0.02)
            turn += 1

    def call(self, client: Client, what: str) -> bool:
        """Whether it got something. OSError: the connection ended."""
        command, key = COMMANDS[what]
        self.values += 1
        value = "v%d.%d" % (self.number, self.values) if what in ("set", "push") else ""
        words = [command, key, value] if value else [command, key]
        began = time.monotonic_ns()
        try:
            answer = client.ask(*words)
        except Refused:
            time.sleep(0.02)
            return False
        except OSError:
            self.note(what, key, value, 0, began, None)
            client.close()
            raise
        ended = time.monotonic_ns()
        if what in ("get", "pop"):
            value = str(answer or "")
        count = int(str(answer or 0)) if what in ("add", "count") else 0
        self.note(what, key, value, count, began, ended)
        return answer is not None

    def note(self, what: str, key: str, value: str, count: int, began: int,
             ended: int | None) -> None:
        """One line for the judge; no two moments are equal."""
        end = "-" if ended is None else str(ended * 100 + self.number)
        self.calls.append("%s %s %s %d %d %s" % (what, key, value or "-", count,
                                                 began * 100 + self.number, end))


class Kv(fixture.Cluster):
    """See above."""

    def server(self, name: str, *arguments: str) -> Server:
        """One that runs; killed at the end of the test."""
        port, = fixture.free_ports(1)
        server = Server(name, port, [fixture.program("vlog-kv"), "--port", str(port), *arguments],
                        os.path.join(self.folder, name), says("ready on"))
        server.start()
        server.await_ready()
        self.addCleanup(server.kill)
        return server

    def alone(self) -> Server:
        """With its own folder."""
        return self.server("alone", "--dir", os.path.join(self.folder, "data"))

    def test_what_was_answered_is_there_after_a_kill(self) -> None:
        """On one machine."""
        server = self.alone()
        client = Client(server.port)
        self.assertEqual(client.ask("RPUSH", "list", "a", "b"), 2)
        self.assertEqual(client.ask("SET", "k", "v", "EX", "100"), "OK")
        server.kill()
        server.start()
        server.await_ready()
        client = Client(server.port)
        self.assertEqual(client.ask("LRANGE", "list", "0", "-1"), ["a", "b"])
        self.assertIn(client.ask("TTL", "k"), range(50, 101))
        self.assertEqual(server.kill(signal.SIGTERM), 0)
        server.start()
        server.await_ready()

    def test_a_signal_ends_a_start_that_waits_for_a_hidden_record(self) -> None:
        self.start_with_large_pair("kv")
        server = self.server("first", "--cluster", self.addresses())
        client = Client(server.port)
        for _ in range(40):
            self.assertEqual(client.ask("SET", "ballast", "x" * 500_000), "OK")
        self.hide("kv", lambda: client.socket.sendall(request("SET", "k", "v")))
        server.kill()
        server.start()
        poll(lambda: "waits for the repair" in server.said(), server.said)
        self.assertEqual(server.kill(signal.SIGTERM), 1)

    def test_a_log_of_a_release_gives_the_same_data(self) -> None:
        """Version 0.1.3 wrote an image with one value of each type, and commands behind it."""
        shutil.unpack_archive(os.path.join(CLIENTS, "../../released/kv.tar.xz"), self.folder)
        client = Client(self.alone().port)
        held = {"GET text": "ab", "LRANGE list 0 -1": ["1", "2"], "HGETALL hash": ["f", "v"],
                "SMEMBERS set": ["m"], "ZSCORE sorted m": "1.5", "EXPIRETIME text": 99999999999,
                "XRANGE stream - +": [["1-1", ["f", "v"]]], "GET packed": "3"}
        self.assertEqual({command: client.ask(*command.split()) for command in held}, held)

    def test_wrong_arguments_are_told(self) -> None:
        """And nothing listens where strangers could come."""
        cases: list[tuple[list[str], str]] = [
            ([], "--dir or --cluster"), (["--dir", "x", "--none"], "--none"),
            (["--dir", self.folder, "--bind", "0.0.0.0"], "password")]
        for arguments, word in cases:
            done = subprocess.run([fixture.program("vlog-kv"), *arguments], capture_output=True, text=True,
                                  timeout=PATIENCE, env=environment())
            self.assertIn(done.returncode, (1, 2))
            self.assertIn(word, done.stderr)

    def test_bad_input_harms_nobody_else(self) -> None:
        """Whatever a client sends."""
        server = self.alone()
        good = Client(server.port)
        for bad in (b"\0" * 70000, b"*1\r\n$-5\r\n", b"*2000000000\r\n", b"*2\r\n$3\r\nGET\r\n",
                    b"GET \"a\r\n", os.urandom(5000)):
            client = Client(server.port)
            client.socket.sendall(bad)
            self.assertGreater(int(str(good.ask("INCR", "n"))), 0)
            client.close()

    def test_the_body_of_an_http_request_is_not_run(self) -> None:
        server = self.alone()
        good = Client(server.port)
        self.addCleanup(good.close)
        good.ask("SET", "order", "lamp")
        for head in (b"POST / HTTP/1.0", b"PUT / HTTP/1.1\r\nhost:localhost"):
            web = Client(server.port)
            self.addCleanup(web.close)
            web.socket.sendall(head + b"\r\n\r\nDEL order\r\nQUIT\r\n")
            self.assertIn(b"not an HTTP server", b"".join(iter(functools.partial(web.socket.recv, 999), b"")))
            self.assertEqual(good.ask("GET", "order"), "lamp")

    def test_wait_counts_only_the_write_quorum_and_scripts_run_under_a_memory_cap(self) -> None:
        self.assertEqual(Client(self.alone().port).ask("WAIT", 5, 0), 0)
        self.start(3)
        server = self.server("first", "--cluster", self.addresses())
        client = Client(server.port)
        self.addCleanup(client.close)
        self.assertEqual(client.ask("SET", "k", "v"), "OK")
        self.assertEqual([client.ask("WAIT", wanted, 0) for wanted in (-1, 0, 1, 5)], [0, 0, 1, 1])
        self.assertRaises(Refused, client.ask, "CONFIG", "SET", "min-replicas-to-write", 5)
        assert server.process is not None
        resource.prlimit(server.process.pid, resource.RLIMIT_AS, (4 << 30, 4 << 30))
        self.assertEqual(client.ask("EVAL", "return 1", 0), 1)

    def test_a_long_queue_that_moves_is_not_refused(self) -> None:
        """More scripts than are let in at once, with work for several seconds."""
        client = Client(self.alone().port)
        self.addCleanup(client.close)
        for _ in range(6000):
            client.send("EVAL", "for i = 1, 150000 do end return redis.call('incr', 'x')", 0)
        self.assertEqual([client.read() for _ in range(6000)], list(range(1, 6001)))

    def test_a_pipeline_may_be_sent_before_any_reply_is_read(self) -> None:
        """As redis-py does."""
        client = Client(self.alone().port)
        self.addCleanup(client.close)
        client.ask("SET", "k" * 60, "v" * 100)
        client.socket.sendall(request("GET", "k" * 60) * 400_000)
        self.assertEqual({str(client.read()) for _ in range(400_000)}, {"v" * 100})

    def test_commands_behind_unread_replies_run_after_the_client_has_left(self) -> None:
        """As when a file is piped into the server."""
        server = self.alone()
        client, other = Client(server.port), Client(server.port)
        self.addCleanup(client.close)
        self.addCleanup(other.close)
        client.ask("SET", "large", "v" * 100_000)
        client.socket.sendall(request("GET", "large") * 1000 + request("SET", "last", "1"))
        client.socket.shutdown(socket.SHUT_WR)
        poll(lambda: other.ask("GET", "last") == "1", lambda: "the last command did not run")

    def test_requests_of_64_mib_maxmemory_and_save(self) -> None:
        """All of it outlives a restart."""
        server = self.alone()
        client = Client(server.port)
        self.assertEqual(client.ask("LASTSAVE"), 0)
        self.assertEqual(client.ask("SET", "large", "x" * (64 << 20)), "OK")
        self.assertRaisesRegex(Refused, "64 MiB", client.ask, "SET", "large", "x" * (65 << 20))
        client.ask("MULTI")
        client.ask_all([request("SET", key, "y" * 1000) for key in range(3000)])
        self.assertEqual(client.ask("EXEC"), ["OK"] * 3000)
        self.assertEqual(client.ask("CONFIG", "SET", "maxmemory", "10mb"), "OK")
        self.assertEqual(client.ask("SAVE"), "OK")
        self.assertIn("rdb_changes_since_last_save:0", str(client.ask("INFO", "persistence")))
        client.close()
        server.kill()
        client = Client(self.alone().port)
        self.addCleanup(client.close)
        self.assertNotEqual(client.ask("LASTSAVE"), 0)
        self.assertEqual(client.ask("CONFIG", "GET", "maxmemory"), ["maxmemory", str(10 << 20)])
        self.assertRaisesRegex(Refused, "OOM", client.ask, "SET", "more", "x")
        self.assertEqual(client.ask("DEL", "large"), 1)
        self.assertEqual(client.ask("SET", "more", "x"), "OK")

    def test_a_clock_that_is_ahead_is_repaired(self) -> None:
        """A tick from next year is what a server with a wrong clock would have written."""
        data, tick = os.path.join(self.folder, "data"), os.path.join(self.folder, "tick")
        self.alone().kill()
        with open(tick, "wb") as file:
            file.write(b"\xc5smr\x02" + struct.pack("<q", int(time.time() + 365 * 86400) * 1000))
        subprocess.run([fixture.VLOG, "--dir", data, "--log", "kv", "append", "--file", tick], check=True,
                       capture_output=True, timeout=PATIENCE, env=environment())
        server = self.alone()
        self.assertIn("--rebase-clock", server.said())
        client = Client(server.port)
        client.ask("SET", "lease", "1", "EX", 86400)
        client.close()
        server.kill()
        client = Client(self.server("repair", "--dir", data, "--rebase-clock").port)
        self.addCleanup(client.close)
        self.assertAlmostEqual(int(str(client.ask("TTL", "lease"))), 86400, delta=3600)
        self.assertAlmostEqual(int(str(client.ask("EXPIRETIME", "lease"))), time.time() + 86400,
                               delta=3600)

    def test_running_out_of_memory_names_the_entry_and_skip_gets_past_it(self) -> None:
        """A script cannot catch it."""
        server = self.alone()
        assert server.process is not None
        client = Client(server.port)
        self.addCleanup(client.close)
        client.ask("SET", "kept", "1")
        resource.prlimit(server.process.pid, resource.RLIMIT_DATA, (400 << 20, 400 << 20))
        self.assertRaises(OSError, client.ask, "EVAL", "redis.pcall('setbit', 'k', 4e9, 1)", 0)
        server.process.wait(PATIENCE)
        entry = re.findall(r"out of memory at entry (\d+)", server.said())[0]
        subprocess.run([fixture.VLOG, "--dir", os.path.join(self.folder, "data"), "--log", "kv", "smr", "skip",
                        entry, "--yes"], check=True, capture_output=True, env=environment())
        client = Client(self.alone().port)
        self.addCleanup(client.close)
        self.assertEqual(client.ask("KEYS", "*"), ["kept"])

    def test_redis_cli_and_redis_benchmark(self) -> None:
        """As their manuals use them."""
        if not shutil.which("redis-cli"):
            self.skipTest("redis-cli is not installed (redis-tools)")
        server = self.alone()
        port = ["-p", str(server.port)]
        shown = subprocess.run(["redis-cli", *port, "-3", "HSET", "h", "a", "1"],
                               capture_output=True, text=True, timeout=PATIENCE, check=True)
        self.assertEqual(shown.stdout.strip(), "1")
        shown = subprocess.run(["redis-benchmark", *port, "-q", "-n", "2000", "-P", "4", "-t",
                                "ping,set,get,incr,lpush,rpop,sadd,hset,zadd,lrange_100,mset"],
                               capture_output=True, text=True, timeout=4 * PATIENCE, check=True)
        self.assertGreater(len(re.findall(r"requests per second", shown.stdout)), 10, shown.stdout)

    def need(self, package: str, *proof: str) -> None:
        """Skips the test unless this command succeeds."""
        if not shutil.which(proof[0]) or subprocess.run(proof, capture_output=True).returncode != 0:
            self.skipTest(package + " is not installed")

    def check_fail_over(self, *client: str) -> None:
        """Each server is its own Sentinel, so one of kv_clients goes to the next."""
        self.start(3)
        place = self.addresses()
        servers = [self.server("kv%d" % i, "--cluster", place) for i in range(3)]
        with subprocess.Popen([*client, *(str(server.port) for server in servers)],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
            assert program.stdin is not None and program.stdout is not None
            for count, server in enumerate(servers, 1):
                print(file=program.stdin, flush=True)
                self.assertEqual(program.stdout.readline(), "%d\n" % count)
                server.kill()

    def test_redis_py_goes_to_the_next_server(self) -> None:
        """With its lock, which is a script."""
        self.need("python3-redis", "/usr/bin/python3", "-c", "import redis")
        self.check_fail_over("/usr/bin/python3", os.path.join(CLIENTS, "with_redis_py.py"))

    def test_redis_rb_goes_to_the_next_server(self) -> None:
        """Without an error."""
        self.need("ruby-redis", "/usr/bin/ruby", "-e", "require 'redis'")
        self.check_fail_over("/usr/bin/ruby", os.path.join(CLIENTS, "with_ruby.rb"))

    def test_hiredis_goes_to_the_next_server(self) -> None:
        """By asking for it."""
        self.need("libhiredis-dev", "pkgconf", "--exists", "hiredis")
        program = os.path.join(self.folder, "with_hiredis")
        subprocess.run(["cc", "-Wall", "-Werror", os.path.join(CLIENTS, "with_hiredis.c"),
                        "-lhiredis", "-o", program], check=True)
        self.check_fail_over(program)

    def test_sentinels_name_an_address_that_the_client_reaches(self) -> None:
        """Not the one that stands for all of them."""
        password = os.path.join(self.folder, "password")
        with open(password, "wb") as file:
            file.write(b"written on Windows\r\n")
        cases: list[list[str]] = [[], ["--announce", "kv.example:7000"]]
        for more in cases:
            server = self.server("kv", "--dir", os.path.join(self.folder, "data"), "--bind", "0.0.0.0",
                                 "--password-file", password, *more)
            client = Client(server.port)
            client.ask("AUTH", "written on Windows")
            self.assertEqual(client.ask("SENTINEL", "get-master-addr-by-name", "any"),
                             (more[1] if more else "127.0.0.1:%d" % server.port).split(":"))
            client.close()
            server.kill()

    def test_one_order_explains_each_key_while_servers_and_nodes_die(self) -> None:
        """And the log is swapped, and its leader is cut off, and stands still."""
        nodes = self.make(3)
        network = Partitions(nodes)
        for node in nodes:
            network.start(node)
        for node in nodes:
            node.await_ready()
        place = ",".join(network.addresses.values())
        servers = [self.server("kv%d" % i, "--cluster", place) for i in range(3)]
        until = time.monotonic() + float(os.environ.get("SECONDS", "8"))
        users = [Using([s.port for s in servers], i, until) for i in range(6)]
        for each in users:
            each.start()
        turn = 0
        while time.monotonic() < until:
            victim, node = servers[turn % len(servers)], nodes[turn % len(nodes)]
            swap = [fixture.VLOG, "--cluster", place, "--log", "kv", "reconfigure", "--to",
                    KINDS[turn % len(KINDS)], "--sequencer", str(node.number)]
            # A fail-over that is still under way may be first.
            poll(lambda: subprocess.run(swap, stdout=subprocess.DEVNULL, timeout=PATIENCE,
                                        env=environment()).returncode == 0, lambda: "no swap")
            victim.kill()
            network.alone = node
            time.sleep(1)
            network.alone = None
            node.process.send_signal(signal.SIGSTOP)
            time.sleep(0.3)
            node.process.send_signal(signal.SIGCONT)
            victim.start()
            victim.await_ready()
            if turn % 3 == 1:
                node.stop(signal.SIGKILL)
                network.start(node)
                node.await_ready()
            turn += 1
        for each in users:
            each.join()
        last = Using([servers[0].port], len(users), 0)
        client = Client(servers[0].port)
        last.call(client, "get")
        last.call(client, "count")
        while last.call(client, "pop"):
            pass
        client.close()
        calls = [call for each in [*users, last] for call in each.calls]
        self.assertGreater(len(calls), 300)
        self.assertGreater(network.held, 0)
        judged = subprocess.run([fixture.program("key-judge")], input="\n".join(calls) + "\n", capture_output=True,
                                text=True, timeout=PATIENCE, check=False)
        self.assertEqual(judged.stdout, "one order explains each key\n")


if __name__ == "__main__":
    fixture.main()
