#!/usr/bin/env python3
"""Checks docs/operate/alerts.yml with promtool, and against the metrics that a node exports."""

import json
import re
from pathlib import Path

import example_cluster
import manual

RULES = Path(__file__).resolve().parents[2] / "docs/operate/alerts.yml"


class Alerts(example_cluster.TestCase):
    def check(self, test):
        (self.folder / "test.yml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [test]}))
        output = self.shell(f"promtool check rules '{RULES}'; promtool test rules test.yml")
        self.assertEqual(output.count("SUCCESS"), 2)

    def test_only_a_lasting_replication_problem_raises_the_alert(self):
        def series(node, problem, values):
            return {"series": f'vlog_segment_problems{{job="vlogd",instance="{node}",problem="{problem}"}}',
                    "values": values}

        raised = {"exp_labels": {"severity": "critical", "job": "vlogd", "problem": "too_few"},
                  "exp_annotations": {
                      "summary": "Segments have the problem 'too_few'. Run 'vlog status --check'."}}
        test = {"interval": "1m",
                # The second node takes over the repair, which must not restart the alert's timer.
                "input_series": [series(1, "too_few", "2x9 0x20"), series(2, "too_few", "0x9 2x20"),
                                 series(1, "unavailable", "1x5 0x24")],
                "alert_rule_test": [
                    {"eval_time": "10m", "alertname": "VlogUnderReplicated", "exp_alerts": []},
                    {"eval_time": "20m", "alertname": "VlogUnderReplicated", "exp_alerts": [raised]}]}
        self.check(test)

    def test_only_a_consumer_that_lags_and_stands_still_raises_the_alert(self):
        consumers = {"stuck": ("7x30", "3x30"), "busy": ("0+5x30", "3x30"), "idle": ("7x30", "0x30")}
        series = [{"series": f'vlog_consumer_{metric}{{job="vlogd",instance="{node}",log="a",consumer="{name}"}}',
                   "values": values}
                  for name, both in consumers.items() for node in (1, 2)
                  for metric, values in zip(("cursor", "lag_records"), both)]
        raised = {"exp_labels": {"severity": "warning", "job": "vlogd", "log": "a", "consumer": "stuck"},
                  "exp_annotations": {"summary": "Consumer stuck of a makes no progress. Run 'vlog consumers'."}}
        self.check({"interval": "1m", "input_series": series, "alert_rule_test": [
            {"eval_time": "25m", "alertname": "VlogConsumerStalled", "exp_alerts": [raised]}]})

    def test_only_a_slow_percentile_raises_the_latency_alerts(self):
        for alert, metric, what, limit in (("VlogFsyncSlow", "journal_fsync", "fsyncs", 0.25),
                                           ("VlogCommitSlow", "commit", "commits", 0.5)):
            series = [{"series": f'vlog_{metric}_seconds_bucket{{instance="{node}",le="{end}"}}', "values": f"0+{count}x30"}
                      for node, fast in (("good", 995), ("slow", 900))
                      for end, count in (("0.01", fast), ("1", 1000), ("+Inf", 1000))]
            raised = {"exp_labels": {"severity": "warning", "instance": "slow"},
                      "exp_annotations": {"summary": f"More than 1% of the {what} on slow take over {limit} s."}}
            self.check({"interval": "1m", "input_series": series,
                        "alert_rule_test": [{"eval_time": "25m", "alertname": alert, "exp_alerts": [raised]}]})

    def test_a_chain_raises_one_alert_once_it_is_half_full(self):
        series = [{"series": f'vlog_fullest_chain_ratio{{job="vlogd",instance="{node}"}}', "values": "0.4x9 0.6x20"}
                  for node in (1, 2)]
        raised = {"exp_labels": {"severity": "warning", "job": "vlogd"}, "exp_annotations": {
            "summary": "A log's chain is over half full, and a full one ends appends. 'vlog status' names the log; trim it."}}
        self.check({"interval": "1m", "input_series": series, "alert_rule_test": [
            {"eval_time": "15m", "alertname": "VlogChainFillsUp", "exp_alerts": []},
            {"eval_time": "25m", "alertname": "VlogChainFillsUp", "exp_alerts": [raised]}]})

    def test_a_node_exports_everything_that_the_rules_use(self):
        page = self.on_cluster(example_cluster.ADD_CONSUMER, example_cluster.ADD_ARCHIVE,
                               "curl -sf http://127.0.0.1:7481/metrics")
        rules = RULES.read_text(encoding="utf-8")
        for metric in set(re.findall(r"\bvlog_\w+", rules)):
            self.assertRegex(page, rf"(?m)^{metric}\b")
        for problems in re.findall(r'problem=~?"([^"]+)"', rules):
            for problem in problems.split("|"):
                self.assertIn(f'vlog_segment_problems{{problem="{problem}"}} ', page)


if __name__ == "__main__":
    manual.main()
