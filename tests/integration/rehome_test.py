#!/usr/bin/env python3
"""The rate and the progress of re-replication on real nodes with TLS: rehome_test.py BUILD_DIR"""

import pathlib
import re
import signal
import subprocess

import fixture


class Rehome(fixture.Cluster):
    def variables(self):
        return {**super().variables(), **({"VLOG_CERTS": self.certs} if self.nodes else {})}

    def set_rate(self, rate):
        self.configure("")
        with open(self.path("nodes.toml"), "a") as file:
            file.write(f'[monitor]\nrehome_rate = "{rate}"\n')
        for node in self.nodes:
            node.process.send_signal(signal.SIGHUP)
            node.await_log("reloaded monitor.rehome_rate")

    def test_a_reloaded_rate_speeds_a_running_move_up(self):
        self.start(4, tls=True)
        self.vlog("drain", "4")
        self.vlog("append", "--lines", "-", text=("x" * 100_000 + "\n") * 600)
        self.vlog("undrain", "4")
        self.set_rate("256KiB")  # which would take eight minutes
        errors = pathlib.Path(self.path("errors"))
        with errors.open("w") as file:
            removal = subprocess.Popen([fixture.VLOG, "remove", "3"], env=self.variables(), stdout=subprocess.DEVNULL, stderr=file)
        self.addCleanup(removal.kill)
        fixture.poll(lambda: re.search(r"\[#*-+\] \d+% of 6\d.\d MB, \d:\d\d:\d\d left", errors.read_text()), errors.read_text)
        self.set_rate("1GiB")
        self.assertEqual(removal.wait(fixture.PATIENCE), 0, errors.read_text())
        self.assertAlmostEqual(self.nodes[3].metric("vlog_rehome_bytes_total") / 60e6, 2.5, delta=0.6)
        self.assertNotIn("need a restart", self.nodes[0].log())


if __name__ == "__main__":
    fixture.main()
