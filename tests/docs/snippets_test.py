#!/usr/bin/env python3
"""The manual's code comes from files that other tests build and run: snippets_test.py BIN_DIR"""

import re
import sys

sys.dont_write_bytecode = True

import manual  # noqa: E402

PUBLIC_HEADER = re.compile(r"<vlog/([\w/]+\.h)>")


class Snippets(manual.TestCase):
    def test_code_is_an_excerpt_of_an_example(self) -> None:
        for language, suffixes in (("cpp", ["cc", "h"]), ("c", ["c"]), ("python", ["py"])):
            sources = [PUBLIC_HEADER.sub(r'"\1"', path.read_text(encoding="utf-8")) for suffix in suffixes
                       for path in manual.ROOT.glob(f"docs/examples/**/*.{suffix}")]
            shown = [(page, code) for page in manual.pages()
                     for code in manual.blocks(page, language)]
            self.assertTrue(shown, language)
            for page, code in shown:
                # Inside the repository, headers are included without the prefix.
                excerpt = PUBLIC_HEADER.sub(r'"\1"', code)
                self.assertTrue(any(excerpt in source for source in sources), f"{page}:\n{code}")

    def test_named_headers_are_public(self) -> None:
        public = set(manual.read("cmake/public_headers.txt").splitlines())
        for page in manual.pages():
            self.assertEqual(set(PUBLIC_HEADER.findall(manual.read(page))) - public, set(), page)

    def test_the_install_page_shows_the_consumer_project(self) -> None:
        consumer = manual.read("tests/consumer/CMakeLists.txt")
        shown = "".join(manual.blocks("docs/install.md", "cmake"))
        self.assertTrue(shown)
        for line in shown.splitlines():
            self.assertIn(line, consumer)


if __name__ == "__main__":
    manual.main()
