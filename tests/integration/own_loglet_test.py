#!/usr/bin/env python3
"""Installs the library, and builds and runs the example of a loglet that lives outside of this
repository: by the commands of docs/develop/writing_a_loglet.md, as they stand there.

usage: own_loglet_test.py SOURCE_DIR BUILD_DIR COMPILER [SingleHeaders]
"""
import concurrent.futures
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from unittest import mock

import fixture
from fixture import environment, free_ports

SOURCE, BUILD, COMPILER = map(os.path.abspath, sys.argv[1:4])
GUIDE = os.path.join(SOURCE, "docs", "develop", "writing_a_loglet.md")
HEADERS = os.path.join(SOURCE, "cmake", "public_headers.txt")
CASES = 26 * 10  # of the suite: each case with each seed


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def guide_commands():
    """Name -> text of each block that begins with "# NAME:"."""
    blocks = re.findall(r"^```sh\n# (\w+): [^\n]*\n(.*?)^```", read(GUIDE), re.M | re.S)
    assert len(blocks) == read(GUIDE).count("```sh"), "each block of the guide begins with its name"
    return dict(blocks)


def public_headers(text=None):
    lines = (text or read(HEADERS)).splitlines()
    return [line.split()[0] for line in lines if line and not line.startswith("#")]


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="own-loglet-")
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.work = os.path.join(cls.folder, "work")
        cls.prefix = os.path.join(cls.folder, "prefix")
        os.mkdir(cls.work)
        # The guide is run in the root of the repository, whose build is `build` there.
        cls.root = os.path.join(cls.folder, "root")
        os.mkdir(cls.root)
        os.symlink(BUILD, os.path.join(cls.root, "build"))
        os.symlink(os.path.join(SOURCE, "docs"), os.path.join(cls.root, "docs"))
        cls.environment = environment()
        cls.environment.update(PREFIX=cls.prefix, WORK=cls.work, CXX=COMPILER,
                               CMAKE_EXPORT_COMPILE_COMMANDS="ON", CMAKE_BUILD_PARALLEL_LEVEL="2")
        cls.launcher = []
        if shutil.which("ccache"):
            # Paths below the folder do not count: the next run finds the results of this one.
            cls.launcher = ["ccache"]
            cls.environment.update(CMAKE_CXX_COMPILER_LAUNCHER="ccache", CCACHE_BASEDIR=cls.folder,
                                   CCACHE_NOHASHDIR="1")
        cls.commands = guide_commands()
        for name in ("install", "build"):
            code, output = cls.run_block(name)
            if code != 0:
                raise AssertionError("the guide's block '%s' failed:\n%s" % (name, output))

    @classmethod
    def run_block(cls, name, **replace):
        """(exit code, output) of a block of the guide."""
        text = cls.commands[name]
        for old, new in replace.items():
            assert old in text, old
            text = text.replace(old, new)
        # A session of its own: whatever it leaves running is ended.
        process = subprocess.Popen(["bash", "-euo", "pipefail", "-c", text], cwd=cls.root,
                                   env=cls.environment, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, start_new_session=True)
        try:
            output, _ = process.communicate(timeout=600)
        finally:
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        return process.returncode, output


class SingleHeaders(Installed):
    def test_each_header_for_programs_compiles_alone(self):
        with open(os.path.join(self.work, "build", "compile_commands.json")) as file:
            command = next(entry["command"] for entry in json.load(file)
                           if entry["file"].endswith("suite_test.cc"))
        # What the package says to those who link it, and nothing else.
        words = shlex.split(command)
        flags = [word for word in words if re.match("-(D|std=)", word)]
        flags += [part for i, word in enumerate(words) if word == "-isystem"
                  for part in words[i:i + 2]]
        self.assertIn(os.path.join(self.prefix, "include", "vlog"), flags)
        alone = os.path.join(self.folder, "alone")
        os.mkdir(alone)
        environment = {**self.environment, "CCACHE_DEPEND": "1"}

        def compile_alone(header):
            stem = os.path.join(alone, header.replace("/", "-"))
            with open(stem + ".cc", "w") as file:
                file.write('#include "%s"\n#include "%s"\n' % (header, header))
            done = subprocess.run([*self.launcher, COMPILER, *flags, "-O0", "-MD", "-c",
                                   stem + ".cc", "-o", stem + ".o"], capture_output=True,
                                  text=True, cwd=alone, env=environment)
            return None if done.returncode == 0 else "%s:\n%s" % (header, done.stderr[:3000])

        for_programs = public_headers(read(HEADERS).split("# ---- Part 2")[0])
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            failures = [each for each in pool.map(compile_alone, for_programs) if each]
        self.assertEqual(failures, [])


class OwnLoglet(Installed):
    def test_1_the_public_headers_include_only_each_other(self):
        public = set(public_headers())
        own = {os.path.relpath(os.path.join(folder, file), os.path.join(SOURCE, top))
               for top in ("src", "tests")
               for folder, _, files in os.walk(os.path.join(SOURCE, top)) for file in files}
        for header in sorted(public):
            text = read(os.path.join(self.prefix, "include", "vlog", header))
            for included in re.findall(r'^\s*#\s*include\s*"([^"]+)"', text, re.M):
                self.assertNotIn(included, own, "%s: others may have such a file" % header)
                included = included.removeprefix("vlog/")
                if included in own:
                    self.assertIn(included, public, "%s includes it: add it to "
                                  "cmake/public_headers.txt, or do without" % header)
        top = os.path.join(self.prefix, "include", "vlog")
        installed = {os.path.relpath(os.path.join(folder, file), top)
                     for folder, _, files in os.walk(os.path.dirname(top)) for file in files}
        of_c = {f"../vlog{part}.h" for part in ("", "_cluster", "_flow", "_op", "_replica", "_store")}
        self.assertEqual(installed, public | of_c)

    def test_3_a_program_with_headers_of_the_same_name_uses_it(self):
        build = os.path.join(self.folder, "consumer")
        for command in (["cmake", "-S", os.path.join(SOURCE, "tests", "consumer"), "-B", build,
                         "-DCMAKE_PREFIX_PATH=" + self.prefix,
                         "-DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON"],
                        ["cmake", "--build", build],
                        [os.path.join(build, "consumer"), os.path.join(self.folder, "log")]):
            done = subprocess.run(command, capture_output=True, text=True, env=self.environment)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(done.stdout, "0 hello\n")

    def test_3_the_simulator_finds_and_shrinks_the_bug_of_a_state_machine(self):
        page = read(os.path.join(SOURCE, "docs", "develop", "simulate.md"))
        folder = shutil.copytree(os.path.join(SOURCE, "docs", "examples", "simulated"), self.folder + "/simulated")
        for name in ("CMakeLists.txt", "new_nodes.vlog"):
            self.assertIn(read(os.path.join(folder, name)), page)
        found, fixed = (subprocess.run(["bash", "-ec", block], cwd=folder, stdout=subprocess.PIPE, text=True,
                                       env={**self.environment, "CMAKE_PREFIX_PATH": self.prefix}).stdout
                        for block in re.findall(r"^```sh\n(.*?)^```", page, re.M | re.S))
        self.assertRegex(found, r'(?s)replicas differ.*"take".*has loaded a snapshot.*after 2 entries.*exit status 4')
        self.assertNotRegex(read(os.path.join(folder, "smallest.vlog")), "archive|swap|add|remove")
        self.assertEqual(fixed.count(": ok, 2 seeds"), 2, fixed)

    def test_3_the_simulator_finds_the_bug_of_a_service_without_lua(self):
        page = read(os.path.join(SOURCE, "docs", "develop", "simulate_service.md"))
        folder = shutil.copytree(os.path.join(SOURCE, "docs", "examples", "service"), self.folder + "/service")
        with open(os.path.join(folder, "faults.vlog"), "w") as scenario:
            scenario.write(re.search(r"^```\n(1s .*?)^```", page, re.M | re.S)[1])
        plant, fix = re.findall(r"^```sh\n(.*?)^```", page, re.M | re.S)
        blocks = (plant.replace("cmake -B build", "cmake -B build -DCMAKE_DISABLE_FIND_PACKAGE_Lua51=ON"),
                  fix + "build/inventory-sim faults.vlog")
        found, fixed = (subprocess.run(["bash", "-ec", block], cwd=folder, stdout=subprocess.PIPE, text=True,
                                       env={**self.environment, "CMAKE_PREFIX_PATH": self.prefix}).stdout
                        for block in blocks)
        self.assertRegex(found, "(?s)a command was applied twice.*The smallest scenario.*exit status 4")
        self.assertEqual(fixed.count(": ok, 10 seeds"), 3, fixed)

    def test_3_the_suite_passes(self):
        code, output = self.run_block("suite")
        self.assertEqual(code, 0, output)
        self.assertEqual(len(re.findall("^single +simulated ", output, re.M)), CASES, output)
        self.assertNotIn("not applicable", output)
        self.assertIn("All tests passed", output)

    def test_4_three_nodes_serve_a_log_of_the_new_kind(self):
        port = free_ports(4)[0]
        code, output = self.run_block("cluster", **{"port=7440": "port=%d" % port})
        self.assertEqual(code, 0, output)
        expected = re.search(r"It prints\n\n```text\n(.*?)```", read(GUIDE), re.S).group(1)
        self.assertTrue(output.endswith(expected), output)

    def test_4_the_embedded_node_applies_tls_and_logging_and_serves_http(self):
        port = free_ports(4)[0]
        certs, data = os.path.join(self.folder, "certs"), os.path.join(self.folder, "secure")

        def vlog(*arguments):
            return subprocess.run([os.path.join(self.prefix, "bin", "vlog"), "--cluster",
                                   "127.0.0.1:%d" % port, *arguments], capture_output=True,
                                  text=True, env=self.environment)

        self.assertEqual(vlog("cert", "make", certs, "--nodes", "1").returncode, 0)
        program = os.path.join(self.work, "build", "single-node")
        flags = ["--node-id", "1", "--node-data-dir", data, "--tls-dir", certs,
                 "--network-listen", "127.0.0.1:%d" % port, "--logging-format", "json",
                 "--network-http", "127.0.0.1:0"]
        subprocess.run([os.path.join(self.prefix, "bin", "vlogd"), "--init", *flags],
                       check=True, capture_output=True)
        with subprocess.Popen([program, "run", *flags], stderr=subprocess.PIPE, text=True) as node:
            try:
                said = {}
                while "ready" not in said:
                    line = json.loads(node.stderr.readline())
                    said[line["msg"]] = line
                self.assertIn("TLS is needed", vlog("logs").stderr)
                self.assertEqual(vlog("--certs", certs, "append", "x").returncode, 0)
                with urllib.request.urlopen("http://%s/readyz" % said["serves pages"]["http"]) as page:
                    self.assertEqual(page.read(), b"ok\n")
            finally:
                node.kill()

    def test_5_the_suite_fails_with_the_planted_bug(self):
        code, output = self.run_block("bug")
        self.assertEqual(code, 0, output)  # the block expects the suite to fail
        failed = set(re.findall(r"^  single, simulated: (.*)$", output, re.M))
        self.assertEqual(failed, {"a seal under load covers the acknowledged"}, output)

    def check_the_way_back_to_the_stock_programs(self):
        rig = fixture.Cluster()
        rig.setUp()
        self.addCleanup(rig.doCleanups)
        fixture.use_build(BUILD)
        own = mock.patch.multiple(fixture, VLOG=self.work + "/lab/vlog", VLOGD=self.work + "/lab/vlogd")
        with own:
            node, = rig.start(1)
            for log, kind in (("plain", "sequencer"), ("own", "single")):
                rig.vlog("create", log, "--kind", kind)
                rig.vlog("--log", log, "append", log + " record")
            rig.vlog("backup", "saved")
            rig.vlog("bench", "--time", "2s", "--at", "1s swap to single")
        self.assertIn("own record", rig.vlog("--dir", "saved", "--log", "own", "read"))
        for how in (signal.SIGKILL, signal.SIGTERM):
            node.stop(how)
            self.assertIn("nothing was deleted", fixture.run(*node.flags())[2])
            recovery = rig.run_program(fixture.VLOGD, "--recover", how.name, node.directory, code=4)
            self.assertIn("streams of type 'single'", recovery.stdout)
            self.assertIn("plain record", rig.vlog("--dir", how.name, "--log", "plain", "read"))
            with own:
                rig.restart(node)
                self.assertIn("own record", rig.vlog("--log", "own", "read"))
        with own:
            rig.vlog("delete", "own", "--yes")
        fixture.poll(lambda: '"home"' not in node.get("/status")[1], node.log)
        for _ in range(2):
            rig.restart(node)
            self.assertIn("plain record", rig.vlog("--log", "plain", "read"))
            node.stop()
        with own:
            rig.restart(node)

    def test_5_the_laboratory_finds_cuts_and_draws_the_planted_bug(self):
        code, output = self.run_block("sim")
        self.assertEqual(code, 0, output)
        links = glob.glob(self.work + "/**/single-sim.dir/link.txt", recursive=True)
        links += glob.glob(self.work + "/*/build.ninja")
        self.assertIn("libvlog_lab.a", "".join(map(read, links)))
        self.assertNotRegex("".join(map(read, links)), "libvlog_kv|-llua")
        self.check_the_way_back_to_the_stock_programs()
        code, output = self.run_block("hunt")
        self.assertEqual(code, 0, output)
        lines = read(os.path.join(self.work, "smallest.vlog")).splitlines()
        self.assertLess(len([line for line in lines if line and line[0] != "#"]), 10, lines)
        self.assertIn("violation", read(os.path.join(self.work, "bug.html")))

    def test_6_a_version_that_does_not_fit_is_refused(self):
        folder = os.path.join(self.folder, "version")
        os.mkdir(folder)
        for wanted, fits in (("0.1", True), ("0.2", False), ("1.0", False)):
            with open(os.path.join(folder, "CMakeLists.txt"), "w") as file:
                file.write("cmake_minimum_required(VERSION 3.22)\nproject(Wants LANGUAGES CXX)\n"
                           "find_package(VirtualLog %s REQUIRED)\n" % wanted +
                           "if(TARGET VirtualLog::loglet_suite)\n"
                           "  message(FATAL_ERROR \"nobody asked for the suite\")\nendif()\n")
            done = subprocess.run(["cmake", "-S", folder, "-B", os.path.join(folder, wanted),
                                   "-DCMAKE_PREFIX_PATH=" + self.prefix], capture_output=True,
                                  text=True, env=self.environment)
            self.assertEqual(done.returncode == 0, fits, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], defaultTest="OwnLoglet")
