#!/usr/bin/env python3
"""Prometheus with docs/operate/prometheus.yml, on a cluster with certificates and permissions:
tests/integration/prometheus_test.py BUILD_DIR"""

import ipaddress
import json
import os
import shutil
import signal
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

import fixture
from fixture import HOST, PATIENCE, free_ports, poll

DOCS = Path(__file__).resolve().parents[2] / "docs/operate"


class Prometheus(fixture.Cluster):
    def variables(self):
        return {**super().variables(), "VLOG_CERTS": self.certs}

    def operate(self, *words):
        (name,) = [name[:-4] for name in os.listdir(self.certs) if name.startswith("operator-") and name.endswith(".key")]
        return self.vlog("--as", name, *words)

    def start_prometheus(self):
        self.assertTrue(ipaddress.ip_address(HOST).is_loopback)
        text = (DOCS / "prometheus.yml").read_text(encoding="utf-8").replace("15s", "1s")
        for node in self.nodes:
            port = node.await_log(r'msg="serves pages" http=\S+:(\d+)').group(1)
            text = text.replace(f"node{node.number}.example.com:7480", f"{HOST}:{port}")
        self.assertNotIn("example.com", text)
        Path(self.certs, "prometheus.yml").write_text(text, encoding="utf-8")
        shutil.copy(DOCS / "alerts.yml", self.certs)
        self.address = f"{HOST}:{free_ports(1)[0]}"
        self.output = Path(self.path("prometheus.log"))
        with self.output.open("wb") as log:
            server = subprocess.Popen(
                ["prometheus", f"--config.file={self.certs}/prometheus.yml", f"--storage.tsdb.path={self.path('tsdb')}",
                 f"--web.listen-address={self.address}"], stderr=log, stdout=log)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

    def await_true(self, query):
        def look():
            url = f"http://{self.address}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=PATIENCE) as answer:
                    return json.load(answer)["data"]["result"]
            except OSError:
                return None
        poll(look, lambda: f"no result for {query}:\n{self.output.read_text(encoding='utf-8')}")

    def test_it_scrapes_every_node_and_sees_a_failover_and_revoked_nodes(self):
        # Only an address beyond loopback has HTTPS.
        self.start(3, "--network-http", "0.0.0.0:0", tls=True)
        self.operate("create", "orders", "--kind", "raft", "--sequencer", "3")
        self.operate("cert", "client", "prometheus")
        self.operate("access", "allow", "prometheus", "read", "*")
        self.operate("access", "remove", "*", "append,trim,reconfigure", "*")
        self.operate("--log", "orders", "append", "a")
        self.start_prometheus()
        self.await_true('sum(up{job="vlogd"}) == 3 and sum(vlog_node_healthy) == 3')
        self.await_true('count(vlog_loglet_tail{log="orders"}) == 3')
        self.await_true("min(vlog_fullest_chain_ratio) > 0")
        self.nodes[2].stop(signal.SIGKILL)
        self.operate("--log", "orders", "append", "b")
        self.await_true("sum(vlog_failovers_total) >= 1")
        self.await_true('ALERTS{alertname="VlogNodeDown"}')
        self.nodes[2].start()
        self.nodes[2].await_ready()
        self.operate("access", "revoke", os.path.join(self.certs, "node-2.crt"))
        self.await_true('ALERTS{alertname="VlogNodeUnhealthy"}')


if __name__ == "__main__":
    fixture.main()
