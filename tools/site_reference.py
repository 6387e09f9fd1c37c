"""The generated reference of tools/site: Doxygen's pages for the headers, and one page for Python."""

import importlib
import inspect
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[1]
# String literals are matched too, because they may contain "//". A deeply indented comment continues a trailing one.
COMMENT = re.compile(r'"(?:\\.|[^"\\\n])*"|(?P<own>(?:^ *//[^\n]*\n)+|^ */\*.*?\*/)'
                     r"|(?P<trailing>//[^\n]*(?:\n {9,}//[^\n]*)*|/\*.*?\*/)", re.M | re.S)
DOXYFILE = """
RECURSIVE = YES
EXTRACT_ALL = YES
HIDE_FRIEND_COMPOUNDS = YES
EXCLUDE_SYMBOLS = internal *_H_
SORT_MEMBER_DOCS = NO
STRIP_FROM_INC_PATH = .
VERBATIM_HEADERS = NO
GENERATE_LATEX = NO
GENERATE_TAGFILE = tags.xml
HAVE_DOT = NO
QUIET = YES
"""
# The manual's table of the calls of each main class.
TABLES = {"Store": "develop/cpp_api.html#stores", "BlockingLog": "develop/cpp_api.html#blocking-api",
          "SharedLog": "develop/cpp_api.html#coroutine-api", "Member": "develop/embedded_nodes.html#operate-from-code",
          "Workflows": "reference/calls.html#workflows",
          "BlockingReplica": "develop/state_machines.html#propose-and-read",
          "StoredMachine": "develop/databases.html#implement-the-store",
          "BlockingConsumer": "reference/calls.html#stores-and-logs", "BlockingLease": "reference/calls.html#stores-and-logs"}
TYPE = re.compile(r"^(struct|class|enum class|enum|using) (\w+)(?: final)? *[{:=]", re.M)


def read_header(name: str) -> str:
    return (ROOT / "src" / name).read_text(encoding="utf-8")


def included_by(name: str, found: dict[str, None]) -> dict[str, None]:
    """The header and all that it includes of this project, in a stable order."""
    if name not in found:
        found[name] = None
        for other in re.findall(r'^#include "(?!absl/)(.+)"', read_header(name), re.M):
            included_by(other, found)
    return found


def with_named_types(listed: list[str]) -> list[str]:
    """Add the headers of the types that public declarations name, and of the fields of such structs."""
    public = re.findall(r"^[\w/]+\.h$", (ROOT / "cmake/public_headers.txt").read_text(encoding="utf-8"), re.M)
    headers = dict.fromkeys(listed)
    private = re.compile(r"^ (private|protected):.*?^(?=};| public:)", re.M | re.S)
    pending = [(name, private.sub("", read_header(name))) for name in listed]
    seen = set()
    while pending:
        user, text = pending.pop()
        words = set(re.findall(r"\b[A-Z]\w+", COMMENT.sub("", text)))
        for name in (name for name in included_by(user, {}) if name in public):
            source = read_header(name)
            for found in (found for found in TYPE.finditer(source) if found[2] in words and (name, found[2]) not in seen):
                seen.add((name, found[2]))
                headers[name] = None
                if found[1] in ("struct", "using"):
                    end = source.index("};" if found[1] == "struct" else ";", found.start())
                    pending.append((name, source[found.start():end]))
    return list(headers)


def with_class_comments(header: str) -> str:
    """Repeat the header's opening comment on each of its classes, and point main classes to the manual."""
    opening = re.match(r"(//.*\n)*", header)

    def comment(found: re.Match[str]) -> str:
        table = f"//\n// MANUAL:{TABLES[found['name']]}\n" if found["name"] in TABLES else ""
        own = "//\n" + found["own"] if found["own"] else ""
        return f"{opening[0] if opening else ''}{own}{table}{found['head']}"
    return re.sub(r"^(?P<own>(?://.*\n)*)(?P<head>(?:template .*\n)?class (?P<name>\w+)(?: final)? *[{:])", comment,
                  header, flags=re.M)


def with_doc_comments(header: str) -> str:
    """Turn ordinary comments, which Doxygen ignores, into documentation comments."""
    def convert(found: re.Match[str]) -> str:
        if not found.lastgroup or re.match(r" *(//|/\*) *(namespace|NOLINT|lint:|----|VLOG_\w+_H_)", found[0]):
            return found[0]
        lines = re.sub(r"^ *(//|/?\*) ?", "", found[0].removesuffix("*/"), flags=re.M)
        text = "\n\n".join(f"@verbatim\n{part}\n@endverbatim" if re.search(r"^  ", part, re.M)
                           else re.sub(r"[\\@<>#%&]", r"\\\g<0>", part) for part in lines.split("\n\n"))
        text = re.sub(r"MANUAL:([\w/.-]+)\\#(\S+)", r'The manual has a <a href="../../docs/\1#\2">table of these calls</a>.', text)
        mark = "<" if found["trailing"] else " @file\n" if found.start() == 0 else ""
        return f"/**{mark} {text.replace('*/', '* /')} */\n"
    return COMMENT.sub(convert, header)


def header_page(language: str, heading: str, output: Path, scratch: Path) -> str:
    """Run Doxygen on the headers of one section of headers.md, and return a page that links to their names.

    That page lets the search of the manual find them.
    """
    listing = (ROOT / "docs/reference/headers.md").read_text(encoding="utf-8")
    section = listing.split(f"\n## {heading}\n")[1].partition("\n## ")[0]
    work = scratch / output.name
    names = re.findall(r"`<(.+?)>`", section)
    if language == "C++":
        names = ["vlog/" + name for name in with_named_types([name.removeprefix("vlog/") for name in names])]
    for name in names:
        source = read_header("c/" + name) if language == "C" else with_class_comments(read_header(name.removeprefix("vlog/")))
        (work / name).parent.mkdir(parents=True, exist_ok=True)
        (work / name).write_text(with_doc_comments(source), encoding="utf-8")
    (work / "main.dox").write_text(f'/** @mainpage\nReturn to the <a href="../{output.name}.html">manual</a>. */')
    settings = (f'{DOXYFILE}PROJECT_NAME = "VirtualLog for {language}"\nHTML_OUTPUT = "{output}"\n'
                f'OPTIMIZE_OUTPUT_FOR_C = {"YES" if language == "C" else "NO"}\n')
    subprocess.run(["doxygen", "-"], input=settings, text=True, cwd=work, check=True)

    parts = [f"# {language} reference", "Each name links to its declaration in the [headers](../docs/reference/headers.md)."]
    if language == "C++":
        parts.append("Start with [Member](cpp/classvlog_1_1Member.html) or `OpenStore`, which give you a [Store](cpp/classvlog_1_1Store.html)."
                     " For a state machine, see [SmallMachine](cpp/classvlog_1_1smr_1_1SmallMachine.html)"
                     " and [BlockingReplica](cpp/classvlog_1_1smr_1_1BlockingReplica.html).")
    compounds = ElementTree.parse(work / "tags.xml").getroot()
    for kind in ("file", "struct") if language == "C" else ("class", "namespace", "struct"):
        for compound in compounds.findall(f"compound[@kind='{kind}']"):
            members = {member.findtext("name"): f"{member.findtext('anchorfile')}#{member.findtext('anchor')}"
                       for member in compound.findall("member") if not member.get("protection")
                       and not member.findtext("name", "").startswith(("~", "operator", "@"))}
            if members:
                parts += [f"## {compound.findtext('name')}",
                          f"This [{kind}]({output.name}/{compound.findtext('filename')}) declares " +
                          ", ".join(f"[`{name}`]({output.name}/{link})" for name, link in members.items()) + "."]
    return "\n\n".join(parts)


def declaration(name: str, value: Any) -> str:
    if inspect.isclass(value):
        bases = ", ".join(base.__name__ for base in value.__bases__ if base is not object and base.__name__[0] != "_")
        fields = [f"\n    {field}: {inspect.formatannotation(kind)}"
                  for field, kind in inspect.get_annotations(value).items() if field[0] != "_"]
        return f"class {name}{f'({bases})' if bases else ''}" + "".join(fields)
    if isinstance(value, property):
        return "@property\n" + declaration(name, value.fget)
    return f"{'async ' if inspect.iscoroutinefunction(value) else ''}def {name}{inspect.signature(value)}"


def describe(name: str, value: Any) -> Iterator[str]:
    """The paragraphs for a function, or for a class and its methods."""
    yield f"{'###' if '.' in name else '##'} {name}"
    code = re.sub(r"\b(virtuallog\._\w+|collections\.abc|typing)\.", "", declaration(name.rpartition(".")[2], value))
    yield f"```signature\n{code}\n```"
    if value.__doc__ and not value.__doc__.startswith(name + "("):  # A named tuple's default only repeats its fields.
        yield inspect.cleandoc(value.__doc__)
    if inspect.isclass(value):
        for member, method in inspect.getmembers(value):
            if member[0] != "_" and (inspect.isfunction(method) or isinstance(method, property)):
                yield from describe(f"{name}.{member}", method)


def python_page() -> str:
    """Doxygen would miss the blocking calls, which the package derives from the asynchronous ones when it is imported."""
    sys.path.insert(0, str(ROOT / "python"))
    package = importlib.import_module("virtuallog")
    parts = ["# Python reference", package.__doc__ or ""]
    for name in sorted(package.__all__, key=str.swapcase):  # The functions come first.
        parts += describe(name, getattr(package, name))
    return "\n\n".join(parts)
