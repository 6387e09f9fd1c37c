#!/usr/bin/env python3
"""The page of `vlog console` on real nodes, in a headless Chromium:
tests/integration/console_test.py BUILD_DIR [TEST...]

Without Chromium the exit code is 3: nothing was tested.
"""

import http.client
import json
import os
import re
import signal
import subprocess
import sys
import time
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

    tls = False

    def variables(self) -> dict[str, str]:
        return {**super().variables(), **({"VLOG_CERTS": self.certs} if self.tls else {})}

    def open_console(self, *arguments: str) -> str:
        """Its address; it ends with the test, in good order."""
        self.start(3, tls=self.tls)
        self.vlog("append", "a")
        console = subprocess.Popen([fixture.VLOG, "--cluster", self.addresses(), "console", *arguments],
                                   stdout=subprocess.PIPE, text=True, env=self.variables())
        assert console.stdout is not None
        address = console.stdout.readline().strip()

        def end() -> None:
            console.send_signal(signal.SIGINT)
            self.assertIn(console.wait(PATIENCE), (0, 130))
            console.communicate()

        self.addCleanup(end)
        return address

    def open_bench(self, *arguments: str) -> tuple[subprocess.Popen[str], str]:
        """A benchmark of 100 records a second that allows everything, and its console's address."""
        bench = subprocess.Popen([fixture.VLOG, "bench", "--rate", "100", "--console", "--allow", "swap,strike",
                                  "--json", "run.json", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                 text=True, cwd=self.folder, env=environment())
        self.addCleanup(bench.communicate)
        self.addCleanup(bench.send_signal, signal.SIGINT)
        assert bench.stderr is not None
        CHROMIUM.look()
        return bench, next(line for line in bench.stderr if "live console" in line).split()[-1]

    def events_of(self, bench: subprocess.Popen[str]) -> list[dict[str, Any]]:
        bench.wait(4 * PATIENCE)
        with open(self.path("run.json"), encoding="utf-8") as file:
            return list(json.load(file)["events"])

    def buttons_of(self, node: int) -> list[str]:
        """Those that can be pressed."""
        return list(CHROMIUM.run("return [...rows.get(arguments[0])?.buttons.querySelectorAll(':enabled') ?? []]"
                                 ".map((each) => each.textContent)", node))

    def strike(self, name: str, node: int) -> None:
        self.await_page(lambda: name in self.buttons_of(node))
        CHROMIUM.run("document.querySelector(arguments[0]).click()", f'[aria-label="{name} node {node}"]')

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

    def test_the_rate_is_true_after_a_time_in_which_nobody_looked_and_gone_after_the_end(self) -> None:
        bench, address = self.open_bench("--calm", "--time", "600s")
        time.sleep(12)
        self.visit(address)
        late = "return samples.filter(([ms]) => ms > 10000)"
        self.await_page(lambda: len(CHROMIUM.run(late)) > 3)
        first, *_, last = CHROMIUM.run(late)
        # An old tail under a new time would be 900 records short.
        self.assertLess(last[1] - first[1], (last[0] - first[0]) / 10 + 450)
        bench.send_signal(signal.SIGINT)
        self.await_page(lambda: "not responding" in self.text("#sentence"))
        self.assertEqual(CHROMIUM.run("return ['figures', 'nodes'].filter((id) => byId(id).checkVisibility())"), [])

    def test_a_node_offers_what_fits_its_state_and_each_strike_is_an_event(self) -> None:
        bench, address = self.open_bench("--calm", "--time", "600s")
        self.visit(address)
        self.await_page(lambda: CHROMIUM.run("return samples.at(-1)?.[1] > 0"))
        for name, then in (("Pause", ["Kill", "Resume"]), ("Resume", ["Kill", "Pause"]), ("Kill", ["Start"])):
            self.strike(name, 3)
            self.await_page(lambda: self.buttons_of(3) == then)  # noqa: B023
        CHROMIUM.run("order({do: 'resume', node: 3})")
        self.await_page(lambda: "resume node 3: the node is down" in self.text("#orders"))
        self.strike("Start", 3)
        self.await_page(lambda: "start node 3: done" in self.text("#orders"))
        bench.send_signal(signal.SIGINT)
        events = [each for each in self.events_of(bench) if each["source"] == "console"]
        self.assertEqual([(each["kind"], each["node"], each.get("gap_ms", 0) > 0) for each in events][:3],
                         [("pause", 3, True), ("resume", 3, False), ("kill", 3, True)])

    def test_the_usual_run_goes_around_a_node_that_was_left_down(self) -> None:
        bench, address = self.open_bench("--time", "20s")
        self.visit(address)
        self.await_page(lambda: CHROMIUM.run("return samples.at(-1)?.[1] > 0"))
        self.strike("Kill", 1)
        events = self.events_of(bench)
        kill, skipped = (each for each in events if each["kind"] == "kill")
        self.assertEqual((kill["source"], skipped["error"]), ("console", "another node is away"))
        later = [each for each in events if each["kind"] == "swap" and each["at_ms"] > kill["at_ms"] + 2000]
        self.assertTrue(later)
        self.assertEqual([each for each in later if "error" in each or each.get("new_leader") == "node 1"], [])

    def test_one_click_is_one_action_and_dry_runs_leave_the_history_alone(self) -> None:
        _, address = self.open_bench("--calm", "--time", "600s")
        self.visit(address)
        self.await_page(lambda: CHROMIUM.run(PRESS, "raft"))
        self.await_page(lambda: CHROMIUM.run("return !go.disabled"))
        CHROMIUM.double_click("#go", 0)
        self.await_page(lambda: "swap to raft: done" in self.text("#orders"))
        CHROMIUM.double_click('[aria-label="Kill node 3"]', 1000)
        self.await_page(lambda: self.buttons_of(3) == ["Start"])
        CHROMIUM.run("""return (async () => {
          for (let sent = 0; sent < 40;) await order({do: 'plan', kind: 'none'}).then(() => ++sent, () => {}); })()""")
        newest = "return fetch('/feed').then((answer) => answer.json()).then(({orders}) => orders.map(({text}) => text))"
        self.assertEqual([text for text in CHROMIUM.run(newest) if "plan" not in text], ["swap to raft", "kill node 3"])
        self.assertEqual(CHROMIUM.run("return byId('orders').children.length"), 2)

    def test_the_nodes_are_shown_although_the_metastore_has_no_majority(self) -> None:
        address = self.open_console()
        for node in self.nodes[:2]:
            node.stop(signal.SIGKILL)
        time.sleep(4)
        self.visit(address)
        self.await_page(lambda: "Nodes 1, 2 are unavailable" in self.text("#sentence"))

    def test_the_verdict_follows_the_cluster(self) -> None:
        _, address = self.open_bench("--calm", "--time", "600s")
        self.visit(address)
        for choice in ("raft", "led by node 3"):
            self.await_page(lambda: CHROMIUM.run(PRESS, choice))  # noqa: B023
        self.await_page(lambda: CHROMIUM.run("return !go.disabled"))
        self.strike("Kill", 3)
        self.await_page(lambda: CHROMIUM.run("return go.disabled && verdict?.good === false"))
        self.strike("Start", 3)
        self.await_page(lambda: CHROMIUM.run("return !go.disabled"))

    def test_with_tls_a_wrong_key_is_refused_beside_the_button_and_the_right_one_works(self) -> None:
        self.tls = True
        address = self.open_console("--allow", "swap,drain")
        CHROMIUM.look()
        self.visit(address + "0")
        self.await_page(lambda: CHROMIUM.run(PRESS, "Drain"))
        self.await_page(lambda: "wrong access key" in self.text(".node .refusal"))
        self.await_page(lambda: CHROMIUM.run(PRESS, "striped"))
        self.await_page(lambda: "wrong access key" in self.text("#plan"))
        CHROMIUM.visit(address)
        self.await_page(lambda: CHROMIUM.run(PRESS, "Swap now"))
        self.await_page(lambda: "swap to striped: done" in self.text("#orders"))
        self.await_page(lambda: re.search(r"Nodes \d(, \d)+ lead \(striped\)", self.text("#sentence")))
        self.assertEqual(self.text(".node .refusal"), "")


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
