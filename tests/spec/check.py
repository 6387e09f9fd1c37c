#!/usr/bin/env python3
"""Checks the models of the protocols in this folder with Spin:

    tests/spec/check.py [NAME...]        all, or those whose line has one of these words

The head of a model says what is run: `RUN flags` has to keep every promise in all its states, and
`BUG_NAME  assertion  comment` has to break just that one. Flags in a comment count too. Without Spin
the exit code is 3: nothing was checked.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

SKIPPED = 3
MOST_MEGABYTES = "3000"  # a model that is too large must not take the machine with it
HERE = os.path.dirname(os.path.abspath(__file__))
LINE = re.compile(r"/\* (RUN|BUG_\w+)\b(.*?)\*/")
FLAG = re.compile(r"-D\w+")


def explore(model: str, flags: list[str]) -> str:
    """What Spin says of all states of a model."""
    # What breaks does so in less time than the optimizer takes.
    level = "-O0" if any("BUG_" in flag for flag in flags) else "-O2"
    with tempfile.TemporaryDirectory(prefix="vlog-spec-") as folder:
        for command in (["spin", "-a", *flags, model],
                        ["gcc", level, "-w", "-DSAFETY", "-DCOLLAPSE", "-DMEMLIM=" + MOST_MEGABYTES,
                         "-o", "pan", "pan.c"]):
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                return "%s failed: %s%s" % (command[0], done.stdout, done.stderr)
        return subprocess.run(["./pan", "-m100000", "-w24"], cwd=folder, capture_output=True,
                              text=True, check=False).stdout


def plain(expression: str) -> str:
    """Spin writes expressions with its own parentheses."""
    return re.sub(r"[\s()]", "", expression)


def spelled_out(model: str, assertion: str) -> str:
    """Without the model's macros."""
    with open(model, encoding="utf-8") as file:
        text = file.read() + "\n" + assertion
    done = subprocess.run(["cpp", "-P", "-w"], input=text, capture_output=True, text=True, check=True)
    return plain(done.stdout.strip().splitlines()[-1])


def judge(said: str, broken: str) -> str:
    """What is wrong; "" if the model does as its line says. `broken`: the assertion that has to fail."""
    if "errors: " not in said or "max search depth too small" in said:
        return "not all states were seen: " + said
    found = re.search(r"^pan:\d+: (?:assertion violated (.*)|(invalid end state)) \(at depth", said, re.M)
    breaks = plain(found[1] or found[2]) if found else ""
    if not broken:
        return "it breaks: " + breaks if breaks else ""
    return "" if breaks.endswith(broken) else "it should break %s, and breaks %s" % (
        broken, breaks or "nothing")


def main(words: list[str]) -> int:
    """Returns the exit code."""
    if shutil.which("spin") is None:
        print("skipped: Spin is not installed; tools/setup test does it")
        return SKIPPED
    wrong = 0
    for name in sorted(os.listdir(HERE)):
        if not name.endswith(".pml"):
            continue
        model = os.path.join(HERE, name)
        with open(model, encoding="utf-8") as file:
            lines = LINE.findall(file.read())
        for what, rest in lines:
            label = "%s %s %s" % (name, what, " ".join(FLAG.findall(rest)))
            if words and not any(word in label for word in words):
                continue
            flags = FLAG.findall(rest) + (["-D" + what] if what != "RUN" else [])
            assertion = re.split(r"\s{2,}", rest.strip())[0]
            broken = spelled_out(model, assertion) if what != "RUN" else ""
            began = time.monotonic()
            complaint = judge(explore(model, flags), broken)
            wrong += complaint != ""
            print("%-60s %5.1f s  %s" % (label, time.monotonic() - began, complaint or "ok"),
                  flush=True)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
