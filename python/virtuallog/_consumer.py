"""Consumers, whose records are pulled and answered, and leases."""

import itertools
from collections.abc import Callable, Iterable
from typing import NamedTuple

from . import _errors, _ffi
from ._pending import Session, lsn_of, nothing


class Delivery:
    """A record for a consumer. `attempt` counts from 1, and the idempotency `key` is the same on every try."""

    __slots__ = ("lsn", "data", "attempt", "key")

    def __init__(self, lsn: int, data: bytes, attempt: int, key: str) -> None:
        self.lsn = lsn
        self.data = data
        self.attempt = attempt
        self.key = key

    def __repr__(self) -> str:
        return f"Delivery(lsn={self.lsn}, data={self.data!r}, attempt={self.attempt})"


class ConsumerInfo(NamedTuple):
    name: str
    cursor: int
    lag: int
    holder: str
    holder_silent: bool
    tries: int
    last_error: str
    to: str
    problem: str


def _deliveries(result: _ffi.Result) -> list[Delivery]:
    attempt, keys = result.attempt, result.text.decode().split("\n")
    return [Delivery(lsn, data, attempt, key)
            for lsn, data, key in zip(itertools.count(result.lsn), _ffi.unpack(result), keys)]


class Consumer:
    """A durable cursor. Answer each result of next() with ack() or fail()."""

    def __init__(self, session: Session, handle: int) -> None:
        self._session = session
        self._handle = handle
        session.own(self, "consumer_free", handle)

    def next(self, timeout: float | None = None) -> list[Delivery]:
        """Waits for the lease and for records. An empty list is the consumer's end. Raises Timeout."""
        return self._session.call(_deliveries, "consumer_next", self._handle,
                                  _ffi.millis(timeout, "timeout"))

    def ack(self, outputs: Iterable[_ffi.Data] = ()) -> bool:
        """Moves the cursor, together with the outputs. False: the records may be delivered again."""
        return self._answer("consumer_ack", *_ffi.pack(outputs))

    def fail(self, error: str) -> bool:
        """Counts a failed try. The records are delivered again, one by one."""
        return self._answer("consumer_fail", str(error).replace("\0", "?").encode(errors="replace"))

    def _answer(self, function: str, *arguments: object) -> bool:
        try:
            self._session.call(nothing, function, self._handle, *arguments)
        except _errors.Error as error:
            if error.code == _errors.ABORTED or isinstance(error, _errors.OutcomeUnknown):
                return False
            raise
        return True

    def close(self) -> None:
        """Releases the lease. Records without an answer are delivered again."""
        self._session.close("consumer_close", self._handle)

    def __enter__(self) -> "Consumer":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class _LeaseHandle:
    def __init__(self, session: Session, handle: int) -> None:
        self.handle = handle
        session.own(self, "lease_free", handle)


class Lease:
    """Held by at most one process at a time, and renewed in the background."""

    def __init__(self, session: Session, open_handle: Callable[[], int]) -> None:
        self._session = session
        self._open_handle = open_handle
        self._open: _LeaseHandle | None = None
        self.token = -1  # of the last acquire(); it grows with each holder

    def acquire(self, timeout: float | None = None) -> int:
        """Returns the fencing token. Raises Timeout if another process still holds the lease."""
        wait_ms = _ffi.millis(timeout, "timeout")
        opened = self._open = self._open or _LeaseHandle(self._session, self._open_handle())
        self.token = self._session.call(lsn_of, "lease_acquire", opened.handle, wait_ms)
        return self.token

    @property
    def held(self) -> bool:
        """False from the moment at which another process may have acquired it."""
        opened = self._open
        try:
            return opened is not None and self._session.call(lsn_of, "lease_check", opened.handle) >= 0
        except _errors.NotDone:
            return False

    def release(self) -> None:
        opened, self._open = self._open, None
        if opened is not None:
            self._session.close("lease_close", opened.handle)

    def __enter__(self) -> "Lease":
        try:
            self.acquire()
        except BaseException:
            self.release()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        self.release()
