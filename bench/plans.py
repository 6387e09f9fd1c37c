"""Runs scenario files in the simulator or on real processes, and reads their results."""

import itertools
import json
import os
import shlex
import statistics
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
Json = dict[str, Any]


def run(programs: Path, plan: Path, runs: int, results: Path, flags: Sequence[str] | None) -> None:
    """Without `flags` for 'vlog bench', it is simulated. The output goes to a file beside `results`."""
    command = ([str(programs / "vlog-sim"), plan.name, "--seeds", str(runs), "--shrink", "0"] if flags is None else
               [str(programs / "vlog"), "bench", "--plan", plan.name, "--runs", str(runs), "--strict", *flags])
    if not Path(command[0]).is_file():
        sys.exit(f"{command[0]} does not exist; run 'tools/build vlog vlogd vlog-sim'")
    print(f"running {plan.name} in {Path(command[0]).name}", file=sys.stderr, flush=True)
    log = results.with_suffix(".txt")
    with log.open("w") as output:
        done = subprocess.run([*command, "--results", str(results)], cwd=plan.parent, stdout=output, stderr=output,
                              check=False)
    if done.returncode != 0 or not all(variant["runs"] for variant in read(results)["variants"]):
        results.unlink(missing_ok=True)
        sys.exit(f"{plan.name} failed:\n{log.read_text()[-3000:]}")


def variants(plan: Path) -> list[dict[str, str]]:
    """The values of its variables, of which the last changes fastest."""
    lines = [shlex.split(line) for line in plan.read_text().splitlines() if line.startswith("each ")]
    return [dict(each) for each in itertools.product(*([(words[1], value) for value in words[2:]] for words in lines))]


def run_once(programs: Path, folder: str, *flags: str) -> Json:
    """One run of 'vlog bench' with its servers in `folder`. Unlike a comparison, its result has the events and CPU times."""
    done = subprocess.run([programs / "vlog", "bench", "--json", "-", *flags], text=True, capture_output=True,
                          env={**os.environ, "TMPDIR": folder}, check=False)
    if done.returncode != 0:
        sys.exit(f"'vlog bench {shlex.join(flags)}' failed:\n{done.stderr[-3000:]}")
    result: Json = json.loads(done.stdout)
    for peer in result.get("beside", []):
        if "error" in peer:
            sys.exit(f"{peer['name']}: {peer['error']}")
    return result


def read(results: Path) -> Json:
    file: Json = json.loads(results.read_text())["files"][0]
    return file


def values(variant: Json, operation: str, key: str) -> list[float]:
    """One figure of each run. `operation` may name a phase or loglet type, as in "read raft"."""
    name, _, part = operation.partition(" ")
    found = [each for one in variant["runs"] for each in one["operations"] if each["name"] == name]
    if part:
        found = [piece for each in found for piece in each["phases"] + each["kinds"] if piece["name"] == part]
    return [each[key] for each in found]


def median(variant: Json, operation: str, key: str) -> float:
    return statistics.median(values(variant, operation, key))
