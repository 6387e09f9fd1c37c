#!/usr/bin/env python3
"""Every setting of a node has an observable effect:
tests/integration/settings_test.py BUILD_DIR [TEST...]"""

import contextlib
import glob
import json
import os
import re
import select
import socket
import subprocess
import tomllib
from collections.abc import Callable

import fixture
from tls_rig import HTTPS, Rig
from fixture import PATIENCE, free_ports, poll

Row = Callable[[Rig, str], None]  # gets the setting's key


def flag(key: str) -> str:
    return "--" + re.sub("[._]", "-", key)


def observes(value: str, probe: Callable[[Rig], object], expected: object, nodes: int = 1,
             beside: tuple[str, ...] = ()) -> Row:
    """The probe gives `expected` with the value, and something else without it."""
    def row(rig: Rig, key: str) -> None:
        for flags in ((), (flag(key), value)):
            rig.doCleanups()
            rig.setUp()
            rig.secure(nodes, *beside, *flags)
            (rig.assertEqual if flags else rig.assertNotEqual)(probe(rig), expected)
    return row


def simulated(rig: Rig, key: str) -> None:
    """The effect needs virtual time or raw calls: tests/scenario/settings_test.cc."""
    done = subprocess.run([fixture.program("test_node"), "Setting " + key], capture_output=True, text=True)
    rig.assertRegex(done.stdout, r"All tests passed \(\d+ assertions in 1 test case\)")


def status(*path: str) -> Callable[[Rig], object]:
    def probe(rig: Rig) -> object:
        value = rig.nodes[0].status()
        for part in path:
            value = value[part]
        return value
    return probe


def new_log(column: str) -> Callable[[Rig], object]:
    def probe(rig: Rig) -> object:
        rig.await_output("3 of 3 voters serve", "status")
        rig.vlog("create", "a")
        heading, row = (line.split() for line in rig.vlog("status").split("\n\n")[-1].splitlines()[:2])
        return row[heading.index(column)]
    return probe


def node_id(rig: Rig, key: str) -> None:
    rig.secure(2)
    rig.assertEqual([node.status()["node"]["id"] for node in rig.nodes], [1, 2])


def data_dir(rig: Rig, key: str) -> None:
    rig.assertTrue(glob.glob(os.path.join(rig.secure(1).directory, "journal", "*.seg")))


def cluster_id(rig: Rig, key: str) -> None:
    node = rig.make(1)[0]
    node.start(flag(key), "00000000000000ab")
    rig.assertEqual(node.wait(), 1)
    rig.assertIn("00000000000000ab", node.log())


def listen(rig: Rig, key: str) -> None:
    node = rig.secure(1)
    rig.assertIn("/node/1", rig.vlog("cert", "show", "127.0.0.1:%d" % node.rpc_port))


def advertise(rig: Rig, key: str) -> None:
    rig.prepare(1)
    address = "localhost:%d" % rig.nodes[0].rpc_port
    with open(rig.path("nodes.toml"), "w") as file:
        file.write('[tls]\ndir = "%s"\n' % rig.certs)
    rig.launch(flag(key), address)
    rig.assertIn(address, rig.vlog("status"))


def http_address(rig: Rig, key: str) -> None:
    (port,) = free_ports(1)
    rig.assertEqual(rig.secure(1, flag(key), "127.0.0.1:%d" % port).get("/livez"), (200, "ok\n"))
    rig.assertEqual(rig.http_port(), port)


def tls_dir(rig: Rig, key: str) -> None:
    rig.secure(1)
    rig.assertIn("TLS is needed", rig.attempt("logs", VLOG_CERTS="")[1])


def accepts_expired_node(rig: Rig) -> bool:
    rig.nodes[0].stop()
    arguments = rig.nodes[0].process.args[1:]
    rig.issue(rig.path("certs", "node-1"), "node/1", ends_in=-7200)
    rig.nodes[0].start(*arguments)
    rig.nodes[0].await_ready()
    return bool(rig.nodes[0].get("/readyz")[0] == 200)


def journal_files(rig: Rig) -> bool:
    """Whether 10 MB fit into one file."""
    with open(rig.path("lines"), "w") as file:
        file.write(("x" * 999 + "\n") * 10000)
    rig.vlog("append", "--lines", rig.path("lines"))
    files = glob.glob(os.path.join(rig.nodes[0].directory, "journal", "*.seg"))
    return max(map(os.path.getsize, files)) >= 10_000_000


def tries_io_uring(rig: Rig) -> bool:
    node = rig.nodes[0]
    rig.vlog("append", "x")
    files = [os.path.realpath(each) for each in glob.glob("/proc/%d/fd/*" % node.process.pid)]
    return any("io_uring" in each for each in files) or "without io_uring" in node.log()


def large_record(rig: Rig, key: str) -> None:
    simulated(rig, key)
    rig.secure(3, flag(key), "6MiB", "--storage-segment-size", "32MiB",
               "--limits-in-flight", "8MiB")
    with open(rig.path("record"), "w") as file:
        file.write("x" * (6 << 20))
    for kind in ("sequencer", "raft", "paxos"):
        rig.vlog("create", kind, "--kind", kind)
        rig.vlog("--log", kind, "append", "--file", rig.path("record"))
        rig.vlog("--log", kind, "reconfigure")
        rig.assertEqual(len(rig.vlog("--log", kind, "read", "--format", "raw")), 6 << 20)


def most_connections(rig: Rig) -> bool:
    """Whether the node keeps twenty connections."""
    node = rig.nodes[0]
    before = node.status()["rpc"]["accepted"]
    with contextlib.ExitStack() as stack:
        peers = [stack.enter_context(socket.create_connection(("127.0.0.1", node.rpc_port)))
                 for _ in range(20)]
        poll(lambda: node.status()["rpc"]["accepted"] >= before + 20, node.log)
        return bool(node.status()["rpc"]["connections"] >= len(peers))


def serves_a_second_browser(rig: Rig) -> bool:
    """Whether it answers a second connection before the first one is closed."""
    address = ("127.0.0.1", rig.http_port())
    request = b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"
    with socket.create_connection(address, PATIENCE) as first:
        with socket.create_connection(address, PATIENCE) as second:
            second.sendall(request)
            for _ in range(50):
                first.sendall(request)
                first.recv(4096)
            return bool(select.select([second], [], [], 0)[0])


def http_idle(rig: Rig, key: str) -> None:
    rig.prepare(2)
    for node, idle in zip(rig.nodes, ("1h", "10ms")):
        node.start(flag(key), idle)
    ports = [int(node.await_log(r'msg="serves pages" http=\S+:(\d+)').group(1)) for node in rig.nodes]
    with socket.create_connection(("127.0.0.1", ports[0])) as patient:
        with socket.create_connection(("127.0.0.1", ports[1])) as hasty:
            rig.assertEqual(select.select([patient, hasty], [], [], PATIENCE)[0], [hasty])


def admits_a_second_process(rig: Rig) -> bool:
    rig.vlog("access", "allow", "app", "append", "default")
    rig.vlog("cert", "client", "app")
    rig.vlog("create", "default")
    with subprocess.Popen([fixture.VLOG, "--as", "app", "append", "--acks", "--lines", "-"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=rig.variables(),
                          bufsize=0) as first:
        assert first.stdin and first.stdout
        first.stdin.write(b"x\n")
        rig.assertEqual(first.stdout.readline(), b"0\n")
        return "has reached its limit of 1 connections" not in rig.attempt("--as", "app", "tail")[1]


def peers(rig: Rig, key: str) -> None:
    rig.prepare(2)
    with open(rig.path("nodes.toml")) as file:
        text = file.read().replace("id = 2\n", 'id = 2\nname = "east"\n')
    with open(rig.path("nodes.toml"), "w") as file:
        file.write(text)
    rig.launch()
    (peer,) = rig.nodes[0].status()["peers"]
    rig.assertEqual((peer["id"], peer["name"], peer["address"]),
                    (2, "east", "127.0.0.1:%d" % rig.nodes[1].rpc_port))


def engine(rig: Rig, key: str) -> None:
    """The node reads the file for its URL. engine_programs_test.py has real engines."""
    rig.prepare(1)
    with open(rig.path("engine.toml"), "w") as file:
        file.write('ca = "certs/ca.crt"\n')
    flags = ["--engine-config", rig.path("engine.toml"), "--engine-url"]
    address = "://127.0.0.1:%d/vlog" % fixture.free_ports(1)[0]
    code, _, said = fixture.run(*rig.nodes[0].flags(), *flags, "etcd" + address)
    rig.assertEqual(code, 1)
    rig.assertIn("only an etcds:// URL uses TLS", said)
    rig.launch(*flags, "etcds" + address)
    rig.vlog("append", "an engine that is not attached has no effect")


def is_json(rig: Rig) -> bool:
    with contextlib.suppress(ValueError):
        return all("msg" in json.loads(line) for line in rig.nodes[0].log().splitlines()[:3])
    return False


TABLE: dict[str, Row] = {
    "node.id": node_id,
    "node.name": observes("east", status("node", "name"), "east"),
    "node.zone": observes("a", status("node", "zone"), "a"),
    "node.data_dir": data_dir,
    "cluster.name": observes("orders", status("cluster", "name"), "orders"),
    "cluster.id": cluster_id,
    "network.listen": listen,
    "network.advertise": advertise,
    "network.http": http_address,
    "network.http_open": observes("/metrics", lambda rig: rig.https("/metrics")[0], 200,
                                  beside=HTTPS),
    "engine.url": engine,
    "engine.config": engine,
    "tls.dir": tls_dir,
    "tls.mode": observes("both", lambda rig: rig.attempt("logs", VLOG_CERTS="")[0], 0),
    "tls.grace": observes("1h", accepts_expired_node, False),
    "storage.segment_size": observes("32MiB", journal_files, True),
    "storage.io": observes("thread", tries_io_uring, False),
    "storage.scrub_every": simulated,
    "storage.scrub_rate": simulated,
    "new_logs.kind": observes("raft", new_log("TYPE"), "raft", nodes=3),
    "new_logs.replicas": observes("1", new_log("QUORUM"), "1/1", nodes=3),
    "new_logs.write_quorum": observes("3", new_log("QUORUM"), "3/3", nodes=3),
    "limits.record": large_record,
    "limits.frame": simulated,
    "limits.in_flight": simulated,
    "limits.connections": observes("8", most_connections, False),
    "limits.http_connections": observes("1", serves_a_second_browser, False),
    "limits.client_connections": observes("1", admits_a_second_process, False),
    "limits.client_in_flight": simulated,
    "timeouts.keep_alive": simulated,
    "timeouts.suspect_min": simulated,
    "timeouts.suspect_max": simulated,
    "timeouts.http_idle": http_idle,
    "monitor.replace_after": simulated,
    "monitor.rehome_after": simulated,
    "monitor.rehome_rate": simulated,
    "logging.level": observes("error", lambda rig: "msg=listens" in rig.nodes[0].log(), False),
    "logging.format": observes("json", is_json, True),
    "peers.id": peers,
    "peers.name": peers,
    "peers.address": peers,
}


class Settings(Rig):
    def test_every_setting_has_a_row(self) -> None:
        self.prepare(2)
        code, text, _ = fixture.run(*self.nodes[0].flags(), "--check-config")
        self.assertEqual(code, 0)
        config = tomllib.loads(text)
        config["peers"] = config["peers"][0]
        self.assertEqual({table + "." + key for table in config for key in config[table]},
                         set(TABLE))


for setting, effect in TABLE.items():
    setattr(Settings, "test_" + setting.replace(".", "_"),
            lambda self, key=setting, row=effect: row(self, key))

if __name__ == "__main__":
    fixture.main()
