"""Durable workflows: their definitions, their runs, and the threads of a worker."""

import asyncio
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple, TypeVar

from . import _errors, _ffi
from ._pending import INTERRUPTED_WAIT, SLICE_MS, Pending, Session, blocking, handle_of, json_of, nothing, on_own_thread
from ._run import Run, bytes_of, check_function, decode, encode

Function = Callable[[Run, Any], object]
F = TypeVar("F", bound=Function)


class JournalEntry(NamedTuple):
    kind: str
    name: str
    value: Any


class RunInfo(NamedTuple):
    """Times are seconds since 1970. Only describe() sets the members from `input` on."""

    id: str
    workflow: str
    status: str
    compensating: bool
    at: str
    tries: int
    reason: str
    worker: str
    started: float
    wake: float | None
    input: Any
    result: Any
    journal: list[JournalEntry]
    inbox: list[tuple[str, Any]]


def _info(run: dict[str, Any]) -> RunInfo:
    wake = run["wake_millis"]
    return RunInfo(
        run["id"], run["workflow"], run["status"], run["compensating"], run["at"], run["tries"],
        run["reason"], run["worker"], run["started_millis"] / 1000, None if wake is None else wake / 1000,
        decode(run.get("input", "")), decode(run.get("result", "")),
        [JournalEntry(each["kind"], each["name"], decode(each["value"])) for each in run.get("journal", ())],
        [(each["name"], decode(each["value"])) for each in run.get("inbox", ())])


def _outcome(result: _ffi.Result) -> Any:
    if result.text == b"done":
        return decode(bytes_of(result))
    kind = {b"failed": _errors.Failed, b"cancelled": _errors.Cancelled}.get(result.text, _errors.Parked)
    raise kind(bytes_of(result).decode(errors="replace"))


def _flag(result: _ffi.Result) -> bool:
    return bool(result.what)


def _run_id(id: str) -> bytes:
    return _ffi.text(id, "a run's ID")


class _Worker:
    def __init__(self, session: Session, handle: int, functions: dict[str, Function]) -> None:
        self.session = session
        self.handle = handle
        self.functions = functions
        self.errors: list[BaseException] = []
        self.runs: dict[threading.Event, Run] = {}  # by the end of their threads
        self.ending = False
        session.own(self, "worker_free", handle)

    def serve(self, ended: threading.Event) -> None:
        try:
            while True:
                ticket, task = self.session.call(lambda result: (result.lsn, _ffi.unpack(result)),
                                                 "worker_next", self.handle, _ffi.FOR_EVER)
                if not task:
                    return
                run = self.runs[ended] = Run(self.session, self.handle, ticket, task[1].decode())
                run._execute(self.functions[task[0].decode()], task[2])
                del self.runs[ended]
        except _errors.Closed:
            pass
        except BaseException as error:
            self.errors.append(error)
            self.stop()
        finally:
            self.ending = True
            ended.set()

    def join(self, ended: threading.Event) -> None:
        """Abandons a thread whose code has timed out, because the library ignores its result."""
        while not ended.wait(SLICE_MS / 1000):
            run = self.runs.get(ended)
            if run is not None and (self.session.closed or (self.ending and time.monotonic() > run._deadline)):
                return

    def stop(self) -> None:
        self.ending = True
        with suppress(_errors.Closed):
            self.session.begin(nothing, "worker_stop", self.handle)


class Workflows:
    """The runs of one log. Inputs, results and signals are values that JSON can hold."""

    def __init__(self, session: Session, handle: int) -> None:
        self._session = session
        self._handle = handle
        self._functions: dict[str, Function] = {}
        self._workers: list[_Worker] = []
        self._stopped = False
        session.own(self, "flows_free", handle)

    def define(self, name: str) -> Callable[[F], F]:
        """A decorator for a function of (run, input). Define all workflows before work()."""
        _ffi.text(name, 'the name in @flows.define("name")')

        def register(function: F) -> F:
            check_function(function, f"the workflow '{name}'", "run", "input")
            if name in self._functions:
                raise _errors.invalid(f"the workflow '{name}' is already defined")
            if self._workers:
                raise _errors.invalid(f"define the workflow '{name}' before work() is called")
            self._functions[name] = function
            return function
        return register

    def work(self, *, threads: int = 4, lease: float = 10) -> None:
        """Executes runs until stop() is called or the store is closed.

        After Ctrl-C, steps in progress get one second; other workers repeat those that take longer.
        """
        names = _ffi.pack([_ffi.text(name, "a workflow's name") for name in self._functions])
        handle = self._session.call(handle_of, "worker_open", self._handle, *names,
                                    _ffi.number(threads, "threads", 1, 4096),
                                    max(1, _ffi.millis(lease, "lease")))
        worker = _Worker(self._session, handle, dict(self._functions))
        ends: list[threading.Event] = []  # after an interrupted join(), a thread counts as ended
        try:
            self._workers.append(worker)
            if self._stopped:
                worker.stop()
            for _ in range(threads):
                ends.append(threading.Event())
                threading.Thread(target=worker.serve, args=ends[-1:], name="virtuallog-worker",
                                 daemon=True).start()
            for end in ends:
                worker.join(end)
        except BaseException:
            worker.stop()
            deadline = time.monotonic() + INTERRUPTED_WAIT
            for end in ends:
                end.wait(max(0, deadline - time.monotonic()))
            raise
        finally:
            self._workers.remove(worker)
            self._session.close("worker_close", handle)
        if worker.errors:
            raise worker.errors[0]

    async def work_async(self, *, threads: int = 4, lease: float = 10) -> None:
        """As work(); the steps still run on threads. Cancelling it calls stop()."""
        try:
            await on_own_thread(lambda: self.work(threads=threads, lease=lease))
        except asyncio.CancelledError:
            self.stop()
            raise

    def stop(self) -> None:
        """Makes work() return once the steps in progress have ended or timed out, also if it is called later.

        It does not wait, so a signal handler may call it. Other workers continue the runs.
        """
        self._stopped = True
        for worker in list(self._workers):
            worker.stop()

    def start_async(self, workflow: str, id: str, input: object = None, *, keep: float = 86400) -> Pending[bool]:
        """Starts a run. False: a run with this ID existed, and nothing was changed.

        The finished run is remembered for `keep` seconds, after which its ID is new again.
        """
        value = encode(input, "the input")
        return self._session.begin(_flag, "flows_start", self._handle, _ffi.text(workflow, "a workflow's name"),
                                   _run_id(id), value, len(value), _ffi.span(keep, "keep"))

    start = blocking(start_async)

    def signal_async(self, run: str, name: str, value: object = True, *, id: str | None = None) -> Pending[None]:
        """Sends a signal, which is dropped if the run has had one with this name and `id`."""
        if value is None:
            raise _errors.invalid("a signal's value must not be None, which wait() returns for a timeout")
        encoded = encode(value, "a signal's value")
        return self._session.begin(nothing, "flows_signal", self._handle, _run_id(run),
                                   _ffi.text(name, "a signal's name"), encoded, len(encoded),
                                   None if id is None else _ffi.text(id, "a signal's ID"))

    signal = blocking(signal_async)

    def cancel_async(self, id: str, *, force: bool = False) -> Pending[None]:
        """Runs the undos once the current step has ended. `force` ends the run at once, without them."""
        return self._session.begin(nothing, "flows_cancel", self._handle, _run_id(id), bool(force))

    cancel = blocking(cancel_async)

    def retry_async(self, id: str) -> Pending[bool]:
        """Resumes a parked run, or ends a backoff. False: there was neither."""
        return self._session.begin(_flag, "flows_retry", self._handle, _run_id(id))

    retry = blocking(retry_async)

    def result_async(self, id: str, timeout: float | None = None) -> Pending[Any]:
        """Waits for the run's result. Raises Failed, Cancelled, Parked, NotFound or Timeout."""
        return self._session.begin(_outcome, "flows_result", self._handle, _run_id(id),
                                   _ffi.millis(timeout, "timeout"))

    result = blocking(result_async)

    def describe_async(self, id: str) -> Pending[RunInfo]:
        return self._session.begin(lambda result: _info(json_of(result)), "flows_describe", self._handle, _run_id(id))

    describe = blocking(describe_async)

    def runs_async(self, status: str | None = None) -> Pending[list[RunInfo]]:
        """All runs, or those with this status, oldest first."""
        only = None if status is None else _ffi.text(status, "status")
        return self._session.begin(lambda result: list(map(_info, json_of(result))), "flows_list", self._handle, only)

    runs = blocking(runs_async)

    def close(self) -> None:
        """Frees the replica. Closing the store does that too."""
        self._session.close("flows_close", self._handle)

    async def close_async(self) -> None:
        await self._session.close_async("flows_close", self._handle)
