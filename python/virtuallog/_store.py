"""Stores: a directory, a cluster, or a cluster with a node in this process."""

import atexit
import ctypes
import functools
import os
import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import TypeVar

from . import _ffi
from ._cluster import _Operations
from ._errors import FAILED_PRECONDITION, Closed, Error, OutcomeUnknown
from ._flows import Workflows
from ._lease import Lease, LeaseHolder, holder_of
from ._log import Log
from ._machine import Machine, check_type
from ._pending import (INTERRUPTED_WAIT, P, Pending, Session, blocking, describe_as_blocking, handle_of, interrupted,
                       nothing, on_own_thread, texts_of)
from ._replica import Replica, ReplicaOptions

M = TypeVar("M", bound=Machine)
Path = str | os.PathLike[str]

_MUST_EXIST = 1
_INIT = 1
_REPLACE_DISK = 2

_open_stores: set["Store"] = set()


class Store(_Operations):
    """Logs by name. It stays open until close(), the end of its `with` block, or exit."""

    def __init__(self, session: Session, handle: int, timeout: float | None) -> None:
        self._session = session
        self._handle = handle
        self._timeout = timeout
        session.own(self, "store_free", handle)
        session.store = self
        _open_stores.add(self)
        if "multiprocessing.util" in sys.modules:
            _watch_worker(os.getpid())

    def log_async(self, name: str, *, create: bool = True) -> Pending[Log]:
        """Without `create`, a missing log raises NotFound."""
        return self._session.begin(lambda result: Log(self._session, handle_of(result), name), "store_log",
                                   self._handle, _ffi.text(name, "a log's name"), 0 if create else _MUST_EXIST)

    log = blocking(log_async)

    def logs_async(self) -> Pending[list[str]]:
        return self._session.begin(texts_of, "store_list", self._handle)

    logs = blocking(logs_async)

    def delete_async(self, name: str, *, force: bool = False) -> Pending[None]:
        """Deletes a log and its records permanently. The log of a lease that is held needs `force`."""
        function = "store_force_delete" if force else "store_delete"
        return self._session.begin(nothing, function, self._handle, _ffi.text(name, "a log's name"))

    delete = blocking(delete_async)

    def replica(self, log: str, machine: M, options: ReplicaOptions | None = None) -> Replica[M]:
        """Returns when `machine`, a new object, has caught up with the log."""
        check_type(machine)
        opened = self.log(log)
        return Replica(self._session, opened._handle, machine, options, self._timeout)._open()._finish()

    async def replica_async(self, log: str, machine: M, options: ReplicaOptions | None = None) -> Replica[M]:
        check_type(machine)
        opened = await self.log_async(log)
        return await Replica(self._session, opened._handle, machine, options, self._timeout)._open()

    def lease(self, name: str, *, length: float = 10) -> Lease:
        """A lease that at most one process holds at a time; `with` acquires and releases it."""
        arguments = (_ffi.text(name, "a lease's name"), max(1, _ffi.millis(length, "length")))
        return Lease(self._session,
                     lambda: self._session.begin(handle_of, "lease_open", self._handle, *arguments))

    def lease_holder_async(self, name: str) -> Pending[LeaseHolder | None]:
        """Who holds a lease, for display; None if it is free. It needs only `read`, and creates nothing."""
        return self._session.begin(holder_of, "lease_holder", self._handle, _ffi.text(name, "a lease's name"))

    lease_holder = blocking(lease_holder_async)

    def workflows(self, log: str) -> Workflows:
        """The workflows of a log, which is created if it is missing. Open them once and keep them."""
        opened = self.log(log)
        return Workflows(self._session, self._session.call(handle_of, "flows_open", opened._handle))

    async def workflows_async(self, log: str) -> Workflows:
        opened = await self.log_async(log)
        return Workflows(self._session, await self._session.begin(handle_of, "flows_open", opened._handle))

    def wait(self) -> None:
        """Waits until the store is closed. Raises the error of a member's node, or of a replica that has stopped."""
        self._session.check_process()
        with suppress(Closed):
            self._session.call(nothing, "store_wait", self._handle)

    async def wait_async(self) -> None:
        self._session.check_process()
        with suppress(Closed):
            await self._session.begin(nothing, "store_wait", self._handle)

    def close(self, timeout: float | None = None) -> None:
        """Lets running handlers and steps finish, waits for the writes in flight, and releases the leases.

        It takes at most `timeout`, or else the store's, and one second during Ctrl-C, but it always waits for a
        machine's running callback. It raises OutcomeUnknown
        if it abandons writes. On the thread of a running handler it waits only for the writes, and the rest
        follows when the handler has returned.
        """
        session, wait, thread = self._session, self._close_wait(timeout), threading.get_ident()
        if os.getpid() != session.pid or not session.has_handler(thread):
            return self._close_now(wait)
        flushing = session.begin(nothing, "store_flush", self._handle, wait)
        closing = session.begin(nothing, "store_close_later", self._handle, wait)
        try:
            flushing.result()
        except Error:  # the time is over, or the store was closed before
            return self._await_close(closing)
        session.deferred.setdefault(thread, []).append(lambda: self._await_close(closing))
        threading.Thread(target=self._watch_close, args=(wait,), daemon=True).start()

    def _watch_close(self, wait: int) -> None:
        """Wakes the waiters even if the handler never returns."""
        with suppress(Error):
            self._close_now(wait)

    def _close_wait(self, timeout: float | None) -> int:
        usual = INTERRUPTED_WAIT if interrupted() else self._timeout
        return _ffi.millis(usual if timeout is None else timeout, "timeout")

    def _close_now(self, wait: int) -> None:
        session = self._session
        if os.getpid() != session.pid:
            return
        session.check_may_wait()
        self._await_close(session.begin(nothing, "store_close", self._handle, wait))

    def _await_close(self, closing: Pending[None]) -> None:
        try:
            closing._finish()
        except Error as error:
            if error.code == FAILED_PRECONDITION:  # in a callback of another store, which this one waits for
                raise
            self._closed()
            if not isinstance(error, Closed):  # only calls without effects were given up
                raise
        self._closed()

    def _closed(self) -> None:
        self._session.closed = True
        self._session.store = None
        self._session.kept.clear()
        for wake in list(self._session.on_close):
            wake()
        _open_stores.discard(self)

    async def close_async(self, timeout: float | None = None) -> None:
        """As close(). It waits for the handlers of other tasks, so call close() inside a handler."""
        self._session.check_thread()
        await on_own_thread(lambda: self.close(timeout))

    def __enter__(self) -> "Store":
        return self

    def __exit__(self, kind: type[BaseException] | None, *rest: object) -> None:
        with _not_hiding(kind):
            self._close_now(self._close_wait(None))

    async def __aenter__(self) -> "Store":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *rest: object) -> None:
        with _not_hiding(kind):
            await self.close_async()


def _not_hiding(kind: type[BaseException] | None) -> suppress:
    """Abandoned writes are also logged, so they need not replace the error that ends a block."""
    return suppress() if kind is None or kind is SystemExit else suppress(OutcomeUnknown)


def _start(function: str, where: object, timeout: float | None, **options: object) -> Pending[Store]:
    timeout_ms = 0 if timeout is None else max(1, _ffi.millis(timeout, "timeout"))
    session = Session()
    struct = _ffi.StoreOptions(timeout_ms=timeout_ms, **options)
    return session.begin(lambda result: Store(session, handle_of(result), timeout), function, where,
                         ctypes.byref(struct))


def _opener(start: Callable[P, Pending[Store]]) -> Callable[P, Store]:
    def wait(*arguments: P.args, **keywords: P.kwargs) -> Store:
        return start(*arguments, **keywords)._finish()

    describe_as_blocking(wait, start)
    return wait


def _credentials(certificates: Path | None, client_name: str | None) -> dict[str, bytes | None]:
    return {"certificates": None if certificates is None else _ffi.path(certificates, "certificates"),
            "client_name": None if client_name is None else _ffi.text(client_name, "client_name")}


def open_async(directory: Path, *, timeout: float | None = None, segment_bytes: int = 64 << 20) -> Pending[Store]:
    """The logs of a directory, which is created if it is missing. One process at a time opens it."""
    return _start("store_open", _ffi.path(directory, "the directory"), timeout,
                  segment_bytes=_ffi.number(segment_bytes, "segment_bytes", least=1))


def connect_async(nodes: str, *, certificates: Path | None = None, client_name: str | None = None,
                  timeout: float | None = None, engine_config: Path | None = None) -> Pending[Store]:
    """The logs of the cluster at "HOST:PORT,HOST:PORT", or of the engine at "etcd://..." or "zk://...".

    The credentials default to $VLOG_CERTS, $VLOG_AS and $VLOG_ENGINE_CONFIG. `timeout` bounds each call
    that has none of its own; without it, an append waits for as long as the cluster is down.
    """
    return _start("store_connect", _ffi.text(nodes, "nodes"), timeout,
                  engine_config=None if engine_config is None else _ffi.path(engine_config, "engine_config"),
                  **_credentials(certificates, client_name))


def member_async(id: int, peers: str, directory: Path, *, init: bool = False, replace_disk: bool = False,
                 certificates: Path | None = None, client_name: str | None = None, http: str = "",
                 settings: Mapping[str, str | int] | None = None, timeout: float | None = None) -> Pending[Store]:
    """Runs node `id` of "1=a:7400,2=b:7400,3=c:7400" in this process, and returns when it serves.

    An empty directory needs `init` on the node's first start, or `replace_disk` after a lost disk.
    """
    if not isinstance(init, int) or not isinstance(replace_disk, int):
        raise TypeError("init and replace_disk must be True or False")
    words = [_ffi.text(str(word), "a setting") for pair in (settings or {}).items() for word in pair]
    options = _ffi.MemberOptions(
        id=_ffi.number(id, "id"), peers=_ffi.text(peers, "peers"), http=_ffi.text(http, "http"),
        directory=_ffi.path(directory, "the directory"),
        settings=(ctypes.c_char_p * (len(words) + 1))(*words),
        flags=(_INIT if init else 0) | (_REPLACE_DISK if replace_disk else 0))
    return _start("store_member", ctypes.byref(options), timeout,
                  **_credentials(certificates, client_name))


open = _opener(open_async)
connect = _opener(connect_async)
member = _opener(member_async)


@atexit.register
def _close_all() -> None:
    ctrl_c = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    for store in list(_open_stores):
        try:
            store._close_now(store._close_wait(INTERRUPTED_WAIT if ctrl_c else None))
        except OutcomeUnknown:
            pass  # the library has logged it
        except Error as error:
            _ffi.logger.error("closing a store at exit failed: %s", error)


@functools.cache
def _watch_worker(pid: int) -> None:
    """A forked worker of multiprocessing skips the hooks of atexit, but runs its finalizers."""
    from multiprocessing import util

    def register(_: object) -> None:
        util.Finalize(None, _end_worker, exitpriority=-100)  # after the application's own

    register(None)
    util.register_after_fork(_end_worker, register)  # A worker drops the finalizers from before its start.
    if util.is_exiting() and _is_forked_worker():  # The finalizers may have run, but the worker waits for threads.
        threading.Thread(target=_flush_after_other_threads, daemon=False).start()


def _is_forked_worker() -> bool:
    import multiprocessing

    return multiprocessing.parent_process() is not None and multiprocessing.get_start_method() != "spawn"


def _end_worker() -> None:
    if _is_forked_worker():
        # The worker would wait for its threads next, and they may still append.
        getattr(threading, "_shutdown", lambda: None)()
        _flush_all()


def _flush_after_other_threads() -> None:
    own = (threading.main_thread(), threading.current_thread())
    while others := [thread for thread in threading.enumerate() if not thread.daemon and thread not in own]:
        others[0].join()
    _flush_all()


def _flush_all() -> None:
    """Unlike a close, this does not wait for the handlers and leases of daemon threads."""
    for store in [store for store in _open_stores.copy() if store._session.pid == os.getpid()]:
        try:
            store._session.begin(nothing, "store_flush", store._handle, store._close_wait(None)).result()
        except Closed:
            pass
        except Error as error:
            _ffi.logger.error("a worker has ended with writes in flight: %s", error)
