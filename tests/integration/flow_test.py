#!/usr/bin/env python3
"""Workflows on real processes: flow_test.py BUILD_DIR [TEST...]"""

import json
import signal
import sys
import threading

import embedding_rig
import fixture
from embedding_rig import ROOT, vl
from fixture import PATIENCE, poll

sys.path.insert(0, str(ROOT / "tools"))

import shop  # noqa: E402

SLOW_WORKER = """
    flows = connect().workflows("shop")

    def slow(key):
        print("began", key)
        while not os.path.exists("go on"):
            time.sleep(0.01)
        return os.getpid()

    flows.define("w")(lambda run, _: [run.step("slow", slow), run.step("next", lambda key: os.getpid())])
    signal.signal(signal.SIGTERM, lambda *_: (flows.stop(), print("stopping")))
    flows.work(lease=3600)
"""


class OnNodes(embedding_rig.Rig):
    def test_ten_thousand_orders_end_under_kills_and_swaps(self):
        self.secure(3)
        store = self.connect()
        command = (sys.executable, shop.__file__, self.addresses(), self.certs,
                   self.path("effects"), 3600)
        workers = [self.spawn(*command) for _ in range(3)]
        orders, outcomes, log = store.log("orders"), store.log("outcomes"), store.log("shop")

        def stalled():
            runs = [run for run in store.workflows("shop").runs() if run.status not in ("done", "failed", "cancelled")]
            return self.vlog("consumers"), runs[:10]

        kinds = "raft paxos ledger isr striped sequencer paxos striped raft sequencer".split()
        for turn, kind in enumerate(kinds):
            position = log.tail()
            orders.append_all([b"%d" % order for order in range(1000 * turn, 1000 * (turn + 1))])
            poll(lambda: log.tail() > position + 1000, workers[0].said)
            self.assertEqual(workers[turn % 3].stop(), -signal.SIGKILL, workers[turn % 3].said()[-999:])
            workers[turn % 3] = self.spawn(*command)
            poll(lambda: self.attempt("--log", "shop", "reconfigure", "--to", kind,
                                      "--allow-fewer-copies")[0] == 0, self.nodes[0].log)
            self.restart(self.nodes[turn % 3])
            poll(lambda: outcomes.tail() >= 1000 * turn, stalled)
        poll(lambda: outcomes.tail() >= 10_000, stalled)
        ended = [record.data for record in outcomes.read()]
        self.assertEqual(shop.check(list(range(10_000)), ended, self.path("effects")), [])
        flows = store.workflows("shop")
        self.assertEqual([len(flows.runs(status)) for status in (None, "done", "failed", "cancelled")],
                         [10_000, 8500, 1000, 500])
        self.assertFalse(json.loads(self.vlog("--log", "shop", "smr", "status", "--format", "json"))["diverged"])

    def test_a_worker_that_stops_hands_its_runs_over_at_once(self):
        self.secure(1)
        flows = self.connect().workflows("shop")
        flows.start("w", "r")
        interrupted = self.python(SLOW_WORKER)
        interrupted.await_text("began")
        stopped = self.python(SLOW_WORKER)
        self.assertEqual(interrupted.stop(signal.SIGINT), -signal.SIGINT)
        stopped.await_text(interrupted.said().splitlines()[0])
        stopped.process.send_signal(signal.SIGTERM)
        stopped.await_text("stopping")
        poll(lambda: flows.describe("r").status == "running", stopped.said)
        open(self.path("go on"), "w").close()
        self.assertEqual(stopped.wait(), 0, stopped.said())
        last = self.python(SLOW_WORKER)
        self.assertEqual(flows.result("r", PATIENCE), [stopped.process.pid, last.process.pid])

    def test_a_wait_for_a_result_says_why_there_is_none(self):
        self.secure(3)
        flows = self.connect().workflows("shop")
        flows.start("w", "r")
        self.assertRaisesRegex(vl.Timeout, "no worker serves", flows.result, "r", 0)
        self.vlog("--log", "shop", "seal", "--yes", "--reason", "over")
        self.assertRaisesRegex(vl.Error, "the log is permanently sealed", flows.result, "r", PATIENCE)

    def test_a_null_signal_is_no_timeout(self):
        self.secure(3)
        flows = self.connect().workflows("shop")
        flows.define("w")(lambda run, _: run.wait("go"))
        flows.start("w", "r")
        self.assertIn("false", self.vlog("--log", "shop", "flow", "signal", "r", "go", "False", code=2))
        self.vlog("--log", "shop", "flow", "signal", "r", "go", "null")
        threading.Thread(target=flows.work, daemon=True).start()
        self.assertEqual(flows.result("r", PATIENCE), "")

    def test_the_command_line(self):
        self.secure(1)

        def flow(*arguments, code=0):
            return self.vlog("--log", "shop", "flow", *arguments, code=code)
        self.assertIn("--log", self.vlog("flow", "list", code=2))
        flow("signal", "r", "go", code=1)
        self.assertNotIn("shop", self.vlog("logs"))
        self.assertIn("no worker serves the workflow 'w'", flow("start", "w", "r", '[1, "a,b"]'))
        self.assertIn('"new":false', flow("start", "w", "r", "--format", "json"))
        self.assertIn("belongs to a run of the workflow 'w'", flow("start", "x", "r", code=1))
        for value in ("plain \x1b text", "dropped"):
            flow("signal", "r", "go", value, "--id", "1")
        self.assertIn("go plain ? text", flow("show", "r"))
        self.assertIn("there is no run 'q'", flow("show", "q", code=1))
        for wrong in (["show"], ["cancel", "r", "q"], ["list", "--force"], ["list", "--status", "stuck"],
                      ["start", "w", ""], ["start", "w", "q", "--keep", "3months"]):
            flow(*wrong, code=2)
        self.assertIn("omit --id", flow("start", "w", "q", "--id", "3", code=2))
        flows = self.connect().workflows("shop")
        flows.define("w")(lambda run, given: [given, run.wait("go"), run.wait("go", timeout=0)])
        threading.Thread(target=flows.work, daemon=True).start()
        self.assertEqual(flows.result("r", PATIENCE), [[1, "a,b"], "plain \x1b text", None])
        self.assertIn("has finished", flow("cancel", "r", code=1))
        self.assertEqual([run["status"] for run in json.loads(flow("--format", "json"))["runs"]], ["done"])
        self.vlog("--log", "plain", "append", "a record")
        self.assertIn("another application", self.vlog("--log", "plain", "flow", "start", "w", "r", code=1))
        self.assertEqual(self.vlog("--log", "plain", "tail"), "1\n")


class InADirectory(embedding_rig.Rig):
    def serve(self, function):
        """Opens the directory with `function` as the code of the workflow "w", whose run "r" exists."""
        if hasattr(self, "store"):
            self.store.close()
        self.store = vl.open(self.path("data"))
        self.addCleanup(self.store.close)
        self.flows = self.store.workflows("shop")
        self.flows.define("w")(function)
        self.flows.start("w", "r", {"item": ("lamp", 2)})
        self.worker = threading.Thread(target=self.flows.work, daemon=True)
        self.worker.start()

    def assert_ends(self, error, text):
        with self.assertRaisesRegex(error, text):
            self.flows.result("r", PATIENCE)

    def test_changed_code_and_exceptions_park_the_run_and_lose_nothing(self):
        keys = []

        def first(run, order):
            run.step("charge", keys.append)
            return order["itme"]
        with self.assertLogs("virtuallog"):
            self.serve(first)
            self.assert_ends(vl.Parked, r"KeyError: 'itme' \(at flow_test.py:\d+\)")
        self.flows.signal("r", "go", 0)
        self.serve(lambda run, order: run.step("bill", keys.append))
        self.assertTrue(self.flows.retry("r"))
        self.assert_ends(vl.Parked, "the journal has step 'charge', but the code calls the step 'bill'")
        self.assertEqual(self.flows.describe("r").journal, [("step", "charge", None)])
        self.serve(lambda run, order: [run.step("charge", keys.append), order["item"], run.wait("go")])
        self.assertTrue(self.flows.retry("r"))
        self.assertEqual(self.flows.result("r", PATIENCE), [None, ["lamp", 2], 0])
        self.assertEqual(len(keys), 1)

    def test_unusable_steps_park_the_run_and_are_undone_by_a_cancellation(self):
        async def later():
            pass
        coroutine = later()
        self.addCleanup(coroutine.close)
        steps = {"serializable as JSON": lambda run: b"bytes", "the limit is 262144": lambda run: "x" * 2**18,
                 "cannot be nested": lambda run: run.sleep(1), "awaitable": lambda run: coroutine,
                 "SystemExit": lambda run: sys.exit(1)}
        undone = []
        self.serve(lambda run, _: run.id == "r" or run.step("s", lambda key: steps[run.id](run),
                                                            undo=lambda key: undone.append(run.id)))
        for reason in steps:
            self.flows.start("w", reason)
            with self.assertRaisesRegex(vl.Parked, reason):
                self.flows.result(reason, PATIENCE)
            self.flows.cancel(reason)
            self.assertRaises(vl.Cancelled, self.flows.result, reason, PATIENCE)
        self.assertEqual(undone, list(steps))

    def test_a_cancellation_resumes_a_run_that_an_undo_has_parked(self):
        undone = []

        def undo(key):
            undone.append(key)
            if len(undone) == 1:
                raise vl.Failed("the bank is closed")

        def failing(run, _):
            run.step("s", str, undo=undo)
            raise vl.Failed("sold out")
        self.serve(failing)
        self.assert_ends(vl.Parked, "the bank is closed")
        self.flows.cancel("r")
        self.assert_ends(vl.Failed, "sold out")
        self.assertEqual(undone, undone[:1] * 2)

    def test_code_that_catches_the_unwinding_cannot_go_on(self):
        calls = []

        def stubborn(run, _):
            for call in (lambda: run.step("a", calls.append, undo=calls.append), lambda: run.wait("never"),
                         lambda: run.step("b", calls.append)):
                try:
                    call()
                except BaseException:
                    pass
            return "finished"
        self.serve(stubborn)
        poll(lambda: self.flows.describe("r").status == "waiting", lambda: self.flows.describe("r"))
        self.flows.cancel("r")
        self.assert_ends(vl.Cancelled, "cancelled")
        self.assertEqual(calls, calls[:1] * 2)

    def test_a_step_that_hangs_times_out_and_is_undone(self):
        release, undone = threading.Event(), []
        self.addCleanup(release.set)
        self.serve(lambda run, _: run.step("s", lambda key: release.wait(), undo=undone.append, tries=2,
                                           timeout=0.5))
        self.assert_ends(vl.Failed, "the step 's' failed: timed out after 0.5 s")
        self.assertEqual(len(set(undone)), 1)
        self.flows.stop()
        poll(lambda: not self.worker.is_alive(), lambda: "work() waits for the hung threads")

    def test_a_deadline_that_has_passed_is_due_at_once(self):
        self.serve(lambda run, _: [run.sleep(-5), run.wait("never", timeout=-0.5)])
        self.assertEqual(self.flows.result("r", PATIENCE), [None, None])

    def test_a_trim_keeps_the_records_that_runs_need(self):
        self.serve(lambda run, _: run.wait("never"))
        log = self.store.log("shop")
        self.assertEqual(log.trim(log.tail()), 0)
        self.assertEqual(log.trim(1, force=True), 1)

    def test_ctrl_c_waits_for_the_step_in_progress(self):
        worker = self.python("""
            vl._flows.INTERRUPTED_WAIT = 60
            flows = vl.open("data").workflows("shop")
            flows.define("w")(lambda run, text: run.step("s", lambda key: [
                time.sleep(0.1), os.kill(os.getpid(), signal.SIGINT), time.sleep(0.3), text][-1]))
            flows.start("w", "r", text := "\\u65e5" * 80_000 + "\\udcff")
            try:
                flows.work(threads=1)
            except KeyboardInterrupt:
                assert flows.result("r", 0) == text
        """)
        self.assertEqual(worker.wait(), 0, worker.said()[-999:])

    def test_wrong_calls_are_refused(self):
        async def asynchronous(run, _):
            pass
        self.serve(lambda run, _: run.wait("never"))
        flows = self.flows
        for error, text, call in (
                (TypeError, "async", lambda: flows.define("a")(asynchronous)),
                (TypeError, r"\(run, input\)", lambda: flows.define("a")(lambda run: 1)),
                (TypeError, "must be a str", lambda: flows.define(asynchronous)),
                (TypeError, r"decode\(\)", lambda: flows.start("w", "q", b"bytes")),
                (TypeError, "number of seconds", lambda: flows.start("w", "q", keep="1d")),
                (vl.InvalidArgument, "already defined", lambda: flows.define("w")(lambda run, _: 1)),
                (vl.InvalidArgument, "limit", lambda: flows.start("w", "q", "x" * 2**18)),
                (vl.InvalidArgument, "None", lambda: flows.signal("r", "s", None)),
                (vl.InvalidArgument, "use one of ready", lambda: flows.runs("stuck")),
                (vl.InvalidArgument, "lease", lambda: flows.work(lease=0)),
                (vl.NotFound, "no run 'q'", lambda: flows.signal("q", "s")),
                (vl.NotFound, "no run 'q'", lambda: flows.result("q")),
                (vl.Timeout, "not finished", lambda: flows.result("r", 0))):
            self.assertRaisesRegex(error, text, call)
        self.assertEqual([run.id for run in flows.runs()], ["r"])


if __name__ == "__main__":
    fixture.main()
