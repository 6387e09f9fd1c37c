"""Two consumers and a lease: consumers.py [DIRECTORY]"""

import sys

import virtuallog as vl


def send(order: vl.Delivery) -> None:
    if not order.data:
        raise ValueError("an empty order")
    print("mail for", order.data.decode(), "with the key", order.key)


def price(order: vl.Delivery) -> list[bytes]:
    return [b"%s costs %d" % (order.data, len(order.data))] if order.data else []


with vl.open(sys.argv[1] if len(sys.argv) > 1 else "example-log") as store:
    orders = store.log("orders")
    orders.append_all([b"lamp", b"", b"chair"])

    # Without until_tail, consume() waits for more records until the store is closed.
    orders.consume("mail", send, tries=2, until_tail=True)
    orders.consume("bill", price, to=store.log("invoices"), batch=1000, until_tail=True)

    print([record.data for record in store.log("invoices").read()])
    print([record.data for record in store.log("orders.dead.mail").read()])

    with store.lease("reports") as lease:  # waits until no other process holds it
        print("leading with the fencing token", lease.token, lease.held)
