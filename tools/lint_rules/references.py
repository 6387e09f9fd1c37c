"""References to the rules: "protocols 6.2", "race 30" and "R5" name what docs/ really has."""

import re
from collections.abc import Iterator

from lint_rules.source import Finding, Tree

RULES = {
    "dead-reference": "'protocols N', 'race N' and rule 'RN' exist in docs/internals/protocols.md and "
                      "docs/internals/races.md.",
}

_PROTOCOLS = "docs/internals/protocols.md"
_RACES = "docs/internals/races.md"
_HEADING = re.compile(r"^#+ (\d+(?:\.\d+)?)\.? ", re.MULTILINE)
_ROW = re.compile(r"^\| (R?\d+) \|", re.MULTILINE)
_SECTION = re.compile(r"\bprotocols ((?:\d+(?:\.\d+)?(?:, | and )?)+)")
_RACE = re.compile(r"\b[Rr]aces? ((?:\d+(?:, | and )?)+)")
_RULE = re.compile(r"\((R\d)\b")
_NUMBER = re.compile(r"\d+(?:\.\d+)?")


def check(tree: Tree) -> Iterator[Finding]:
    if _PROTOCOLS not in tree.by_path or _RACES not in tree.by_path:
        return
    sections = set(_HEADING.findall(tree.by_path[_PROTOCOLS].text))
    rows = set(_ROW.findall(tree.by_path[_RACES].text))
    for file in tree.files:
        for pattern, known, where in ((_SECTION, sections, _PROTOCOLS), (_RACE, rows, _RACES)):
            for match in pattern.finditer(file.text):
                for number in _NUMBER.findall(match[1]):
                    if number not in known:
                        yield file.finding_at(match.start(), "dead-reference",
                                              f"{where} has no {number} (name one that it has)")
        for match in _RULE.finditer(file.text):
            if match[1] not in rows:
                yield file.finding_at(match.start(), "dead-reference",
                                      f"{_RACES} has no rule {match[1]} (name one that it has)")
