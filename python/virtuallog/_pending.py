"""Operations in flight, and the lifetime of the C library's handles."""

import asyncio
import ctypes
import json
import os
import threading
import time
import weakref
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, Generic, TypeVar

from . import _errors, _ffi

T = TypeVar("T")

SLICE_MS = 50  # Python runs signal handlers only between two waits in C.
INTERRUPTED_WAIT = 1.0  # how long closing waits after Ctrl-C, in seconds


class Session:
    """What the objects of one store share."""

    def __init__(self) -> None:
        self.lib = _ffi.library()
        self.pid = os.getpid()
        self.interrupted = False  # some call was given up, and may never end
        self.callback_threads: set[int] = set()
        self.kept: set[object] = set()  # what the library may call until the store is closed

    def check_process(self) -> None:
        if os.getpid() != self.pid:
            raise _errors.Closed("this store belongs to the parent process; open another after fork()")

    def check_may_wait(self) -> None:
        self.check_process()
        if threading.get_ident() in self.callback_threads:
            raise _errors.invalid("a call on the store inside apply(), save(), restore() or read() "
                                  "would deadlock")

    def begin(self, convert: Callable[[_ffi.Result], T], name: str, *arguments: object) -> "Pending[T]":
        self.check_process()
        return Pending(self, getattr(self.lib, "vlog_" + name)(*arguments), convert)

    def call(self, convert: Callable[[_ffi.Result], T], name: str, *arguments: object) -> T:
        self.check_may_wait()
        pending = self.begin(convert, name, *arguments)
        try:
            return pending.result()
        finally:
            pending._give_up(in_background=name.startswith("store_"))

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
            self.begin(nothing, name, handle).result(INTERRUPTED_WAIT if self.interrupted else None)
            return True
        return False


def nothing(result: _ffi.Result) -> None:
    return None


def lsn_of(result: _ffi.Result) -> int:
    return int(result.lsn)


def json_of(result: _ffi.Result) -> Any:
    return json.loads(result.text)


def handle_of(result: _ffi.Result) -> int:
    return int(result.handle)


class Pending(Generic[T]):
    """A call in flight. Wait for it with result(), or await it under asyncio."""

    def __init__(self, session: Session, op: int, convert: Callable[[_ffi.Result], T]) -> None:
        self._session = session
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
            self._session.check_may_wait()
            self._wait(timeout)
        if isinstance(self._outcome, tuple):
            return self._outcome[0]
        raise self._outcome or TimeoutError("the call has not ended yet")

    def __await__(self) -> Generator[Any, None, T]:
        if not self.done():
            yield from _Waker.of_running_loop().wait(self).__await__()
        return self.result()

    def __del__(self) -> None:
        if self._outcome is None:
            self._give_up(in_background=False)

    def _wait(self, timeout: float | None) -> None:
        deadline = None if timeout is None else time.monotonic() + _ffi.millis(timeout, "timeout") / 1000
        try:
            while not self._poll(SLICE_MS if deadline is None else _slice_before(deadline)):
                if deadline is not None and time.monotonic() >= deadline:
                    return
        except BaseException:
            self._session.interrupted = True
            raise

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
                except _errors.Error as raised:
                    self._outcome = raised
            else:
                conflict = code == _errors.ABORTED and result.contents.lsn != _ffi.ANYWHERE
                self._outcome = _errors.of_code(code, error.text.decode(errors="replace"),
                                                result.contents.lsn if conflict else None)
            op, self._op = self._op, 0
            lib.vlog_op_free(op)
            return True

    def _notify(self, fd: int) -> None:
        with self._lock:
            self._session.lib.vlog_op_notify(self._op, fd)

    def _give_up(self, in_background: bool) -> None:
        """Freeing the opening or closing of a store can wait for the disk."""
        op, self._op = self._op, 0
        if not op or os.getpid() != self._session.pid:
            return
        with suppress(RuntimeError):  # no new thread while the interpreter exits
            if in_background:
                return threading.Thread(target=self._session.lib.vlog_op_free, args=(op,)).start()
        self._session.lib.vlog_op_free(op)


def _slice_before(deadline: float) -> int:
    return min(SLICE_MS, _ffi.millis(max(0.0, deadline - time.monotonic()), "timeout"))


class _Waker:
    """The one pipe through which operations wake an event loop, while it awaits any."""

    _of_loop: dict[asyncio.AbstractEventLoop, "_Waker"] = {}

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._fd, self._write_end = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self._waiting: dict[Pending[Any], list[asyncio.Future[None]]] = {}
        loop.add_reader(self._fd, self._wake)

    @classmethod
    def of_running_loop(cls) -> "_Waker":
        loop = asyncio.get_running_loop()
        if loop not in cls._of_loop:
            cls._of_loop[loop] = cls(loop)
        return cls._of_loop[loop]

    async def wait(self, pending: Pending[Any]) -> None:
        future = self._loop.create_future()
        futures = self._waiting.setdefault(pending, [])
        futures.append(future)
        try:
            pending._notify(self._write_end)
            await future
        finally:
            futures.remove(future)
            if not futures:
                self._forget(pending)

    def _forget(self, pending: Pending[Any]) -> None:
        pending._notify(-1)
        pending._session.interrupted |= not pending.done()
        del self._waiting[pending]
        if not self._waiting:
            del self._of_loop[self._loop]
            self._loop.remove_reader(self._fd)
            os.close(self._fd)
            os.close(self._write_end)

    def _wake(self) -> None:
        with suppress(BlockingIOError):
            os.read(self._fd, 1 << 16)
        for pending, futures in self._waiting.items():
            for future in futures:
                if not future.done() and pending.done():
                    future.set_result(None)
