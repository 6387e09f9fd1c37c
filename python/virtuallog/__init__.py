"""VirtualLog: a replicated, totally ordered log, with consumers, state machines and workflows.

    import virtuallog as vl

    with vl.open("data") as store:  # or vl.connect("HOST:PORT"), or vl.member(...)
        log = store.log("orders")
        log.append(b"lamp")
        for record in log.read():
            print(record.lsn, record.data)

Records are bytes and times are seconds. Any thread may use any object, and Ctrl-C interrupts every
call. After NotDone a call has had no effect; after OutcomeUnknown or Ctrl-C it may have.
"""

from ._consumer import Consumer, ConsumerInfo, Delivery, Lease
from ._errors import (AlreadyExists, Cancelled, Closed, Conflict, Error, Failed, Gap, InvalidArgument,
                      LibraryNotFound, NotDone, NotFound, OutcomeUnknown, Parked, PermissionDenied,
                      Timeout, Unavailable)
from ._flows import JournalEntry, RunInfo, Workflows
from ._log import Log, Record, Writer
from ._pending import Pending
from ._replica import Entry, Machine, Replica, ReplicaStatus
from ._run import Run
from ._store import Store, connect, member, open

__all__ = [
    "AlreadyExists", "Cancelled", "Closed", "Conflict", "Consumer", "ConsumerInfo", "Delivery", "Entry",
    "Error", "Failed", "Gap", "InvalidArgument", "JournalEntry", "Lease", "LibraryNotFound", "Log",
    "Machine", "NotDone", "NotFound", "OutcomeUnknown", "Parked", "Pending", "PermissionDenied", "Record",
    "Replica", "ReplicaStatus", "Run", "RunInfo", "Store", "Timeout", "Unavailable", "Workflows",
    "Writer", "connect", "member", "open",
]
