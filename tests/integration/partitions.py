"""Partitions between the nodes of a test: each is reached through a port of this process, which can
hold back what it and the other nodes say to each other. Clients reach all of them all the time."""

import contextlib
import glob
import os
import socket
import threading
import time

import fixture


def has_port(node: fixture.Node, port: int) -> bool:
    """Whether the connection from this port is one of the node's."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        rows = [line.split() for line in file]
    sockets = {"socket:[%s]" % row[9] for row in rows if row[1].endswith(":%04X" % port)}
    for name in glob.glob("/proc/%d/fd/*" % node.process.pid) if node.process else []:
        with contextlib.suppress(OSError):
            if os.readlink(name) in sockets:
                return True
    return False


class Partitions:
    """Takes the ports of nodes that do not run yet, and gives them others."""

    def __init__(self, nodes: list[fixture.Node]) -> None:
        self.nodes = nodes
        self.alone: fixture.Node | None = None  # no other node hears it, nor is heard by it
        self.held = 0  # how often something had to wait
        self.addresses = {node: "127.0.0.1:%d" % node.rpc_port for node in nodes}
        listeners = [socket.create_server(("127.0.0.1", node.rpc_port)) for node in nodes]
        for node, listener, port in zip(nodes, listeners, fixture.free_ports(len(nodes))):
            node.rpc_port = port
            threading.Thread(target=self.accept, args=(listener, node), daemon=True).start()

    def start(self, node: fixture.Node) -> None:
        """Its next life."""
        node.start("--network-advertise", self.addresses[node])

    def accept(self, listener: socket.socket, node: fixture.Node) -> None:
        """All who call this node."""
        while True:
            caller, (_, port) = listener.accept()
            try:
                called = socket.create_connection(("127.0.0.1", node.rpc_port))
            except OSError:
                caller.close()
                continue
            between = {node, *(each for each in self.nodes if has_port(each, port))}
            for ends in ((caller, called), (called, caller)):
                ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.carry, args=(*ends, between), daemon=True).start()

    def carry(self, source: socket.socket, sink: socket.socket, between: set[fixture.Node]) -> None:
        """One direction of a connection."""
        with source, contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                while len(between) > 1 and self.alone in between:
                    self.held += 1
                    time.sleep(0.01)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
