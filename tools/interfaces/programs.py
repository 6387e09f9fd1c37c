"""The facts about a build: commands and flags, node settings, C symbols and CMake targets."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .facts import REQUIRES, Failed, exists

PROGRAMS = ("vlog", "vlogd", "vlog-sim", "vlog-kv")


def output(*command: str | Path) -> str:
    done = subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=60,
                          env={"PATH": "/usr/bin:/bin"})
    if done.returncode != 0:
        raise Failed(f"'{' '.join(map(str, command))}' exited with status {done.returncode}:\n{done.stderr}")
    return done.stdout


def section(text: str, heading: str) -> list[str]:
    """The terms of one list in a help text."""
    return re.findall(r"^  (\S+(?: \S+)*)", text.partition(f"\n{heading}:\n")[2].partition("\n\n")[0], re.M)


def choices(term: str) -> list[str]:
    return [choice for listed in re.findall(r"\{(.*?)\}", term) for choice in listed.split(",")]


def help_facts(command: str, text: str) -> Iterator[str]:
    yield exists(command)
    yield from (f"{command.split()[0]} reads {name}" for name in re.findall(r"\$VLOG_\w+", text))
    usage = text.partition("Usage: ")[2].partition("\n\n")[0]
    yield from (exists(f"{command} {flag}") for flag in re.findall(r"--[\w-]+", usage))
    terms = [(f"argument {number}", term) for number, term in enumerate(section(text, "Positionals"), 1)]
    if terms and " ..." in terms[-1][1]:  # A list can replace several single arguments.
        yield from (exists(f"{command} argument {number}") for number in range(len(terms), 10))
    for names, term in re.findall(r"^  (-[\w-]+(?:, ?-[\w-]+)*)((?: \S+)*)", text, re.M):
        takes = "takes a value" if re.match(r" (?!Excludes:|Needs:|\(Env:|\[)", term) else "takes no value"
        for flag in re.split(", ?", names):
            yield f"{command} {flag} {takes}"
            terms.append((flag, term))
    for name, term in terms:
        yield from (f"{command} {name} accepts {choice}" for choice in choices(term))
        yield exists(f"{command} {name}")
        if choices(term):
            yield f"{command} {name}{REQUIRES}one of its choices"
        for needed in re.findall(r"Needs:((?: -\S+)+)", term):
            yield f"{command} {name}{REQUIRES}{needed.strip()}"
        if " ..." in term:
            yield f"{command} {name} can be repeated"
        if "REQUIRED" in term:
            yield command + REQUIRES + name


def command_facts(program: Path, *words: str) -> Iterator[str]:
    text = output(program, *words, "--help")
    yield from help_facts(" ".join([program.name, *words]), text)
    for term in section(text, "Subcommands"):
        yield from command_facts(program, *words, term.split()[0])


def setting_facts(example: str) -> Iterator[str]:
    """From docs/node.toml, which a test keeps equal to what vlogd generates."""
    table, comment = "", ""
    for line in example.splitlines():
        if found := re.fullmatch(r"(?:# )?\[+(\w+)[\w.]*\]+", line):
            table = found[1]
        elif found := re.match(r"(?:# )?(\w+) = (.)", line):
            name = f"the setting {table}.{found[1]}"
            yield f"{name} is {'a number' if found[2].isdigit() else 'a Boolean' if found[2] in 'tf' else 'text'}"
            accepted = re.search(r'"\w+"(?: or "\w+")+\.?$', comment)
            yield from (f"{name} accepts {word}" for word in re.findall(r'"\w+"', accepted[0] if accepted else ""))
        comment = comment + line[1:] if line.startswith("#") else ""


def read(root: Path, build: Path) -> set[str]:
    facts = set(setting_facts((root / "docs/node.toml").read_text()))
    for name in PROGRAMS:
        if (root / "tools" / name.replace("-", "_")).is_dir():
            facts.update(command_facts(build / "bin" / name))
    if (root / "src/c").is_dir():
        symbols = output("nm", "--dynamic", "--defined-only", "--just-symbols", build / "lib/libvlog.so.0")
        facts.update(f"libvlog.so.0 exports {symbol.replace('@@', '@')}" for symbol in symbols.split())
    for path in build.glob("CMakeFiles/Export/**/VirtualLog*Targets.cmake"):
        facts.update(map(exists, re.findall(r"add_library\((\S+)", path.read_text())))
    return facts
