"""Runs the cases of threads_test.cc on free ports: threads_test.py BUILD_DIR [CASE...]"""

import pathlib
import subprocess
import sys

import fixture

if __name__ == "__main__":
    fixture.use_build(sys.argv[1])
    variables = {**fixture.environment(), "FIRST_FREE_PORT": str(fixture.free_ports(3)[0])}
    variables["TSAN_OPTIONS"] = f"suppressions='{pathlib.Path(__file__).with_name('tsan.supp')}'"
    done = subprocess.run([fixture.program("thread-cases"), "--warn", "NoTests", *sys.argv[2:]],
                          env=variables, timeout=600)
    sys.exit(done.returncode != 0)
