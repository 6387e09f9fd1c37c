"""Replicated state machines."""

import abc
import ctypes
import itertools
import math
import weakref
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple, TypeVar

from . import _errors, _ffi
from ._pending import Pending, Session, blocking, handle_of, json_of, nothing

T = TypeVar("T")


class Entry(NamedTuple):
    lsn: int
    time: float  # the log's clock in seconds since 1970, the same on every replica
    command: bytes


class Machine(abc.ABC):
    """A state that only the log changes.

    The methods run one at a time on a thread of the replica's, and must be deterministic: no clock,
    no random numbers, no hash() and no iteration over a set. An exception in apply() halts the replica.
    """

    name = ""  # a log belongs to one name
    known_version = 0  # the highest version of the rules that this program knows
    version = 0  # the one in force, which the replica sets; see Replica.enable()
    _has_replica = False

    @abc.abstractmethod
    def apply(self, entry: Entry) -> _ffi.Data | None:
        """Changes the state, and returns the result for the proposer."""

    @abc.abstractmethod
    def save(self) -> _ffi.Data:
        """The whole state. Equal states must give equal bytes, which pickle does not ensure."""

    @abc.abstractmethod
    def restore(self, saved: bytes) -> None:
        """Replaces the whole state."""


class TimedMachine(Machine):
    """A state machine with timers, which follow the log's clock and fire at the same entry on every replica."""

    @abc.abstractmethod
    def wakes(self) -> float | None:
        """The time of the next timer, from the state alone; None if there is none."""

    @abc.abstractmethod
    def tick(self, entry: Entry) -> None:
        """Runs before the first entry whose time reaches wakes(). The entry has no command."""

    def rebased(self, seconds: float) -> None:
        """An operator has set the log's clock back. Subtract `seconds` from the times in the state."""


@dataclass(frozen=True, kw_only=True)
class ReplicaOptions:
    """None selects the library's default."""

    read_only: bool = False  # it writes nothing, and serves only local reads
    trim: bool = True  # False, on every replica, keeps the log for other readers
    passive: bool = False  # it leaves snapshots, trims and timers to other replicas
    max_waiting_bytes: int | None = None  # of proposals in flight
    snapshot_every_bytes: int | None = None  # of commands
    snapshot_every: float | None = None  # seconds spent in apply()
    snapshot_grace: float | None = None  # for another replica to compare a snapshot
    max_clock_skew: float | None = None  # 0 turns the check off
    max_downtime: float | None = None  # in a directory; a later start is refused

    def _struct(self) -> _ffi.ReplicaOptions:
        flags = (self.read_only, not self.trim, self.passive, self.max_clock_skew == 0)
        members = {"flags": sum(bool(flag) << bit for bit, flag in enumerate(flags))}
        for name in ("max_waiting_bytes", "snapshot_every_bytes"):
            if (size := getattr(self, name)) is not None:
                members[name] = _ffi.number(size, name, least=1)
        for name in ("snapshot_every", "snapshot_grace", "max_clock_skew", "max_downtime"):
            if (seconds := getattr(self, name)) is not None and (seconds or name != "max_downtime"):
                members[name + "_ms"] = _ffi.span(seconds, name)
        return _ffi.ReplicaOptions(**members)


M = TypeVar("M", bound=Machine)


class ReplicaStatus(NamedTuple):
    position: int  # the first entry that is not applied
    snapshot: int | None
    version: int
    diverged: bool
    stopped: str  # why nothing is applied; "" while it runs


def _status(result: _ffi.Result) -> ReplicaStatus:
    status = json_of(result)
    return ReplicaStatus(*(status[field] for field in ReplicaStatus._fields))


def check_type(machine: M) -> M:
    if not isinstance(machine, Machine):
        raise TypeError("the machine must be an instance of a subclass of virtuallog.Machine")
    return machine


class _Callbacks:
    """The machine as the C library calls it."""

    def __init__(self, session: Session, machine: Machine) -> None:
        self.session = session
        self.machine: Any = machine
        self.machines: dict[int | None, Machine] = {None: machine}  # by context; check_machine() has two
        self.queries: weakref.WeakValueDictionary[bytes, Callable[[], None]] = weakref.WeakValueDictionary()
        self.warned = False
        self.struct = _ffi.MachineCallbacks(
            name=_ffi.text(machine.name, "the machine's name"),
            known_version=_ffi.number(machine.known_version, "known_version", most=2**32 - 1),
            apply=self.wrap(self.apply), save=self.wrap(self.save), restore=self.wrap(self.restore),
            query=self.wrap(self.query))
        if isinstance(machine, TimedMachine):
            for method in (self.wakes, self.tick, self.rebased):
                setattr(self.struct, method.__name__, self.wrap(method))
        elif hasattr(machine, "wakes") and hasattr(machine, "tick"):
            _ffi.logger.warning("%s gets no timers unless it derives from TimedMachine", type(machine).__name__)

    def wakes(self, given: _ffi.Input, data: bytes) -> bytes:
        time = self.machine.wakes()
        if time is None or time * 1000 >= 2**62:
            return b""
        millis = math.ceil(max(0, time) * 1000)
        return bytes(ctypes.c_int64(millis + (millis / 1000 < time)))

    def tick(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.tick(Entry(given.lsn, given.time_ms / 1000, b""))
        return b""

    def rebased(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.rebased(given.time_ms / 1000)
        return b""

    def apply(self, given: _ffi.Input, data: bytes) -> bytes:
        result = self.machine.apply(Entry(given.lsn, given.time_ms / 1000, data))
        return b"" if result is None else _ffi.data(result, "the result of apply()")

    def save(self, given: _ffi.Input, data: bytes) -> bytes:
        saved = _ffi.data(self.machine.save(), "the result of save()")
        if saved[:2] in (b"\x80\2", b"\x80\3", b"\x80\4", b"\x80\5") and saved.endswith(b".") and not self.warned:
            self.warned = True
            _ffi.logger.warning("%s.save() seems to use pickle, whose bytes can differ for equal states, so that "
                                "replicas count as diverged; use json.dumps(sort_keys=True) or another canonical "
                                "encoding", type(self.machine).__name__)
        return saved

    def restore(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.restore(data)
        return b""

    def query(self, given: _ffi.Input, data: bytes) -> bytes:
        self.queries.get(data, lambda: None)()
        return b""

    def wrap(self, method: Callable[[_ffi.Input, bytes], bytes]) -> Any:
        def call(context: int | None, pointer: Any, output: int) -> int:
            try:
                given = pointer.contents
                self.machine = self.machines[context]
                # A machine without versions may use the attribute for something else.
                if self.machine.known_version:
                    self.machine.version = given.version
                code, result = 0, method(given, _ffi.bytes_of(given))
            except BaseException as error:
                _ffi.logger.exception("the machine's %s() failed", method.__name__)
                code, result = 1, f"{type(error).__name__}: {error}".encode(errors="replace")
            self.session.lib.vlog_buffer_append(output, result, len(result))
            return code

        return _ffi.Callback(call)


def check_machine(make: Callable[[], Machine], commands: Iterable[_ffi.Data], *, seed: int = 1) -> None:
    """Raises AssertionError if the machines that `make` creates are not deterministic.

    It applies the commands twice, once with snapshots and restarts in between, and compares all results and
    snapshots. Both runs share this process, so it cannot see a dependence on PYTHONHASHSEED.
    """
    callbacks = _Callbacks(Session(), check_type(make()))
    errors: list[BaseException] = []

    def create(context: object) -> int:
        slot = 2 if 1 in callbacks.machines else 1
        try:
            machine = check_type(make())
            if any(machine is other for other in callbacks.machines.values()):
                raise _errors.invalid("make() must return a new machine each time")
        except BaseException as error:
            errors.append(error)
            return 0
        callbacks.machines[slot] = machine
        return slot

    error = _ffi.ErrorText()
    factory = ctypes.CFUNCTYPE(ctypes.c_void_p, ctypes.c_void_p)(create)
    code = _ffi.library().vlog_check_machine(ctypes.byref(callbacks.struct), factory, *_ffi.pack(commands),
                                             _ffi.number(seed, "seed"), ctypes.byref(error))
    if errors:
        raise errors[0]
    if code != 0:
        text = error.text.decode(errors="replace")
        raise _errors.invalid(text) if code == _errors.INVALID_ARGUMENT else AssertionError(text)


class Replica(Generic[M]):
    """One copy of a state machine. It runs until it or its store is closed."""

    def __init__(self, session: Session, log: int, machine: M, options: ReplicaOptions | None = None) -> None:
        if not isinstance(options, ReplicaOptions | None):
            raise TypeError("the options must be a virtuallog.ReplicaOptions")
        self._options = (options or ReplicaOptions())._struct()
        if machine._has_replica:
            raise _errors.invalid("this machine has had a replica already; pass a new object")
        machine._has_replica = True
        self._session = session
        self._machine = machine
        self._callbacks = _Callbacks(session, machine)
        self._numbers = itertools.count()
        session.kept.add(self)
        self._handle = 0
        self._log = log

    def _open(self) -> "Pending[Replica[M]]":
        return self._session.begin(self._opened, "replica_open_with", self._log,
                                   ctypes.byref(self._callbacks.struct), ctypes.byref(self._options))

    def _opened(self, result: _ffi.Result) -> "Replica[M]":
        self._handle = handle_of(result)
        self._session.own(self, "replica_free", self._handle)
        return self

    def propose(self, command: _ffi.Data) -> bytes:
        """The result of apply(), once the command is durable and applied here."""
        self._session.check_may_wait()
        return self.propose_async(command).result()

    def propose_async(self, command: _ffi.Data) -> Pending[bytes]:
        data = _ffi.data(command, "a command")
        return self._session.begin(_ffi.bytes_of, "replica_propose", self._handle, data, len(data))

    def read_async(self, function: Callable[[M], T], *, local: bool = False,
                   within: float | None = None) -> Pending[T]:
        """Calls `function` on the machine's thread, once it has applied all acknowledged commands.

        With `local` it sees the state as it is here, which may be stale, and needs no other node. With `within`
        the state may lack what was acknowledged in so many seconds before the call.
        """
        if local and within is not None:
            raise _errors.invalid("a read is either local or of bounded staleness; pass only one of local and within")
        age_ms = _ffi.millis(None if local else 0 if within is None else within, "within")
        results: list[T] = []
        errors: list[Exception] = []

        def query() -> None:
            try:
                results.append(function(self._machine))
            except Exception as error:
                errors.append(error)

        def outcome(result: _ffi.Result, keep_alive: object = query) -> T:
            if errors:
                raise errors[0]
            return results[0]

        key = b"%d" % next(self._numbers)
        self._callbacks.queries[key] = query
        return self._session.begin(outcome, "replica_read_within", self._handle, key, len(key), age_ms)

    read = blocking(read_async)

    def status_async(self) -> Pending[ReplicaStatus]:
        return self._session.begin(_status, "replica_status", self._handle)

    status = blocking(status_async)

    def metrics_async(self) -> Pending[str]:
        """The replica's metrics in the text format of Prometheus."""
        return self._session.begin(lambda result: str(result.text, "utf-8"), "replica_metrics", self._handle)

    metrics = blocking(metrics_async)

    def enable_async(self, version: int) -> Pending[None]:
        """Puts a version of the rules in force. Replicas that do not know it stop."""
        return self._session.begin(nothing, "replica_enable", self._handle,
                                   _ffi.number(version, "version", most=2**32 - 1))

    enable = blocking(enable_async)

    def snapshot_async(self) -> Pending[None]:
        """Makes a snapshot now. Replicas also make them by themselves."""
        return self._session.begin(nothing, "replica_snapshot", self._handle)

    snapshot = blocking(snapshot_async)

    def rebase_clock_async(self) -> Pending[None]:
        """Sets the log's clock back to this host's, if it is ahead; see TimedMachine.rebased()."""
        return self._session.begin(nothing, "replica_rebase_clock", self._handle)

    rebase_clock = blocking(rebase_clock_async)

    def close(self) -> None:
        """Waits for the proposals in flight. Raises OutcomeUnknown if it has to abandon some."""
        if self._session.close("replica_close", self._handle):
            self._session.kept.discard(self)

    async def close_async(self) -> None:
        if await self._session.close_async("replica_close", self._handle):
            self._session.kept.discard(self)

    async def __aenter__(self) -> "Replica[M]":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close_async()

    def __enter__(self) -> "Replica[M]":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
