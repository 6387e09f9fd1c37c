"""Appends, conditional appends, fencing and asyncio: records.py [DIRECTORY]"""

import asyncio
import sys

import virtuallog as vl

with vl.open(sys.argv[1] if len(sys.argv) > 1 else "example-log") as store:
    log = store.log("greetings")
    first = log.append(b"hello")  # durable when it returns
    log.append_all([b"wide", b"world"])  # both or neither
    for record in log.read(first):
        print(record.lsn, record.data.decode())

    seats = store.log("seats")
    tail = seats.tail()
    if all(record.data != b"12A" for record in seats.read(0, tail)):
        seats.append_all([b"12A", b"paid"], at=tail)  # or vl.Conflict

    old = store.log("wal").take_over(b"owner: a")
    new = store.log("wal").take_over(b"owner: b")  # fences the last owner
    new.append(b"page 7")
    try:
        old.append(b"page 7, stale")
    except vl.Conflict as conflict:
        print("fenced; the tail is at", conflict.tail)

    async def append_many() -> list[int]:
        return await asyncio.gather(*(log.append_async(b"%d" % i) for i in range(100)))

    print(len(asyncio.run(append_many())), "appends in flight at once")
