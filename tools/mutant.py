"""Links programs in which one source file is replaced, from the objects of a finished build."""

import functools
import json
import os
import shlex
import subprocess
from pathlib import Path


class BuildFailed(Exception):
    """Holds the compiler's output."""


class Build:
    """A finished Ninja build. It is only read, so several mutants can be made at once."""

    def __init__(self, root: Path, folder: Path) -> None:
        self.root, self.folder = root, folder
        self.compiles: dict[str, list[str]] = {}  # by object file
        for entry in json.loads((folder / "compile_commands.json").read_text()):
            command = shlex.split(entry["command"])
            self.compiles[command[command.index("-o") + 1]] = command
        self.readers: dict[str, set[str]] = {}  # the object files of each source and header
        target = ""
        for line in self._ninja("deps"):
            if not line.startswith(" "):
                target = line.partition(":")[0]
            elif (path := os.path.normpath(folder / line.strip())).startswith(str(root)):
                self.readers.setdefault(path, set()).add(target)

    def _ninja(self, *tool: str) -> list[str]:
        return subprocess.check_output(["ninja", "-C", self.folder, "-t", *tool], text=True).splitlines()

    @functools.cache
    def _recipe(self, program: str) -> tuple[set[str], list[str]]:
        """The program's object files, with those of its libraries, and its link command."""
        *steps, link = self._ninja("commands", program)
        objects = {word for step in steps for word in step.split() if word in self.compiles}
        return objects, shlex.split(link.split(" && ")[1])

    def _run(self, command: list[str]) -> None:
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise BuildFailed(done.stderr[-3000:])

    def _compile(self, original: str, file: str, out: Path) -> str:
        target = out / original.replace("/", "-")
        if not target.exists():
            source = self.root / file
            replaced = {original: str(target), str(source): str(out / file)}
            compiler, *flags = (replaced.get(word, word) for word in self.compiles[original])
            # A unity source includes its parts by their paths from the root.
            self._run([compiler, "-w", "-iquote", str(out), "-iquote", str(out / "src"), "-iquote", str(source.parent),
                       *flags])
        return str(target)

    def link_mutant(self, program: str, file: str, text: str, out: Path) -> Path:
        """Builds the program in `out`, with `text` in place of `file`, which is relative to the root."""
        (out / file).parent.mkdir(parents=True, exist_ok=True)
        (out / file).write_text(text, encoding="utf-8")
        objects, (linker, *words) = self._recipe(program)
        changed = sorted(objects & self.readers.get(str(self.root / file), set()))
        if not changed:
            raise BuildFailed(f"{program} is not built from {file}")
        words[words.index("-o") + 1] = str(out / program)
        # Objects precede the libraries, whose unchanged members are then not linked.
        self._run([linker, "-fuse-ld=gold", *(self._compile(each, file, out) for each in changed),
                   *(word for word in words if word not in changed)])
        return out / program
