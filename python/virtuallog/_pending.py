"""Operations in flight, and the lifetime of the C library's handles."""

import asyncio
import concurrent.futures
import ctypes
import functools
import inspect
import itertools
import json
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, get_args

from . import _errors, _ffi

T = TypeVar("T")
P = ParamSpec("P")

SLICE_MS = 50  # Python runs signal handlers only between two waits in C.
INTERRUPTED_WAIT = 1.0  # how long closing waits after Ctrl-C, in seconds


def interrupted() -> bool:
    """Whether Ctrl-C is unwinding this thread."""
    error = sys.exc_info()[1]
    while error is not None and not isinstance(error, KeyboardInterrupt):
        error = error.__context__
    return error is not None


class Session:
    """What the objects of one store share."""

    def __init__(self) -> None:
        self.lib = _ffi.library()
        self.pid = os.getpid()
        self.handling: dict[object, int] = {}  # the thread of each running handler and `with` block of a lease
        self.deferred: dict[int, list[Callable[[], None]]] = {}  # by thread
        self.on_close: set[Callable[[], None]] = set()
        self.closed = False
        self.store: Any = None  # until it is closed
        self.kept: set[object] = set()  # what the library may call until the store is closed

    def check_process(self) -> None:
        if os.getpid() != self.pid:
            raise _errors.Closed("this store belongs to the parent process; open another after fork()")

    def check_may_wait(self) -> None:
        self.check_process()
        self.check_thread()

    def check_thread(self) -> None:
        if self.kept and (store := self.store) and self.lib.vlog_store_in_callback(store._handle):
            raise _errors.invalid("a blocking call on the store is not allowed inside apply(), save(), restore() "
                                  "or read(), where it would deadlock; make it on another thread")

    def begin(self, convert: Callable[[_ffi.Result], T], name: str, *arguments: object) -> "Pending[T]":
        self.check_process()
        return Pending(self, getattr(self.lib, "vlog_" + name)(*arguments), convert, name)

    def call(self, convert: Callable[[_ffi.Result], T], name: str, *arguments: object) -> T:
        self.check_may_wait()
        return self.begin(convert, name, *arguments)._finish()

    def call_often(self, convert: Callable[[_ffi.Result], T], name: str, *arguments: object) -> T:
        """As call(), but cheaper for an operation that has ended at once. It is not for the main thread."""
        self.check_may_wait()
        op = getattr(self.lib, "vlog_" + name)(*arguments)
        result = ctypes.POINTER(_ffi.Result)()
        if self.lib.vlog_wait(op, 0, ctypes.byref(result), None) != 0:
            return Pending(self, op, convert, name)._finish()
        try:
            return convert(result.contents)
        finally:
            self.lib.vlog_op_free(op)

    def end_handler(self, owner: object) -> None:
        """The last handler of a thread completes the close() that was called on that thread."""
        thread = self.handling.pop(owner, 0)
        if not self.has_handler(thread) and os.getpid() == self.pid:
            for finish in self.deferred.pop(thread, ()):
                finish()

    def has_handler(self, thread: int) -> bool:
        return thread in self.handling.copy().values()

    def own(self, owner: object, free: str, *arguments: object) -> None:
        """Calls the C function when `owner` is collected, but not in a child process or at exit."""
        function, pid = getattr(self.lib, "vlog_" + free), self.pid
        finalizer = weakref.finalize(owner, lambda: function(*arguments) if os.getpid() == pid else None)
        finalizer.atexit = False

    def close(self, name: str, handle: int) -> bool:
        """Whether the handle is closed now. After Ctrl-C that is left to go on in the background."""
        if os.getpid() != self.pid:
            return False
        self.check_may_wait()
        with suppress(_errors.Closed, TimeoutError):
            self.begin(nothing, name, handle).result(INTERRUPTED_WAIT if interrupted() else None)
            return True
        return False

    async def close_async(self, name: str, handle: int) -> bool:
        self.check_thread()
        with suppress(_errors.Closed):
            await self.begin(nothing, name, handle)
            return True
        return False


class _OfSession(Protocol):
    _session: Session


S = TypeVar("S", bound=_OfSession)


def blocking(start: Callable[Concatenate[S, P], "Pending[T]"]) -> Callable[Concatenate[S, P], T]:
    """The form of an _async method that waits for the result."""
    def wait(self: S, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        self._session.check_may_wait()
        return start(self, *arguments, **keywords)._finish()

    describe_as_blocking(wait, start)
    return wait


def describe_as_blocking(wait: Any, start: Any) -> None:
    """For help()."""
    signature = inspect.signature(start)
    functools.update_wrapper(wait, start, assigned=("__module__", "__doc__"))
    wait.__signature__ = signature.replace(return_annotation=get_args(signature.return_annotation)[0])
    wait.__name__ = start.__name__.removesuffix("_async")
    wait.__qualname__ = start.__qualname__.removesuffix("_async")


async def on_own_thread(function: Callable[[], None]) -> None:
    """Unlike asyncio.to_thread(), it neither waits for a free thread of the pool nor holds up the exit."""
    ended: concurrent.futures.Future[None] = concurrent.futures.Future()

    def run() -> None:
        try:
            function()
            ended.set_result(None)
        except BaseException as error:
            ended.set_exception(error)

    ended.set_running_or_notify_cancel()
    threading.Thread(target=run, daemon=True).start()
    await asyncio.wrap_future(ended)


def nothing(result: _ffi.Result) -> None:
    return None


def lsn_of(result: _ffi.Result) -> int:
    return int(result.lsn)


def texts_of(result: _ffi.Result) -> list[str]:
    return [text.decode(errors="replace") for text in _ffi.unpack(result)]


def json_of(result: _ffi.Result) -> Any:
    return json.loads(result.text)


def handle_of(result: _ffi.Result) -> int:
    return int(result.handle)


_OPENINGS = ("store_open", "store_connect", "store_member")
# These would take records, a lease or a directory, or run a replica, that no caller receives.
_ENDED_BY_CANCEL = ("consumer_next", "lease_acquire", "replica_open_with", "replica_read_after", *_OPENINGS)
_tags = itertools.count()


class Pending(Generic[T]):
    """A call in flight. Wait for it with result(), or await it under asyncio."""

    def __init__(self, session: Session, op: int, convert: Callable[[_ffi.Result], T], name: str = "") -> None:
        self._session = session
        self._name = name
        self._tag = next(_tags)
        self._convert = convert
        self._lock = threading.RLock()
        self._outcome: tuple[T] | Exception | None = None
        self._op = op

    def done(self) -> bool:
        """Whether result() would return or raise at once."""
        self._session.check_process()
        return self._poll(0)

    def result(self, timeout: float | None = None) -> T:
        """The call's result or error. After `timeout` it raises TimeoutError, and the call goes on."""
        if self._outcome is None:
            try:
                self._session.check_may_wait()
            except _errors.InvalidArgument as refused:
                if self._name in _ENDED_BY_CANCEL:
                    raise
                raise _errors.of_code(_errors.UNKNOWN, f"the call may still take effect; {refused}") from None
            self._wait(timeout)
        if isinstance(self._outcome, tuple):
            return self._outcome[0]
        raise self._outcome or TimeoutError("the call is still in flight")

    def __await__(self) -> Generator[Any, None, T]:
        self._session.check_process()
        loop = asyncio.get_running_loop()
        waker = _Waker.of_loop.get(loop)
        try:
            # A call is rarely over at once, and a queue that exists reports one that is.
            if self._outcome is None and ((waker and self._name not in _ENDED_BY_CANCEL) or not self._poll(0)):
                self._session.check_thread()
                yield from (waker or _Waker(loop)).wait(self)
                self._poll(0)
        except asyncio.CancelledError:
            if self._name in _ENDED_BY_CANCEL and self._outcome is None:
                self._outcome = _errors.Closed("the call was cancelled")
                self._give_up()
            raise
        return self.result()

    def __del__(self) -> None:
        self._give_up()

    def _finish(self) -> T:
        try:
            return self.result()
        finally:
            self._give_up()

    def _wait(self, timeout: float | None) -> None:
        deadline = None if timeout is None else time.monotonic() + _ffi.millis(timeout, "timeout") / 1000
        while not self._poll(SLICE_MS if deadline is None else _slice_before(deadline)):
            if deadline is not None and time.monotonic() >= deadline:
                return

    def _poll(self, wait_ms: int) -> bool:
        with self._lock:
            if self._outcome is not None:
                return True
            result = ctypes.POINTER(_ffi.Result)()
            error = _ffi.ErrorText()
            lib = self._session.lib
            code = lib.vlog_wait(self._op, wait_ms, ctypes.byref(result), ctypes.byref(error))
            if code == _ffi.PENDING:
                return False
            if code == 0:
                try:
                    self._outcome = (self._convert(result.contents),)
                except Exception as raised:
                    self._outcome = raised
            else:
                conflict = code == _errors.ABORTED and result.contents.lsn != _ffi.ANYWHERE
                self._outcome = _errors.of_code(code, error.text.decode(errors="replace"),
                                                result.contents.lsn if conflict else None,
                                                result.contents.what if result else 0)
            op, self._op = self._op, 0
            lib.vlog_op_free(op)
            return True

    def _notify(self, queue: int) -> None:
        with self._lock:
            if self._session.lib.vlog_queue_add(queue, self._op, self._tag) != 0:
                raise MemoryError

    def _give_up(self) -> None:
        """Freeing the opening or closing of a store can wait for the disk."""
        op, self._op = self._op, 0
        if not op or os.getpid() != self._session.pid:
            return
        with suppress(RuntimeError):  # no new thread while the interpreter exits
            if self._name in (*_OPENINGS, "store_close", "store_close_later"):
                return threading.Thread(target=self._session.lib.vlog_op_free, args=(op,)).start()
        self._session.lib.vlog_op_free(op)


def _slice_before(deadline: float) -> int:
    return min(SLICE_MS, _ffi.millis(max(0.0, deadline - time.monotonic()), "timeout"))


class _Waker:
    """The completion queue through which operations wake an event loop, while it awaits any."""

    of_loop: dict[asyncio.AbstractEventLoop, "_Waker"] = {}

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._lib = _ffi.library()
        self._queue = self._lib.vlog_queue_new()
        if not self._queue:
            raise _errors.OutcomeUnknown("the call cannot be awaited, because no file descriptor is left")
        self._fd = self._lib.vlog_queue_fd(self._queue)
        self._ended = (ctypes.c_uint64 * 1024)()
        self._waiting: dict[int, set[asyncio.Future[None]]] = {}
        loop.add_reader(self._fd, self._wake)
        self.of_loop[loop] = self

    def wait(self, pending: Pending[Any]) -> Generator[Any, None, None]:
        future = self._loop.create_future()
        futures = self._waiting.setdefault(pending._tag, set())
        futures.add(future)
        try:
            pending._notify(self._queue)
            yield from future
        finally:
            futures.remove(future)
            if not futures:
                self._forget(pending)

    def _forget(self, pending: Pending[Any]) -> None:
        del self._waiting[pending._tag]
        if not self._waiting:
            del self.of_loop[self._loop]
            self._loop.remove_reader(self._fd)
            self._lib.vlog_queue_free(self._queue)

    def _wake(self) -> None:
        count = self._lib.vlog_queue_take(self._queue, self._ended, len(self._ended))
        for tag in self._ended[:count]:
            for future in self._waiting.get(tag, ()):
                if not future.done():
                    future.set_result(None)
