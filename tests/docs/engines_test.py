#!/usr/bin/env python3
"""Runs the guide to etcd and ZooKeeper."""

import manual

PAGE = "docs/operate/engines.md"


class Engines(manual.TestCase):
    def test_a_log_starts_on_etcd_and_moves_to_a_node(self):
        etcd, first_use = manual.blocks(PAGE, "sh", "Start on an engine")
        node, attach, detach, retire = manual.blocks(PAGE, "sh", "Move to nodes")
        output = self.shell("".join([
            etcd, "etcd=$!; until grep -qs 'ready to serve' etcd.log; do kill -0 $!; sleep 0.1; done\n", first_use,
            node, "until grep -qs msg=ready node1.log; do kill -0 $!; sleep 0.1; done\n", attach, detach,
            "kill -9 $etcd\n", retire]))
        self.assertIn("\nhello\n", output)
        self.assertIn("\nworld\n", output)


if __name__ == "__main__":
    manual.main()
