"""A blocking call states its timeout class and its description once, for C++ and C together."""

import re
from collections.abc import Iterator

from lint_rules.source import Finding, Tree

RULES = {
    "blocking-call": "The description of a blocking call occurs once in src/, except that of an append.",
}

_DESCRIPTION = re.compile(r'\bLate::k\w+,\s*"([^"]+)"')
# Appends have several timeout classes.
_APPEND = "appending to log"


def check(tree: Tree) -> Iterator[Finding]:
    first: dict[str, str] = {}
    for file in tree.cpp_files:
        if file.top != "src":
            continue
        for match in _DESCRIPTION.finditer(file.code_with_strings):
            if match[1] in first and match[1] != _APPEND:
                yield file.finding_at(match.start(), "blocking-call",
                                      f"'{match[1]}' is also in {first[match[1]]} (define the call once, "
                                      "as in store/ops.h)")
            first.setdefault(match[1], file.path)
