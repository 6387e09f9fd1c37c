#!/usr/bin/env python3
"""The commands of the gateway's page work as shown: http_test.py BIN_DIR"""

import sys

sys.dont_write_bytecode = True

import manual  # noqa: E402

PAGE = "docs/develop/http.md"


class Http(manual.TestCase):
    def test_first_requests(self) -> None:
        self.assertIn(manual.blocks(PAGE, "json")[0], self.shell(manual.script(PAGE, "First requests")))

    def test_the_retry_is_that_of_the_tested_client(self) -> None:
        self.assertIn(manual.blocks(PAGE, "js", "Retry an append safely")[0],
                      manual.read("docs/examples/http/client.mjs"))


if __name__ == "__main__":
    manual.main()
