"""State machines, and how the C library calls them."""

import abc
import ctypes
import itertools
import math
import weakref
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from typing import Any, NamedTuple, TypeVar

from . import _errors, _ffi
from ._pending import Session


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

    def version_enabled(self, before: int) -> None:
        """`version` has just risen. This may change the state as apply() does, for example to migrate a schema."""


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


class StoredMachine(Machine):
    """A state on a disk of its own, so that a restart continues from its last commit.

    If the store fails in apply(), keep the error and raise it from commit(). After an exception in open(), commit(),
    persist() or load(), the replica calls open() again after a pause, and replays.
    """

    comparable = True  # False: equal states may have different snapshots, as the files of a database do

    @abc.abstractmethod
    def open(self) -> Mapping[str, _ffi.Data]:
        """Discards what is not committed, and returns the replica's rows. A new store has none."""

    @abc.abstractmethod
    def commit(self, rows: Mapping[str, bytes]) -> None:
        """Writes all changes and these rows atomically, and deletes the empty rows. It needs no fsync."""

    @abc.abstractmethod
    def persist(self) -> None:
        """Makes all commits durable. It may run on a second thread, beside the other methods."""

    @abc.abstractmethod
    def freeze(self) -> Iterable[_ffi.Data]:
        """The current state in pieces. Commands continue after the first one, so pin the state before that."""

    def freeze_digest(self) -> Iterable[_ffi.Data]:
        """Optional, if `comparable` is False: as freeze(), any bytes that follow from the logical state alone."""
        raise NotImplementedError

    @abc.abstractmethod
    def load(self, pieces: Iterator[bytes]) -> None:
        """Replaces the whole state. The pieces have other boundaries than those of freeze()."""

    def save(self) -> bytes:
        return b"".join(self.freeze())

    def restore(self, saved: bytes) -> None:
        self.load(iter([saved]))


M = TypeVar("M", bound=Machine)


def _stream(pieces: Iterable[_ffi.Data]) -> Generator[bytes, None, None]:
    """Yields b"" once it has the first piece, and then the pieces that are not empty."""
    if isinstance(pieces, (bytes, bytearray, memoryview)):
        pieces = [pieces]
    rest = iter(pieces)
    try:
        first = _ffi.data(next(rest, b""), "a piece of a snapshot")
        yield b""
        yield from filter(None, (_ffi.data(each, "a piece of a snapshot") for each in itertools.chain([first], rest)))
    finally:
        if isinstance(rest, Generator):
            rest.close()


def check_type(machine: M) -> M:
    if not isinstance(machine, Machine):
        raise TypeError("the machine must be an instance of a subclass of virtuallog.Machine")
    return machine


class Callbacks:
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
        if callable(machine.version_enabled):
            self.struct.version_enabled = self.wrap(self.version_enabled)
        self.streams: dict[bytes, Generator[bytes, None, None]] = {}
        self.tokens = itertools.count()
        if isinstance(machine, StoredMachine):
            self.struct.flags = 0 if machine.comparable else 1
            for name in ("open", "commit", "persist", "freeze", "next", "release", "load"):
                setattr(self.struct, name, self.wrap(getattr(self, name)))
            if type(machine).freeze_digest is not StoredMachine.freeze_digest:
                self.struct.freeze_digest = self.wrap(self.freeze_digest)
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

    def version_enabled(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.version_enabled(given.previous_version)
        return b""

    def open(self, given: _ffi.Input, data: bytes) -> dict[bytes, bytes]:
        rows = self.machine.open()
        if not isinstance(rows, Mapping):
            raise TypeError(f"open() must return a dict of the rows that commit() has stored, not {type(rows).__name__}")
        return {_ffi.text(name, "a row's name"): _ffi.data(value, "a row") for name, value in rows.items()}

    def commit(self, given: _ffi.Input, data: bytes) -> bytes:
        rows = (_ffi.Row * given.size).from_address(given.data or 0)
        self.machine.commit({row.name.decode(): _ffi.bytes_of(row) for row in rows})
        return b""

    def persist(self, given: _ffi.Input, data: bytes) -> bytes:
        self.machine.persist()
        return b""

    def freeze(self, given: _ffi.Input, data: bytes) -> bytes:
        return self.begin(_stream(self.machine.freeze()))

    def freeze_digest(self, given: _ffi.Input, data: bytes) -> bytes:
        return self.begin(_stream(self.machine.freeze_digest()))

    def begin(self, stream: Generator[bytes, None, None]) -> bytes:
        next(stream)
        token = b"%d" % next(self.tokens)
        self.streams[token] = stream
        return token

    def next(self, given: _ffi.Input, data: bytes) -> bytes:
        return next(self.streams[data], b"")

    def release(self, given: _ffi.Input, data: bytes) -> bytes:
        self.streams.pop(data).close()
        return b""

    def load(self, given: _ffi.Input, data: bytes) -> bytes:
        snapshot, start, size, error = given.data, ctypes.c_void_p(), ctypes.c_size_t(), _ffi.ErrorText()
        self.unreadable = False  # If it becomes true, the machine is not to blame for its exception.

        def read() -> bytes:
            if self.session.lib.vlog_snapshot_next(snapshot, ctypes.byref(start), ctypes.byref(size), ctypes.byref(error)):
                self.unreadable = True
                raise OSError("the snapshot cannot be read: " + error.text.decode(errors="replace"))
            return ctypes.string_at(start, size.value)

        try:
            if isinstance(self.machine.load(iter(read, b"")), Generator):
                raise TypeError("load() must not be a generator")
        finally:
            snapshot = None  # the machine may have kept the iterator
        return b""

    def query(self, given: _ffi.Input, data: bytes) -> bytes:
        self.queries.get(data, lambda: None)()
        return b""

    def wrap(self, method: Callable[[_ffi.Input, bytes], bytes | dict[bytes, bytes]]) -> Any:
        has_version = method != self.persist  # that runs on a second thread

        def call(context: int | None, pointer: Any, output: int) -> int:
            try:
                given = pointer.contents
                self.machine = self.machines[context]
                # A machine without versions may use the attribute for something else.
                if has_version and self.machine.known_version:
                    self.machine.version = given.version
                code, result = 0, method(given, _ffi.bytes_of(given))
            except BaseException as error:
                if method != self.load or not self.unreadable:
                    _ffi.logger.exception("the machine's %s() failed", method.__name__)
                code, result = 1, f"{type(error).__name__}: {error}".encode(errors="replace")
            if isinstance(result, bytes):
                self.session.lib.vlog_buffer_append(output, result, len(result))
            else:
                for name, value in result.items():
                    self.session.lib.vlog_buffer_add_row(output, name, value, len(value))
            return code

        return _ffi.Callback(call)


def check_machine(make: Callable[[], Machine], commands: Iterable[_ffi.Data], *, seed: int = 1) -> None:
    """Raises AssertionError if the machines that `make` creates break their contract, and names the duty.

    It applies the commands several times, with snapshots, restarts, upgrades and a reopened store in between, and
    compares all results and snapshots. The runs share this process, so it cannot see a dependence on PYTHONHASHSEED
    or on the date.
    """
    callbacks = Callbacks(Session(), check_type(make()))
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
