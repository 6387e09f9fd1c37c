"""VirtualLog: a replicated, totally ordered log, with consumers and state machines.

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
from ._errors import (AlreadyExists, Closed, Conflict, Error, Gap, InvalidArgument, LibraryNotFound,
                      NotDone, NotFound, OutcomeUnknown, PermissionDenied, Timeout, Unavailable)
from ._log import Log, Record, Writer
from ._pending import Pending
from ._replica import Entry, Machine, Replica, ReplicaStatus
from ._store import Store, connect, member, open

__all__ = [
    "AlreadyExists", "Closed", "Conflict", "Consumer", "ConsumerInfo", "Delivery", "Entry", "Error",
    "Gap", "InvalidArgument", "Lease", "LibraryNotFound", "Log", "Machine", "NotDone", "NotFound",
    "OutcomeUnknown", "Pending", "PermissionDenied", "Record", "Replica", "ReplicaStatus", "Store",
    "Timeout", "Unavailable", "Writer", "connect", "member", "open",
]
