"""Runs the built-in simulations against a mutated simulator, within a budget of CPU time."""

import math
import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

TYPES_BY_FOLDER = {"electing": ("raft", "paxos"), "sequencer": ("sequencer", "isr", "ledger"),
                   **{name: (name,) for name in ("raft", "paxos", "isr", "ledger", "striped")}}
SEED_SECONDS = 10  # so that a mutant that spins leaves time for other simulations
UNMUTATED_SECONDS = 600


@dataclass(frozen=True)
class Detection:
    arguments: list[str]  # of the run that failed
    check: str
    seconds: float  # of CPU time, with all earlier runs


def run_seed(simulator: Path, arguments: list[str], seconds: float) -> tuple[str, float]:
    """Returns the output and the CPU time. The kernel ends a run that exceeds `seconds`."""
    command = ["prlimit", f"--cpu={math.ceil(seconds)}", "--core=0", str(simulator), *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        output = process.stdout.read().decode(errors="replace") if process.stdout else ""
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return output, usage.ru_utime + usage.ru_stime


def failed_check(output: str) -> str | None:
    """A CHECK or a rule of the simulator. A timeout, a silent crash and a vacuous run do not count."""
    found = re.search(r"CHECK failed: .*", output) or re.search(r"(?<=\n  ).+(?=(\n.*)*\n  replay: )", output)
    return found[0] if found and not found[0].startswith(("vacuous", "a crash", "a timeout")) else None


def hunt(mutant: Path, unmutated: Path, file: str, budget: float, first: int = 1) -> Detection | None:
    """Gives each simulation an equal share of the budget. A mutation of a loglet type runs with --loglet."""
    folder = Path(file).parent
    types = TYPES_BY_FOLDER.get(folder.name, ()) if folder.parent.name == "loglets" else ()
    names = re.findall(r"^\S+", subprocess.check_output([mutant, "--list"], text=True), re.M)
    spent = dict.fromkeys(names, 0.0)
    seeds = dict.fromkeys(names, first)
    while (left := budget - sum(spent.values())) > 0:
        name = min(seeds, key=spent.__getitem__)
        arguments = ["--scenario", name, "--seed", str(seeds[name])]
        if types:
            arguments += ["--loglet", types[seeds[name] % len(types)]]
        output, seconds = run_seed(mutant, arguments, min(left, SEED_SECONDS))
        spent[name] += seconds
        seeds[name] += 1
        check = failed_check(output)
        if check and not failed_check(run_seed(unmutated, arguments, UNMUTATED_SECONDS)[0]):
            return Detection(arguments, check, sum(spent.values()))
        if "has no cluster" in output:
            del seeds[name]
    return None
