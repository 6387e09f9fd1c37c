#!/usr/bin/env python3
"""The engine drivers on three-member clusters: engines_test.py PATH-OF-ENGINE-CONTRACT [TEST...]"""

import os
import signal
import subprocess
import sys
import tempfile
import unittest

import engine_servers
from engine_servers import HOST
from vlogd_test import environment

CONTRACT = ""


class Engine:
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="engines-"))
        self.servers = self.Servers(self, folder).start()

    def run_case(self, case, only_leader=False):
        leader = self.servers.leader()
        ports = [self.servers.ports[leader]] if only_leader else self.servers.ports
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
        self.run_case("no quorum", only_leader=True)
        self.run_case("leader killed")


class Etcd(Engine, unittest.TestCase):
    Servers = engine_servers.Etcd


class ZooKeeper(Engine, unittest.TestCase):
    Servers = engine_servers.ZooKeeper


if __name__ == "__main__":
    CONTRACT = sys.argv.pop(1)
    unittest.main()
