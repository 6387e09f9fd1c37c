"""The examples of the previous release work with the installed tree: previous_examples_test.py BUILD_DIR [TEST...]"""

import io
import pathlib
import runpy
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

import fixture

RELEASE = runpy.run_path(str(fixture.ROOT / "tools/released-build"))
# The release's own project needs the source tree. This one links what its manual names for each example.
PROJECT = """cmake_minimum_required(VERSION 3.22)
project(PreviousExamples LANGUAGES CXX)
find_package(VirtualLog 0.1 REQUIRED COMPONENTS loglet_suite)
find_package(SQLite3 REQUIRED)
function(example source)
  string(MAKE_C_IDENTIFIER ${source} name)
  add_executable(${name} ${source}.cc)
  list(TRANSFORM ARGN PREPEND VirtualLog::)
  target_link_libraries(${name} PRIVATE ${ARGN} SQLite::SQLite3)
endfunction()
foreach(source coroutines blocking consumer counter records workflow)
  example(${source} embedded)
endforeach()
example(accounts embedded smr_rocks)
example(upgraded_counter client embedded check_machine)
example(cluster client)
example(lease client)
example(member member)
example(sqlite/service member)
example(sqlite/simulate sim)
add_subdirectory(own_loglet/laboratory)
add_custom_target(own_loglet ALL DEPENDS single-node single-log single-suite)
add_subdirectory(simulated)
"""


class PreviousExamples(fixture.Cluster):
    @classmethod
    def setUpClass(cls):
        sources = RELEASE["read_release"](RELEASE["COMMIT"])
        if sources is None:
            raise unittest.SkipTest("the history lacks the previous release; run 'git fetch --unshallow'")
        cls.top = pathlib.Path(tempfile.mkdtemp(prefix="previous-examples-"))
        cls.addClassCleanup(shutil.rmtree, cls.top)
        cls.old, cls.prefix = cls.top / "old", cls.top / "prefix"
        with tarfile.open(fileobj=io.BytesIO(sources)) as archive:
            archive.extractall(cls.old)
        cls.examples = cls.old / "docs/examples"
        subprocess.run(["cmake", "--install", fixture.program(".."), "--prefix", cls.prefix], check=True,
                       stdout=subprocess.DEVNULL)
        cls.libraries = next(cls.prefix.rglob("libvlog.so.0")).parent

    def succeed(self, *words):
        """A build takes longer than the fixture waits for a program."""
        variables = {**fixture.environment(), "CCACHE_BASEDIR": str(self.top), "CCACHE_NOHASHDIR": "1"}
        done = subprocess.run(words, capture_output=True, text=True, check=False, env=variables, timeout=800)
        self.assertEqual(done.returncode, 0, done.stdout[-5000:] + done.stderr[-5000:])

    def build(self, source):
        launcher = ["-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
        self.succeed("cmake", "-G", "Ninja", "-S", source, "-B", source / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}",
                     *launcher)
        self.succeed("ninja", "-C", source / "build", "-j2")

    def test_the_c_plus_plus_examples_build(self):
        (self.examples / "CMakeLists.txt").write_text(PROJECT)
        self.build(self.examples)
        self.build(self.examples / "own_protocol")
        self.assertEqual(self.run_program(self.examples / "build/blocking", "log").stdout, "0 hello\n1 world\n")

    def test_the_c_examples_run_with_their_own_headers(self):
        for name, expected in (("plain_c", "hello"), ("store", "2 records from 0")):
            self.succeed("cc", self.examples / f"{name}.c", "-I", self.old / "src/c", "-L", self.libraries, "-lvlog",
                         f"-Wl,-rpath,{self.libraries}", "-o", self.path(name))
            self.assertIn(expected, self.run_program(self.path(name), f"{name}-log").stdout)

    def run_python(self, package, example, *arguments):
        return self.run_program(sys.executable, "-B", self.examples / example, *arguments, PYTHONPATH=str(package),
                                VLOG_LIBRARY=str(self.libraries / "libvlog.so.0"),
                                LD_LIBRARY_PATH=str(self.libraries)).stdout

    def test_the_python_examples_run_on_the_new_package_and_on_their_own(self):
        self.start(1)
        pathlib.Path(self.path("lines")).write_text("one\ntwo\n")
        for package in (fixture.ROOT / "python", self.old / "python"):
            for example in [self.examples / "from_python.py", *sorted(self.examples.glob("python/*.py"))]:
                self.assertTrue(self.run_python(package, example, tempfile.mkdtemp(dir=self.folder) + "/log"), example)
            for example in ("local_reads", "one_task", "retries"):
                self.assertTrue(self.run_python(package, f"recipes/{example}.py", self.addresses()), example)
            self.run_python(package, "recipes/producer.py", self.addresses(), "lines")
            self.assertEqual(self.run_vlog("--log", "lines", "read").stdout.split(), ["one", "two"])
            self.run_python(package, "shards.py", "shards", self.folder, "key", "value")
            self.assertIn("value", self.run_python(package, "shards.py", "shards", self.folder, "key"))


if __name__ == "__main__":
    fixture.main()
