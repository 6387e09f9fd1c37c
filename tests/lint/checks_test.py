"""tools/lint_new and tools/list_skips fail when they should: checks_test.py"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BAD = {
    "clang-format-14": ("src/layout.cc", "int  spaced ;\n"),
    "clang-tidy-14": ("tests/half.h", "inline double _Half(int n) { return n / 2 * 1.0; }\n"),
    "shellcheck": ("tools/script", "#!/bin/sh\ncd $1\n"),
    "pyflakes3": ("tests/unused.py", "import os\n"),
    "mypy": ("tools/untyped", "#!/usr/bin/env python3\ndef same(x):\n    return x\n"),
    "tsc": ("tools/page.js", "function same(x) { return x; }\n"),
}


class Checks(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def call(self, *command, code=0, ci=""):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True,
                              env={**os.environ, "CI": ci})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout.strip()

    def commit(self):
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "commit",
                  "--no-gpg-sign", "-m", "Change")
        return self.call("git", "rev-parse", "HEAD")

    def test_each_linter_checks_new_files_and_none_checks_moved_old_ones(self):
        self.call("git", "init")
        for name in (".clang-format", ".clang-tidy"):
            shutil.copy(ROOT / name, self.folder)
        self.write("build/compile_commands.json", json.dumps(
            [{"file": str(self.folder / "src/layout.cc"), "command": "c++ -std=c++20"}]))
        before = self.commit()
        for name, text in BAD.values():
            self.write(name, text)
        after = self.commit()
        lint = [ROOT / "tools/lint_new", "--root", self.folder, "--since"]
        output = self.call(*lint, before, code=1)
        for linter in BAD:
            self.assertEqual(output.count(f"lint_new: {linter} failed"), 1, output)
        self.assertIn("bugprone-integer-division", output)
        self.assertIn("reserved-identifier", output)
        self.write("tests/inner.h", "")
        self.write("tests/outer.h", '#include "inner.h"\n')
        self.write("tests/half.h", '#include "outer.h"\n' + BAD["clang-tidy-14"][1])
        after = self.commit()
        self.write("tests/inner.h", "// changed\n")
        self.assertEqual(self.call(*lint, before, "--release", after), "lint_new: 1 files, 0 failed checks")
        self.assertIn("bugprone-integer-division", self.call(*lint, before, "--release", after, "--all", code=1))
        self.write("tests/half.h", BAD["clang-tidy-14"][1])
        self.assertIn("bugprone-integer-division", self.call(*lint, before, "--release", after, code=1))
        self.call("git", "mv", "tools", "moved")
        self.commit()
        self.write("moved/script", "#!/bin/sh\nls $1 $2 $3 $4 $5 $6 $7 $8 $9\n")
        self.assertEqual(self.call(*lint, after), "lint_new: 0 files, 0 failed checks")

    def test_skips_are_listed_and_fail_in_ci_unless_the_environment_is_the_cause(self):
        whole = "print(%r); raise SystemExit(3)"
        part = ("import unittest\nclass T(unittest.TestCase):\n  def test_b(self): pass\n"
                "  def test_a(self): self.skipTest(%r)\nunittest.main()")
        self.write("CTestTestfile.cmake",
                   f'add_test(one "{sys.executable}" "{ROOT}/tests/run_script.py" one.py)\n'
                   "set_tests_properties(one PROPERTIES SKIP_RETURN_CODE 3)\n")
        for script in (whole, part):
            for reason, code in (("spin is missing", 1), ("needs root (environment)", 0)):
                self.write("one.py", script % reason)
                self.call("ctest", "--output-junit", "results.xml")
                self.assertIn(reason, self.call(ROOT / "tools/list_skips", "results.xml"))
                self.call(ROOT / "tools/list_skips", "results.xml", code=code, ci="true")


if __name__ == "__main__":
    unittest.main()
