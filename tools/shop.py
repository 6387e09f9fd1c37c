"""A shop for tests: a consumer starts a workflow for each order, and another records its outcome.

usage: shop.py NODES CERTIFICATES EFFECTS KEEP_SECONDS

Each process is a worker and a holder or standby of both consumers. Steps append their effects to the
file EFFECTS, which stands for the services that they call. Order N is the record N of the log
"orders", and its number decides what happens to it.
"""

import json
import os
import signal
import sys
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterable

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "python"))

import virtuallog as vl  # noqa: E402

LEASE = 2.0
FATES = {3: "approved", 5: "sleeps", 7: "not approved", 9: "undeliverable", 11: "cancelled", 13: "flaky"}
PATIENT = -1  # an order that waits for its approval without a timeout


def fate(order: int) -> str:
    return "approved" if order == PATIENT else FATES.get(order % 20, "plain")


def define(flows: vl.Workflows, effects: int) -> None:
    # A flaky step fails once on each worker. If it failed at random, some backoff would take minutes.
    refused: deque[str] = deque(maxlen=1000)

    @flows.define("order")
    def order(run: vl.Run, number: int) -> list[str]:
        results: list[str] = []

        def effect(name: str) -> Callable[[str], str]:
            def call(key: str) -> str:
                result = os.urandom(6).hex()  # differs on each try
                os.write(effects, (json.dumps([number, name, key, result, results]) + "\n").encode())
                flaky = name == "charge" and fate(number) == "flaky" and key not in refused
                if flaky:
                    refused.append(key)
                if flaky or name == "ship" and fate(number) == "undeliverable":
                    raise OSError(f"cannot {name}")
                return result
            return call

        results.append(run.step("charge", effect("charge"), undo=effect("undo charge")))
        if fate(number) in ("approved", "not approved", "cancelled"):
            if run.wait("approved", timeout=0.2 if fate(number) == "not approved" else None) is None:
                raise vl.Failed("not approved")
        if fate(number) == "sleeps":
            run.sleep(0.2)
        results.append(run.step("pack", effect("pack")))
        results.append(run.step("ship", effect("ship"), undo=effect("undo ship"), tries=2))
        return results


def start(flows: vl.Workflows, order: int, keep: float) -> None:
    """It may be repeated."""
    flows.start("order", str(order), order, keep=keep)
    if fate(order) == "approved" and order != PATIENT:
        flows.signal(str(order), "approved", id="click")
    if fate(order) == "cancelled":
        flows.cancel(str(order))


def outcome(flows: vl.Workflows, order: int, timeout: float) -> bytes:
    try:
        return json.dumps([order, "done", flows.result(str(order), timeout)]).encode()
    except vl.Failed as error:
        return json.dumps([order, "cancelled" if isinstance(error, vl.Cancelled) else "failed", []]).encode()


def _check_order(order: int, status: str, result: list[str],
                 calls: list[tuple[str, str, str, list[str]]]) -> str:
    steps = ("charge", "pack", "ship")
    expected = {"not approved": "failed", "undeliverable": "failed", "cancelled": "cancelled"}
    if status != expected.get(fate(order), "done"):
        return f"it is {status}, but should be {fate(order)}"
    names = {name for name, *_ in calls}
    for index, step in enumerate(steps):
        if len({key for name, key, *_ in calls if name in (step, "undo " + step)}) > 1:
            return f"the key of '{step}' has changed"
        journaled = {seen[index] for *_, seen in calls if len(seen) > index} | set(result[index:index + 1])
        if len(journaled) > 1 or not journaled <= {made for name, _, made, _ in calls if name == step}:
            return f"'{step}' has the results {journaled}"
    if status == "done":
        return "" if names == set(steps) and len(result) == len(steps) else f"it is done with {names}"
    missing = {"undo " + step for step in ("charge", "ship") if step in names} - names
    return f"it lacks {missing}" if missing else ""


def check(orders: list[int], outcomes: Iterable[bytes], effects: str) -> list[str]:
    """What is wrong, if each order should have one outcome, in the same sequence."""
    calls: dict[int, list[tuple[str, str, str, list[str]]]] = defaultdict(list)
    owners: dict[str, tuple[int, str]] = {}
    faults = []
    with open(effects, encoding="utf-8") as file:
        for order, name, key, made, seen in map(json.loads, file):
            calls[order].append((name, key, made, seen))
            step = (order, name.removeprefix("undo "))
            if owners.setdefault(key, step) != step:
                faults.append(f"{owners[key]} and {step} share the key {key}")
    ended = [json.loads(each) for each in outcomes]
    if [order for order, *_ in ended] != orders:
        faults.append(f"the {len(ended)} outcomes are not those of the {len(orders)} orders, once each")
    for order, status, result in ended:
        if fault := _check_order(order, status, result, calls[order]):
            faults.append(f"order {order}: {fault}")
    return faults


def _consume(log: vl.Log, name: str, handler: Callable[[vl.Delivery], list[bytes] | None],
             to: str | None) -> None:
    """Consumers fail until all nodes support them."""
    while True:
        try:
            log.consume(name, handler, to=to, batch=50, lease=LEASE)
        except vl.Closed:
            return
        except vl.Error as error:
            print(f"the consumer {name} stopped: {error}", file=sys.stderr, flush=True)
            time.sleep(1)


def main(nodes: str, certificates: str, effects: str, keep: str) -> None:
    with vl.connect(nodes, certificates=certificates) as store:
        flows = store.workflows("shop")
        define(flows, os.open(effects, os.O_WRONLY | os.O_APPEND | os.O_CREAT))
        orders = store.log("orders")

        def trigger(record: vl.Delivery) -> None:
            start(flows, int(record.data), float(keep))

        def report(record: vl.Delivery) -> list[bytes]:
            while True:
                try:
                    return [outcome(flows, int(record.data), 60)]
                except vl.NotFound:  # the other consumer has not started it yet
                    time.sleep(0.05)

        for arguments in (("start", trigger, None), ("report", report, "outcomes")):
            threading.Thread(target=_consume, args=(orders, *arguments), daemon=True).start()
        signal.signal(signal.SIGTERM, lambda *_: flows.stop())
        print("working", flush=True)
        flows.work(threads=8, lease=LEASE)


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
