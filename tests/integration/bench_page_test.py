#!/usr/bin/env python3
"""bench/page and bench/scenario: tests/integration/bench_page_test.py BUILD_DIR"""

import json
import pathlib
import re
import shutil
import sys

import fixture

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "bench"))

import page_results  # noqa: E402
import page_tables  # noqa: E402

# It reports how many measurements have begun.
DRIVER = """#!/bin/sh
echo "$1" >> ran
echo '{"name": "count", "value": '"$(wc -l < ran)}" > "$BENCH_FIGURES"
[ ! -e "../$1.sh" ] || . "../$1.sh"
"""
TABLES = """COMMANDS = {"a": "bench/a a", "b": "bench/b b"}
OWN_FILES = {name: {"bench/" + name} for name in COMMANDS}
def tables(figure):
    return {name: str(figure(name, "count")["value"]) for name in COMMANDS}
"""
PAGE = "docs/reference/benchmarks.md"
RESULTS = "bench/results.md"


def block(name):
    return f"Before.\n<!-- bench/page: {name} -->\nold\n<!-- end -->\nAfter.\n"


class Page(fixture.Cluster):
    """In a repository whose two benchmarks take no time."""

    def setUp(self):
        super().setUp()
        for name in ("bench/page", "bench/page_results.py", "tools/kv_servers.py", "tools/loopback.py"):
            self.put(name, (ROOT / name).read_text())
        for name, text in {"bench/a": DRIVER, "bench/b": DRIVER, "bench/page_tables.py": TABLES, "src/log.cc": "",
                           "tools/setup": "#!/bin/sh\n", "tools/build": "#!/bin/sh\n", ".gitignore": "/build",
                           "build/benchmarks/overload.svg": "", "README.md": block("a"), RESULTS: "",
                           PAGE: block("origin") + block("b")}.items():
            self.put(name, text)
        self.run_program("git", "init")
        self.commit()

    def put(self, name, text):
        path = pathlib.Path(self.path(name))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def text(self, name):
        return pathlib.Path(self.path(name)).read_text()

    def commit(self):
        self.run_program("git", "add", "-A")
        self.run_program("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "Change")
        return self.run_program("git", "rev-parse", "--short", "HEAD").stdout.strip()

    def page(self, *flags, code=0):
        """Returns all measurements so far."""
        self.said = self.run_program(self.path("bench/page"), *flags, code=code).stderr
        return "".join(self.text("build/benchmarks/ran").split())

    def test_it_resumes_and_writes_nothing_before_all_have_succeeded(self):
        for ending, code, ran in (("exit 1", 1, "ab"), ("kill $PPID; exec sleep 60", 130, "abb")):
            self.put("build/b.sh", ending)
            self.assertEqual(self.page(code=code), ran)
            self.assertEqual(self.text("README.md"), block("a"))
        self.put("build/b.sh", "")
        self.assertEqual([self.page(), self.page(), self.page("--again", "a")], ["abbb", "abbb", "abbba"])
        self.assertEqual(self.text("README.md"), block("a").replace("old", "\n5\n"))
        self.assertIn("\n4\n", self.text(PAGE))

    def test_it_never_mixes_commits(self):
        self.page()
        self.put("bench/b", DRIVER + "\n")
        self.assertEqual(self.page(code=1), "ab")
        self.assertIn("commit or stash", self.said)
        self.commit()
        self.assertEqual(self.page(), "abb")
        self.put("src/log.cc", "faster")
        commit = self.commit()
        self.assertEqual(self.page(), "abbab")
        self.commit()  # of the pages alone
        self.assertEqual(self.page(), "abbab")
        self.assertIn(f"commit `{commit}`", self.text(PAGE))

    def test_it_drops_a_measurement_during_which_the_sources_changed(self):
        self.put("build/a.sh", "echo > ../../src/log.cc; : > ../../src/log.cc")
        self.assertEqual(self.page(code=1), "a")
        self.put("build/a.sh", "")
        self.assertEqual(self.page(), "aab")

    def test_a_lost_marker_costs_no_text(self):
        damaged = self.text(PAGE).replace("<!-- end -->", "", 1)
        self.put(PAGE, damaged)
        self.page(code=1)
        self.assertEqual(self.text(PAGE), damaged)


class Benchmarks(fixture.Cluster):
    def test_the_pages_have_each_table_and_the_tables_use_each_group(self):
        used = set()
        tables = page_tables.tables(lambda name, _: used.add(name) or {"unit": "s", "value": 1, "reference": 1, "ratio": 1})
        pages = [pathlib.Path(shutil.copy(ROOT / page, self.path(""))) for page in (PAGE, RESULTS, "README.md")]
        page_results.replace_blocks(pages, {"origin": "", **tables})
        self.assertEqual(used, set(page_tables.COMMANDS))
        listed = re.search(r"(?s)embedded:(.*)kv:", self.run_program(str(ROOT / "bench/run"), "--help").stdout)[1]
        self.assertEqual(set(listed.split()) - used, {"cluster:"})

    def test_a_headline_says_whether_its_ratio_is_good(self):
        for ratio, rate, latency in ((2, "Ahead", "Behind"), (1.2, "Level", "Level"), (0.5, "Behind", "Ahead")):
            figure = {"unit": "s", "value": 1, "reference": 1, "ratio": ratio}
            table = page_tables.tables(lambda *_, figure=figure: figure)["headlines"]
            self.assertRegex(table, rf"Commands of 64 threads \|[^|]*\|[^|]*\| {rate} \|")
            self.assertRegex(table, rf"one command at a time \|[^|]*\|[^|]*\| {latency} \|")

    def test_a_comparison_with_libraft_gives_the_range_of_its_series(self):
        ratios = {"machines": 2.9, "machines-2": 1.1, "machines-3": 1.2}
        tables = page_tables.tables(lambda name, _: {"unit": "s", "value": 10 * ratios.get(name, 1), "reference": 10,
                                                     "ratio": ratios.get(name, 1)})
        self.assertIn("4 KiB, 1,024 in flight | 12 s | 1.1 to 2.9 times libraft's | Level |", tables["headlines"])
        self.assertIn("a client each | 10 s | 1.0 times etcd's |", tables["headlines"])
        self.assertIn("| 12 s | 10 s | 1.1 to 2.9 |", tables["libraft"])

    def test_a_scenario_group_records_the_stall_of_each_type(self):
        self.run_program("env", "BENCH_FIGURES=figures", str(ROOT / "bench/scenario"), "--only", "cluster-kill", "--rounds", "1",
                         "--bin", str(pathlib.Path(fixture.VLOG).parent), "--dir", self.path(""))
        figures = map(json.loads, pathlib.Path(self.path("figures")).read_text().splitlines())
        self.assertLessEqual({"sequencer", "raft", "paxos"}, {each["name"] for each in figures if each["value"] > 0})


if __name__ == "__main__":
    fixture.main()
