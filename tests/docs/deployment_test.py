#!/usr/bin/env python3
"""Runs the commands of the deployment, monitoring, troubleshooting, upgrade and console pages."""

import re

import example_cluster
import manual
from example_cluster import CHECK_LOG


def all_commands(page: str) -> str:
    return "".join(manual.blocks(page, "sh"))


class Deployment(example_cluster.TestCase):
    def test_service_configuration_is_valid(self):
        [configuration] = manual.blocks(example_cluster.DEPLOY, "toml")
        (self.folder / "node.toml").write_text(configuration, encoding="utf-8")
        check = "vlogd --config node.toml --check-config --tls-dir certs"
        self.assertIn("warning: the node will not start", self.shell(check))
        self.assertNotIn("warning", self.shell(
            f"vlog cert make certs --nodes 3 > /dev/null 2>&1; rm certs/ca.key; {check}"))

    def test_monitoring_and_troubleshooting(self):
        page = "docs/operate/monitoring.md"
        output = self.on_cluster(all_commands(page), all_commands("docs/operate/troubleshooting.md"))
        headers = re.findall(r"^(?:NODE|LOG) .*PROBLEM$", output, re.M)
        columns = set(" ".join(headers).split()) - {"NODE", "ADDRESS", "LOG"}
        columns.add("ZONE")  # the example's nodes have none
        self.assertEqual(set(re.findall(r"`([A-Z:]+)`", manual.read(page, "Cluster status"))), columns)

    def test_rolling_upgrade(self):
        output = self.on_cluster(all_commands("docs/operate/upgrades.md"), CHECK_LOG)
        self.assertEqual(output.count("version="), 3)

    def test_console(self):
        output = self.on_cluster(
            all_commands("docs/experiment/console.md").strip() + " > console.out &",
            "until url=$(grep -so 'http://127.0.0.1:[0-9]*/' console.out); do kill -0 $!; sleep 0.1; done",
            "curl -sf $url")
        self.assertIn("<html", output)


if __name__ == "__main__":
    manual.main()
