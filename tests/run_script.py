"""Runs a test script and prints each skip of unittest for tools/list_skips.

usage: run_script.py SCRIPT [ARGUMENT...]
"""

import os
import runpy
import sys
import unittest


class Result(unittest.TextTestResult):
    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        print(f"\nskipped: {test.id().removeprefix('__main__.')}: {reason}", flush=True)


unittest.TextTestRunner.resultclass = Result
sys.dont_write_bytecode = True
del sys.argv[0]
sys.path[0] = os.path.dirname(os.path.abspath(sys.argv[0]))
runpy.run_path(sys.argv[0], run_name="__main__")
