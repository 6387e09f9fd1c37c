#!/usr/bin/env python3
"""Runs the pages on consumers, workflows, embedded nodes and Python: embedding_test.py BIN_DIR"""

import re
import sys

sys.dont_write_bytecode = True

import manual  # noqa: E402

# With only the permissions that the page grants, "biller" creates its consumer and a dead letter.
AS_BILLER = """
vlog cert client biller
vlog access remove '*' append,trim,reconfigure '*'
vlog --log orders consumers delete bill
sleep 2  # until every node has the new ACL
vlog --as biller --log orders consume bill --to invoices --tries 1 --until-tail -- grep chair
"""


class Embedding(manual.TestCase):
    def test_consumers(self) -> None:
        self.environment.update(USER="tester", VLOG_AS="operator-tester")
        output = self.shell(manual.script("docs/quick_start.md", "Start a cluster") +
                            manual.script("docs/develop/consumers.md", "Consumers") + AS_BILLER)
        self.assertRegex(output, r'"lsn":1,.*"tries":2,.*"text":"42"')
        self.assertIn("invoice for lamp\ninvoice for 42\ninvoice for chair\n", output)
        self.environment.update(VLOG_CLUSTER=self.map_ports("127.0.0.1:7401"), VLOG_CERTS="v/certs")
        self.assertEqual(self.shell("vlog --log invoices read --from 3"), "chair\n")
        self.assertIn('"text":"42"', self.shell("vlog --log orders.dead.bill read"))

    def test_workflows(self) -> None:
        self.environment.update(USER="tester", VLOG_AS="operator-tester", PYTHONDONTWRITEBYTECODE="1",
                                PYTHONPATH=str(manual.ROOT / "python"),
                                VLOG_LIBRARY=str(manual.BIN_DIR.parent / "lib/libvlog.so.0"))
        output = self.shell(manual.script("docs/quick_start.md", "Start a cluster") +
                            manual.script("docs/develop/workflows.md", "The command line"))
        self.assertRegex(output, r"o-19 +order +ready .* no worker serves the workflow 'order'")
        self.assertIn("inbox     approved true", output)
        example = f"python3 '{manual.ROOT}/docs/examples/python/workflows.py' py"
        self.assertRegex(self.shell(example), r"(?s)ship lamp done\n.*charge with the key (\S+)\n"
                                              r"refund with the key \1\no-18 failed: not approved")
        self.assertEqual(self.shell(example), "ship lamp done\no-18 failed: not approved\n")
        self.assertRegex(self.shell("example-workflow cc"),
                         r"charged for lamp as \S+\nrefund chair with the key \S+\nnot approved")

    def test_embedded_nodes(self) -> None:
        output = self.shell(manual.script("docs/develop/embedded_nodes.md", "Embedded nodes"))
        self.assertCountEqual(re.findall(r"start number (\d)", output), "12345")

    def test_the_service(self) -> None:
        output = self.shell(manual.script("docs/develop/services.md", "Run it"))
        self.assertEqual([line for line in output.splitlines() if "node" not in line],
                         ["70 left", "70", "100", "100", "100", "enabled", "75 left"])

    def test_python(self) -> None:
        (self.folder / "docs").symlink_to(manual.ROOT / "docs")
        self.environment.update(PYTHONPATH=str(manual.ROOT / "python"), PYTHONDONTWRITEBYTECODE="1",
                                VLOG_LIBRARY=str(manual.BIN_DIR.parent / "lib/libvlog.so.0"))
        output = self.shell(manual.script("docs/develop/python.md", "Install"))
        for line in ("fenced; the tail is at 3", "[b'lamp costs 4', b'chair costs 5']", "1"):
            self.assertIn(line, output.splitlines())


if __name__ == "__main__":
    manual.main()
