"""Copies the lines of a complete file into a log once, however often it is killed: producer.py NODES FILE"""

import itertools
import sys

import virtuallog as vl

with vl.connect(sys.argv[1], timeout=10) as store, open(sys.argv[2], "rb") as file:
    log = store.log("lines")
    done = log.tail()
    try:
        list(log.read(max(done - 1, 0)))  # waits until the last line is durable
    except vl.Gap as gap:
        if gap.lost:
            raise
    rest = itertools.islice(file, done, None)
    while lines := list(itertools.islice(rest, 100)):
        log.append_all(lines, at=done)
        done += len(lines)
    print(done, "lines")
