"""tools/compat tells compatible changes from breaks: compat_test.py"""

import sys
import tempfile
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tools"))

from interfaces import declarations, facts, programs, python_package  # noqa: E402

TREE = {
    "cmake/public_headers.txt": "virtuallog.h\na/log.h\na/ids.h\n# ---- Part 2\na/inner.h\n",
    "src/boost/asio.hpp": "",
    "src/virtuallog.h": '#include "a/log.h"\n',
    "src/a/ids.h": "#pragma once\nnamespace vlog { struct Id {}; enum class Kind { kRaft, kPaxos }; }\n",
    "src/a/inner.h": "#pragma once\nnamespace vlog { struct Limits { int most; }; void Hidden(); }\n",
    "src/a/log.h": """#pragma once
#include "a/ids.h"
#include "a/inner.h"
namespace vlog {
struct Options { int first; int second; };
template <class T> struct Box { constexpr Box(int); };
template <class T> concept Any = true;
class Leaving {
 public:
  virtual ~Leaving();
  Leaving(int& journal);
  int Tail(Limits limits, int tries = 1) const;
  virtual void Apply(int entry);
 private:
  int secret_;
};
}
""",
    "src/c/vlog.h": """#define VLOG_ANY 7
extern "C" {
enum { VLOG_OK, VLOG_LOST };
typedef struct vlog_error { int code; } vlog_error;
typedef struct vlog_options { long size; int flags; } vlog_options;
int vlog_open(const char* path);
}
""",
    "python/virtuallog/__init__.py": """__all__ = ["Log"]
class Log(Exception):
    def read(self, start, follow=False):
        self.lsn = 0
""",
    "help": "\nPositionals:\n  WHAT TEXT:{on,off}\n\nOptions:\n  -y,--yes    Agree\n  --to KIND    $VLOG_TO\n",
    "node.toml": '[storage]\n# Accepts "auto" or\n# "thread".\nio = "auto"\n',
}
BREAKS = [
    ("int& journal", "int& journal, int name"), ("  Leaving(", "  explicit Leaving("), ("tries = 1", "tries"),
    ("1) const;", "1);"), ("int Tail", "void Tail"), (" public:", " protected:"), ("virtual void", "void"),
    ("int entry", "int entry, int more = 0"), ("int secret_;", "virtual void New() = 0;"),
    ("class Leaving", "class Leaving final"), ("int secret_;", "Leaving(const Leaving&) = delete;"),
    ("int first;", "int first; int middle;"), ("int second;", "int second; Options();"), (", kPaxos", ""),
    ("int most", "int maximum"), ('#include "a/ids.h"\n', ""), ("a/log.h\n", ""),
    ('#include "a/ids.h"\n', '#include "a/ids.h"\n#include <boost/asio.hpp>\n'),
    ("VLOG_OK,", "VLOG_OK, VLOG_NEW,"), ("ANY 7", "ANY 8"), ("int code;", "int code; int more;"),
    ("const char*", "char*"), ("start,", "begin,"), ("start,", "start, *,"), ("False", "True"),
    ("False", "False, *, new"), ("def read", "async def read"), ("self.lsn", "self._lsn"), ("(Exception)", ""),
    ("-y,", ""), ("--yes", "--yes BOOL"), (",off", ""), ("KIND", "KIND REQUIRED"), ("io =", "mode ="),
    ('"thread"', '"pool"'), (" private:", "Leaving(int&, int = 0);\n private:"), ("entry)", "entry) noexcept"),
    ("1) const;", "1) const&&;"), ("virtual ~", "~"), ("constexpr ", ""), ("class T> struct", "class T, int> struct"),
    ("concept Any", "concept All"), ("self.lsn = 0", "self.lsn = 0\n    def __init__(self, need): pass"),
    ("KIND", "KIND:{raft}"), ("KIND", "KIND Needs: --yes"), ("$VLOG_TO", "none"), ('= "auto"', "= 5"),
]
COMPATIBLE = [
    ("int& journal", "int& renamed, int name = 0"), ("int second;", "int second; int last;"),
    ("Limits limits", "const Limits& limits"), (" private:", "int Tail(); virtual void New();\n private:"),
    ("int secret_;", ""), ("void Hidden();", ""), ("kPaxos", "kPaxos, kIsr"), ("int flags;", "int flags; long more;"),
    ("struct Id {};", "struct Id {}; struct New { virtual void Run() = 0; };"), ("False", "False, new=1"),
    (",off", ",off,now"), ("Agree", "Do not ask\n  --new N    More"),
    ("struct Id {};", "struct Key {}; using Id = Key;"), ("struct Id {};", "struct Id {}; union Both { int a; };"),
    (" private:", " protected: struct Inner {};\n private:"), ("class T> struct", "class U, int = 0> struct"),
]


class Compat(unittest.TestCase):
    def read(self, old="", new=""):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.assertTrue(not old or "".join(TREE.values()).count(old) == 1, old)
        for name, text in TREE.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text.replace(old, new))
        return {*declarations.read(root, promised_only=not old), *python_package.read(root),
                *programs.help_facts("vlog", (root / "help").read_text()),
                *programs.setting_facts((root / "node.toml").read_text())}

    def test_changes(self):
        released = self.read()
        for change in BREAKS + COMPATIBLE:
            with self.subTest(change):
                found = facts.breaks(released, self.read(*change))
                self.assertEqual(bool(found), change in BREAKS, found)

    def test_a_new_record_promises_no_indirect_include_and_an_old_one_keeps_its_own(self):
        self.assertEqual({fact.split()[0] for fact in self.read() if fact.endswith(" supplies vlog::Id")},
                         {"a/ids.h", "virtuallog.h"})
        old = {"a/log.h supplies vlog::Id"}
        self.assertEqual(facts.breaks(old, self.read("int secret_;", "")), [])
        self.assertTrue(facts.breaks(old, self.read('#include "a/ids.h"', "")))

    def test_a_known_break_excuses_only_its_release_and_must_occur(self):
        releases = {"1": {"a exists"}, "2": {"a exists"}}
        self.assertEqual(facts.unexplained(releases, set(), "1,2 lost: a "), [])
        self.assertEqual(facts.unexplained(releases, set(), "1 lost: a "), ["lost: a exists (breaks 2)"])
        self.assertIn("no longer occurs", facts.unexplained(releases, {"a exists"}, "1 lost: a ")[0])


if __name__ == "__main__":
    unittest.main()
