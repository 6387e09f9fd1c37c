"""What a release promises, and the comparison of two releases.

A fact is one line, such as "vlog::Lsn is copyable". Facts are worded so that a compatible change
only adds some: a function has one for each number of arguments that it accepts. The exception is a
demand on the user, "OWNER requires WHAT", which a compatible change adds only for a new owner.
"""

import lzma
import re
from pathlib import Path

REQUIRES = " requires "
AMBIGUOUS = " is ambiguous"


class Failed(Exception):
    """The interfaces could not be read."""


def exists(name: str) -> str:
    return f"{name} exists"


def follow_renames(released: set[str], current: set[str]) -> set[str]:
    """Applies the facts of a class whose name is now an alias to the class that the alias names."""
    for old, _, new in (fact.partition(" names ") for fact in current):
        if new and f"{old} is a class" in released:
            old_constructor, new_constructor = (f"{name}::{name.rpartition('::')[2]}(" for name in (old, new))
            released = {fact if " supplies " in fact else
                        re.sub(rf"\b{old}\b", new, fact.replace(old_constructor, new_constructor))
                        for fact in released}
    return released


def breaks(released: set[str], current: set[str]) -> list[str]:
    """The differences that can break a program that was written against `released`."""
    released = follow_renames(released, current)
    lost = [f"lost: {fact}" for fact in released - current if REQUIRES not in fact and AMBIGUOUS not in fact]
    demanded = [f"new: {fact}" for fact in current - released
                if AMBIGUOUS in fact or (REQUIRES in fact and exists(fact.partition(REQUIRES)[0]) in released)]
    return sorted(lost + demanded)


def unexplained(releases: dict[str, set[str]], current: set[str], known: str) -> list[str]:
    """The breaks that no line "RELEASE[,RELEASE...] REGEX" of `known` matches, and the unused lines."""
    lines = [line.split(maxsplit=1) for line in known.splitlines() if line.strip() and not line.startswith("#")]
    rules = [(release, pattern) for listed, pattern in lines for release in listed.split(",")]
    used: set[tuple[str, str]] = set()
    affected: dict[str, list[str]] = {}
    for release, released in releases.items():
        for found in breaks(released, current):
            matching = {rule for rule in rules if rule[0] == release and re.match(rule[1], found)}
            used |= matching
            if not matching:
                affected.setdefault(found, []).append(release)
    return ([f"{found} (breaks {', '.join(names)})" for found, names in affected.items()] +
            [f"this known break no longer occurs: {' '.join(rule)}" for rule in rules if rule not in used])


def load(path: Path) -> set[str]:
    return set(lzma.decompress(path.read_bytes()).decode().splitlines())


def save(path: Path, facts: set[str]) -> None:
    path.write_bytes(lzma.compress("".join(fact + "\n" for fact in sorted(facts)).encode()))
