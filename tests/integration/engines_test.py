#!/usr/bin/env python3
"""The engine drivers on three-member clusters: engines_test.py PATH-OF-ENGINE-CONTRACT [TEST...]"""

import contextlib
import os
import select
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

import engine_servers
from engine_servers import HOST
from fixture import environment

CONTRACT = ""


class Stall(socketserver.BaseRequestHandler):
    """A proxy that holds the reply to a request for the key "stalled" until the client sends more."""

    def handle(self):
        with socket.create_connection((HOST, self.server.target)) as member, contextlib.suppress(ConnectionError):
            held = False
            while True:
                source = select.select([self.request] if held else [self.request, member], [], [])[0][0]
                data = source.recv(1 << 16)
                if not data:
                    return
                if source is self.request:
                    held = b"/stalled" in data
                    self.server.stalls += held
                (self.request if source is member else member).sendall(data)


class Engine:
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="engines-"))
        self.servers = self.Servers(self, folder).start()

    def run_case(self, case, *ports):
        leader = self.servers.leader()
        ports = ports or self.servers.ports
        variables = {**environment(), "ENGINE": self.servers.name,
                     "MEMBERS": ",".join(f"{HOST}:{port}" for port in ports)}
        followers = [member for number, member in self.servers.members.items() if number != leader]
        faults = {"stop followers": (followers, signal.SIGSTOP), "continue": (followers, signal.SIGCONT),
                  "kill leader": ([self.servers.members[leader]], signal.SIGKILL)}
        said = []
        with subprocess.Popen([CONTRACT, case], env=variables, text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as contract:
            for line in contract.stdout:
                said.append(line)
                if not line.startswith("ask "):
                    continue
                members, how = faults[line[4:].strip()]
                for member in members:
                    member.send_signal(how)
                    if how == signal.SIGSTOP:
                        os.waitid(os.P_PID, member.pid, os.WSTOPPED)
                print("done", file=contract.stdin, flush=True)
        self.assertEqual(contract.returncode, 0, "".join(said[-60:]))
        self.assertIn("All tests passed", "".join(said))

    def test_contracts_and_faults(self):
        for case in ("transactions", "watches", "contracts"):
            self.run_case(case)
        self.run_case("no quorum", self.servers.ports[self.servers.leader()])
        self.run_case("leader killed")


class Etcd(Engine, unittest.TestCase):
    Servers = engine_servers.Etcd


class ZooKeeper(Engine, unittest.TestCase):
    Servers = engine_servers.ZooKeeper

    def test_a_stalled_server_is_woken(self):
        proxy = self.enterContext(socketserver.ThreadingTCPServer((HOST, 0), Stall))
        proxy.target, proxy.stalls = self.servers.ports[0], 0
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        self.run_case("stalled replies", proxy.server_address[1])
        self.assertGreaterEqual(proxy.stalls, 4)

    def test_clients_log_in_while_a_member_is_down(self):
        refusing = self.enterContext(socket.socket())
        refusing.bind((HOST, 0))
        self.run_case("logins", refusing.getsockname()[1], self.servers.ports[0])


if __name__ == "__main__":
    CONTRACT = sys.argv.pop(1)
    unittest.main()
