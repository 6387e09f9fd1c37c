"""An order that survives crashes: workflows.py [DIRECTORY]"""

import sys
import threading

import virtuallog as vl

store = vl.open(sys.argv[1] if len(sys.argv) > 1 else "example-log")  # or vl.connect("HOST:PORT")
flows = store.workflows("shop")


def call(service: str, key: str) -> str:
    print(service, "with the key", key)
    return service + " done"


@flows.define("order")
def order(run: vl.Run, item: str) -> str:
    run.step("charge", lambda key: call("charge", key), undo=lambda key: call("refund", key))
    if not run.wait("approved", timeout=86400):
        raise vl.Failed("not approved")  # runs the undos, last first
    run.sleep(0.5)
    return run.step("ship", lambda key: call("ship " + item, key), tries=10)


def trigger(record: vl.Delivery) -> None:
    flows.start("order", record.key, record.data.decode())  # a redelivery finds the same run


threading.Thread(target=flows.work, daemon=True).start()  # usually a process of its own

flows.start("order", "o-17", "lamp")
flows.signal("o-17", "approved", True, id="click-1")
print(flows.result("o-17"))

flows.start("order", "o-18", "chair")
flows.signal("o-18", "approved", False, id="click-2")
try:
    flows.result("o-18")
except vl.Failed as error:
    print("o-18 failed:", error)

store.log("orders").consume("start", trigger, until_tail=True)
store.close()
