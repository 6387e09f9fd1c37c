"""A local cluster with TLS whose nodes come and go, as the operating guide describes it."""

import ipaddress
import os
import shutil
import signal
import time
from collections.abc import Callable
from typing import TypeVar

from kv_servers import Failed, Server, Servers, run, says
from loopback import HOST, free_ports, peer_tables

T = TypeVar("T")
LONGEST_WAIT = 180.0  # seconds


def eventually(what: str, attempt: Callable[[], T], refusals: list[str]) -> T:
    """Repeats what raises Failed, and notes each error."""
    end = time.monotonic() + LONGEST_WAIT
    while True:
        try:
            return attempt()
        except Failed as error:
            if time.monotonic() > end:
                raise Failed(f"{what} did not succeed within {LONGEST_WAIT:.0f} s: {error}") from None
            refusals.append(f"{what}: {' '.join(str(error).split())}")
            time.sleep(1)


def restart(server: Server, how: signal.Signals = signal.SIGKILL) -> None:
    """Keeps the output of the earlier process. Raises Failed if that had exited by itself."""
    if server.process is not None and server.process.poll() is not None:
        raise Failed(f"{server.name} has exited:\n{server.said()[-2000:]}")
    server.kill(how)
    with open(server.log + ".earlier", "a", encoding="utf-8") as file:
        file.write(server.said())
    server.start()
    server.await_ready()


class Cluster:
    def __init__(self, servers: Servers, name: str, programs: str) -> None:
        """Starts three nodes. `programs` is the directory of the release that they run."""
        if not ipaddress.ip_address(HOST).is_loopback:
            raise Failed(f"{HOST} is not a loopback address")
        self.servers, self.name, self.programs = servers, name, programs
        self.certificates = servers.path(name + "-certs")
        self.refusals: list[str] = []
        self.nodes: dict[int, Server] = {}
        self.ports = dict(enumerate(free_ports(3), 1))
        run(self.program("vlog"), "cert", "make", self.certificates, "--nodes", "3")
        for number in self.ports:
            self._create(number)
        for node in self.nodes.values():
            node.await_ready()

    def program(self, name: str) -> str:
        return os.path.join(self.programs, name)

    @property
    def place(self) -> str:
        return ",".join(f"{HOST}:{port}" for port in self.ports.values())

    def data(self, number: int) -> str:
        return self.servers.path(f"{self.name}{number}")

    def vlog(self, *arguments: str, at: str = "", notes: bool = False) -> str:
        """Repeats the command until it succeeds."""
        command = [self.program("vlog"), "--cluster", at or self.place, "--certs", self.certificates]
        return eventually("vlog " + " ".join(arguments), lambda: run(*command, *arguments, notes=notes),
                          self.refusals)

    def _configure(self, number: int) -> list[str]:
        text = (f'[node]\nid = {number}\ndata_dir = "{self.data(number)}"\n'
                f'[network]\nlisten = "{HOST}:{self.ports[number]}"\nhttp = ""\n'
                f'[tls]\ndir = "{self.certificates}"\n[storage]\nsegment_size = "4MiB"\n')
        text += peer_tables(self.ports)
        text += f'[stores.cold]\nurl = "file://{self.servers.path("cold")}"\n'
        with open(self.data(number) + ".toml", "w", encoding="utf-8") as file:
            file.write(text)
        return [self.program("vlogd"), "--config", self.data(number) + ".toml"]

    def _create(self, number: int) -> None:
        command = self._configure(number)
        run(*command, "--init")
        self.nodes[number] = self.servers.add(f"{self.name}{number}-{len(self.servers.all)}",
                                              self.ports[number], command, says("msg=ready "))

    def restart(self, number: int, how: signal.Signals = signal.SIGKILL) -> None:
        """With the current programs and peers."""
        self.nodes[number].command = self._configure(number)
        restart(self.nodes[number], how)

    def add(self) -> int:
        number = max(self.ports) + 1
        self.ports[number], = free_ports(1)
        run(self.program("vlog"), "cert", "make", self.certificates, "--nodes", str(number))
        self._create(number)
        self.nodes[number].await_ready()
        self.vlog("undrain", str(number), at=f"{HOST}:{self.ports[number]}")
        return number

    def remove(self, number: int) -> None:
        self.vlog("remove", str(number))
        self.destroy(number)
        del self.ports[number]

    def destroy(self, number: int) -> None:
        self.nodes.pop(number).kill()
        shutil.rmtree(self.data(number))

    def lose_disk(self, number: int) -> None:
        self.destroy(number)
        self._create(number)
        self.nodes[number].await_ready()
        self.vlog("replace-disk", str(number))
        self.vlog("rehome")
