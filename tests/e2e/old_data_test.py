# SPDX-License-Identifier: Apache-2.0
"""old_data_test.py <kvorum-server>

Which file of Redis a new node imports without --import, and when it refuses to guess.
"""
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Client, Cluster, wait_until

SERVER = sys.argv.pop(1)


class InFolder(Cluster):
    """One node without `dir`. Its folder is the working directory."""

    config_file: tuple[str, ...] = ()

    def arguments(self, number: int) -> list[str]:
        node = self.nodes[number]
        return ["env", "-C", node.dir, self.server, *self.config_file, "--port", str(node.port)]


class OldData(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(InFolder(SERVER, nodes=1, start=False))
        self.folder = Path(self.cluster.nodes[1].dir)
        self.folder.mkdir()

    def clear(self) -> None:
        self.cluster.kill_all()
        shutil.rmtree(self.folder)
        self.folder.mkdir()

    def add(self, *names: str) -> None:
        """Each file sets the key `source` to its own name."""
        for name in names:
            path = self.folder / name
            path.parent.mkdir(exist_ok=True)
            if name.endswith(".rdb"):  # a checksum of 0 is not checked
                path.write_bytes(b"REDIS0009\xfe\x00\x00\x06source%c%b\xff" % (len(name), name.encode()) + bytes(8))
                continue
            if path.parent != self.folder:
                Path(f"{path}.manifest").write_text(f"file {path.name}.1.incr.aof seq 1 type i\n")
                path = Path(f"{path}.1.incr.aof")
            path.write_bytes(Client.encode(("SET", "source", name)))

    def source(self, *options: str) -> str | None:
        def read() -> list[bytes | None]:
            with self.cluster.client(1) as client:
                return [client("GET", "source")]
        self.cluster.kill_all()
        self.cluster.start(1, *options)
        value = wait_until(read, "the node serves")[0]
        return None if value is None else value.decode()

    def refusal(self, *options: str) -> str:
        before = sorted(self.folder.rglob("*"))
        ran = subprocess.run([*self.cluster.arguments(1), *options], capture_output=True, text=True,
                             timeout=PATIENCE_S, check=False)
        self.assertEqual(ran.returncode, 1, ran.stdout)
        self.assertEqual(sorted(self.folder.rglob("*")), before)
        self.assertIn("--import", ran.stderr)
        return ran.stderr

    def test_the_file_that_redis_would_load_is_imported(self) -> None:
        rdb, aof, single = "dump.rdb", "appendonlydir/appendonly.aof", "appendonly.aof"
        queue, cache = "appendonlydir/queue.aof", "appendonlydir/cache.aof"
        named = "--dbfilename cache.rdb --appendfilename cache.aof"
        for files, options, wanted in [
                ((rdb, aof), "--appendonly no", rdb), ((rdb, aof, single), "--appendonly yes", aof),
                ((rdb, single), "--appendonly yes", single), ((rdb,), "--appendonly yes", rdb), ((aof,), "", aof),
                ((rdb, queue), "--appendonly no", rdb), ((rdb, "cache.rdb", queue), named, "cache.rdb"),
                (("cache.rdb", cache, queue), named + " --appendonly yes", cache), ((rdb, queue), named, None)]:
            with self.subTest(files=files, options=options):
                self.clear()
                self.add(*files)
                self.assertEqual(self.source("--dir", ".", *options.split()), wanted)

    def test_an_ambiguous_choice_is_refused(self) -> None:
        self.add("appendonlydir/queue.aof")
        self.assertIn("another instance", self.refusal("--dir", "."))
        self.add("appendonlydir/appendonly.aof")
        self.assertIn("Redis would not load", self.refusal("--dir", ".", "--appendonly", "no"))
        self.add("dump.rdb")
        self.assertIn("neither is given", self.refusal("--dir", "."))
        self.assertEqual(self.source("--dir", ".", "--import", "dump.rdb"), "dump.rdb")
        self.assertEqual(self.source("--dir", "."), "dump.rdb")

    def test_a_node_that_has_imported_starts_whatever_lies_beside_it(self) -> None:
        self.add("appendonly.aof")
        self.assertEqual(self.source("--dir", "."), "appendonly.aof")
        self.add("dump.rdb")
        self.assertEqual(self.source("--dir", "."), "appendonly.aof")
        self.assertEqual(self.source("--dir", ".", "--appendonly", "no"), "appendonly.aof")

    def exits_with(self, path: str) -> str:
        self.cluster.kill_all()
        self.cluster.start(1, "--import", path)
        self.assertEqual(self.cluster.nodes[1].process.wait(PATIENCE_S), 1)
        return self.cluster.log_tail(1)

    def test_a_new_import_that_is_refused_stops_the_node_and_an_old_one_does_not(self) -> None:
        self.add("one.rdb")
        self.assertIsNone(self.source())
        with self.cluster.client(1) as client:
            client("SET", "source", "client")
        for _ in range(2):
            self.assertIn("one.rdb is not imported", self.exits_with("one.rdb"))
        (self.folder / "kvorum-data/import-line").unlink()  # as in a directory of 0.8.0
        for _ in range(2):
            self.assertEqual(self.source("--import", "one.rdb"), "client")

    def test_a_second_file_is_not_skipped_in_silence(self) -> None:
        self.add("one.rdb", "two.rdb")
        for _ in range(2):
            self.assertEqual(self.source("--import", "one.rdb"), "one.rdb")
        self.assertIn("already imported", self.exits_with("two.rdb"))
        self.assertEqual(self.source("--import", "one.rdb"), "one.rdb")

    def test_without_a_configuration_file_a_stray_file_gets_a_warning(self) -> None:
        self.add("dump.rdb")
        self.assertIsNone(self.source())
        wait_until(lambda: "restart with --import dump.rdb" in self.cluster.log_tail(1, 1000), "the warning")
        self.assertEqual(self.source("--import", "dump.rdb"), "dump.rdb")

    def test_with_a_configuration_file_a_new_node_does_not_start_empty_beside_them(self) -> None:
        file = Path(self.cluster.folder, "redis.conf")
        file.write_text("timeout 0\n")
        self.cluster.config_file = (str(file),)
        for name in "appendonlydir/appendonly.aof", "appendonly.aof", "dump.rdb":
            self.clear()
            self.add(name)
            self.assertIn(f"the working directory has Redis data ({name}", self.refusal())
        self.assertIsNone(self.source("--dir", "./kvorum-data"))
        self.assertIsNone(self.source(), "an existing node keeps its directory")

    def test_a_backup_script_finds_no_stale_file(self) -> None:
        self.add("dump.rdb")
        self.assertEqual(self.source("--dir", "."), "dump.rdb")
        self.cluster.kill_all()
        self.cluster.start(1, "--dir", ".")
        self.cluster.client(self.cluster.wait_for_leader())("BGSAVE")
        self.assertEqual([path.name for path in self.folder.glob("dump*")], ["dump.rdb.stale"])

    def test_a_file_whose_import_was_refused_is_stale_too(self) -> None:
        self.assertIsNone(self.source("--dir", "."))
        self.cluster.client(1)("SET", "source", "client")
        self.add("dump.rdb")
        (self.folder / "import-line").unlink()  # as in a directory of 0.8.0
        self.assertEqual(self.source("--dir", ".", "--import", "dump.rdb"), "client")
        self.cluster.client(1)("BGSAVE")
        self.assertEqual([path.name for path in self.folder.glob("dump*")], ["dump.rdb.stale"])

    def test_a_script_that_stops_the_node_finds_no_stale_file(self) -> None:
        self.add("dump.rdb")
        self.assertEqual(self.source("--dir", "."), "dump.rdb")
        for option, name in ("NOSAVE", "dump.rdb"), ("SAVE", "dump.rdb.stale"):
            self.cluster.kill_all()
            self.cluster.start(1, "--dir", ".")
            with self.cluster.client(self.cluster.wait_for_leader()) as client:
                client.send(("SHUTDOWN", option))
                wait_until(lambda: not self.cluster.running(), "the node has stopped")
            self.assertEqual([path.name for path in self.folder.glob("dump*")], [name])

    def test_a_file_that_comes_after_the_first_start_is_named(self) -> None:
        self.assertIsNone(self.source("--dir", "."))
        self.add("dump.rdb")
        self.assertIsNone(self.source("--dir", "."))
        wait_until(lambda: "dump.rdb is not loaded" in self.cluster.log_tail(1), "the warning")
        self.assertEqual(self.source("--dir", ".", "--import", "dump.rdb"), "dump.rdb")


if __name__ == "__main__":
    unittest.main(verbosity=2)
