"""Logs, and writers that fence each other."""

import ctypes
import functools
from collections.abc import AsyncIterator, Iterable, Iterator
from typing import Literal, NamedTuple

from . import _errors, _ffi
from ._consumer import AsyncHandler, Consumer, ConsumerInfo, Handler, check_handler
from ._ffi import Data
from ._pending import Pending, Session, blocking, handle_of, json_of, lsn_of, nothing
from ._swap import _Swaps

_READ_BYTES = 1 << 20
_RECORD_OVERHEAD = 64  # about what a log stores beside each record
_UNTIL_TAIL = 1
_START_AT = 2

Cursor = int | Literal["tail"]


class Record(NamedTuple):
    lsn: int
    data: bytes


def _records(result: _ffi.Result, most: int = _ffi.ANYWHERE) -> list[Record]:
    if result.gap:
        raise _errors.Gap(result.lsn, result.next, lost=result.gap == 2)
    return list(map(Record._make, enumerate(_ffi.unpack(result, most), result.lsn)))


def _consumers(result: _ffi.Result) -> list[ConsumerInfo]:
    return [ConsumerInfo(*(each[field] for field in ConsumerInfo._fields)) for each in json_of(result)]


def _resume_at(error: _errors.Error, start: int | None) -> int:
    """Where a reader continues after this error, which is raised if it cannot."""
    if isinstance(error, _errors.Gap) and start is None and not error.lost:
        return error.end
    if error.code == _errors.FAILED_PRECONDITION:  # the log is sealed, and all was read
        return _ffi.ANYWHERE
    raise error


def _cursor(value: Cursor) -> int:
    if not isinstance(value, str):
        return _ffi.number(value, "a cursor")
    if value != "tail":
        raise _errors.invalid(f'a cursor is an LSN or "tail", not {value!r}')
    return _ffi.ANYWHERE


class Writer:
    """Expects each append right after its last one. After any failure it appends nothing more.

    `token` is the LSN of the take-over, or where the writer began.
    """

    def __init__(self, session: Session, result: _ffi.Result) -> None:
        self._session = session
        self._handle = handle_of(result)
        self.token = lsn_of(result)
        session.own(self, "writer_free", self._handle)

    def append(self, data: Data) -> int:
        """Raises Conflict once anybody else has appended to the log."""
        return self.append_all([data])

    def append_all(self, records: Iterable[Data]) -> int:
        return self._session.call(lsn_of, "writer_append", self._handle, *_ffi.pack(records))

    def append_async(self, data: Data) -> Pending[int]:
        return self.append_all_async([data])

    def append_all_async(self, records: Iterable[Data]) -> Pending[int]:
        return self._session.begin(lsn_of, "writer_append", self._handle, *_ffi.pack(records))


class Log(_Swaps):
    """A totally ordered, durable sequence of records, whose positions (LSNs) count from 0."""

    def __init__(self, session: Session, handle: int, name: str) -> None:
        self._session = session
        self._handle = handle
        self.name = name
        session.own(self, "close", handle, None)

    def append(self, data: Data, *, at: int | None = None) -> int:
        """Returns the LSN when the record is durable. With `at`, see append_all()."""
        return self.append_all([data], at=at)

    def append_all(self, records: Iterable[Data], *, at: int | None = None) -> int:
        """Appends all records, up to 1 MiB, at consecutive positions or none; returns the first LSN.

        With `at` it raises Conflict unless the log's tail is there.
        """
        self._session.check_may_wait()
        return self.append_all_async(records, at=at).result()

    def append_async(self, data: Data, *, at: int | None = None) -> Pending[int]:
        """Starts append(). Appends without `at` keep the order of the calls."""
        return self.append_all_async([data], at=at)

    def append_all_async(self, records: Iterable[Data], *, at: int | None = None) -> Pending[int]:
        position = _ffi.ANYWHERE if at is None else _ffi.number(at, "at")
        return self._session.begin(lsn_of, "append_many", self._handle, *_ffi.pack(records), position)

    def writer_async(self, at: int) -> Pending[Writer]:
        """A writer whose first append expects the tail at `at`."""
        return self._session.begin(lambda result: Writer(self._session, result), "writer_open",
                                   self._handle, _ffi.number(at, "at"))

    writer = blocking(writer_async)

    def take_over_async(self, data: Data) -> Pending[Writer]:
        """Appends an ordinary record, which fences all other writers, and returns the next one."""
        record = _ffi.data(data)
        return self._session.begin(lambda result: Writer(self._session, result), "take_over",
                                   self._handle, record, len(record))

    take_over = blocking(take_over_async)

    def tail(self) -> int:
        """The first unwritten LSN, above all that was acknowledged before the call."""
        self._session.check_may_wait()
        return self.tail_async().result()

    def tail_async(self) -> Pending[int]:
        return self._session.begin(lsn_of, "begin_tail", self._handle)

    def read(self, start: int | None = None, end: int | None = None) -> Iterator[Record]:
        """The records from `start` (the trim point) up to `end` (the tail now). Raises Gap."""
        tail = self.tail()
        return self._iterate(start, tail if end is None else min(tail, _ffi.number(end, "end")), 0)

    def follow(self, start: int | None = None, *, timeout: float | None = None) -> Iterator[Record]:
        """As read(), but waits for new records. Raises Timeout after `timeout` without one."""
        return self._iterate(start, _ffi.ANYWHERE, timeout)

    async def follow_async(self, start: int | None = None, *, timeout: float | None = None) -> AsyncIterator[Record]:
        """As follow(), for `async for`."""
        position = 0 if start is None else _ffi.number(start, "start")
        while position < _ffi.ANYWHERE:
            try:
                records = await self.read_async(position, timeout=timeout)
            except _errors.Error as error:
                position = _resume_at(error, start)
                continue
            for record in records:
                yield record
            start = position = position + len(records)

    def read_async(self, start: int, *, timeout: float | None = None) -> Pending[list[Record]]:
        """Up to about 1 MiB of records from `start` on, as soon as there is one."""
        return self._session.begin(_records, "next_many", self._handle, _ffi.number(start, "start"),
                                   _READ_BYTES, _ffi.millis(timeout, "timeout"))

    def _iterate(self, start: int | None, end: int, timeout: float | None) -> Iterator[Record]:
        position = 0 if start is None else _ffi.number(start, "start")
        record_bytes = 1  # too low a guess only costs another call
        while position < end:
            try:
                records = self._session.call(functools.partial(_records, most=end - position), "next_many",
                                             self._handle, position, min(_READ_BYTES, (end - position) * record_bytes),
                                             _ffi.millis(timeout, "timeout"))
            except _errors.Error as error:
                position = _resume_at(error, start)
                continue
            record_bytes = max(record_bytes, len(records[-1].data) + _RECORD_OVERHEAD)
            yield from records
            start = position = position + len(records)

    def trim_async(self, to: int, *, force: bool = False) -> Pending[int]:
        """Discards the records below `to`, but without `force` none that a consumer or a state machine needs.

        Returns the first LSN that is left.
        """
        return self._session.begin(lsn_of, "begin_trim", self._handle, _ffi.number(to, "to"), force)

    trim = blocking(trim_async)

    def reconfigure_async(self, loglet_type: str = "", *, reason: str = "",
                          allow_fewer_copies: bool = False) -> Pending[None]:
        """Swaps the log live to another loglet type, or to a new segment of its type.

        A swap that lowers the write quorum needs `allow_fewer_copies`.
        """
        call = "begin_force_reconfigure" if allow_fewer_copies else "begin_reconfigure"
        return self._session.begin(nothing, call, self._handle,
                                   _ffi.text(loglet_type, "the loglet type"), _ffi.text(reason, "the reason"))

    reconfigure = blocking(reconfigure_async)

    def set_retention_async(self, *, keep_for: float | None = None, keep_bytes: int | None = None) -> Pending[None]:
        """Trims records after `keep_for` seconds, or beyond `keep_bytes`. None means no limit."""
        return self._session.begin(nothing, "set_retention", self._handle,
                                   0 if keep_for is None else _ffi.span(keep_for, "keep_for"),
                                   0 if keep_bytes is None else _ffi.number(keep_bytes, "keep_bytes", 1))

    set_retention = blocking(set_retention_async)

    def lsn_at_async(self, unix_time: float) -> Pending[int]:
        """Where to read from to see all records appended since then. It may be early."""
        return self._session.begin(lsn_of, "lsn_at", self._handle, _ffi.span(unix_time, "unix_time"))

    lsn_at = blocking(lsn_at_async)

    def set_archive_async(self, store: str, *, every: float = 60, local_for: float = 3600,
                          local_bytes: int | None = None, history: float = 7 * 86400) -> Pending[None]:
        """As 'vlog archive on'. Durations are in seconds, and math.inf means forever."""
        options = _ffi.ArchiveOptions(
            store=_ffi.text(store, "the store"), every_ms=_ffi.span(every, "every"),
            local_for_ms=_ffi.span(local_for, "local_for"), history_ms=_ffi.span(history, "history"),
            local_bytes=0 if local_bytes is None else _ffi.number(local_bytes, "local_bytes", 1))
        return self._session.begin(nothing, "set_archive", self._handle, ctypes.byref(options))

    set_archive = blocking(set_archive_async)

    def archive_now_async(self) -> Pending[int]:
        """Returns the tail once all records below it are in the store."""
        return self._session.begin(lsn_of, "archive_now", self._handle)

    archive_now = blocking(archive_now_async)

    def consumer_async(self, name: str, *, to: "Log | str | None" = None, batch: int = 1,
                       tries: int | None = None, lease: float = 10, start: Cursor | None = None,
                       until_tail: bool = False, timeout: float | None = None) -> Pending[Consumer]:
        """Opens the consumer `name`, which is created at `start` (the trim point) if it is new.

        After `tries` failures a record goes to the log LOG.dead.NAME; None retries forever. A handler
        that takes longer than `timeout` has failed its try, and the lease goes to a standby.
        """
        if isinstance(to, Log) and to._session is not self._session:
            raise _errors.invalid("the output log must belong to the same store")
        output = to.name if isinstance(to, Log) else to
        options = _ffi.ConsumerOptions(
            name=_ffi.text(name, "a consumer's name"), to=_ffi.text(output or "", "the output log"),
            start=0 if start is None else _cursor(start),
            batch=_ffi.number(batch, "batch", 1, 1_000_000),
            tries=0 if tries is None else _ffi.number(tries, "tries", 1, 2**32 - 1),
            lease_ms=max(1, _ffi.millis(lease, "lease")),
            timeout_ms=0 if timeout is None else _ffi.span(timeout, "timeout"),
            flags=(_UNTIL_TAIL if until_tail else 0) | (0 if start is None else _START_AT))
        return self._session.begin(lambda result: Consumer(self._session, handle_of(result), bool(output), timeout),
                                   "consumer_open", self._handle, ctypes.byref(options))

    consumer = blocking(consumer_async)

    def consume(self, name: str, handler: Handler, *, to: "Log | str | None" = None, batch: int = 1,
                tries: int | None = None, lease: float = 10, start: Cursor | None = None,
                until_tail: bool = False, timeout: float | None = None) -> None:
        """Opens a consumer, calls Consumer.run() and closes it."""
        check_handler(handler)
        with self.consumer(name, to=to, batch=batch, tries=tries, lease=lease, start=start,
                           until_tail=until_tail, timeout=timeout) as consumer:
            consumer.run(handler)

    async def consume_async(self, name: str, handler: AsyncHandler, *, to: "Log | str | None" = None, batch: int = 1,
                            tries: int | None = None, lease: float = 10, start: Cursor | None = None,
                            until_tail: bool = False, timeout: float | None = None) -> None:
        check_handler(handler)
        async with await self.consumer_async(name, to=to, batch=batch, tries=tries, lease=lease, start=start,
                                             until_tail=until_tail, timeout=timeout) as consumer:
            await consumer.run_async(handler)

    def consumers_async(self) -> Pending[list[ConsumerInfo]]:
        return self._session.begin(_consumers, "consumer_list", self._handle)

    consumers = blocking(consumers_async)

    def seek_consumer_async(self, name: str, to: Cursor) -> Pending[int]:
        """Sets the cursor and returns it. A running consumer follows."""
        return self._session.begin(lsn_of, "consumer_seek", self._handle,
                                   _ffi.text(name, "a consumer's name"), _cursor(to))

    seek_consumer = blocking(seek_consumer_async)

    def delete_consumer_async(self, name: str) -> Pending[None]:
        return self._session.begin(nothing, "consumer_delete", self._handle, _ffi.text(name, "a consumer's name"))

    delete_consumer = blocking(delete_consumer_async)
