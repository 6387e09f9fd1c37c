"""Clusters of Debian's etcd and ZooKeeper on loopback."""

import ipaddress
import pathlib
import socket
import ssl
import subprocess
import urllib.request

from fixture import free_ports, poll

HOST = "127.0.0.1"
ZOOKEEPER_JAR = "/usr/share/java/zookeeper.jar"


class Servers:
    """A subclass gives a member's command, and its role. They end with the test."""

    def __init__(self, test, folder, count=3, flags=()):
        assert ipaddress.ip_address(HOST).is_loopback
        self.folder, self.count, self.flags = pathlib.Path(folder), count, list(flags)
        self.folder.mkdir(exist_ok=True)
        ports = free_ports(3 * count)
        self.ports, self.peer_ports, self.election_ports = ports[::3], ports[1::3], ports[2::3]
        self.members = {}
        test.addCleanup(self.kill)

    def start(self):
        """Starts the members that are down."""
        for number in range(self.count):
            if number in self.members and self.members[number].poll() is None:
                continue
            with open(self.folder / f"{number}.log", "a") as log:
                self.members[number] = subprocess.Popen(self.command(number), stdout=log, stderr=log)
        return self

    def kill(self, *numbers):
        for number in numbers or self.members:
            self.members[number].kill()
            self.members[number].wait()

    def url(self, prefix="/vlog"):
        return f"{self.scheme}://" + ",".join(f"{HOST}:{port}" for port in self.ports) + prefix

    def leader(self):
        """Once all members serve."""
        def look():
            try:
                roles = [self.role(port) for port in self.ports]
            except OSError:
                return None
            return sorted(roles) == ["follower"] * (self.count - 1) + ["leader"] and [roles.index("leader")]
        return poll(look, lambda: "no leader:\n" + (self.folder / "0.log").read_text()[-3000:])[0]


class Etcd(Servers):
    name = scheme = "etcd"
    tls = None

    def secure(self, ca, pair):
        """From the next start on, it demands client certificates."""
        self.scheme = "etcds"
        self.flags += ["--trusted-ca-file", ca, "--cert-file", pair + ".crt", "--key-file", pair + ".key",
                       "--client-cert-auth"]
        self.tls = ssl.create_default_context(cafile=ca)
        self.tls.load_cert_chain(pair + ".crt", pair + ".key")
        self.ctl_flags = ["--cacert", ca, "--cert", pair + ".crt", "--key", pair + ".key"]
        return self

    def endpoint(self, port):
        return f"{'https' if self.tls else 'http'}://{HOST}:{port}"

    def command(self, number):
        client, peer = self.endpoint(self.ports[number]), f"http://{HOST}:{self.peer_ports[number]}"
        cluster = ",".join(f"e{each}=http://{HOST}:{port}" for each, port in enumerate(self.peer_ports))
        return ["etcd", "--name", f"e{number}", "--data-dir", self.folder / str(number),
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster, "--pre-vote",
                "--election-timeout", "2000" if self.count > 1 else "500", *self.flags]

    def role(self, port):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.tls))
        with direct.open(self.endpoint(port) + "/metrics", timeout=5) as page:
            metrics = page.read()
        if b"\netcd_server_is_leader 1" in metrics:
            return "leader"
        return "follower" if b"\netcd_server_has_leader 1" in metrics else ""

    def ctl(self, *words):
        command = ["etcdctl", "--endpoints", ",".join(map(self.endpoint, self.ports)), "--command-timeout", "30s",
                   *(self.ctl_flags if self.tls else []), *words]
        return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout


class ZooKeeper(Servers):
    name, scheme = "zookeeper", "zk"

    def command(self, number):
        data = self.folder / str(number)
        data.mkdir(exist_ok=True)
        (data / "myid").write_text(str(number + 1))
        lines = ["tickTime=2000", "initLimit=10", "syncLimit=5", f"dataDir={data}", "admin.enableServer=false",
                 f"clientPortAddress={HOST}", f"clientPort={self.ports[number]}", "standaloneEnabled=false"]
        lines += [f"server.{each + 1}={HOST}:{self.peer_ports[each]}:{self.election_ports[each]}"
                  for each in range(self.count)]
        (data / "zoo.cfg").write_text("\n".join(lines))
        return ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", *self.flags, "-cp", ZOOKEEPER_JAR,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", data / "zoo.cfg"]

    def role(self, port):
        with socket.create_connection((HOST, port), 5) as connection:
            connection.sendall(b"srvr")
            status = connection.makefile().read()
        return next((line[6:] for line in status.splitlines() if line.startswith("Mode: ")), "")

    def ctl(self, *words):
        subprocess.run(["java", "-cp", ZOOKEEPER_JAR, "org.apache.zookeeper.ZooKeeperMain", "-server",
                        f"{HOST}:{self.ports[0]}", *words], check=True, capture_output=True)
