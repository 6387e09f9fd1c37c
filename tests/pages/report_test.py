#!/usr/bin/env python3
"""The page of `vlog report` as people see it, in a headless Chromium:

    tests/pages/report_test.py VLOG [--pictures FOLDER] [TEST...]

With --pictures each page that a test looks at is left in FOLDER as TEST-N.png. Without Chromium the
exit code is 3: nothing was tested.
"""

import csv
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from typing import Any
from xml.etree import ElementTree

import browser
from runs import Run, make_run, many_swaps, pauses, swap

SKIPPED = 3
MOST_BYTES = 500_000
VLOG = ""
PICTURES = ""
CHROMIUM: browser.Browser

# Coordinates that came out of a division by nothing.
ODD_NUMBERS = """
return [...document.querySelectorAll('main *')].flatMap((node) => [...node.attributes])
  .filter((each) => /NaN|Infinity|undefined/.test(each.value)).map((each) => each.name + '=' + each.value)"""
TEXTS = "return [...document.querySelectorAll(arguments[0])].map((node) => node.textContent)"
# Of texts in one line that are seen, those that touch the next one.
TOUCHING = """
const boxes = [...document.querySelectorAll(arguments[0])].filter((node) => node.textContent)
  .map((node) => [node.getBoundingClientRect(), node.textContent]).sort((a, b) => a[0].left - b[0].left);
return boxes.filter(([box], i) => boxes.slice(i + 1).some(([other]) =>
  other.left < box.right - 1 && Math.abs(other.top - box.top) < 8)).map(([, text]) => text)"""
# The least contrast of colours that text is written in, on both backgrounds.
CONTRAST = """
const style = getComputedStyle(document.documentElement);
const light = (name) => style.getPropertyValue(name).trim().slice(1).match(/../g)
  .map((hex) => parseInt(hex, 16) / 255).map((v) => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4)
  .reduce((sum, v, i) => sum + v * [.2126, .7152, .0722][i], 0);
return Math.min(...['ink', 'soft', 'sequencer', 'paxos', 'raft', 'other1', 'other2', 'bad', 'good']
  .flatMap((text) => ['page', 'panel'].map((back) => {
    const [a, b] = [light('--' + text), light('--' + back)].sort((x, y) => y - x);
    return (a + .05) / (b + .05);
  })))"""

# Presses each button that saves a chart, and returns the names and texts of the files.
SAVE = """
const files = [];
URL.createObjectURL = (blob) => { files.push(blob.text()); return '#'; };
const names = [];
HTMLAnchorElement.prototype.click = function () { names.push(this.download); };
for (const button of document.querySelectorAll('.save button')) button.click();
return Promise.all(files).then((texts) => names.map((name, i) => [name, texts[i]]))"""


class Page(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="vlog-report-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.pages = 0

    def write(self, name: str, run: Run) -> str:
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            json.dump(run, file)
        return path

    def open(self, run: Run, older: Run | None = None, width: int = 1280, dark: bool = False) -> None:
        """Writes the page and looks at it."""
        inputs = [self.write("run.json", run)]
        if older is not None:
            inputs.append(self.write("older.json", older))
        page = os.path.join(self.folder, "page.html")
        made = subprocess.run([VLOG, "report", *inputs, "-o", page], capture_output=True, text=True)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.assertLess(os.path.getsize(page), MOST_BYTES)
        self.look_at(page, width, dark)

    def look_at(self, page: str, width: int = 1280, dark: bool = False) -> None:
        CHROMIUM.look(width, dark=dark)
        CHROMIUM.open(page)
        self.pages += 1
        if PICTURES:
            CHROMIUM.picture(os.path.join(PICTURES, f"{self._testMethodName}-{self.pages}.png"))
        self.assertEqual(CHROMIUM.complaints(), [])
        self.assertEqual(CHROMIUM.run(ODD_NUMBERS), [])

    def texts(self, selector: str) -> list[str]:
        found: list[str] = CHROMIUM.run(TEXTS, selector)
        return found

    def text(self, selector: str) -> str:
        return " ".join(self.texts(selector))

    def save_charts(self) -> dict[str, list[list[str]]]:
        """Checks that each chart saves as SVG, and returns the rows of the CSV files by name."""
        files = CHROMIUM.run(SAVE)
        self.assertEqual(len(files), 2 * len(self.texts("main svg[role]")))
        for _, text in files[::2]:
            self.assertEqual(ElementTree.fromstring(text).tag, "{http://www.w3.org/2000/svg}svg")
            self.assertNotRegex(text, r'="[^"]*(var\(|NaN)')
        return {name: list(csv.reader(text.splitlines())) for name, text in files[1::2]}

    def shown(self, identity: str) -> bool:
        return bool(CHROMIUM.run("return document.getElementById(arguments[0]).checkVisibility()", identity))


class Verdicts(Page):
    def test_a_real_run_shows_what_failed_what_was_left_out_and_when_each_fault_ended(self) -> None:
        plan, page = (os.path.join(self.folder, name) for name in ("plan.vlog", "page.html"))
        with open(plan, "w", encoding="utf-8") as file:
            file.write("log raft\n200ms cut 3 | 1 2 for 1s\n400ms lose 5 % for 200ms\n"
                       "1s status\n4s end\nexpect swaps >= 1\n")
        ran = subprocess.run([VLOG, "bench", "--plan", plan, "--report", page], capture_output=True,
                             text=True)
        self.assertEqual(ran.returncode, 1, ran.stdout + ran.stderr)
        self.look_at(page)
        self.assertEqual(self.text("h1.bad"), "Failed: expected swaps >= 1: there were 0.")
        self.assertRegex(self.text("#warnings"), "Left out .*: 1s status")
        self.assertIn("cut 3 | 1 2", self.text("#events-table"))
        ends = CHROMIUM.run("return Object.fromEntries(faults.map((f) => [f.what, faultEnd(f)]))")
        heals = CHROMIUM.run("return run.events.filter((event) => event.kind === 'heal')")
        self.assertEqual(len(ends), 2)
        self.assertEqual(ends, {heal["what"]: heal["at_ms"] for heal in heals})

    def test_the_headline_names_a_stall_that_no_swap_caused(self) -> None:
        self.open({**many_swaps(2, 20), "longest_gap_ms": 3200})
        self.assertRegex(self.text("h1"), r"Longest stall of the run: 3\.20?\ss\.$")


class Truth(Page):
    def test_a_node_leads_only_from_when_it_was_seen_to_until_it_dies(self) -> None:
        kill = {"kind": "kill", "node": 2, "at_ms": 4000, "gap_ms": 91.5}
        election = {"kind": "election", "observed": True, "node": 3, "at_ms": 6000, "what": "election in raft segment 1",
                    "type": "election", "source": "cluster", "new_leader": "node 3"}
        self.open(make_run([swap("paxos", "raft", 1000, 15), kill, election]))
        self.assertEqual([CHROMIUM.run("return momentText(arguments[0])", ms).split(" · ")[1] for ms in (3000, 5000, 9000)],
                         ["raft led by node 2", "raft", "raft led by node 3"])
        self.assertEqual(self.texts("#timeline .incident"), ["election in raft segment 1; node 3 leads"])
        self.assertIn("clusternode 3", self.text("#events-table"))
        self.open(make_run([swap("paxos", "raft", 1000, 15), {**kill, "kind": "pause"}, {"kind": "resume", "node": 2, "at_ms": 4030}]))
        self.assertIn("raft led by node 2", CHROMIUM.run("return momentText(5000)"))

    def test_the_headline_counts_swaps_without_load_too(self) -> None:
        self.open(make_run([swap("paxos", "raft", 1000 * i, pause) for i, pause in enumerate((15, None, None), 1)]))
        self.assertRegex(self.text("h1"), r"^3 swaps, 1 of them under load")
        above = "return [...document.querySelectorAll('#timeline text')].filter((node) => node.getBBox().y < 0).length"
        self.assertEqual(CHROMIUM.run(above), 0)

    def test_each_chart_is_saved_with_its_data(self) -> None:
        self.open(make_run([swap("=1+1", 'a,"b', 1000, 15), swap("paxos", "raft\x00", 2000, 7)]), dark=True)
        tables = self.save_charts()
        self.assertIn(["this", "1", "'=1+1", 'a,"b', "15"], tables["write-stall-by-protocol-pair.csv"])
        self.assertEqual(len(tables["timeline.csv"]), 101)
        self.assertEqual(tables["timeline.csv"][11][:2] + tables["timeline.csv"][11][-2:], ["1000", "1000", "2", "swap"])


class Looks(Page):
    def test_all_parts_are_there(self) -> None:
        self.open(many_swaps(12, 20))
        self.assertRegex(self.text("h1"), r"^12 live swaps: median write stall [\d.]+ ms, "
                         r"maximum [\d.]+ ms \([a-z]+\s→\s[a-z]+\)\.$")
        self.assertIn("No records lost or duplicated.", self.text("#verdict"))
        self.assertIn("20,000 read back", self.text("#verdict"))
        self.assertEqual(self.texts("#warnings li"), [])
        self.assertEqual(len(self.texts("#cards .card")), 12)
        self.assertEqual(len(self.texts("#events-table tbody tr")), 12)
        self.assertEqual(self.texts("#latency-table tbody th"), ["paxos", "raft", "sequencer"])
        for fact in ("vlog bench --time 10s", "0.1.1", "cores"):
            self.assertIn(fact, self.text("#setup-table"))
        self.assertEqual(CHROMIUM.run("return performance.getEntriesByType('resource').length"), 0)

    def test_light_and_dark_can_be_read(self) -> None:
        backgrounds = set()
        for dark in (False, True):
            self.open(many_swaps(12, 20), dark=dark)
            self.assertGreater(CHROMIUM.run(CONTRAST), 4.5)
            backgrounds.add(CHROMIUM.run("return getComputedStyle(document.body).backgroundColor"))
        self.assertEqual(len(backgrounds), 2)

    def test_a_narrow_page_scrolls_only_its_wide_charts(self) -> None:
        self.open(many_swaps(40), older=many_swaps(40), width=360)
        self.assertLessEqual(CHROMIUM.run("return document.documentElement.scrollWidth"), 360)
        outside = """return [...document.querySelectorAll('#pairs text, #latency-chart text, h1, p')]
          .filter((node) => node.getBoundingClientRect().right > 360).map((node) => node.textContent)"""
        self.assertEqual(CHROMIUM.run(outside), [])
        self.assertEqual(CHROMIUM.run(TOUCHING, "#pairs-chart text"), [])

    def test_five_hundred_swaps_stay_readable(self) -> None:
        self.open(many_swaps(500))
        self.assertIn("500 live swaps", self.text("h1"))
        self.assertEqual(len(self.texts("#cards .card")), 8)
        self.assertIn("The worst 8 of 500 swaps", self.text("#swaps-title"))
        self.assertEqual(len(self.texts("#events-table tbody tr")), 500)
        numbers = "#timeline svg text[text-anchor=middle]"
        self.assertGreater(len(self.texts(numbers)), 20)
        self.assertEqual(CHROMIUM.run(TOUCHING, numbers), [])


class Keyboard(Page):
    def test_everything_is_reached_and_works(self) -> None:
        self.open(many_swaps(500))
        focused = "const node = document.activeElement; return node.id || node.getAttribute('href') || node.tagName"
        stops: list[str] = []
        while len(stops) < 40:
            CHROMIUM.press("Tab")
            stop = CHROMIUM.run(focused)
            stops.append(stop)
            if stop == "INPUT":
                CHROMIUM.press("End")
                self.assertRegex(self.text("output"), r"^60\.00 s · \w+ led by node \d · 1,000 acks/s · p50 ")
            if stop == "events-title":
                CHROMIUM.press("Enter")
                self.assertTrue(CHROMIUM.run("return document.getElementById('events').open"))
            if stop == "BODY":
                break
        links = [stop for stop in stops if stop.startswith("#swap")]
        self.assertEqual(len(set(links)), 8, stops)
        for stop in ("timeline", "INPUT", "events-title"):
            self.assertIn(stop, stops)
        CHROMIUM.run("document.querySelector('#timeline a').focus()")
        CHROMIUM.press("Enter")
        self.assertIn(CHROMIUM.run("return location.hash"), links)


class Content(Page):
    def test_text_of_users_stays_text(self) -> None:
        hostile = ["</script><script>document.title='taken'</script>", "<img src=x onerror=alert(1)>",
                   "<!--<script>", "a\u2028b\u202ec\x00d", "'\"&amp;`${1}", "__proto__", "x" * 5000]
        swaps = [swap(text, text + "2", 500 + 1000 * i, 10) for i, text in enumerate(hostile)]
        failed = [{**event, "error": event["from"]} for event in swaps]
        faults = [{"kind": text, "at_ms": 5000, "gap_ms": 3.0} for text in hostile]
        every = "".join(hostile[:-1])
        self.open(make_run(swaps + failed + faults, title=every, command=every, version=every,
                           machine={text: [text, {text: text}] for text in hostile}), pauses([1]))
        self.assertIn("VirtualLog", CHROMIUM.run("return document.title"))
        count = "return document.querySelectorAll(arguments[0]).length"
        self.assertEqual(CHROMIUM.run(count, "img, main script"), 0)
        self.assertEqual(CHROMIUM.run(count, "script"), 3)
        self.assertLessEqual(CHROMIUM.run("return document.documentElement.scrollWidth"), 1280)
        self.assertEqual(self.text("#setup-table td:nth-child(2) code"), re.sub("[\u2028\u202e\x00]", "\ufffd", every))

    def test_a_difference_is_told_only_if_it_is_one(self) -> None:
        self.open(pauses([30, 31, 32, 33, 34]), pauses([10, 11, 12, 13, 14], title="old"))
        self.assertIn("32.0 ms  was 12.0 ms", self.text("#pairs-chart text"))
        self.assertIn("Hollow: old.", self.text("#pairs-note"))
        cases = [([10, 11, 12, 13, 14], [30, 31, 32, 33, 34], "was 32.0 ms"),
                 # The ends do not count; the halves touch, or overlap.
                 ([1, 31, 32, 33, 400], [2, 11, 12, 13, 500], "was 12.0 ms"),
                 ([30, 31, 32, 33, 34], [28, 29, 30, 31, 32], "no difference"),
                 ([30, 31, 32, 33, 34], [30, 31, 32, 33, 34], "no difference"),
                 ([30, 31, 32, 33], [1, 2, 3, 4, 5], "too few to compare"),
                 ([30, 31, 32, 33, 34], [1, 2, 3, 4], "too few to compare")]
        for now, before, told in cases:
            with self.subTest(now=now, before=before):
                self.assertEqual(CHROMIUM.run("return comparison(...arguments)", now, before), told)

    def test_pairs_of_one_run_only_are_told(self) -> None:
        self.open(make_run([swap("paxos", "raft", 500, 10)]), make_run([swap("raft", "paxos", 500, 10)], rate=9))
        rows = self.text("#pairs-chart text")
        self.assertIn("not in the older run", rows)
        self.assertIn("only in the older run", rows)
        self.assertIn("9 ≠", self.text("#setup-table"))

    def test_empty_runs(self) -> None:
        self.open(make_run([]))
        self.assertEqual(self.text("h1"), "10,000 records in 10.0 s, 1,000/s; no live swap.")
        for part in ("pairs", "swaps", "events"):
            self.assertFalse(self.shown(part))
        self.open({"format": "vlog-bench/1", "duration_ms": 1, "tick_ms": 10, "acked": [], "events": [],
                   "verdict": {"acked": 0}})
        self.assertEqual(self.text("h1"), "No record was acknowledged.")
        self.assertIn("not checked", self.text("#verdict"))
        self.open(pauses([0.0, 0.0]))
        self.open(make_run([swap("raft", "paxos", 500, None)]))
        self.assertIn("1 swap occurred while the writers were idle", self.text("#warnings"))

    def test_failures_come_first(self) -> None:
        verdict = {"acked": 10_000, "read": 9_998, "lost": 2, "twice": 1}
        bad: Run = {**swap("raft", "paxos", 3000, None), "error": "node 3 is away"}
        bad["parts_ms"] = {**bad["parts_ms"], "plan": -1e12}
        kill = {"kind": "kill", "node": 1, "at_ms": 5000, "gap_ms": 91.5, "gap_at_ms": 5001}
        back = {"kind": "return", "node": 1, "at_ms": 6000}
        events = [swap("paxos", "raft", 1000, 15), bad, kill, back]
        self.open(make_run(events, verdict=verdict, generator_late_ms=[1, 25.1, 80]))
        self.assertEqual(self.text("h1"), "Correctness check failed: 2 lost, 1 duplicated.")
        late, failed = self.texts("#warnings li")
        self.assertIn("25.1 ms behind schedule", late)
        self.assertIn("Swap 2 (raft → paxos) failed: node 3 is away", failed)
        self.assertIn("SIGKILL of node 1 stalled writes for 91.5 ms.", self.text("#verdict"))
        self.assertNotIn("No records lost", self.text("#verdict"))
        self.assertIn("plan 1.00 ms", self.text("#parts"))

    def test_other_systems_stand_below_this_log(self) -> None:
        times = {"p50": 1.5, "p99": 8, "p999": 20, "max": 95}
        peers = [{"name": "etcd", "version": "3.4.23", "terms": "synced by a majority",
                  "got_per_second": 900.5, "latency_ms": times},
                 {"name": "redis", "error": "redis is not installed"},
                 {"name": "floor", "got_per_second": 2000}]
        self.open(make_run([], beside=peers, got_per_second=1000))
        self.assertEqual(self.texts("#beside-table tbody th"),
                         ["VirtualLog", "etcd 3.4.23", "redis", "floor"])
        self.assertIn("1.50 ms", self.text("#beside-table"))
        self.assertIn("redis is not installed", self.text("#beside-table"))
        self.assertEqual(self.texts("#beside-notes li"), ["etcd 3.4.23: synced by a majority."])
        self.open(make_run([]))
        self.assertFalse(self.shown("beside"))

    def test_a_rate_that_was_not_reached_has_no_percentiles(self) -> None:
        setup = {"loop": "open", "rate": 50_000, "seconds": 10}
        self.open(make_run([swap("paxos", "raft", 1000, 15)], setup=setup, rate_reached=False,
                           got_per_second=41_200))
        self.assertIn("50,000/s, but the run reached 41,200/s", self.text("#warnings"))
        self.assertFalse(self.shown("latency"))
        self.assertNotIn("p99", self.text("output"))


def make_experiment(**more: Any) -> Run:
    """Two writers, an operator and three nodes; a swap and a kill."""
    lanes = [{"id": name, "label": name, "kind": kind} for name, kind in (
        ("writer1", "client"), ("admin", "client"), ("n1", "node"), ("n2", "node"), ("n3", "node"))]
    messages = []
    for i in range(300):
        sent = i * 10_000
        messages += [[sent, sent + 500, 0, 2, 0, 0, 0, 0, 90], [sent + 600, sent + 900, 2, 3, 0, 1, 0, 0, 90],
                     [sent + 1000, sent + 1400, 3, 2, 0, 1, 1, 0, 40], [sent + 1500, sent + 1900, 2, 0, 0, 0, 1, 0, 40]]
    messages.append([2_999_000, 2_999_400, 1, 4, 1, 2, 0, 0, 60])
    return {"format": "vlog-trace/1", "title": "made up", "end": 3_000_000, "lanes": lanes,
            "classes": ["data", "seal", "lookup"], "names": ["append", "store", "seal"], "messages": messages,
            "ops": [[0, i * 10_000, i * 10_000 + 1900, i] for i in range(300)],
            "segments": [{"index": 0, "kind": "sequencer", "from": 0, "to": 3_000_000}],
            "marks": [{"t": 1_000_000, "lane": 1, "kind": "swap", "text": "swap to raft"}],
            "changes": [{"segment": 1, "steps": [["plan", 1_000_000, 1_002_000]]}],
            "leads": [[2, 0, 3_000_000, "sequencer"]], "gaps": [[8100, 1900, 10_000]], "acked": 300,
            "away": [{"lane": 4, "from": 500_000, "to": 900_000, "kind": "down", "words": "killed"}], **more}


class Experiment(Page):
    def test_what_led_to_a_message_is_drawn_alone(self) -> None:
        self.open(make_experiment())
        self.assertEqual(self.text("h1"), "300 appends acknowledged through 1 swap: no violation.")
        self.assertEqual(self.texts("#classes button"), ["data 1,200", "seal 1", "lookup 0"])
        CHROMIUM.run("choose(2)")
        self.assertEqual(CHROMIUM.run("return [...past]"), [2, 1, 0])
        CHROMIUM.run("show(0, 20000); drawPicture()")
        found = "return messageAt((xOf(0) + xOf(500)) / 2, (laneY[0] + laneY[2]) / 2)"
        self.assertEqual(CHROMIUM.run(found), 0)
        CHROMIUM.run("canvas.focus()")
        CHROMIUM.press("Right")
        self.assertGreater(CHROMIUM.run("return view.from"), 0)
        self.assertEqual(CHROMIUM.complaints(), [])

    def test_each_event_can_be_chosen_and_the_keys_and_filters_always_work(self) -> None:
        marks = [{"t": 50_000 * i, "lane": -1, "kind": "swap", "text": "swap to raft"} for i in range(30)]
        self.open(make_experiment(marks=[*marks, {"t": 2_000_000, "lane": -1, "kind": "election", "text": "election",
                                                  "source": "cluster", "new_leader": "node 2"}]))
        self.assertEqual(self.texts("#marks button")[30:], ["2.000 selection; node 2 leads (cluster)"])
        self.assertIn("30 swaps and 1 election", self.text("h1"))
        CHROMIUM.press("+")
        self.assertLess(CHROMIUM.run("return view.to - view.from"), 3_000_000)
        CHROMIUM.run("choose(2); const button = document.querySelector('#classes button'); button.focus(); button.click()")
        self.assertFalse(CHROMIUM.run("return isDrawn(2)"))
        CHROMIUM.press("Escape")
        self.assertIsNone(CHROMIUM.run("return past"))

    def test_a_violation_opens_where_it_shows(self) -> None:
        hostile = "I1 </script><img src=x onerror=alert(1)>"
        self.open(make_experiment(violation={"rule": hostile, "why": "position 7 is gone", "ops": [7]}), width=360)
        self.assertEqual(self.text("h1"), "Violation: " + hostile + ".")
        self.assertLess(CHROMIUM.run("return view.to"), 100_000)
        self.assertLessEqual(CHROMIUM.run("return document.documentElement.scrollWidth"), 360)


def main(arguments: list[str]) -> int:
    global VLOG, PICTURES, CHROMIUM
    if not arguments:
        print(__doc__)
        return 2
    VLOG = os.path.abspath(arguments.pop(0))
    if arguments[:1] == ["--pictures"]:
        PICTURES = os.path.abspath(arguments[1])
        os.makedirs(PICTURES, exist_ok=True)
        del arguments[:2]
    missing = browser.missing()
    if missing:
        print(f"skipped: {' and '.join(missing)} not installed; tools/setup test does it")
        return SKIPPED
    CHROMIUM = browser.Browser()
    try:
        result: Any = unittest.main(argv=[sys.argv[0], *arguments], exit=False).result
    finally:
        CHROMIUM.close()
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
