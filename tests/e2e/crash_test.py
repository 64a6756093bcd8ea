# SPDX-License-Identifier: Apache-2.0
"""crash_test.py <kvorum-server> [unittest arguments]

A command that crashes the nodes is named, a crash loop is detected, and kvorum-tool makes a new cluster
without that command. Runs the recipe "A command crashes every node" of released/procedures.md.
"""
import contextlib
import re
import resource
import shlex
import signal
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Cluster, ReplyError, Writer, limited_to, wait_until
from kvorum_groups import fields_of
from kvorum_manual import RELEASED, recipe

SERVER = TOOL = None
DATA_LIMIT = 450 << 20
TOO_LARGE = ("SETBIT", "huge", 4_000_000_000, 1)  # a string of 500 MB
# Directives for the nodes that TOO_LARGE must crash: those that lift a bound which would refuse it.
UNBOUNDED = ("--maxmemory-hard", "64gb")
# About a second. It names a write, so it runs in the log.
SLOW = ("EVAL", "for i = 1, 3e8 do end if ARGV[1] then redis.call('DEL', ARGV[1]) end", 0)


def files_in(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def add_user(client, *rules):
    """A new cluster refuses this until it has raised its feature level."""
    wait_until(lambda: client.pipeline([("ACL", "SETUSER", "app", "on", ">pw", *rules)]) == ["OK"], "a user")


def applying(node):
    """The position in the node's file `applying`, or None."""
    with contextlib.suppress(FileNotFoundError, struct.error):
        index, command = struct.unpack_from("=QI", Path(node.dir, "applying").read_bytes(), 8)
        return f"{index}.{command}" if index else None
    return None


class WithTool(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tool(self, *arguments, code=0, data_limit=None):
        run = subprocess.run([TOOL, *map(str, arguments)], capture_output=True, text=True, timeout=120,
                             check=False, preexec_fn=limited_to(TOOL, data_limit))
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stdout + run.stderr

    def position_of(self, source, text):
        return self.tool("log", source, "--match", text).split()[0]


class Recipe(WithTool):
    def crash(self, cluster):
        """Restarts the nodes, as systemd would, until one reports the crash loop. Returns the position."""
        with cluster.client(cluster.wait_for_leader(), timeout=PATIENCE_S) as client, self.assertRaises(OSError):
            client.pipeline([("SET", "before", 1), TOO_LARGE, ("SET", "after", 1)])

        def gave_up():
            for number, node in cluster.nodes.items():
                if node.running:
                    continue
                if node.process.returncode == 1:
                    return number
                self.assertEqual(node.process.returncode, 4)
                cluster.start(number)
            return None
        log = cluster.log_tail(wait_until(gave_up, "a crash loop", 4 * PATIENCE_S), 1000)
        cluster.kill_all()
        position = re.search(r'crash loop at (\S+) \(setbit\): see "A command crashes every node"', log)[1]
        self.assertIn(f"out of memory while applying {position} (setbit)", log)
        return position

    def test_three_nodes_recover_with_all_other_writes(self):
        cluster = self.enterContext(Cluster(SERVER, options=UNBOUNDED, data_limit=DATA_LIMIT))
        cluster.wait_for_leader()
        writer = Writer(cluster, forgives=(OSError, ReplyError, IndexError))
        wait_until(lambda: writer.acknowledged > 50, "writes")
        for number in cluster.nodes:
            with cluster.client(number) as client:
                client("SAVE")
        wait_until(lambda enough=writer.acknowledged + 50: writer.acknowledged > enough, "writes after the snapshot")
        position = self.crash(cluster)
        writer.ending.set()
        verify, show, restore, *starts = recipe(RELEASED, "A command crashes every node")

        def run(line, directory, **more):
            line = line.replace("OLD-DIR", directory).replace("NEW-DIR", str(self.folder / "new"))
            return self.tool(*shlex.split(line.replace("12.3", position))[1:], data_limit=DATA_LIMIT, **more)

        def end_of_log(directory):
            index, term = re.search(r"last index (\d+) term (\d+)", run(verify, directory)).groups()
            return int(term), int(index)
        old = max((node.dir for node in cluster.nodes.values()), key=end_of_log)
        untouched = files_in(old)
        self.assertRegex(run(show, old), rf"^{position} \S+ db0 setbit huge 4000000000 1\n")
        self.assertIn(f"out of memory while applying {position} (setbit)",
                      self.tool("export", old, self.folder / "dump.rdb", code=4, data_limit=DATA_LIMIT))
        self.assertIn(f"skipped {position} (setbit)", run(restore, old))
        self.assertTrue(files_in(old) == untouched)
        for line in starts:
            number, directory = re.fullmatch(r"kvorum-server kvorum.conf --node-id (\d) --dir (\S+)", line).groups()
            cluster.nodes[int(number)].dir = str(self.folder / {"NEW-DIR": "new", "EMPTY-DIR": number}[directory])
            cluster.start(int(number))

        def voters():
            with cluster.client(cluster.wait_for_leader()) as client:
                return [fields_of(row)["membership"] for row in client("RAFT", "NODES")] == ["voter"] * 3
        wait_until(voters, "three voters")
        writer.stop(at_least=100)
        with cluster.cluster_client() as client:
            self.assertEqual(client("MGET", "before", "huge"), [b"1", None])
            self.assertNotIn(b"expiry_held:1", client("INFO", "persistence"))


class CrashLoop(unittest.TestCase):
    """One node, whose Raft log ends with a slow script of a restricted user."""

    def setUp(self):
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        self.cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--long-command-limit", 100)))
        self.node = self.cluster.nodes[1]
        self.file = Path(self.node.dir, "applying")
        with self.cluster.client(self.cluster.wait_for_leader()) as client:
            add_user(client, "+eval")
            client("SET", "kept", "yes")
            client("AUTH", "app", "pw")
            client.send(SLOW)
            report = r"long-command-limit exceeded while applying (\S+) \(eval\)"
            self.position = wait_until(lambda: re.search(report, self.cluster.log_tail(1)), "the report")[1]
            self.cluster.kill(1)

    def interrupt_replay(self, how):
        self.cluster.start(1)
        wait_until(lambda: b"ready for clients" in Path(self.node.log).read_bytes()[self.node.starts_at:]
                   and applying(self.node) == self.position, "the replay of the script", pause=0.005)
        self.cluster.signal(1, how)
        return self.node.process.wait(PATIENCE_S)

    def assert_refuses_once(self):
        self.cluster.start(1)
        self.assertEqual(self.node.process.wait(PATIENCE_S), 1)
        self.assertIn(f"crash loop at {self.position} (eval)", self.cluster.log_tail(1, 1))
        self.assert_starts()

    def assert_starts(self):
        self.cluster.start(1)
        with self.cluster.client(self.cluster.wait_for_leader()) as client:
            self.assertEqual(client("GET", "kept"), b"yes")
        wait_until(lambda: not self.file.exists(), "the file is removed")

    def test_fatal_signals_name_the_command_and_count(self):
        for how in (signal.SIGABRT, signal.SIGILL):
            self.assertEqual(self.interrupt_replay(how), -how)
            self.assertEqual(self.cluster.log_tail(1, 1),
                             f"kvorum-server: fatal signal {how.name} while applying {self.position} (eval)\n")
        self.assert_refuses_once()

    def test_the_oom_killer_counts(self):
        for _ in range(2):
            self.interrupt_replay(signal.SIGKILL)
            # The next start sees another count of OOM kills than this run has noted.
            content = bytearray(self.file.read_bytes())
            content[47] ^= 1
            self.file.write_bytes(content)
        self.assert_refuses_once()

    def test_a_deliberate_stop_does_not_count(self):
        for _ in range(3):
            self.interrupt_replay(signal.SIGKILL)
        self.assertIn(f"the previous run was killed while applying {self.position} (eval)",
                      self.cluster.log_tail(1, 100))
        self.assertEqual(self.interrupt_replay(signal.SIGTERM), 0)
        self.assert_starts()

    def test_a_corrupt_file_is_ignored(self):
        for content in (b"", b"\1" * 56):
            self.file.write_bytes(content)
            self.assert_starts()
            self.cluster.kill(1)


class Skip(WithTool):
    def values(self, source, keys, *options):
        """The values in a new cluster that is restored from `source`."""
        with Cluster(SERVER, nodes=1, start=False) as cluster:
            self.tool("restore", source, cluster.nodes[1].dir, 1, *options)
            cluster.start(1)
            with cluster.client(cluster.wait_for_leader()) as client:
                return client("MGET", *keys)

    def test_the_other_commands_keep_their_results(self):
        archive = self.folder / "archive"
        cluster = self.enterContext(Cluster(SERVER, 1, ("--archive-dir", archive, "--archive-interval", 50)))
        client = self.enterContext(cluster.client(cluster.wait_for_leader()))
        add_user(client, "+@all", "~t*")
        wait_until(lambda: any(archive.glob("*.snap")), "the archive's snapshot")
        client("SADD", "set", *range(1000))
        # What SPOP picks depends on the command's number in its entry.
        client.pipeline([("SET", "a", 1), ("SET", "unwanted", 1),
                         ("EVAL", "redis.call('SET', 'picked', table.concat(redis.call('SPOP', 'set', 9), ' '))", 0)])
        with cluster.client(1) as app:
            app.pipeline([("AUTH", "app", "pw"), ("MULTI",), ("SET", "t1", 1), ("SET", "t2", 1), ("EXEC",)])
        client.pipeline([("SET", "last", 1), ("SAVE",)])
        keys = ["a", "unwanted", "picked", "t1", "t2", "last"]
        expected = [b"1", None, client("GET", "picked"), None, None, b"1"]
        wait_until(lambda: self.tool("log", archive, "--match", "set last"), "the archive")
        cluster.kill(1)
        for source in (cluster.nodes[1].dir, archive):
            with self.subTest(source=source):
                transaction = self.position_of(source, "set t1")
                self.assertRegex(self.tool("log", source, "--index", transaction),
                                 r"^\S+ \S+ db0 set t1 1\n\S+ \S+ db0 set t2 1\n  user: app\n$")
                skip = "--skip", f"{transaction},{self.position_of(source, 'unwanted')}"
                self.assertEqual(self.values(source, keys, *skip), expected)
                said = self.tool("export", source, self.folder / "dump.rdb", *skip)
                self.assertIn("4 keys", said)
                self.assertIn("warning: later commands were replayed", said)
                with Cluster(SERVER, nodes=1) as other, other.client(other.wait_for_leader()) as reader:
                    self.tool("restore", source, "--to", f"127.0.0.1:{other.nodes[1].port}", *skip)
                    self.assertEqual(reader("MGET", *keys), expected)

    def test_what_cannot_be_skipped_is_refused(self):
        dump, backup, target = (self.folder / name for name in ("dump.rdb", "backup", "new"))
        with Cluster(SERVER, nodes=1) as cluster, cluster.client(cluster.wait_for_leader()) as client:
            client("SET", "key", 1)
            self.tool("backup", f"127.0.0.1:{cluster.nodes[1].port}", backup)
        self.tool("export", backup, dump)
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--import", dump)))
        wait_until(lambda: "import: ended" in cluster.log_tail(1), "the import")
        with cluster.client(1) as client:
            client("SET", "last", 1)
        cluster.kill(1)
        data = cluster.nodes[1].dir
        last = self.position_of(data, "set last")
        entry = last.split(".")[0]
        for skip, why in ((f"{entry}.9", "no such command"), ("99999.1", "no such command"), ("1.1", "no such command"),
                          (f"{entry}.0", "expiry phase"), (entry, "takes positions"), ("", "takes positions"),
                          (f"{last},", "takes positions"), ("x.1", "takes positions"),
                          (self.position_of(data, "feature"), "raises the feature level"),
                          (self.position_of(data, "db0 import "), "step of an import")):
            with self.subTest(skip=skip):
                self.assertIn(why, self.tool("restore", data, target, 1, "--skip", skip, code=1))
        self.assertIn("no such command", self.tool("restore", data, target, 1, "--skip", last, "--index", last, code=1))
        self.assertIn("--skip needs", self.tool("restore", backup, target, 1, "--skip", last, code=1))
        self.assertIn("--skip once", self.tool("export", data, dump, "--skip", last, "--skip", last, code=2))
        self.assertFalse((target / "identity").exists())
        for position in (f"{entry}.9", "99999.1", "1.1"):
            self.assertIn("no command at", self.tool("log", data, "--index", position, code=1))


if __name__ == "__main__":
    SERVER = Path(sys.argv.pop(1)).resolve()
    TOOL = SERVER.with_name("kvorum-tool")
    unittest.main(verbosity=2)
