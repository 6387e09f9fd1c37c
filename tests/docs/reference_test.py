#!/usr/bin/env python3
"""Compares the reference pages and the troubleshooting tables with the programs."""

import re

import example_cluster
import manual

LIMITS = "docs/reference/limits.md"
METRICS = "docs/reference/metrics.md"


def rows(page: str, heading: str | None = None) -> list[list[str]]:
    """The cells of each table row."""
    lines = manual.read(page, heading).splitlines()
    return [line.split("|")[1:-1] for line in lines if line.startswith("| ")]


def code_in(text: str) -> list[str]:
    return re.findall(r"`([^`]+)`", text)


class Reference(example_cluster.TestCase):
    def test_metrics_are_exactly_those_that_a_node_exports(self):
        text = self.on_cluster(example_cluster.ADD_CONSUMER, example_cluster.ADD_ARCHIVE,
                               "for n in 1 2 3; do curl -sf http://127.0.0.1:748$n/metrics; done")
        histograms = set(re.findall(r"^# TYPE (\w+) histogram", text, re.M))
        for name in histograms:
            self.assertRegex(text, rf"{name}_count [1-9]")
            text = re.sub(rf"{name}_(sum|count) .*\n", "", text).replace(name + "_bucket", name)
        exported = {name: set(re.findall(r'(\w+)="', labels))
                    for name, labels in re.findall(r"^(\w+)(\{.*\})? ", text, re.M)}
        documented = {name: set(code_in(row[1])) for row in rows(METRICS) for name in code_in(row[0])
                      if not name.startswith(("vlog_replica_", "vlog_gateway_"))}
        self.assertEqual(documented, exported)
        for name, kind in re.findall(r"^# TYPE (\w+) (\w+)", text, re.M):
            other = "histogram" if "le" in documented[name] else "gauge"
            self.assertEqual(kind, "counter" if name.endswith("_total") else other, name)
        for name in re.findall(r"vlog_\w+", manual.read("docs/operate/monitoring.md", "Alerts")):
            self.assertIn(name, exported)

    def test_replica_metrics_are_exactly_those_that_a_replica_exports(self) -> None:
        text = self.shell("example-upgraded-counter tally metrics")
        documented = [name for row in rows(METRICS, "State machine replicas") for name in code_in(row[0])]
        self.assertCountEqual(documented, re.findall(r"^# TYPE (\w+)", text, re.M))

    def test_every_command_is_listed(self):
        listing = self.shell("vlog --help").partition("Subcommands:\n")[2].partition("\n\n")[0]
        documented = [name for row in rows("docs/reference/cli.md", "Commands") for name in code_in(row[0])]
        self.assertCountEqual(documented, re.findall(r"^  ([a-z-]+)", listing, re.M))

    def test_node_limits_are_the_defaults(self):
        settings = self.shell("vlogd --node-id 1 --check-config").replace('"', "")
        for _, default, setting in rows(LIMITS, "Nodes")[1:]:
            key = code_in(setting)[0].removeprefix("limits.")
            self.assertIn(f"\n{key} = {re.sub('[ ,]', '', default)} ", settings)

    def test_example_history_is_valid(self):
        page = "docs/reference/history.md"
        (self.folder / "history.jsonl").write_text("".join(manual.blocks(page, "json")), encoding="utf-8")
        self.shell("".join(manual.blocks(page, "sh")))

    def test_quoted_messages_exist(self):
        files = [*manual.ROOT.glob("src/**/*.[ch]*"), *manual.ROOT.glob("tools/**/*.cc")]
        source = re.sub(r'"\s+"', "", "".join(file.read_text(encoding="utf-8") for file in files))
        quoted = [message for row in rows("docs/operate/troubleshooting.md")
                  for message in code_in(row[0]) if not message.startswith("vlog")]
        self.assertTrue(quoted)
        self.assertEqual([message for message in quoted if message not in source], [])


if __name__ == "__main__":
    manual.main()
