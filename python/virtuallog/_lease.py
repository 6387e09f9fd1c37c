"""Leases. The library excludes other clients, and a queue here excludes other threads and tasks."""

import asyncio
import collections
import concurrent.futures
import contextvars
import itertools
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple

from . import _errors, _ffi
from ._pending import Pending, Session, json_of, lsn_of

_LEAST_OPEN_WAIT = 1.0  # for the lease's log, even with a shorter timeout
_numbers = itertools.count()


class LeaseHolder(NamedTuple):
    process: str  # "HOST:PID"
    length: float
    renewed: float  # in seconds since 1970, by the holder's clock
    silent: bool  # it has not renewed the lease for a whole length


def holder_of(result: _ffi.Result) -> LeaseHolder | None:
    if (holder := json_of(result)) is None:
        return None
    return LeaseHolder(holder["process"], holder["length_ms"] / 1000, holder["renewed_ms"] / 1000, holder["silent"])


class Turn(concurrent.futures.Future[None]):
    def __init__(self) -> None:
        super().__init__()
        self.number = next(_numbers)


class _ThreadUse:
    """One acquisition on a thread. A pool may lend that thread to another request before the block ends."""

    def __init__(self) -> None:
        self.thread = threading.current_thread()


_uses: contextvars.ContextVar[tuple[weakref.ref[_ThreadUse], ...]] = contextvars.ContextVar("uses", default=())


def _runner() -> object:
    with suppress(RuntimeError):
        if task := asyncio.current_task():
            return task
    return threading.current_thread()


def _countdown(timeout: float | None) -> Callable[[], float | None]:
    wait_ms, began = _ffi.millis(timeout, "timeout"), time.monotonic()
    return lambda: None if wait_ms == _ffi.FOR_EVER else max(0, began + wait_ms / 1000 - time.monotonic())


def _open_wait(left: float | None) -> float | None:
    return None if left is None else max(left, _LEAST_OPEN_WAIT)


def _grant(turn: Turn) -> None:
    with suppress(concurrent.futures.InvalidStateError):
        turn.set_result(None)


class _LeaseHandle:
    def __init__(self, session: Session, handle: int) -> None:
        self.handle = handle
        session.own(self, "lease_free", handle)


class Lease:
    """Held by one thread or task of one process at a time, and renewed in the background."""

    def __init__(self, session: Session, open_handle: Callable[[], Pending[int]]) -> None:
        self._session = session
        self._open_handle = open_handle
        self._open: _LeaseHandle | None = None
        self._lock = threading.RLock()
        # Only the first caller in this queue uses the library's lease.
        self._turns: collections.OrderedDict[object, Turn] = collections.OrderedDict()
        # A caller whose acquire() has failed does not speak for the turns up to this number.
        self._refused: weakref.WeakKeyDictionary[object, int] = weakref.WeakKeyDictionary()
        self._blocks: collections.Counter[object] = collections.Counter()  # nested `with` statements
        self.token = -1  # of the last acquire(); it grows with each holder

    def acquire(self, timeout: float | None = None) -> int:
        """Returns the fencing token. Raises Timeout if another process, thread or task still holds the lease."""
        self._session.check_may_wait()
        left = _countdown(timeout)
        caller, first = self._acquirer(self._blocking_caller()), self._first()
        if (isinstance(caller, asyncio.Task) and isinstance(first, asyncio.Task) and first is not caller
                and first.get_loop() is caller.get_loop() and timeout is None):
            raise _errors.invalid("another task of this event loop holds the lease; use 'async with' to wait for it")
        with self._queued(caller) as turn:
            turn.result(left())
            opened = self._open = self._open or _LeaseHandle(
                self._session, self._open_handle().result(_open_wait(left())))
            self.token = self._session.call(lsn_of, "lease_acquire", opened.handle, _ffi.millis(left(), "timeout"))
            return self.token

    def acquire_async(self, timeout: float | None = None) -> Coroutine[Any, Any, int]:
        # wait_for() may run it as another task.
        return self._acquire_for(self._acquirer(self._caller()), _countdown(timeout))

    async def _acquire_for(self, caller: object, left: Callable[[], float | None]) -> int:
        with self._queued(caller) as turn:
            if not turn.done():
                await asyncio.wait_for(asyncio.wrap_future(turn), left())
            opened = self._open = self._open or _LeaseHandle(
                self._session, await asyncio.wait_for(self._open_handle(), _open_wait(left())))
            self.token = await self._session.begin(lsn_of, "lease_acquire", opened.handle,
                                                   _ffi.millis(left(), "timeout"))
            return self.token

    @contextmanager
    def _queued(self, caller: object) -> Iterator[Turn]:
        """The caller leaves the queue if its first attempt fails."""
        runner = caller.thread if isinstance(caller, _ThreadUse) else caller
        with self._lock:
            again = caller in self._turns
            turn = self._turns.setdefault(caller, Turn())
            self._refused.pop(runner, None)

        def wake() -> None:
            _grant(turn)

        self._session.on_close.add(wake)
        try:
            if self._first() is caller or self._session.closed:
                wake()
            yield turn
        except BaseException as error:
            if not again:
                self._refused[runner] = next(_numbers)
                # After a timeout, the next attempt can use the same handle.
                if opened := self._leave(caller, keep_handle=isinstance(error, _errors.Timeout)):
                    self._session.begin(lsn_of, "lease_close", opened.handle)
            if isinstance(error, (TimeoutError, concurrent.futures.TimeoutError, asyncio.TimeoutError)):
                had_turn = turn.done() and not turn.cancelled()
                why = "its log is unavailable" if had_turn else "another thread or task of this process holds it"
                raise _errors.of_code(_errors.DEADLINE_EXCEEDED, f"the lease was not acquired in time: {why}") from None
            raise
        finally:
            self._session.on_close.discard(wake)

    def _first(self) -> object:
        with self._lock:
            return next(iter(self._turns), None)

    def _blocking_caller(self) -> object:
        """The holder, if this thread has acquired the lease in this context."""
        with self._lock:
            holder = self._first()
            own = (isinstance(holder, _ThreadUse) and holder.thread is threading.current_thread()
                   and weakref.ref(holder) in _uses.get())
            return holder if own else _runner()

    def _caller(self) -> object:
        return _runner() if isinstance(_runner(), asyncio.Task) else self._blocking_caller()

    def _acquirer(self, caller: object) -> object:
        if not isinstance(caller, threading.Thread):
            return caller
        # A block that has released the lease may acquire it again.
        uses = [use for ref in _uses.get() if (use := ref())]
        use = next((use for use in uses if use.thread is caller and use in self._blocks), _ThreadUse())
        _uses.set(tuple(map(weakref.ref, {*uses, use})))
        return use

    def _is_rival(self) -> bool:
        with self._lock:
            return bool(self._turns) and self._turns[self._first()].number < self._refused.get(_runner(), -1)

    def _end_hold(self) -> _LeaseHandle | None:
        with self._lock:
            holder = self._first()
            of_another = self._is_rival() or (holder in self._blocks and holder is not self._blocking_caller())
            return None if of_another else self._leave(holder)

    def _leave(self, caller: object, keep_handle: bool = False) -> _LeaseHandle | None:
        """Returns the handle that must be closed."""
        with self._lock:
            opened = None
            if self._first() is caller and not keep_handle:
                opened, self._open = self._open, None
            self._turns.pop(caller, None)
            if self._turns:
                _grant(self._turns[self._first()])
            return opened

    @property
    def held(self) -> bool:
        """False from the moment at which another process may have acquired it. It uses no network."""
        opened = None if self._is_rival() else self._open
        if opened is None:
            return False
        try:
            check = self._session.begin(lsn_of, "lease_check", opened.handle)
            check._wait(None)  # It has ended already, so this is allowed inside a machine's callback.
            return check.result() >= 0
        except _errors.NotDone:
            return False

    def release(self) -> None:
        """Any thread may release it, except one that has just failed to acquire it, or inside another's `with`."""
        if opened := self._end_hold():
            self._session.close("lease_close", opened.handle)

    async def release_async(self) -> None:
        if opened := self._end_hold():
            await self._session.close_async("lease_close", opened.handle)

    def _begin_block(self, caller: object) -> "Lease":
        with self._lock:
            self._blocks[caller] += 1
            self._session.handling[self, caller] = threading.get_ident()
            if self._open is not None:
                self._session.begin(lsn_of, "lease_pin", self._open.handle)
        return self

    @contextmanager
    def _end_block(self) -> Iterator[_LeaseHandle | None]:
        with self._lock:
            # Frameworks may enter and leave a block on different threads.
            caller = self._caller() if self._caller() in self._blocks else next(iter(self._blocks), None)
            self._blocks -= collections.Counter([caller])
            nested = caller in self._blocks
            opened = None if nested else self._leave(caller)
        try:
            yield opened
        finally:
            if not nested:
                self._session.end_handler((self, caller))

    def __enter__(self) -> "Lease":
        self.acquire()
        return self._begin_block(self._blocking_caller())

    def __exit__(self, *exception: object) -> None:
        with self._end_block() as opened:
            if opened:
                self._session.close("lease_close", opened.handle)

    async def __aenter__(self) -> "Lease":
        await self.acquire_async()
        return self._begin_block(self._caller())

    async def __aexit__(self, *exception: object) -> None:
        with self._end_block() as opened:
            if opened:
                await self._session.close_async("lease_close", opened.handle)
