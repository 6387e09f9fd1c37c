"""Stores: a directory, a cluster, or a cluster with a node in this process."""

import atexit
import ctypes
import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import TypeVar

from . import _ffi
from ._consumer import Lease
from ._errors import Closed
from ._flows import Workflows
from ._log import Log
from ._pending import INTERRUPTED_WAIT, Session, handle_of, nothing
from ._replica import Machine, Replica

M = TypeVar("M", bound=Machine)
Path = str | os.PathLike[str]

_MUST_EXIST = 1
_INIT = 1
_REPLACE_DISK = 2

_open_stores: set["Store"] = set()


class Store:
    """Logs by name. It stays open until close(), the end of its `with` block, or exit."""

    def __init__(self, session: Session, handle: int, timeout: float | None) -> None:
        self._session = session
        self._handle = handle
        self._timeout = timeout
        session.own(self, "store_free", handle)
        _open_stores.add(self)

    def log(self, name: str, *, create: bool = True) -> Log:
        """Without `create`, a missing log raises NotFound."""
        handle = self._session.call(handle_of, "store_log", self._handle, _ffi.text(name, "a log's name"),
                                    0 if create else _MUST_EXIST)
        return Log(self._session, handle, name)

    def logs(self) -> list[str]:
        return [name.decode() for name in self._session.call(_ffi.unpack, "store_list", self._handle)]

    def delete(self, name: str) -> None:
        """Deletes a log and its records permanently."""
        self._session.call(nothing, "store_delete", self._handle, _ffi.text(name, "a log's name"))

    def replica(self, log: str, machine: M) -> Replica[M]:
        """Returns when `machine`, a new object, has caught up with the log."""
        if not isinstance(machine, Machine):
            raise TypeError("the machine must be an instance of a subclass of virtuallog.Machine")
        opened = self.log(log)
        return Replica(self._session, opened._handle, machine)

    def lease(self, name: str, *, length: float = 10) -> Lease:
        """A lease that at most one process holds at a time; `with` acquires and releases it."""
        arguments = (_ffi.text(name, "a lease's name"), max(1, _ffi.millis(length, "length")))
        return Lease(self._session,
                     lambda: self._session.call(handle_of, "lease_open", self._handle, *arguments))

    def workflows(self, log: str) -> Workflows:
        """The workflows of a log, which is created if it is missing. Open them once and keep them."""
        opened = self.log(log)
        return Workflows(self._session, self._session.call(handle_of, "flows_open", opened._handle))

    def wait(self) -> None:
        """Waits until the store is closed. Raises the error of a member's node if that fails."""
        self._session.check_process()
        with suppress(Closed):
            self._session.call(nothing, "store_wait", self._handle)

    def close(self) -> None:
        """Closes replicas, releases leases, and waits for the calls in flight.

        It waits at most for the store's timeout, and for one second if a call was interrupted.
        """
        session = self._session
        if os.getpid() != session.pid:
            return
        wait = _ffi.millis(INTERRUPTED_WAIT if session.interrupted else self._timeout, "timeout")
        with suppress(Closed):  # calls in flight were given up
            session.call(nothing, "store_close", self._handle, wait)
        session.kept.clear()
        _open_stores.discard(self)

    def __enter__(self) -> "Store":
        return self

    def __exit__(self, kind: type[BaseException] | None, *rest: object) -> None:
        self._session.interrupted |= kind is not None and not issubclass(kind, Exception)
        self.close()


def _start(function: str, where: object, timeout: float | None, **options: object) -> Store:
    timeout_ms = 0 if timeout is None else max(1, _ffi.millis(timeout, "timeout"))
    session = Session()
    struct = _ffi.StoreOptions(timeout_ms=timeout_ms, **options)
    return Store(session, session.call(handle_of, function, where, ctypes.byref(struct)), timeout)


def _credentials(certificates: Path | None, client_name: str | None) -> dict[str, bytes | None]:
    return {"certificates": None if certificates is None else _ffi.path(certificates, "certificates"),
            "client_name": None if client_name is None else _ffi.text(client_name, "client_name")}


def open(directory: Path, *, timeout: float | None = None, segment_bytes: int = 64 << 20) -> Store:
    """The logs of a directory, which is created if it is missing. One process at a time opens it."""
    return _start("store_open", _ffi.path(directory, "the directory"), timeout,
                  segment_bytes=_ffi.number(segment_bytes, "segment_bytes", least=1))


def connect(nodes: str, *, certificates: Path | None = None, client_name: str | None = None,
            timeout: float | None = None, engine_config: Path | None = None) -> Store:
    """The logs of the cluster at "HOST:PORT,HOST:PORT", or of the engine at "etcd://..." or "zk://...".

    The credentials default to $VLOG_CERTS, $VLOG_AS and $VLOG_ENGINE_CONFIG. `timeout` bounds each call
    that has none of its own; without it, an append waits for as long as the cluster is down.
    """
    return _start("store_connect", _ffi.text(nodes, "nodes"), timeout,
                  engine_config=None if engine_config is None else _ffi.path(engine_config, "engine_config"),
                  **_credentials(certificates, client_name))


def member(id: int, peers: str, directory: Path, *, init: bool = False, replace_disk: bool = False,
           certificates: Path | None = None, client_name: str | None = None, http: str = "",
           settings: Mapping[str, str | int] | None = None, timeout: float | None = None) -> Store:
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


@atexit.register
def _close_all() -> None:
    interrupted = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    for store in list(_open_stores):
        store._session.interrupted |= interrupted  # other threads may have calls in flight
        store.close()
