#!/usr/bin/env python3
"""The engine drivers on three-member clusters: engines_test.py PATH-OF-ENGINE-CONTRACT [TEST...]"""

import ipaddress
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request

from vlogd_test import environment, free_ports, poll

HOST = "127.0.0.1"
ZOOKEEPER_JAR = "/usr/share/java/zookeeper.jar"
CONTRACT = ""


class Engine:
    """The cases for both engines. A subclass gives a member's command, and its role."""

    def setUp(self):
        self.assertTrue(ipaddress.ip_address(HOST).is_loopback)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="engines-")))
        ports = free_ports(9)
        self.ports, self.peer_ports, self.election_ports = ports[:3], ports[3:6], ports[6:]
        self.members = []
        for number in range(3):
            with open(self.folder / f"{number}.log", "w") as log:
                member = subprocess.Popen(self.command(number), stdout=log, stderr=log)
            self.addCleanup(member.wait)
            self.addCleanup(member.kill)
            self.members.append(member)

    def leader(self):
        """Once all members serve."""
        def look():
            try:
                roles = [self.role(port) for port in self.ports]
            except OSError:
                return None
            return sorted(roles) == ["follower", "follower", "leader"] and [roles.index("leader")]
        return poll(look, lambda: "no leader:\n" + (self.folder / "0.log").read_text()[-3000:])[0]

    def run_case(self, case, only_leader=False):
        leader = self.leader()
        ports = [self.ports[leader]] if only_leader else self.ports
        variables = {**environment(), "ENGINE": self.name, "MEMBERS": ",".join(f"{HOST}:{port}" for port in ports)}
        followers = self.members[:leader] + self.members[leader + 1:]
        faults = {"stop followers": (followers, signal.SIGSTOP), "continue": (followers, signal.SIGCONT),
                  "kill leader": ([self.members[leader]], signal.SIGKILL)}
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
    name = "etcd"

    def command(self, number):
        client, peer = f"http://{HOST}:{self.ports[number]}", f"http://{HOST}:{self.peer_ports[number]}"
        cluster = ",".join(f"e{each}=http://{HOST}:{port}" for each, port in enumerate(self.peer_ports))
        return ["etcd", "--name", f"e{number}", "--data-dir", self.folder / str(number),
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster, "--pre-vote",
                "--election-timeout", "2000"]

    def role(self, port):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{HOST}:{port}/metrics", timeout=5) as page:
            metrics = page.read()
        if b"\netcd_server_is_leader 1" in metrics:
            return "leader"
        return "follower" if b"\netcd_server_has_leader 1" in metrics else ""


class ZooKeeper(Engine, unittest.TestCase):
    name = "zookeeper"

    def command(self, number):
        data = self.folder / str(number)
        data.mkdir()
        (data / "myid").write_text(str(number + 1))
        lines = ["tickTime=2000", "initLimit=10", "syncLimit=5", f"dataDir={data}", "admin.enableServer=false",
                 f"clientPortAddress={HOST}", f"clientPort={self.ports[number]}"]
        lines += [f"server.{each + 1}={HOST}:{self.peer_ports[each]}:{self.election_ports[each]}" for each in range(3)]
        (data / "zoo.cfg").write_text("\n".join(lines))
        return ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", ZOOKEEPER_JAR,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", data / "zoo.cfg"]

    def role(self, port):
        with socket.create_connection((HOST, port), 5) as connection:
            connection.sendall(b"srvr")
            status = connection.makefile().read()
        return next((line[6:] for line in status.splitlines() if line.startswith("Mode: ")), "")


if __name__ == "__main__":
    CONTRACT = sys.argv.pop(1)
    unittest.main()
