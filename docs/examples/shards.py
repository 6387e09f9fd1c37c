#!/usr/bin/env python3
"""A map whose snapshot lists immutable files in shared storage: shards.py LOG_DIRECTORY FOLDER KEY [VALUE]"""

import hashlib
import json
import os
import sys
import tempfile
from pathlib import Path

import virtuallog as vl


def shard_of(key: str) -> str:
    return hashlib.sha256(key.encode()).hexdigest()[:2]


class Shards(vl.Machine):
    name = "shards"

    def __init__(self, folder: Path) -> None:
        self.folder = folder  # all replicas see the same files
        self.files: dict[str, str] = {}  # by shard
        self.changes: dict[str, dict[str, str]] = {}  # by shard, since the last snapshot

    def apply(self, entry: vl.Entry) -> None:
        """It reads no file, so an outage of the storage cannot change a result."""
        key, _, value = entry.command.decode(errors="replace").partition("=")
        self.changes.setdefault(shard_of(key), {})[key] = value

    def read_shard(self, shard: str) -> dict[str, str]:
        stored: dict[str, str] = {}
        if name := self.files.get(shard):
            data = (self.folder / name).read_bytes()
            if hashlib.sha256(data).hexdigest() != name:
                raise OSError(f"{self.folder / name} is corrupt")
            stored = json.loads(data)
        return stored | self.changes.get(shard, {})

    def write_file(self, data: bytes) -> str:
        """The name follows from the content, so replicas with equal states list equal names."""
        name = hashlib.sha256(data).hexdigest()
        with tempfile.NamedTemporaryFile(dir=self.folder, delete=False) as file:
            os.fchmod(file.fileno(), 0o644)  # for replicas and backups under other users
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        os.rename(file.name, self.folder / name)
        folder = os.open(self.folder, os.O_RDONLY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)
        return name

    def save(self) -> bytes:
        for shard in list(self.changes):  # each file is durable before the snapshot lists it
            self.files[shard] = self.write_file(json.dumps(self.read_shard(shard), sort_keys=True).encode())
            del self.changes[shard]
        return json.dumps(self.files, sort_keys=True).encode()

    def restore(self, saved: bytes) -> None:
        files = json.loads(saved)
        if missing := [name for name in files.values() if not (self.folder / name).is_file()]:
            raise OSError(f"the snapshot needs {self.folder / missing[0]}")
        self.files, self.changes = files, {}


if __name__ == "__main__":
    if len(sys.argv) not in (4, 5) or "=" in sys.argv[3] or not Path(sys.argv[2]).is_dir():
        sys.exit(f"{__doc__}\nFOLDER must exist, and KEY must not contain '='.")
    key = sys.argv[3]
    with vl.open(sys.argv[1]) as store, store.replica("shards", Shards(Path(sys.argv[2]))) as replica:
        if len(sys.argv) == 5:
            replica.propose(f"{key}={sys.argv[4]}".encode())
            replica.snapshot()
        print(replica.read(lambda machine: machine.read_shard(shard_of(key)).get(key)))
