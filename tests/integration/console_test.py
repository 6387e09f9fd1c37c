#!/usr/bin/env python3
"""The page of `vlog console` on real nodes, in a headless Chromium:
tests/integration/console_test.py BUILD_DIR [TEST...]

Without Chromium the exit code is 3: nothing was tested.
"""

import http.client
import os
import re
import signal
import subprocess
import sys
import unittest
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "pages")]

import browser  # noqa: E402
import fixture  # noqa: E402
from fixture import PATIENCE, environment, poll  # noqa: E402

SKIPPED = 3
CHROMIUM: browser.Browser
TEXT = "return document.querySelector(arguments[0]).textContent"
PRESS = """
const button = [...document.querySelectorAll('button')].find((each) => each.textContent === arguments[0]);
if (!button || button.disabled || !button.checkVisibility()) return false;
button.click();
return true"""


class Console(fixture.Cluster):
    """See above."""

    def open_console(self, *arguments: str) -> str:
        """Its address; it ends with the test, in good order."""
        self.start(3)
        self.vlog("append", "a")
        console = subprocess.Popen([fixture.VLOG, "--cluster", self.addresses(), "console", *arguments],
                                   stdout=subprocess.PIPE, text=True, env=environment())
        assert console.stdout is not None
        address = console.stdout.readline().strip()

        def end() -> None:
            console.send_signal(signal.SIGINT)
            self.assertIn(console.wait(PATIENCE), (0, 130))
            console.communicate()

        self.addCleanup(end)
        return address

    def visit(self, address: str) -> None:
        """The page of the test before, whose console has ended, complains no more."""
        CHROMIUM.visit("about:blank")
        CHROMIUM.complaints()
        CHROMIUM.visit(address)

    def await_page(self, what: Callable[[], Any]) -> None:
        """Until it is so."""
        poll(what, lambda: "the page says: " + str(CHROMIUM.run(TEXT, "main")))

    def text(self, selector: str) -> str:
        """Of the first element that it selects."""
        return str(CHROMIUM.run(TEXT, selector))

    def test_it_shows_and_does_nothing_unless_it_is_allowed(self) -> None:
        """Read-only is the default."""
        address = self.open_console()
        self.assertIn("not a loopback address", self.vlog("console", "--listen", "192.0.2.1:0", code=2))
        self.assertRegex(address, r"^http://127\.0\.0\.1:\d+/$")
        CHROMIUM.look(360, dark=True)
        self.visit(address)
        self.await_page(lambda: "All nodes are up. Node" in self.text("#sentence"))
        self.assertEqual(len(CHROMIUM.run("return [...document.querySelectorAll('.node')]")), 3)
        self.assertFalse(CHROMIUM.run("return document.getElementById('swap').checkVisibility()"))
        self.assertLessEqual(CHROMIUM.run("return document.documentElement.scrollWidth"), 360)
        victim = int(re.search(r"ode (\d) leads", self.text("#sentence"))[1]) % 3  # type: ignore
        self.nodes[victim].stop(signal.SIGKILL)
        self.await_page(lambda: "Node %d is unavailable. The log is available" % (victim + 1) in
                        self.text("#sentence"))
        self.assertEqual(CHROMIUM.complaints(), [])
        connection = http.client.HTTPConnection(address[len("http://"):-1], timeout=PATIENCE)
        connection.request("POST", "/order", '{"key":"","do":"swap","kind":"raft"}',
                           {"Content-Type": "application/json"})
        self.assertEqual(connection.getresponse().status, 403)
        connection.close()
        connection.request("GET", "/feed", headers={"Host": "strangers.example"})
        self.assertEqual(connection.getresponse().status, 421)
        connection.close()

    def test_a_swap_is_judged_before_it_can_be_ordered(self) -> None:
        """With the key behind the address."""
        address = self.open_console("--allow", "swap,drain")
        self.assertRegex(address, r"/#[0-9a-f]{32}$")
        CHROMIUM.look()
        self.visit(address)
        self.await_page(lambda: CHROMIUM.run(PRESS, "raft"))
        self.await_page(lambda: "the dry run found no problems" in self.text("#plan"))
        self.assertIn("vlog --log default reconfigure --to raft", self.text("#plan"))
        self.await_page(lambda: CHROMIUM.run(PRESS, "Swap now"))
        self.await_page(lambda: "swap to raft: done" in self.text("#orders"))
        self.await_page(lambda: "(raft)" in self.text("#sentence"))
        self.assertIn("raft", self.vlog("chain"))
        self.await_page(lambda: CHROMIUM.run(PRESS, "Drain"))
        self.await_page(lambda: re.search(r"drain node \d: ", self.text("#orders")))
        self.assertEqual(CHROMIUM.complaints(), [])

    def test_only_nodes_of_its_own_are_killed(self) -> None:
        """Those of a bench."""
        refused = subprocess.run([fixture.VLOG, "--cluster", "127.0.0.1:%d" % self.start(1)[0].rpc_port, "console",
                                  "--allow", "strike"], capture_output=True, timeout=PATIENCE)
        self.assertEqual(refused.returncode, 2)
        bench = subprocess.Popen([fixture.VLOG, "bench", "--calm", "--rate", "100", "--time", "600s", "--console",
                                  "--allow", "strike"], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                 text=True, cwd=self.folder, env=environment())
        self.addCleanup(bench.communicate)
        self.addCleanup(bench.send_signal, signal.SIGINT)
        assert bench.stderr is not None
        CHROMIUM.look()
        self.visit(next(line for line in bench.stderr if "live console" in line).split()[-1])
        self.await_page(lambda: "All nodes are up" in self.text("#sentence"))
        self.await_page(lambda: CHROMIUM.run(PRESS, "Kill"))
        self.await_page(lambda: "Node 1 is unavailable. The log is available" in
                        self.text("#sentence"))


def main(arguments: list[str]) -> int:
    """Returns the exit code."""
    global CHROMIUM
    fixture.use_build(arguments[0])
    missing = browser.missing()
    if missing:
        print(f"skipped: {' and '.join(missing)} not installed; tools/setup test does it")
        return SKIPPED
    CHROMIUM = browser.Browser()
    try:
        result: Any = unittest.main(argv=[sys.argv[0], *arguments[1:]], exit=False).result
    finally:
        CHROMIUM.close()
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
