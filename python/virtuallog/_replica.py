"""Replicated state machines."""

import abc
import ctypes
import itertools
import logging
import threading
from collections.abc import Callable
from typing import Any, Generic, NamedTuple, TypeVar

from . import _errors, _ffi
from ._pending import Pending, Session, handle_of, json_of, nothing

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
        """The whole state. Equal states must give equal bytes."""

    @abc.abstractmethod
    def restore(self, saved: bytes) -> None:
        """Replaces the whole state."""


M = TypeVar("M", bound=Machine)


class ReplicaStatus(NamedTuple):
    position: int  # the first entry that is not applied
    snapshot: int | None
    version: int
    diverged: bool
    stopped: str  # why nothing is applied; "" while it runs


def _bytes(result: _ffi.Result) -> bytes:
    return ctypes.string_at(result.data, result.size)


class _Callbacks:
    """The machine as the C library calls it."""

    def __init__(self, session: Session, machine: Machine) -> None:
        self.session = session
        self.machine = machine
        self.queries: dict[bytes, Callable[[], None]] = {}
        self.struct = _ffi.MachineCallbacks(
            name=_ffi.text(machine.name, "the machine's name"),
            known_version=_ffi.number(machine.known_version, "known_version", most=2**32 - 1),
            apply=self.wrap(self.apply), save=self.wrap(self.save), restore=self.wrap(self.restore),
            query=self.wrap(self.query))

    def apply(self, given: _ffi.Input, data: bytes) -> bytes:
        result = self.machine.apply(Entry(given.lsn, given.time_ms / 1000, data))
        return b"" if result is None else _ffi.data(result, "the result of apply()")

    def save(self, given: _ffi.Input, data: bytes) -> bytes:
        return _ffi.data(self.machine.save(), "the result of save()")

    def restore(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.restore(data)
        return b""

    def query(self, given: _ffi.Input, data: bytes) -> bytes:
        self.queries.get(data, lambda: None)()
        return b""

    def wrap(self, method: Callable[[_ffi.Input, bytes], bytes]) -> Any:
        def call(context: object, pointer: Any, output: int) -> int:
            thread = threading.get_ident()
            self.session.callback_threads.add(thread)
            try:
                given = pointer.contents
                # A machine without versions may use the attribute for something else.
                if self.machine.known_version:
                    self.machine.version = given.version
                code, result = 0, method(given, ctypes.string_at(given.data, given.size))
            except BaseException as error:
                logging.getLogger("virtuallog").exception("the machine's %s() failed", method.__name__)
                code, result = 1, f"{type(error).__name__}: {error}".encode(errors="replace")
            finally:
                self.session.callback_threads.discard(thread)
            self.session.lib.vlog_buffer_append(output, result, len(result))
            return code

        return _ffi.Callback(call)


class Replica(Generic[M]):
    """One copy of a state machine. It runs until it or its store is closed."""

    def __init__(self, session: Session, log: int, machine: M) -> None:
        if machine._has_replica:
            raise _errors.invalid("this machine has had a replica already; pass a new object")
        machine._has_replica = True
        self._session = session
        self._machine = machine
        self._callbacks = _Callbacks(session, machine)
        self._closing = False
        self._numbers = itertools.count()
        session.kept.add(self)
        self._handle = session.call(handle_of, "replica_open", log, ctypes.byref(self._callbacks.struct))
        session.own(self, "replica_free", self._handle)

    def propose(self, command: _ffi.Data) -> bytes:
        """The result of apply(), once the command is durable and applied here."""
        self._session.check_may_wait()
        return self.propose_async(command).result()

    def propose_async(self, command: _ffi.Data) -> Pending[bytes]:
        data = _ffi.data(command, "a command")
        return self._session.begin(_bytes, "replica_propose", self._handle, data, len(data))

    def read(self, function: Callable[[M], T]) -> T:
        """Calls `function` on the machine's thread, once it has applied all acknowledged commands."""
        results: list[T] = []
        errors: list[Exception] = []

        def query() -> None:
            try:
                results.append(function(self._machine))
            except Exception as error:
                errors.append(error)

        key = b"%d" % next(self._numbers)
        self._callbacks.queries[key] = query
        try:
            self._session.call(nothing, "replica_read", self._handle, key, len(key))
        finally:
            del self._callbacks.queries[key]
        if errors:
            raise errors[0]
        return results[0]

    def status(self) -> ReplicaStatus:
        status = self._session.call(json_of, "replica_status", self._handle)
        return ReplicaStatus(*(status[field] for field in ReplicaStatus._fields))

    def enable(self, version: int) -> None:
        """Puts a version of the rules in force. Replicas that do not know it stop."""
        self._session.call(nothing, "replica_enable", self._handle,
                           _ffi.number(version, "version", most=2**32 - 1))

    def snapshot(self) -> None:
        """Makes a snapshot now. Replicas also make them by themselves."""
        self._session.call(nothing, "replica_snapshot", self._handle)

    def close(self) -> None:
        first, self._closing = not self._closing, True
        # Only the first call waits until no callback runs any more.
        if self._session.close("replica_close", self._handle) and first:
            self._session.kept.discard(self)

    def __enter__(self) -> "Replica[M]":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
