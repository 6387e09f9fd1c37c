#!/usr/bin/env python3
"""Every relative link and anchor in the README and docs/ resolves: links_test.py BIN_DIR"""

import collections
import pathlib
import re
import sys
import urllib.parse

sys.dont_write_bytecode = True

import manual  # noqa: E402


def links(page: pathlib.Path) -> list[str]:
    """The targets of a page's relative links and images, outside code."""
    text = re.sub(r"`[^`]*`", "", manual.without_blocks(page.read_text(encoding="utf-8")))
    targets = re.findall(r"\]\(([^)\s]+)", text) + re.findall(r"^\[[^]]+\]: +(\S+)", text, re.M)
    return [target for target in targets if not urllib.parse.urlsplit(target).scheme]


def anchors(page: pathlib.Path) -> set[str]:
    """The anchors that GitHub derives from a page's headings."""
    text = manual.without_blocks(page.read_text(encoding="utf-8"))
    slugs = collections.Counter(re.sub(r"\]\(.*?\)|[^\w -]", "", title.lower()).replace(" ", "-")
                                for title in re.findall(r"^#+ (.*)", text, re.M))
    return {f"{slug}-{n}" if n else slug for slug, count in slugs.items() for n in range(count)}


def broken_links(page: pathlib.Path) -> list[str]:
    def resolves(link: str) -> bool:
        path, _, anchor = urllib.parse.unquote(link).partition("#")
        target = page.parent / path if path else page
        return target.is_file() and anchor in anchors(target) if anchor else target.exists()
    return [link for link in links(page) if not resolves(link)]


class Links(manual.TestCase):
    def test_every_link_resolves(self) -> None:
        broken = [f"{page}: {link}" for page in manual.pages()
                  for link in broken_links(manual.ROOT / page)]
        if broken:
            self.fail("broken links:\n" + "\n".join(broken))

    def test_the_index_lists_every_page(self) -> None:
        index = manual.ROOT / "docs/README.md"
        listed = {(index.parent / link).resolve() for link in links(index)}
        unlisted = [page for page in manual.pages() if manual.ROOT / page not in listed]
        self.assertEqual(unlisted, ["docs/README.md"])

    def test_broken_links_are_detected(self) -> None:
        page = self.folder / "page.md"
        page.write_text("# 4.1 The `C++` API\n## Twice\n## Twice\n"
                        "```sh\n# comment\n[](code)\n```\n`[](code)`\n"
                        "[a](#41-the-c-api) [`b`](page.md#twice-1) [c](https://example.org/x)\n"
                        "[d](#comment) ![e](missing.png) [f](page.md#twice-2)\n[g]: missing.md\n")
        self.assertEqual(broken_links(page),
                         ["#comment", "missing.png", "page.md#twice-2", "missing.md"])


if __name__ == "__main__":
    manual.main()
