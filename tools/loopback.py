"""What the tests, benchmarks and soaks need to run servers on the loopback interface."""

import os
import random
import socket

HOST = "127.0.0.1"
# Below the ephemeral range, so that no outgoing connection takes a port before its server listens.
_PORTS = range(11000, 32000)
_claims: list[socket.socket] = []


def _claim(port: int) -> bool:
    """Holds the UDP port of the same number until exit, which keeps other callers away from it."""
    claim = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    try:
        claim.bind((HOST, port))
    except OSError:
        claim.close()
        return False
    _claims.append(claim)
    return True


def free_block() -> range:
    """Ten free ports, from a multiple of ten, that no other call returns while this process runs."""
    starts = _PORTS[::10]
    for first in random.SystemRandom().sample(starts, len(starts)):
        block = range(first, first + 10)
        if _claim(first):
            try:
                for port in block:
                    socket.create_server((HOST, port)).close()
                return block
            except OSError:
                _claims.pop().close()
    raise OSError(f"no free ports are left between {_PORTS.start} and {_PORTS.stop}")


def free_ports(count: int) -> list[int]:
    """Up to ten are consecutive."""
    return [port for _ in range(0, count, 10) for port in free_block()][:count]


def environment() -> dict[str, str]:
    """The environment without the settings for the user's own cluster."""
    return {name: value for name, value in os.environ.items() if not name.startswith("VLOG_")}


def peer_tables(ports: dict[int, int]) -> str:
    """The [[peers]] of a node's configuration file, from the ports by node ID."""
    return "".join(f'[[peers]]\nid = {node}\naddress = "{HOST}:{port}"\n' for node, port in ports.items())
