"""One execution of a workflow function. The library replays the journal and decides what runs."""

import ctypes
import inspect
import json
import logging
import math
import os
import time
import traceback
from collections.abc import Callable
from typing import Any, TypeVar, cast

from . import _errors, _ffi
from ._pending import Session

T = TypeVar("T")

# The calls and answers of vlog_worker_call.
(_STEP, _STEP_WITH_UNDO, _SLEEP, _WAIT, _STEP_DONE, _STEP_ERROR, _STEP_FAILED, _RETURN, _FAIL,
 _THROW) = range(1, 11)
_VALUE, _NOTHING, _OUT_OF_TRIES, _EXECUTE, _UNDO, _UNWIND = range(1, 7)
_DEFAULT_TIMEOUT = 600  # seconds, also for the code between two calls

_logger = logging.getLogger("virtuallog")
_Answer = tuple[int, bytes, int]


class _Unwind(BaseException):
    """Ends a workflow function whose run is suspended, cancelled or no longer this worker's."""


def encode(value: object, what: str) -> bytes:
    try:
        return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace")
    except (TypeError, ValueError) as error:
        hint = "; call decode() on it" if isinstance(value, (bytes, bytearray)) else ""
        raise TypeError(f"{what} must be serializable as JSON: {error}{hint}") from None


def decode(value: bytes | str) -> Any:
    """Text that is not JSON, as from C++ or a command line, is a string, and no text is None."""
    text = value if isinstance(value, str) else value.decode(errors="surrogateescape")
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        return text or None


def bytes_of(result: _ffi.Result) -> bytes:
    return ctypes.string_at(result.data, result.size)


def _answer_of(result: _ffi.Result) -> _Answer:
    return result.what, bytes_of(result), result.lsn


def _text(text: str) -> bytes:
    return text.encode(errors="backslashreplace")


def _delay(seconds: float, what: str) -> int:
    """The time until a deadline is negative after an outage."""
    return _ffi.span(0 if isinstance(seconds, (int, float)) and seconds < 0 else seconds, what)


def _describe(error: BaseException) -> bytes:
    """With the innermost line outside this package."""
    own = os.path.dirname(__file__)
    places = [f"{os.path.basename(frame.f_code.co_filename)}:{line}"
              for frame, line in traceback.walk_tb(error.__traceback__)
              if os.path.dirname(frame.f_code.co_filename) != own]
    message = "".join(traceback.format_exception_only(type(error), error)).strip()[:1800]
    return _text(f"{message} (at {places[-1]})" if places else message)


def check_function(function: Callable[..., object], what: str, *parameters: str) -> None:
    if not callable(function):
        raise TypeError(f"{what} must be a function of ({', '.join(parameters)}), "
                        f"not {type(function).__name__}")
    code = getattr(function, "__code__", None)
    deferred = inspect.CO_COROUTINE | inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
    if code is not None and code.co_flags & deferred:
        raise TypeError(f"{what} must not be async or a generator")
    if inspect.isfunction(function) and function.__code__.co_argcount == len(parameters):
        return
    try:
        inspect.signature(function).bind(*parameters)
    except TypeError:
        raise TypeError(f"{what} must take the arguments ({', '.join(parameters)})") from None
    except ValueError:  # a built-in function without a signature
        pass


class Run:
    """What a workflow function gets.

    The function is called again and again, and must make the same calls in the same order each time.
    These calls end it with a BaseException when the run is suspended, so `finally` blocks run often.
    """

    def __init__(self, session: Session, worker: int, ticket: int, id: str) -> None:
        self.id = id
        self._session = session
        self._where = (worker, ticket)
        self._calls = 0
        self._undos: dict[int, tuple[Callable[[str], object], float]] = {}  # with their timeouts
        self._deadline = time.monotonic() + _DEFAULT_TIMEOUT  # after it, the thread counts as hung
        self._unwound = False

    def step(self, name: str, function: Callable[[str], T], *, undo: Callable[[str], object] | None = None,
             tries: int | None = None, timeout: float = _DEFAULT_TIMEOUT) -> T:
        """The journaled result of `function(key)`, as JSON restores it. An exception is a failed try.

        Raises Failed after the last try. `undo(key)` is called if the run fails or is cancelled.
        """
        encoded = _ffi.text(name, "a step's name")
        limit = 0 if tries is None else _ffi.number(tries, "tries", 1, 2**32 - 1)
        millis = _ffi.span(timeout, "timeout")
        if timeout == 0:
            raise _errors.invalid("the timeout of a step must be above zero")
        check_function(function, f"the step '{name}'", "key")
        if undo is not None:
            check_function(undo, f"the undo of '{name}'", "key")
            self._undos[self._calls] = undo, timeout
        what, text, _ = self._begin(_STEP if undo is None else _STEP_WITH_UNDO, encoded, limit, millis)
        if what == _EXECUTE:
            what, text, _ = self._attempt(function, timeout, text, name)
        if what == _OUT_OF_TRIES:
            raise _errors.Failed(f"the step '{name}' failed: {text.decode(errors='replace')}")
        if what != _VALUE:
            raise _Unwind
        return cast(T, decode(text))

    def sleep(self, seconds: float) -> None:
        """A durable timer, which holds no thread."""
        if self._begin(_SLEEP, b"", 0, _delay(seconds, "the time to sleep"))[0] != _NOTHING:
            raise _Unwind

    def wait(self, signal: str, *, timeout: float | None = None) -> Any:
        """The value of the oldest signal with this name, or None after the timeout."""
        millis = _delay(math.inf if timeout is None else timeout, "timeout")
        what, text, _ = self._begin(_WAIT, _ffi.text(signal, "a signal's name"), 0, millis)
        if what not in (_VALUE, _NOTHING):
            raise _Unwind
        if what == _NOTHING:
            return None
        value = decode(text)
        return "" if value is None else value

    def _begin(self, call: int, name: bytes, tries: int, millis: int) -> _Answer:
        self._calls += 1
        return self._ask(call, b"", name, tries, millis)

    def _ask(self, call: int, value: bytes, name: bytes = b"", tries: int = 0, millis: int = 0) -> _Answer:
        self._deadline = math.inf
        try:
            answer = self._session.call_often(_answer_of, "worker_call", *self._where, call, name, value,
                                              len(value), tries, millis)
        except _errors.Closed:
            answer = _UNWIND, b"", 0
        except _errors.InvalidArgument as error:  # a value beyond the size of any call
            answer = self._ask(_THROW, _describe(error))
        self._unwound |= answer[0] == _UNWIND
        self._deadline = time.monotonic() + _DEFAULT_TIMEOUT
        return answer

    def _attempt(self, function: Callable[[str], object], timeout: float, key: bytes, step: str | None) -> _Answer:
        """Calls a step, or an undo if `step` is None, and reports how it ended."""
        self._deadline = time.monotonic() + timeout
        try:
            result = function(key.decode())
        except _errors.Failed as error:
            return self._ask(_STEP_FAILED, _text(str(error)))
        except Exception as error:
            _logger.info("a try of the run '%s' failed", self.id, exc_info=True)
            return self._ask(_STEP_ERROR, _describe(error))
        if inspect.isawaitable(result):
            return self._ask(_THROW, b"it returned an awaitable; run that with asyncio.run()")
        try:
            value = b"" if step is None else encode(result, "its result")
        except Exception as error:
            return self._ask(_THROW, _text(str(error)))
        return self._ask(_STEP_DONE, value)

    def _execute(self, function: Callable[["Run", Any], object], given: bytes) -> None:
        try:
            end = _RETURN, encode(function(self, decode(given)), "the workflow's result")
        except _errors.Failed as error:
            end = _FAIL, _text(str(error))
        except BaseException as error:
            if not self._unwound:
                _logger.error("an unexpected exception in the run '%s'", self.id, exc_info=True)
            end = _THROW, b"" if self._unwound else _describe(error)
        what, key, index = self._ask(*end)
        while what == _UNDO:
            try:
                what, key, index = self._attempt(*self._undos[index], key, None)
            except BaseException as error:
                what, key, index = self._ask(_THROW, _describe(error))
        self._undos.clear()  # they may refer to this object
