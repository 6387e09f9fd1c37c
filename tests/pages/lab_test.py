#!/usr/bin/env python3
"""Scenario files as people use them, from the command to the drawing in a headless Chromium:

    tests/pages/lab_test.py VLOG [--pictures FOLDER] [TEST...]

vlog-sim lies beside VLOG. Without Chromium the exit code is 3: nothing was tested.
"""

import csv
import os
import pathlib
import re
import subprocess
import sys

import report_test

# How often a picture asks the canvas for something that costs time, and how long it takes.
DRAW = """
const counted = [[Path2D, 'lineTo'], [Path2D, 'rect'], [CanvasRenderingContext2D, 'stroke'],
  [CanvasRenderingContext2D, 'fillRect']].map(([{prototype}, name]) => [prototype, name, prototype[name]]);
let shapes = 0;
for (const [of, name, call] of counted) of[name] = function (...all) { ++shapes; call.apply(this, all); };
show(arguments[0], arguments[1]);
drawPicture();
for (const [of, name, call] of counted) of[name] = call;
const times = [1, 2, 3, 4, 5].map(() => {
  const began = performance.now();
  drawPicture();
  canvas.getContext('2d').getImageData(0, 0, 1, 1);
  return performance.now() - began;
});
return {shapes, ms: Math.round(times.sort((a, b) => a - b)[2])}"""


class Lab(report_test.Page):
    def run_program(self, name: str, *arguments: str, code: int = 0) -> str:
        program = os.path.join(os.path.dirname(report_test.VLOG), name)
        done = subprocess.run([program, *arguments], cwd=self.folder, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def play(self, scenario: str, *arguments: str, code: int = 0) -> str:
        pathlib.Path(self.folder, "it.vlog").write_text(scenario)
        return self.run_program("vlog-sim", "it.vlog", *arguments, code=code)

    def draw(self) -> None:
        self.run_program("vlog", "report", "run.json")
        self.look_at(os.path.join(self.folder, "run.html"))

    def test_a_comparison_shows_each_variant_and_keeps_names_as_text(self) -> None:
        name = "<img src=x>.vlog"
        pathlib.Path(self.folder, name).write_text('each log ledger "isr, 2/2"\nlog $log\n500ms end\n')
        self.run_program("vlog-sim", name, "--seeds", "3", "--results", "run.json")
        self.draw()
        for words in (name, "ledger", "isr, 2/2", "p99"):
            self.assertIn(words, self.text("body"))
        self.assertEqual(self.texts("img"), [])
        self.assertGreaterEqual(len(self.texts("svg circle")), 6)

    def test_a_numeric_variable_gives_curves_and_each_variant_a_timeline(self) -> None:
        self.play("each rate 400 100\nwrite $rate/s\nmix 50 % reads\n200ms phase late\n500ms end",
                  "--seeds", "2", "--results", "run.json")
        self.draw()
        for words in ("Latency against throughput", "read p99, ms", "read in late"):
            self.assertIn(words, self.text("body"))
        self.assertEqual(len(self.texts("path.spread")), 2 * 5)
        self.assertEqual(len(self.texts("details polyline")), 2 * 8)

    def test_one_chart_has_the_tail_latencies_of_all_variants(self) -> None:
        self.play("each far 1ms 20ms\ndelay $far\nlog raft\n500ms kill leader\n2s end",
                  "--seeds", "2", "--results", "run.json", "--csv", "run.csv")
        self.draw()
        rows = self.save_charts()["tail-latency-of-append-ms.csv"][1:]
        runs = list(csv.DictReader(pathlib.Path(self.folder, "run.csv").read_text().splitlines()))
        for far in ("1ms", "20ms"):
            points = [(float(share), float(ms)) for name, share, ms in rows if name == "far=" + far]
            self.assertEqual(points, sorted(points))
            medians, slowest = ([float(run[key]) for run in runs if run["far"] == far] for key in ("p50_ms", "max_ms"))
            self.assertAlmostEqual(points[-1][1] / max(slowest), 1, delta=0.02)
            self.assertTrue(0.97 * min(medians) <= next(ms for share, ms in points if share >= 50) <= 1.03 * max(medians))
        self.assertRegex(self.text("details pre"), r"cluster  election in raft segment 0; node \d leads")

    def test_a_failure_is_cut_drawn_and_repeated_but_not_by_another_file_or_build(self) -> None:
        scenario = ("each victim 3 1\nlog raft, led by 1\n200ms clock 2 +1h\n"
                    "500ms pause $victim for 1s\n2s end\nexpect pause < 100ms\n")
        said = self.play(scenario, "--seeds", "2", "--json", "run.json", "--smallest", "small.vlog", code=1)
        small = pathlib.Path(self.folder, "small.vlog").read_text()
        self.assertRegex(small, r"^# Fails in \d+ of \d+ seeds")
        self.assertNotIn("clock", small)
        self.draw()
        self.assertIn("pause < 100ms", self.text("h1"))
        (key,) = re.findall(r"--replay (\S+)", said)
        why = re.findall(r"the longest was .*", said)[0]
        self.assertIn(why, self.play(scenario, "--replay", key, "--shrink", "0", code=1))
        other = key[:-1] + ("1" if key.endswith("0") else "0")
        self.assertIn("a different build", self.play(scenario, "--replay", other, code=2))
        self.assertIn("differs from the one", self.play(scenario + "nodes 5", "--replay", key, code=2))

    def test_a_fault_that_never_fired_fails_the_whole(self) -> None:
        self.assertIn("never fired: torn write", self.play("1s end", "--seeds", "1", "--coverage", code=1))

    def test_a_picture_of_many_messages_costs_what_is_in_view(self) -> None:
        self.play("write 3 writers, 100 B, 2000/s\n1s swap to raft\n2s kill leader for 1s\n"
                  "4s swap to paxos\n6s end", "--seeds", "1", "--json", "run.json")
        self.draw()
        messages = sum(int(re.sub(r"\D", "", text)) for text in self.texts("#classes button"))
        self.assertGreater(messages, 50_000)
        for width in (6_000_000, 600_000, 200_000, 60_000):
            cost = report_test.CHROMIUM.run(DRAW, 0, width)
            print(f"{width // 1000} ms of {messages} messages: {cost}")
            self.assertLess(cost["shapes"], messages / 5)
        report_test.CHROMIUM.complaints()  # of the reading back, which waits for the pixels

    def test_a_run_on_real_nodes_is_drawn(self) -> None:
        pathlib.Path(self.folder, "it.vlog").write_text("500ms swap to raft\n1s kill leader\n2s end")
        self.run_program("vlog", "bench", "--plan", "it.vlog", "--messages", "run.json")
        self.draw()
        self.assertIn("no violation", self.text("h1"))


if __name__ == "__main__":
    sys.exit(report_test.main(sys.argv[1:]))
