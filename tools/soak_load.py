"""The clients of the soak, which remember what was acknowledged, and its resource measurements."""

import os
import statistics
import threading
import time
from collections import defaultdict
from contextlib import suppress

from kv_servers import Client, Failed, Refused, Reply, Server, request

import virtuallog as vl

KEYS = 1000
MIB = 2**20


class Load:
    """Calls step() at a steady rate on a thread of its own."""

    def __init__(self, per_second: float) -> None:
        self.error: BaseException | None = None
        self.steps = 0
        self.longest = 0.0  # seconds that one step took
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(1 / per_second,), daemon=True)
        self._thread.start()

    def step(self) -> None:
        raise NotImplementedError

    def _run(self, interval: float) -> None:
        try:
            took = 0.0
            while not self._stopping.wait(max(0, interval - took)):
                began = time.monotonic()
                self.step()
                self.steps += 1
                took = time.monotonic() - began
                self.longest = max(self.longest, took)
        except Exception as error:
            self.error = error

    def check(self) -> None:
        if self.error is not None:
            raise Failed(f"{type(self).__name__}: {self.error!r}")

    def stop(self) -> None:
        self._stopping.set()
        self._thread.join(120)
        self.check()
        if self._thread.is_alive():
            raise Failed(f"{type(self).__name__}: a call does not return")


class Orders(Load):
    def __init__(self, log: vl.Log) -> None:
        self.log = log
        self.acknowledged: dict[int, int] = {}  # by LSN
        self.unknown: set[int] = set()
        super().__init__(50)

    def step(self) -> None:
        try:
            self.acknowledged[self.log.append(b"%d" % self.steps)] = self.steps
        except vl.OutcomeUnknown:
            self.unknown.add(self.steps)
        except vl.NotDone:
            pass

    def verify(self, log: vl.Log) -> list[int]:
        """Returns the orders that the log holds."""
        held = {record.lsn: int(record.data) for record in log.read()}
        known = {lsn: order for lsn, order in held.items() if order not in self.unknown}
        if known != self.acknowledged or len(set(held.values())) != len(held):
            raise Failed("the log 'orders' differs from what was acknowledged")
        return list(held.values())


class Keys(Load):
    """Increments a counter and overwrites keys through all servers in turn, and checks every reply."""

    def __init__(self, servers: list[Server]) -> None:
        self.servers = servers
        self.clients: dict[int, Client] = {}
        self.count = 0
        self.uncounted = 0  # increments with an unknown outcome that no reply has shown yet
        self.values: dict[str, str | None] = defaultdict(lambda: None)
        self.unknown: set[str] = set()  # values whose SET has an unknown outcome
        super().__init__(100)

    def step(self) -> None:
        port = self.servers[self.steps % len(self.servers)].port
        key, value = f"key:{self.steps % KEYS}", f"{self.steps:>1000}"
        with suppress(OSError):
            if port not in self.clients:
                self.clients[port] = Client(port)
        if port not in self.clients:
            return
        try:
            self._increment(self.clients[port])
            self._overwrite(self.clients[port], key, value)
        except OSError:
            self.clients.pop(port).close()

    def _increment(self, client: Client) -> None:
        self.uncounted += 1
        try:
            count = client.ask("INCR", "count")
        except Refused:
            self.uncounted -= 1
            return
        if not isinstance(count, int) or not self.count < count <= self.count + self.uncounted:
            raise Failed(f"INCR returned {count} after {self.count}, with {self.uncounted} in doubt")
        self.uncounted -= count - self.count
        self.count = count

    def _overwrite(self, client: Client, key: str, value: str) -> None:
        self.unknown.add(value)
        with suppress(Refused):
            self._expect(key, client.ask("SET", key, value, "GET"))
            self.values[key] = value
        self.unknown.remove(value)

    def _expect(self, key: str, value: Reply) -> None:
        if value != self.values[key] and not (isinstance(value, str) and value in self.unknown):
            raise Failed(f"{key} holds {str(value).strip()}, not {str(self.values[key]).strip()}")

    def verify(self, server: Server) -> list[Reply]:
        """Returns all values."""
        client = Client(server.port)
        keys = [f"key:{number}" for number in range(KEYS)]
        count, *values = client.ask_all([request("GET", key) for key in ("count", *keys)])
        client.close()
        for key, value in zip(keys, values):
            self._expect(key, value)
        if not self.count <= int(str(count)) <= self.count + self.uncounted:
            raise Failed(f"the counter is {count}, not {self.count}")
        return [count, *values]


def resident_mib(server: Server) -> float:
    if server.process is None or server.process.poll() is not None:
        raise Failed(f"{server.name} has exited:\n{server.said()[-2000:]}")
    with open(f"/proc/{server.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / MIB


def disk_mib(directory: str) -> float:
    blocks = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with suppress(FileNotFoundError):
                blocks += os.stat(os.path.join(parent, name)).st_blocks
    return blocks * 512 / MIB


def report_growth(samples: dict[str, list[float]]) -> list[str]:
    """Prints the median of each quarter, and returns what grew by over 10 % and 8 MiB after the second."""
    grown = []
    print(f"{'MiB, median by quarter':<28}" + "".join(f"{quarter:>8}" for quarter in range(1, 5)))
    for name, values in samples.items():
        size = len(values) / 4
        medians = [statistics.median(values[int(i * size):int((i + 1) * size)] or values) for i in range(4)]
        print(f"{name:<28}" + "".join(f"{median:8.1f}" for median in medians))
        if medians[3] > max(1.1 * medians[1], medians[1] + 8):
            grown.append(name)
    return grown
