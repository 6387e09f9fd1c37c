#!/usr/bin/env python3
"""Runs the procedures of docs/operate/maintenance.md."""

import re

import example_cluster
import manual
from example_cluster import CHECK_LOG

PAGE = "docs/operate/maintenance.md"


class Maintenance(example_cluster.TestCase):
    def test_restart_and_drain(self):
        output = self.on_cluster(manual.script(PAGE, "Restart a node", "Drain a node"), CHECK_LOG)
        self.assertIn("\nsafe to stop\n", output)

    def test_records_survive_the_replacement_of_every_node(self):
        replace = manual.script(PAGE, "Replace a failed node")
        output = self.on_cluster(*(replace.replace("3", node) for node in "321"), CHECK_LOG)
        self.assertEqual(output.count("3 of 3 voters serve"), 3)

    def test_replace_a_node_without_tls(self):
        replace = manual.script(PAGE, "Replace a failed node")
        replace = replace.replace("enable_tls 3", "").replace("--init", "--init --cluster-id $cluster_id")
        self.on_cluster(replace, "stop_node 1", CHECK_LOG, tls=False)

    def test_change_an_address(self):
        self.on_cluster(manual.script(PAGE, "Change addresses"), "stop_node 1", CHECK_LOG)

    def test_add_and_remove_a_node(self):
        self.on_cluster(manual.script(PAGE, "Add a node", "Remove a node"), "stop_node 1", CHECK_LOG)

    def test_shrink_to_one_node(self):
        self.on_cluster(manual.script(PAGE, "Shrink below three nodes"), CHECK_LOG)

    def test_change_the_replication_factor(self):
        output = self.on_cluster(manual.script(PAGE, "Add a node", "Change the replication factor"))
        self.assertEqual(re.findall(r"^orders .* 100 +(\d/\d)", output, re.M), ["3/4", "2/3"])

    def test_replace_a_failed_node_with_a_new_id(self):
        steps = manual.script(PAGE, "Add a node", "Remove a node")
        self.on_cluster("stop_node 3", steps, "stop_node 1", CHECK_LOG)

    def test_free_disk_space(self):
        self.on_cluster(manual.script(PAGE, "Free disk space"), "vlog logs > logs")
        self.assertNotIn("orders", self.text_of("logs"))


if __name__ == "__main__":
    manual.main()
