#!/usr/bin/env python3
"""The Debian packages that cpack makes, unpacked and used without anything else of this project.

usage: package_test.py SOURCE_DIR BUILD_DIR COMPILER
Exit code 3: this system makes no Debian packages.
"""

import glob
import gzip
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

from python_test import check_examples
from fixture import PATIENCE, environment, free_ports, poll

SOURCE = ""
BUILD = ""
COMPILER = ""
NEEDED = ("dpkg-deb", "dpkg-shlibdeps", "file", "pkg-config", "strip")


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def run(*command: str, code: int = 0, **more: str) -> str:
    """What a command prints, errors too, that ends with `code`."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**environment(), **more}, timeout=600)
    if done.returncode != code:
        raise AssertionError("%s ended with %d:\n%s" %
                             (shlex.join(command), done.returncode, done.stdout))
    return done.stdout


class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = tempfile.mkdtemp(prefix="package-test-")
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.root = os.path.join(cls.folder, "root")
        cls.usr = os.path.join(cls.root, "usr")
        cls.vlog = os.path.join(cls.usr, "bin", "vlog")
        cls.vlogd = os.path.join(cls.usr, "bin", "vlogd")
        packages = os.path.join(cls.folder, "packages")
        run("cpack", "--config", os.path.join(BUILD, "CPackConfig.cmake"), "-B", packages)
        cls.packages = {os.path.basename(path).split("_")[0]: path
                        for path in glob.glob(os.path.join(packages, "*.deb"))}
        for path in cls.packages.values():
            run("dpkg-deb", "-x", path, cls.root)

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def field(self, package: str, name: str) -> str:
        return run("dpkg-deb", "--field", self.packages[package], name).strip()

    def test_there_are_three_packages_that_say_what_they_need(self) -> None:
        self.assertEqual(sorted(self.packages), ["libvlog-dev", "python3-virtuallog", "vlog"])
        for package, needs in (("vlog", ("adduser", "procps", "liblua5.1", "libabsl", "libc6", "libisal", "libprotobuf")),
                               ("python3-virtuallog", ("python3", "libc6", "libprotobuf", "libssl")),
                               ("libvlog-dev", ("libabsl-dev", "libboost", "libisal-dev",
                                                "libprotobuf-dev", "libssl-dev"))):
            self.assertEqual(self.field(package, "Version"), run(self.vlog, "--version").strip())
            depends = self.field(package, "Depends")
            for need in needs:
                self.assertRegex(depends, r"(^|, )%s" % re.escape(need))

    def test_the_scripts_are_scripts_and_the_configuration_is_kept(self) -> None:
        control = self.path("control")
        run("dpkg-deb", "-e", self.packages["vlog"], control)
        self.assertEqual(read(os.path.join(control, "conffiles")), "/etc/vlogd/node.toml\n")
        for script in ("postinst", "prerm", "postrm"):
            self.assertTrue(os.access(os.path.join(control, script), os.X_OK), script)
            run("sh", "-n", os.path.join(control, script))

    def test_scripts_keep_the_unit_enabled_and_the_mode_of_the_data_directory(self) -> None:
        stubs, data = self.path("stubs"), self.path("data")
        os.mkdir(stubs)
        os.mkdir(data)
        for name in ("adduser", "deb-systemd-invoke", "install", "systemctl"):
            with open(os.path.join(stubs, name), "w") as file:
                file.write('#!/bin/sh\necho "called %s $*"\n' % name)
            os.chmod(file.name, 0o755)
        said = ""
        for script, *arguments in (("prerm", "remove"), ("postrm", "remove"),
                                   ("postinst", "configure", "0.1.3")):
            text = run("dpkg-deb", "--info", self.packages["vlog"], script)
            text = text.replace("/run/systemd/system", stubs).replace("/var/lib/vlogd", data)
            said += run("/bin/sh", "-c", text, script, *arguments, PATH=stubs)
        self.assertIn("called deb-systemd-invoke stop vlogd.service", said)
        self.assertNotRegex(said, "disable|called install")

    def test_the_simulator_and_the_key_value_server_run(self) -> None:
        scenario = os.path.join(self.usr, "share/doc/vlog/docs/examples/scenarios/unrest.vlog")
        run(self.vlog + "-sim", scenario, "--seeds", "1")
        self.assertIn(run(self.vlog, "--version"), run(self.vlog + "-kv", "--version"))

    def test_a_missing_certificate_is_not_retried_by_systemd(self) -> None:
        unit = read(os.path.join(self.usr, "lib/systemd/system/vlogd.service"))
        self.assertIn("RestartPreventExitStatus=2", unit)
        config = self.configuration(id="1", data_dir='"%s"' % self.path("no-node"))
        said = run(self.vlogd, "--config", config, "--tls-dir", self.folder, code=2)
        self.assertIn("vlog cert make", said)

    def test_each_file_has_its_place_and_its_owner(self) -> None:
        for package in self.packages:
            listed = run("dpkg-deb", "-c", self.packages[package])
            for line in listed.splitlines():
                self.assertRegex(line, r"^(-rw-r--r--|[d-]rwxr-xr-x|lrwxrwxrwx) root/root .* "
                                       r"\./(etc/|usr/)")
            self.assertEqual(read(os.path.join(self.usr, "share/doc", package, "copyright")),
                             read(os.path.join(SOURCE, "LICENSE")))
        for header in read(os.path.join(SOURCE, "cmake/public_headers.txt")).splitlines():
            if header and not header.startswith("#"):
                self.assertTrue(os.path.exists(os.path.join(self.usr, "include/vlog", header.split()[0])))

    def test_nothing_is_there_for_debuggers(self) -> None:
        self.assertNotIn(".symtab", run("readelf", "-SW", self.vlog, self.vlogd))
        library, = glob.glob(os.path.join(self.usr, "lib/**/libvlog_base.a"), recursive=True)
        self.assertNotIn(".debug_info", run("readelf", "-SW", library))

    def test_the_manual_has_each_command_and_flag(self) -> None:
        pages = {}
        for name in ("man1/vlog.1", "man8/vlogd.8", "man1/vlog-kv.1", "man1/vlog-sim.1"):
            path = os.path.join(self.usr, "share/man", name + ".gz")
            with gzip.open(path, "rt") as file:
                pages[name] = file.read().replace(r"\-", "-")
            if shutil.which("man"):
                shown = run("man", "--warnings", "-l", path, LC_ALL="C")
                self.assertNotIn("warning:", shown)
        commands = run(self.vlog, "--complete", "").split()
        self.assertIn("append", commands)
        for command in commands:
            _, found, section = pages["man1/vlog.1"].partition("\n.SS vlog %s " % command)
            self.assertTrue(found, command)
            own = re.findall(r"^  (--[\w-]+)", run(self.vlog, command, "--help"), re.M)
            for flag in own:
                self.assertIn(r"\fB" + flag, section.partition("\n.SS")[0])
        for flag in re.findall(r"^  (--[\w-]+)", run(self.vlogd, "--help"), re.M):
            self.assertIn(r"\fB%s\fR" % flag, pages["man8/vlogd.8"])

    def test_bash_completes_the_commands(self) -> None:
        script = os.path.join(self.usr, "share/bash-completion/completions/vlog")
        self.assertIn("_vlog vlog", run("bash", "-c", '. "$1" && complete -p vlog', "-", script))

    def test_the_command_line_keeps_a_log_in_a_directory(self) -> None:
        log = ("--dir", self.path("log"))
        self.assertEqual(run(self.vlog, *log, "append", "hello"), "0 0\n")
        run(self.vlog, *log, "reconfigure")
        run(self.vlog, *log, "append", "world")
        self.assertEqual(run(self.vlog, *log, "read"), "hello\nworld\n")

    def test_the_service_runs_what_is_in_the_package(self) -> None:
        unit = read(os.path.join(self.usr, "lib/systemd/system/vlogd.service"))
        command = re.search(r"^ExecStart=(.*)$", unit, re.M).group(1).split()
        self.assertEqual(command[1], "--config")
        for path in (command[0], command[2]):
            self.assertTrue(os.path.isfile(self.root + path), path)
        # The unit makes /var/lib/vlogd, and nothing else can be written.
        state = re.search(r"^StateDirectory=(.*)$", unit, re.M).group(1)
        self.assertIn('\n#data_dir = "/var/lib/%s"\n' % state, read(self.root + command[2]))

    def configuration(self, **settings: str) -> str:
        """The path of the packaged node.toml, with other settings in force."""
        text = read(os.path.join(self.root, "etc/vlogd/node.toml"))
        for name, value in settings.items():
            text, count = re.subn("^#%s = .*$" % name, "%s = %s" % (name, value), text, count=1,
                                  flags=re.M)
            self.assertEqual(count, 1, name)
        path = self.path("node.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def test_a_node_without_a_number_does_not_start(self) -> None:
        self.assertIn("node.id", run(self.vlogd, "--config", self.configuration(), code=2))

    def test_a_node_serves_a_client_that_was_built_with_pkg_config(self) -> None:
        port, = free_ports(1)
        address = "127.0.0.1:%d" % port
        config = self.configuration(id="1", data_dir='"%s"' % self.path("node"),
                                    listen='"%s"' % address, http='""')
        run(self.vlogd, "--config", config, "--init")
        client = self.build("virtuallog-client", "client.cc")
        with open(self.path("node.log"), "w") as log:
            node = subprocess.Popen([self.vlogd, "--config", config], stderr=log, env=environment())
        try:
            cluster = ("--cluster", address)
            poll(lambda: "msg=ready" in read(self.path("node.log")),
                 lambda: read(self.path("node.log")))
            run(self.vlog, *cluster, "append", "hello")
            self.assertEqual(run(self.vlog, *cluster, "read"), "hello\n")
            self.assertEqual(run(client, address), "0 hello\n")
            node.terminate()
            self.assertEqual(node.wait(PATIENCE), 0)
        finally:
            node.kill()
            node.wait()

    def flags(self, package: str) -> list[str]:
        # Only the package's own folder is added: the others are where Debian has them.
        found, = glob.glob(os.path.join(self.usr, "lib/**/%s.pc" % package), recursive=True)
        return run("pkg-config", "--cflags", "--libs", package,
                   PKG_CONFIG_PATH=os.path.dirname(found)).split()

    def build(self, package: str, source: str) -> str:
        """The program that a compiler makes of tests/consumer's source and pkg-config's flags."""
        program = self.path(package)
        run(COMPILER, os.path.join(SOURCE, "tests/consumer/src", source), "-o", program,
            *self.flags(package))
        return program

    def test_pkg_config_finds_the_embedded_log(self) -> None:
        program = self.build("virtuallog-embedded", "main.cc")
        self.assertEqual(run(program, self.path("pkg-config-log")), "0 hello\n")

    def test_cmake_finds_the_embedded_log(self) -> None:
        build = self.path("cmake")
        run("cmake", "-G", "Ninja", "-S", os.path.join(SOURCE, "tests/consumer"), "-B",
            build, "-DCMAKE_PREFIX_PATH=" + self.usr, CXX=COMPILER)
        run("cmake", "--build", build)
        self.assertEqual(run(os.path.join(build, "consumer"), self.path("cmake-log")), "0 hello\n")

    def test_the_python_package_runs_the_examples_by_itself(self) -> None:
        check_examples(self, PYTHONPATH=os.path.join(self.usr, "lib/python3/dist-packages"))

    def test_pkg_config_finds_the_member(self) -> None:
        source = self.path("member.cc")
        with open(source, "w") as file:
            example = read(os.path.join(SOURCE, "docs/examples/member.cc"))
            file.write(re.sub(r'#include "(member/.*)"', r"#include <vlog/\1>", example))
        run(COMPILER, source, "-o", self.path("member"), *self.flags("virtuallog-member"))
        self.assertIn("usage", run(self.path("member"), code=1))

    def test_the_sqlite_example_compiles_as_it_is(self) -> None:
        if not os.path.exists("/usr/include/sqlite3.h"):
            self.skipTest("SQLite is not installed")
        source = os.path.join(SOURCE, "docs/examples/sqlite/service.cc")
        run(COMPILER, source, "-o", self.path("sqlite"), *self.flags("virtuallog-member"), "-lsqlite3")
        self.assertIn("usage", run(self.path("sqlite"), code=1))

    def test_pkg_config_finds_the_c_library(self) -> None:
        if not os.path.exists(os.path.join(self.usr, "include/vlog.h")):
            self.skipTest("the packages have none")
        source = self.path("main.c")
        with open(source, "w") as file:
            file.write("#include <vlog_store.h>\nint main(void) { return 0; }\n")
        flags = self.flags("vlog")
        run("cc", source, "-o", self.path("c"), "-Wl,--no-as-needed", *flags)
        folder = next(flag[2:] for flag in flags if flag.startswith("-L"))
        run(self.path("c"), LD_LIBRARY_PATH=folder)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    SOURCE, BUILD, COMPILER = map(os.path.abspath, sys.argv[1:])
    missing = [program for program in NEEDED if not shutil.which(program)]
    if missing:
        print("skipped: Debian packages are made with %s" % ", ".join(missing))
        sys.exit(3)
    unittest.main(argv=sys.argv[:1])
