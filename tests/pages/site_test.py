#!/usr/bin/env python3
"""Builds the site with tools/site, and checks its links, reference and search."""

import functools
import html
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.dont_write_bytecode = True

import browser  # noqa: E402

SITE = Path(__file__).resolve().parents[2] / "tools/site"
SKIPPED = 3


@functools.cache
def read(page: Path) -> str:
    return page.read_text(encoding="utf-8")


class Site(unittest.TestCase):
    folder: Path
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        server = cls.enterClassContext(subprocess.Popen([SITE, "--output", cls.folder, "--serve", "0"],
                                                        stdout=subprocess.PIPE, text=True))
        cls.addClassCleanup(server.terminate)
        assert server.stdout is not None
        cls.url = server.stdout.readline().strip()
        assert cls.url.startswith("http://127.0.0.1:"), "the site was not built"

    def test_links_resolve(self) -> None:
        broken = []
        for page in [self.folder / "index.html", *self.folder.glob("docs/**/*.html"), *self.folder.glob("api/*.html")]:
            for link in re.findall(r'(?:href|src)="([^":]+)"', re.sub(r"(?s)<!--.*?-->", "", read(page))):
                path, _, anchor = html.unescape(link).partition("#")
                target = (page.parent / path).resolve() if path else page
                if not target.exists() or (anchor and f'id="{anchor}"' not in read(target)):
                    broken.append(f"{page.name}: {link}")
        self.assertEqual(broken, [])

    def test_nothing_is_loaded_from_another_host(self) -> None:
        external = re.compile(r"""(?:<(?:script|link|img|iframe)[^>]*(?:src|href)=|url\(|@import )["']?(?:https?:)?//""")
        files = [*self.folder.rglob("*.html"), *self.folder.rglob("*.css")]
        self.assertEqual([file for file in files if external.search(read(file))], [])

    def test_the_reference_has_the_comments(self) -> None:
        self.assertIn("fencing token", read(self.folder / "api/cpp/classvlog_1_1BlockingLease.html"))
        self.assertIn("Opens a log", read(self.folder / "api/c/vlog_8h.html"))
        self.assertIn("Deterministic", read(self.folder / "api/cpp/classvlog_1_1smr_1_1SmallMachine.html"))
        self.assertIn("docs/develop/cpp_api.html#stores", read(self.folder / "api/cpp/classvlog_1_1Store.html"))

    def test_the_reference_has_the_types_that_signatures_name(self) -> None:
        for name in ("Retention", "ArchiveOptions", "AppenderOptions", "ReconfigureRequest", "Placement"):
            self.assertTrue(list(self.folder.glob(f"api/cpp/struct*_1_1{name}.html")), name)

    def test_the_search_finds_guides_and_all_three_languages(self) -> None:
        window = browser.Browser()
        self.addCleanup(window.close)
        for word, page in (("poison", "operate/replicas"), ("ProposeAsync", "api/cpp"),
                           ("Member::Start", "develop/embedded_nodes"), ("--init", "operate/deploy"),
                           ("vlog_store_open", "api/c"), ("append_all", "api/python")):
            window.visit(f"{self.url}search.html?q={word}")
            deadline = time.monotonic() + browser.PATIENCE
            while not (found := window.run("return [...document.querySelectorAll('article a')].join(' ')")):
                self.assertLess(time.monotonic(), deadline, word)
                time.sleep(0.2)
            self.assertIn(page + ".html", found)
        self.assertEqual([line for line in window.complaints() if "Uncaught" in line or "Failed" in line], [])

    def test_a_folder_with_other_files_is_refused(self) -> None:
        refused = subprocess.run([SITE, "--output", self.folder / "api"], capture_output=True, text=True, check=False)
        self.assertIn("name an empty folder", refused.stderr)


if __name__ == "__main__":
    if missing := browser.missing() + [name for name in ("mkdocs", "doxygen") if not shutil.which(name)]:
        print(f"skipped: {' and '.join(missing)} not installed; run 'tools/setup browser site'")
        sys.exit(SKIPPED)
    unittest.main()
