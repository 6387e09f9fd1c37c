"""The installed C and C++ headers of a source tree, and what each one includes."""

import re
from pathlib import Path


class Headers:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.texts: dict[str, str] = {}  # by installed name
        self.files: dict[str, str] = {}  # the installed name by path, except for forwarding headers
        self.internal: set[str] = set()  # installed only because other headers include them
        internal = False
        for line in (root / "cmake/public_headers.txt").read_text().splitlines():
            if line.startswith("# ---- Part"):
                internal = "Part 2" in line
            if not line or line.startswith("#"):
                continue
            name, _, targets = line.partition(" -> ")
            if targets:
                self.texts[name] = "".join(f'#include "{target}"\n' for target in targets.split())
            else:
                self._add(name, root / ("tests" if (root / "tests" / name).exists() else "src") / name)
            if internal:
                self.internal.add(name)
        for path in sorted(root.glob("src/c/vlog*.h")):
            self._add(path.name, path)

    def _add(self, name: str, path: Path) -> None:
        self.texts[name] = path.read_text()
        self.files[str(path)] = name

    def closure(self, name: str) -> set[str]:
        """The header and all that it includes, without following those of other libraries."""
        found, pending = set(), [name]
        while pending:
            header = pending.pop()
            if header not in found:
                found.add(header)
                pending += re.findall(r'^\s*#\s*include\s*["<]([^">]+)', self.texts.get(header, ""), re.M)
        return found
