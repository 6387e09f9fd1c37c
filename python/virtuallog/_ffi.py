"""vlog_store.h and vlog_flow.h for ctypes, and the conversion of arguments and results."""

import atexit
import ctypes
import functools
import io
import logging
import math
import operator
import os
from array import array
from collections.abc import Iterable
from ctypes import POINTER, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any

from ._errors import LibraryNotFound, invalid

Data = bytes | bytearray | memoryview

PENDING = 101
FOR_EVER = 2**32 - 1
ANYWHERE = 2**64 - 1


class ErrorText(ctypes.Structure):
    _fields_ = [("code", c_int), ("text", ctypes.c_char * 1020)]


class Result(ctypes.Structure):
    _fields_ = [("lsn", c_uint64), ("next", c_uint64), ("count", c_size_t), ("sizes", POINTER(c_size_t)),
                ("data", c_void_p), ("size", c_size_t), ("text", c_char_p), ("handle", c_void_p),
                ("gap", c_int), ("attempt", c_uint32), ("what", c_int)]


class Options(ctypes.Structure):
    """A struct that begins with its own size."""

    def __init__(self, **members: object) -> None:
        super().__init__(size=ctypes.sizeof(type(self)), **members)


class StoreOptions(Options):
    _fields_ = [("size", c_size_t), ("certificates", c_char_p), ("client_name", c_char_p),
                ("segment_bytes", c_uint64), ("timeout_ms", c_uint64), ("engine_config", c_char_p)]


class MemberOptions(Options):
    _fields_ = [("size", c_size_t), ("id", c_uint64), ("peers", c_char_p), ("directory", c_char_p),
                ("http", c_char_p), ("settings", POINTER(c_char_p)), ("flags", c_uint64)]


class ConsumerOptions(Options):
    _fields_ = [("size", c_size_t), ("name", c_char_p), ("to", c_char_p), ("start", c_uint64),
                ("batch", c_uint32), ("tries", c_uint32), ("lease_ms", c_uint32), ("flags", c_uint32),
                ("timeout_ms", c_uint64)]


class Replication(Options):
    _fields_ = [("size", c_size_t), ("replicas", c_uint32), ("write_quorum", c_uint32),
                ("nodes", POINTER(c_uint64)), ("allow_fewer_copies", c_uint64), ("leader", c_uint64)]


class SwapOptions(Options):
    _fields_ = [("size", c_size_t), ("type", c_char_p), ("leader", c_uint64), ("nodes", POINTER(c_uint64)),
                ("replicas", c_uint32), ("write_quorum", c_uint32), ("if_segment", c_uint64), ("reason", c_char_p),
                ("flags", c_uint64)]


class ReplicaOptions(Options):
    _fields_ = [("size", c_size_t), ("max_waiting_bytes", c_uint64), ("snapshot_every_bytes", c_uint64),
                ("snapshot_every_ms", c_uint64), ("snapshot_grace_ms", c_uint64),
                ("max_clock_skew_ms", c_uint64), ("max_downtime_ms", c_uint64), ("flags", c_uint64),
                ("session_lifetime_ms", c_uint64), ("max_sessions", c_uint64), ("max_result_bytes", c_uint64)]


class ArchiveOptions(Options):
    _fields_ = [("size", c_size_t), ("store", c_char_p), ("every_ms", c_uint64),
                ("local_for_ms", c_uint64), ("local_bytes", c_uint64), ("history_ms", c_uint64)]


class Row(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("data", c_void_p), ("size", c_size_t)]


class Input(ctypes.Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t), ("lsn", c_uint64), ("time_ms", c_int64),
                ("version", c_uint32), ("previous_version", c_uint32)]


Callback = ctypes.CFUNCTYPE(c_int, c_void_p, POINTER(Input), c_void_p)


class MachineCallbacks(Options):
    _fields_ = [("size", c_size_t), ("name", c_char_p), ("context", c_void_p), ("apply", Callback),
                ("save", Callback), ("restore", Callback), ("query", Callback),
                ("known_version", c_uint64), ("wakes", Callback), ("tick", Callback), ("rebased", Callback),
                ("version_enabled", Callback), ("open", Callback), ("commit", Callback), ("persist", Callback),
                ("freeze", Callback), ("next", Callback), ("release", Callback), ("load", Callback),
                ("freeze_digest", Callback), ("flags", c_uint64)]


# The result and the parameters of each function, a letter each.
_TYPES: dict[str, Any] = {"v": None, "i": c_int, "u": c_uint32, "l": c_uint64, "z": c_size_t,
                          "s": c_char_p, "p": c_void_p}
_FUNCTIONS = """
    wait:ipupp op_free:vp close:ipp buffer_append:ipsz buffer_add_row:ipssz snapshot_next:ipppp set_log_callback:vpp
    queue_new:p queue_fd:ip queue_add:ippl queue_take:zppz queue_free:vp
    cluster_status:pp cluster_add:ppls cluster_drain:ppl cluster_remove:ppli cluster_set_replication:ppsp
    store_open:psp store_connect:psp store_member:ppp store_wait:pp store_close:ppu store_free:vp
    store_log:ppsu store_list:pp store_delete:pps store_force_delete:pps
    append_many:ppsszl next_many:pplzu begin_tail:pp begin_trim:ppli begin_reconfigure:ppss
    begin_force_reconfigure:ppss swap:ppp chain:pp
    set_retention:ppll lsn_at:ppl set_archive:ppp archive_now:pp
    writer_open:ppl take_over:ppsz writer_append:ppssz writer_free:vp
    consumer_open:ppp consumer_next:ppu consumer_ack:ppssz consumer_fail:pps consumer_close:pp
    consumer_free:vp consumer_list:pp consumer_seek:ppsl consumer_delete:pps
    consumer_start_record:ip consumer_stop:pp consumer_return:pp store_flush:ppu store_close_later:ppu lease_pin:pp
    lease_open:ppsu lease_acquire:ppu lease_check:pp lease_close:pp lease_free:vp lease_holder:pps
    replica_open_with:pppp replica_propose:ppsz replica_status:pp replica_enable:ppu
    replica_snapshot:pp replica_close:pp replica_free:vp replica_metrics:pp
    replica_read_within:ppszu replica_rebase_clock:pp store_in_callback:ip check_machine:ippsszlp
    replica_read_after:ppszlu replica_open_session:pp replica_propose_once:ppslsz replica_close_session:pps
    flows_open:pp flows_start:ppssszl flows_signal:ppssszs flows_cancel:ppsi flows_retry:pps
    flows_result:ppsu flows_describe:pps flows_list:pps flows_close:pp flows_free:vp
    worker_open:ppsszuu worker_next:ppu worker_call:pplisszul worker_stop:pp worker_close:pp
    worker_free:vp
"""

_HOW_TO_GET = """\
To get libvlog.so.0, do one of these in a checkout of VirtualLog:
  - run 'pip install .', which builds and bundles it
  - run 'tools/build vlog_c' and set VLOG_LIBRARY to the absolute path of build/lib/libvlog.so.0
  - install the Debian package python3-virtuallog or libvlog-dev (docs/install.md)"""


logger = logging.getLogger("virtuallog")


def _forward_line(context: object, level: int, line: bytes) -> None:
    logger.log((logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR)[level], "%s",
               line.decode(errors="replace"))


_LOG_CALLBACK = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_char_p)(_forward_line)


@atexit.register  # It runs after the stores are closed.
def _stop_forwarding() -> None:
    if library.cache_info().currsize:
        library().vlog_set_log_callback(None, None)


@functools.cache
def library() -> ctypes.CDLL:
    """The one that VLOG_LIBRARY names, or else the one beside this file, or else the system's."""
    beside = Path(__file__).with_name("libvlog.so.0")
    name = os.environ.get("VLOG_LIBRARY") or (str(beside) if beside.exists() else beside.name)
    try:
        loaded = ctypes.CDLL(name)
    except OSError as error:
        raise LibraryNotFound(f"{error}\n{_HOW_TO_GET}") from None
    for entry in _FUNCTIONS.split():
        short, letters = entry.split(":")
        function = getattr(loaded, "vlog_" + short, None)
        if function is None:
            raise LibraryNotFound(f"{name} is too old: it has no vlog_{short}\n{_HOW_TO_GET}")
        function.restype = _TYPES[letters[0]]
        function.argtypes = [_TYPES[letter] for letter in letters[1:]]
    loaded.vlog_set_log_callback(_LOG_CALLBACK, None)
    return loaded


def text(value: str, what: str) -> bytes:
    if not isinstance(value, str):
        raise TypeError(f"{what} must be a str, not {type(value).__name__}")
    if "\0" in value:
        raise invalid(f"{what} contains a NUL character")
    return os.fsencode(value)


def path(value: str | os.PathLike[str], what: str) -> bytes:
    """Absolute, so that a later os.chdir() changes nothing. An empty path stays empty."""
    name = os.fspath(value)
    return text(os.path.abspath(name) if name else name, what)


def number(value: int, what: str, least: int = 0, most: int = ANYWHERE - 1) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{what} must be an int, not {type(value).__name__}")
    if not least <= value <= most:
        raise invalid(f"{what} must be between {least} and {most}, not {value}")
    return operator.index(value)


def _check_seconds(seconds: float, what: str) -> None:
    if not hasattr(seconds, "__float__"):
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}")
    if not seconds >= 0:
        raise invalid(f"{what} must be a number of seconds from 0 up, not {seconds}")


def millis(seconds: float | None, what: str) -> int:
    """Rounded up; None and very long times never end."""
    if seconds is None:
        return FOR_EVER
    _check_seconds(seconds, what)
    return math.ceil(min(seconds * 1000, FOR_EVER))


def span(seconds: float, what: str) -> int:
    """Milliseconds, at least 1; infinity never ends."""
    _check_seconds(seconds, what)
    return max(1, math.ceil(min(seconds * 1000, ANYWHERE)))


def data(value: Data, what: str = "a record") -> bytes:
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    hint = "; call encode() on it" if isinstance(value, str) else ""
    raise TypeError(f"{what} must be bytes, not {type(value).__name__}{hint}")


def pack(records: Iterable[Data]) -> tuple[bytes, bytes, int]:
    """The data, sizes and count of a call."""
    if isinstance(records, (bytes, bytearray, memoryview, str)):
        raise TypeError(f"expected a list of records, not {type(records).__name__}; write [record]")
    listed = list(records)
    if set(map(type, listed)) != {bytes}:
        listed = [data(each) for each in listed]
    return b"".join(listed), array("L", map(len, listed)).tobytes(), len(listed)


def bytes_of(view: Result | Input | Row) -> bytes:
    if view.size < 2**31:  # string_at() takes the size as a C int
        return ctypes.string_at(view.data, view.size)
    return bytes((ctypes.c_char * view.size).from_address(view.data))


def unpack(result: Result, most: int = ANYWHERE) -> list[bytes]:
    return list(map(io.BytesIO(bytes_of(result)).read, result.sizes[:min(result.count, most)]))
