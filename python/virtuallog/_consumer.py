"""Consumers, whose records are pulled and answered."""

import asyncio
import inspect
import itertools
import threading
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple

from . import _errors, _ffi
from ._pending import Pending, Session, blocking, nothing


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


Handler = Callable[[Delivery], Iterable[_ffi.Data] | None]
AsyncHandler = Callable[[Delivery], Awaitable[Iterable[_ffi.Data] | None]]


def check_handler(handler: object) -> None:
    if not callable(handler):
        raise TypeError("the handler must be a function of one record")


def _failure(delivery: Delivery, error: Exception) -> str:
    _ffi.logger.warning("%s: try %d failed", delivery.key, delivery.attempt, exc_info=error)
    return f"{type(error).__name__}: {error}"


class _Answer(Pending[bool]):
    def result(self, timeout: float | None = None) -> bool:
        try:
            return super().result(timeout)
        except _errors.Error as error:
            if error.code == _errors.ABORTED or isinstance(error, _errors.OutcomeUnknown):
                return False
            raise


class Consumer:
    """A durable cursor. Call run(), or answer each result of next() with ack() or fail()."""

    def __init__(self, session: Session, handle: int, has_output: bool = False, timeout: float | None = None) -> None:
        self._session = session
        self._handle = handle
        self._has_output = has_output
        self._timeout = timeout
        session.own(self, "consumer_free", handle)

    def run(self, handler: Handler) -> None:
        """Calls `handler` for each record, until the consumer's end, stop() or the store's close().

        An exception is logged and counts as a failed try. With `to`, the records that the handler
        returns are appended there exactly once. The cursor is stored after each `batch` records.
        """
        check_handler(handler)
        with suppress(_errors.Closed):
            while deliveries := self.next():
                with self._delivery():
                    self._handle_all(deliveries, handler)

    async def run_async(self, handler: AsyncHandler) -> None:
        """As run(), for a coroutine function. It is cancelled at the consumer's timeout."""
        check_handler(handler)
        with suppress(_errors.Closed):
            while deliveries := await self.next_async():
                with self._delivery():
                    await self._until_closed(asyncio.create_task(self._handle_all_async(deliveries, handler)))

    @contextmanager
    def _delivery(self) -> Iterator[None]:
        self._session.handling[self] = threading.get_ident()
        try:
            yield
        except BaseException:
            with suppress(_errors.Closed):
                self._session.begin(nothing, "consumer_return", self._handle)
            raise
        finally:
            self._session.end_handler(self)

    async def _until_closed(self, handling: "asyncio.Task[bool]") -> None:
        """Cancels a handler that outlasts the store's close()."""
        def cancel() -> None:
            with suppress(RuntimeError):  # its loop is closed
                handling.get_loop().call_soon_threadsafe(handling.cancel)

        self._session.on_close.add(cancel)
        try:
            await handling
        except asyncio.CancelledError:
            if not self._session.closed:
                raise
        finally:
            self._session.on_close.discard(cancel)

    def _handle_all(self, deliveries: list[Delivery], handler: Handler) -> bool:
        outputs: list[_ffi.Data] = []
        for delivery in deliveries:
            if not self.start_record():
                break
            try:
                returned = handler(delivery)
                if returned is None:
                    continue
                if inspect.isgenerator(returned):
                    returned = list(returned)
            except Exception as error:
                return self.fail(_failure(delivery, error))
            outputs += self._outputs_of(returned)
        return self.ack(outputs)

    async def _handle_all_async(self, deliveries: list[Delivery], handler: AsyncHandler) -> bool:
        outputs: list[_ffi.Data] = []
        for delivery in deliveries:
            if not self.start_record():
                break
            try:
                returned: Any = handler(delivery)
                if inspect.isawaitable(returned):
                    returned = await asyncio.wait_for(returned, self._timeout)
                if inspect.isgenerator(returned):
                    returned = list(returned)
            except Exception as error:
                return await self.fail_async(_failure(delivery, error))
            outputs += () if returned is None else self._outputs_of(returned)
        return await self.ack_async(outputs)

    def _outputs_of(self, returned: Iterable[_ffi.Data]) -> Iterable[_ffi.Data]:
        """A handler of the wrong shape raises here, because no retry would help."""
        if type(returned) is not list and (inspect.isawaitable(returned) or inspect.isasyncgen(returned)):
            raise TypeError("the handler returned an awaitable, which would never run; pass a coroutine "
                            "function that returns its outputs to consume_async()")
        if self._has_output and isinstance(returned, (bytes, bytearray, memoryview, str)):
            raise TypeError("the handler must return a list of records; write [record]")
        if self._has_output:
            return returned
        if isinstance(returned, list) and returned and isinstance(returned[0], bytes):
            raise TypeError("the handler returned records, but there is no output log; pass `to`")
        return ()

    def next_async(self, timeout: float | None = None) -> Pending[list[Delivery]]:
        """Waits for the lease and for records. An empty list is the consumer's end. Raises Timeout."""
        return self._session.begin(_deliveries, "consumer_next", self._handle, _ffi.millis(timeout, "timeout"))

    next = blocking(next_async)

    def start_record(self) -> bool:
        """Call it before each record of next(). False: the consumer is stopping or has no lease.

        Then skip the remaining records and call ack(), which passes only those that were started.
        """
        return bool(self._session.lib.vlog_consumer_start_record(self._handle))

    def ack_async(self, outputs: Iterable[_ffi.Data] = ()) -> Pending[bool]:
        """Moves the cursor, together with the outputs. False: the records may be delivered again."""
        return self._answer(self._session.lib.vlog_consumer_ack, *_ffi.pack(outputs))

    ack = blocking(ack_async)

    def fail_async(self, error: str) -> Pending[bool]:
        """Counts a failed try. The records are delivered again, one by one."""
        text = str(error).replace("\0", "?").encode(errors="replace")
        return self._answer(self._session.lib.vlog_consumer_fail, text)

    fail = blocking(fail_async)

    def _answer(self, function: Callable[..., int], *arguments: object) -> Pending[bool]:
        self._session.check_process()
        return _Answer(self._session, function(self._handle, *arguments), lambda result: True)

    def stop(self) -> None:
        """The current record is finished and acknowledged, the lease is released, and run() returns.

        It does not wait, so a signal handler may call it.
        """
        with suppress(_errors.Closed):
            self._session.begin(nothing, "consumer_stop", self._handle)

    def close(self) -> None:
        """Lets a running handler finish, and releases the lease. Records without an answer are delivered again."""
        if not self._defers_close():
            self._session.close("consumer_close", self._handle)

    async def close_async(self) -> None:
        if not self._defers_close():
            await self._session.close_async("consumer_close", self._handle)

    def _defers_close(self) -> bool:
        """This thread cannot wait for its own handler."""
        inside = self._session.handling.get(self) == threading.get_ident()
        if inside:
            self.stop()
        return inside

    def __enter__(self) -> "Consumer":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    async def __aenter__(self) -> "Consumer":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close_async()
