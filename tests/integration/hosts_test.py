"""The library as a guest in other programs: hosts_test.py BUILD_DIR [TEST...]

Each host works, or is refused with a remedy. The class CondaForge needs micromamba. With VLOG_WHEEL set to a
wheel, the Python hosts use an installation of it instead of the checkout.
"""

import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import textwrap
import zipfile

import embedding_rig
import engine_servers
import fixture
from fixture import PATIENCE, ROOT

# The name of each host, and its program. That gets the place of a store in PLACE, and must leave ten records there.
WORKER = """
    import multiprocessing, threading, time
    early = vl.connect(PLACE) if {early} else None
    def append(store):
        time.sleep({pause})
        log = (store or vl.connect(PLACE)).log("default")
        for _ in range(10):
            log.append_async(b"x" * 500_000)
    def work():
        store = None if {pause} > 0.3 else early or vl.connect(PLACE)
        threading.Thread(target=append, args=(store,)).start() if {pause} else append(store)
    if __name__ == "__main__":
        context = multiprocessing.get_context("{method}")
        if "{method}" == "forkserver":
            context.set_forkserver_preload([])
        worker = context.Process(target=work)
        worker.start()
        worker.join()
        sys.exit(worker.exitcode)
"""
ON_NODES = {
    **{f"a worker from {method}{note}": WORKER.format(method=method, pause=pause, early=early)
       for method in ("fork", "forkserver", "spawn")
       for note, pause, early in (("", 0, False), (", with a thread", 0.3, False), (", opened at import", 0, True),
                                  (", opened after its return", 0.4, False))
       if not (early and method == "fork")},
    "dlclose and another dlopen": """
        import _ctypes, ctypes
        name = os.environ.get("VLOG_LIBRARY") or os.path.join(os.path.dirname(vl.__file__), "libvlog.so.0")
        for _ in range(2):
            _ctypes.dlclose(ctypes.CDLL(name)._handle)
        vl.connect(PLACE).log("default").append_all([b"x"] * 10)
    """}
ON_ETCD = {
    "forks while the parent has a store": """
        log = vl.connect(PLACE).log("default")
        for _ in range(5):
            log.append(b"x")
            if os.fork() == 0:
                try:
                    vl.connect(PLACE)
                except vl.Error as error:
                    sys.exit(0 if "open the store only after the fork" in str(error) else str(error))
                sys.exit("the child was not refused")
            assert os.wait()[1] == 0
            log.append(b"x")
    """,
    "forks after the parent has freed its store": """
        import gc
        with vl.connect(PLACE) as store:
            store.log("default").append_all([b"x"] * 5)
        del store
        gc.collect()
        if os.fork() == 0:
            try:
                vl.connect(PLACE)
            except vl.Error as error:
                sys.exit(0 if "open the store only after the fork" in str(error) else str(error))
            sys.exit("the child was not refused")
        assert os.wait()[1] == 0
        vl.connect(PLACE).log("default").append_all([b"x"] * 5)
    """,
    "forks while a store is opening": """
        import signal, time
        for turn in range(10):
            opening = vl.connect_async(PLACE)
            time.sleep(turn / 5000)
            if os.fork() == 0:
                signal.alarm(60)
                try:
                    vl.connect(PLACE)
                except vl.Error as error:
                    assert "fork" in str(error)
                sys.exit(0)
            assert os.wait()[1] == 0
            with opening.result() as store:
                store.log("default").append(b"x")
            del opening, store
    """,
    "forks before any store": """
        vl.open("local").close()
        child = os.fork()
        vl.connect(PLACE).log("default").append_all([b"x"] * 5)
        assert child == 0 or os.wait()[1] == 0
    """}
# What each package does beside the library. The call of gRPC goes to a socket of this process.
PACKAGES = {
    "grpcio": """
        import grpc, socket
        silent = socket.create_server(("127.0.0.1", 0))
        channel = grpc.insecure_channel("127.0.0.1:%d" % silent.getsockname()[1], [("grpc.enable_http_proxy", 0)])
        try:
            channel.unary_unary("/a/b")(b"", timeout=0.3)
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.DEADLINE_EXCEEDED
    """,
    "protobuf": """
        from google.protobuf import struct_pb2
        assert struct_pb2.Value.FromString(struct_pb2.Value(string_value="a").SerializeToString()).string_value == "a"
    """,
    "pyarrow": """
        import pyarrow.compute, pyarrow.parquet
        pyarrow.parquet.write_table(pyarrow.table({"a": ["b"]}), "table.parquet", compression="zstd")
        assert pyarrow.compute.match_substring_regex(pyarrow.parquet.read_table("table.parquet")["a"], "b+")[0].as_py()
    """}
# The macros of an application's source, and the setting that the linker must name; none: it must link.
MACROS = {
    "-DBOOST_ASIO_HAS_IO_URING -DBOOST_ASIO_DISABLE_EPOLL": "boost_asio_disable_epoll",
    **{f"-D{macro}": macro.partition("=")[0].lower() for macro in (
        "BOOST_ASIO_DISABLE_EPOLL", "BOOST_ASIO_DISABLE_EVENTFD", "BOOST_ASIO_DISABLE_THREADS",
        "BOOST_ASIO_DISABLE_THREAD_KEYWORD_EXTENSION", "BOOST_ASIO_ENABLE_HANDLER_TRACKING",
        "BOOST_ASIO_ENABLE_BUFFER_DEBUGGING", "BOOST_ASIO_USE_TS_EXECUTOR_AS_DEFAULT",
        "BOOST_ASIO_NO_TYPEID", "BOOST_ASIO_DISABLE_SMALL_BLOCK_RECYCLING", "BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE=4")},
    "-DBOOST_ASIO_HAS_IO_URING": None,
    "-fno-rtti": None,
    "-DBOOST_ASIO_NO_DEPRECATED -DBOOST_ASIO_DISABLE_BOOST_COROUTINE -DBOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE=2": None}


class Rig(embedding_rig.Rig):
    interpreter = sys.executable

    def variables(self):
        variables = {**super().variables(), "AWS_EC2_METADATA_DISABLED": "true"}
        if not self.nodes:
            del variables["VLOG_CLUSTER"], variables["VLOG_CERTS"]
        if "VLOG_WHEEL" in os.environ:
            if not os.path.exists(self.path("site")):
                with zipfile.ZipFile(os.environ["VLOG_WHEEL"]) as wheel:
                    wheel.extractall(self.path("site"))
            variables |= {"PYTHONPATH": self.path("site"), "VLOG_LIBRARY": ""}
        return variables

    def etcd(self):
        servers = engine_servers.Etcd(self, self.path("etcd"), 1).start()
        servers.leader()
        self.vlog("--engine", servers.url(), "engine", "init")
        return servers.url()

    def check_host(self, code, flag, place):
        def tail():
            said = self.run_vlog(flag, place, "tail", code=None).stdout
            return int(said or 0)
        before = tail()
        script = pathlib.Path(self.path("host.py"))
        script.write_text(f"import os, sys\nimport virtuallog as vl\nPLACE = {place!r}\n" + textwrap.dedent(code))
        self.run_program(self.interpreter, script)
        self.assertEqual(tail(), before + 10)


class Python(Rig):
    def test_on_nodes(self):
        self.secure(1)
        for name, code in ON_NODES.items():
            with self.subTest(name):
                self.check_host(code, "--cluster", self.addresses())

    def test_on_etcd(self):
        url = self.etcd()
        for name, code in ON_ETCD.items():
            with self.subTest(name):
                self.check_host(code, "--engine", url)


class Cpp(Rig):
    def outlive_main(self, *arguments, meanwhile=lambda: None):
        with subprocess.Popen([fixture.program("host-program"), *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True, cwd=self.folder, env=self.variables()) as host:
            try:
                self.assertEqual(host.stdout.readline(), "main has returned\n")
                meanwhile()
                host.communicate("\n", timeout=4 * PATIENCE)
            finally:
                host.kill()
        self.assertEqual(host.returncode, 0)

    def test_a_directory_outlives_main(self):
        self.outlive_main("directory", "data")
        self.assertEqual(self.vlog("--dir", "data", "read"), "first\nlast\n")

    def test_a_store_on_etcd_outlives_main(self):
        url = self.etcd()
        self.outlive_main("client", url)
        self.assertEqual(self.vlog("--engine", url, "read"), "first\nlast\n")

    def test_a_client_and_a_member_with_tls_outlive_main(self):
        def restart():  # which needs new handshakes
            for node in self.nodes[1:]:
                node.stop(signal.SIGKILL)
                node.start()
        first = self.secure(3)
        self.outlive_main("client", self.addresses(), meanwhile=restart)
        first.stop()
        peers = ",".join(f"{node.number}={self.addresses(node.number)}" for node in self.nodes)
        self.outlive_main("member", peers, first.directory, self.certs, meanwhile=restart)
        self.assertEqual(self.vlog("read"), "first\nlast\n" * 2)

    def test_other_settings_of_asio_are_refused(self):
        commands = json.loads((fixture.BUILD / "compile_commands.json").read_text())
        words = shlex.split(next(each["command"] for each in commands if "vlog_async.dir" in each["command"]))
        boost = [word for before, word in zip(words, words[1:]) if "-isystem" in (before, word)]
        self.assertIn('#include "async/asio_settings.h"', (ROOT / "src/async/task.h").read_text())
        for macros, setting in MACROS.items():
            with self.subTest(macros):
                said = self.run_program(os.environ.get("CXX", "c++"), "-std=c++20", *macros.split(), *boost, f"-I{ROOT}/src",
                                        "-xc++", "-", "-xnone", fixture.BUILD / "src/async/libvlog_async.a", "-Wl,--gc-sections",
                                        *self.libraries(), text='#include "async/asio_settings.h"\nint main() {}',
                                        code=1 if setting else 0).stderr
                self.assertRegex(said, rf"{setting}, \d>::BuildVirtualLogWithTheSameSettingOrUseLibvlogSo" if setting else "^$")

    def libraries(self):
        flags = self.run_program("pkg-config", "--libs", "absl_statusor", "absl_str_format", "libisal").stdout
        return [fixture.BUILD / "src/base/libvlog_base.a", *flags.split()]

    def test_libvlog_loads_no_shared_grpc(self):
        archive = self.run_program("cc", "-print-file-name=libgrpc.a").stdout
        if "/" not in archive:
            self.skipTest("gRPC has no static libraries here (environment)")
        self.assertNotRegex(self.run_program("ldd", os.environ["VLOG_LIBRARY"]).stdout, "libgrpc|libgpr|libupb")


class CondaForge(Python):
    """The other Python hosts also run in its newer interpreter."""

    @classmethod
    def setUpClass(cls):
        prefix = fixture.BUILD / "host-tools"
        cls.interpreter = prefix / "bin/python3"
        if not (prefix / "complete").exists():
            shutil.rmtree(prefix, ignore_errors=True)
            subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels",
                            "--channel", "conda-forge", "python", *PACKAGES], check=True)
            (prefix / "complete").touch()

    def test_beside_its_packages_in_either_order(self):
        url = self.etcd()
        ours = 'vl.connect(PLACE).log("default").append_all([b"x"] * 5)\n'
        for name, theirs in ((name, textwrap.dedent(code)) for name, code in PACKAGES.items()):
            for order, code in (("first", theirs + ours + theirs + ours), ("second", ours + theirs + ours + theirs)):
                with self.subTest(f"{name} comes {order}"):
                    self.check_host(code, "--engine", url)


if __name__ == "__main__":
    fixture.main()
