"""VirtualLog: a replicated, totally ordered log, with consumers, state machines and workflows.

    import virtuallog as vl

    with vl.open("data") as store:  # or vl.connect("HOST:PORT"), or vl.member(...)
        log = store.log("orders")
        log.append(b"lamp")
        for record in log.read():
            print(record.lsn, record.data)

Records are bytes and times are seconds. Any thread may use any object, and Ctrl-C interrupts every
call. After NotDone a call has had no effect; after OutcomeUnknown or Ctrl-C it may have. Each call that
waits also has a form NAME_async for asyncio. The library logs to the logger "virtuallog".
"""

from ._cluster import ClusterStatus, LogStatus, NodeStatus
from ._consumer import Consumer, ConsumerInfo, Delivery
from ._errors import (AlreadyExists, Cancelled, Closed, Conflict, Error, Failed, Gap, InvalidArgument,
                      LibraryNotFound, NotDone, NotFound, OutcomeUnknown, Parked, PermissionDenied,
                      ProgramOutdated, RequestForgotten, ResultDropped, Superseded, Timeout, Unavailable)
from ._flows import JournalEntry, RunInfo, Workflows
from ._lease import Lease, LeaseHolder
from ._log import Log, Record, Writer
from ._machine import Entry, Machine, StoredMachine, TimedMachine, check_machine
from ._pending import Pending
from ._replica import Observed, Proposed, Replica, ReplicaOptions, ReplicaStatus
from ._run import Run
from ._store import Store, connect, connect_async, member, member_async, open, open_async
from ._swap import Segment, SwapResult, SwapTimes

__all__ = [
    "AlreadyExists", "Cancelled", "Closed", "ClusterStatus", "Conflict", "Consumer", "ConsumerInfo", "Delivery",
    "Entry", "Error", "Failed", "Gap", "InvalidArgument", "JournalEntry", "Lease", "LeaseHolder",
    "LibraryNotFound", "Log", "LogStatus", "Machine", "NodeStatus", "NotDone", "NotFound", "Observed",
    "OutcomeUnknown", "Parked", "Pending", "PermissionDenied", "ProgramOutdated", "Proposed", "Record", "Replica",
    "ReplicaOptions", "ReplicaStatus", "RequestForgotten", "ResultDropped", "Run", "RunInfo", "Segment", "Store",
    "StoredMachine", "Superseded", "SwapResult", "SwapTimes", "TimedMachine", "Timeout", "Unavailable",
    "Workflows", "Writer", "check_machine", "connect", "connect_async", "member", "member_async", "open", "open_async",
]
