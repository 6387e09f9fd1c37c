"""A replicated counter: counter.py [DIRECTORY], or three times counter.py ID PEERS [--init]"""

import contextlib
import sys

import virtuallog as vl


class Counter(vl.Machine):
    name = "counter"
    total = 0

    def apply(self, entry: vl.Entry) -> bytes:
        self.total += 1
        return self.save()

    def save(self) -> bytes:
        return b"%d" % self.total

    def restore(self, saved: bytes) -> None:
        self.total = int(saved)


def count_in_a_directory(directory: str) -> None:
    with vl.open(directory) as store:
        replica = store.replica("counter", Counter())
        replica.propose(b"started")
        print(replica.read(lambda counter: counter.total))


def count_as_a_member(id: int, peers: str, init: bool) -> None:
    with vl.member(id, peers, f"data{id}", init=init) as store:
        with contextlib.suppress(vl.ProgramOutdated):
            replica = store.replica("counter", Counter())
            print("start number", replica.propose(b"started").decode(), flush=True)
        store.wait()  # the other copies need this node


if len(sys.argv) > 2:
    count_as_a_member(int(sys.argv[1]), sys.argv[2], init="--init" in sys.argv)
else:
    count_in_a_directory(sys.argv[1] if len(sys.argv) > 1 else "example-log")
