# SPDX-License-Identifier: Apache-2.0
"""released_data_test.py <kvorum-server> <folder with data of released commits>

Data directories that released servers have written must open for ever, whole and unchanged. The
folder has one folder for each released commit that began a format, and data.py, which says what a
client read from them. First the data keep the feature level that they were written with, and every
reply must be the old one. Then the level rises, and only replies that it corrects may differ.
The same holds for shards, backups and archives. A Raft log must replay to the digests of its release.
"""
import importlib.util
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

from kvorum_cluster import LEVEL, Cluster, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, unpack
from upgrade_test import CORRECTED

SERVER = RELEASED = None
# What "three" was written with.
SECRET = "0123456789abcdef0123456789abcdef"
# The commits that have shards, backups, archives and users.
WITH_TOOL = [commit for commit, level in COMMITS.items() if level >= 8]
# Results that depend on an entry's seed or time, and a transaction.
REPLAYED = [*CORRECTED, ("SPOP", "set:1", 3), ("SET", "short-lived", 1, "PX", 1), ("INCRBYFLOAT", "float", "0.1"),
            ("SETRANGE", "large", 300_000, "end"),
            ("EVAL", "redis.call('SET', 'random', math.random() .. redis.call('TIME')[2])", 0),
            ("MULTI",), ("RPUSH", "queue", "a", "b"), ("LPOP", "queue"), ("EXEC",)]


class Data(Cluster):
    """The nodes of an archive, on other ports."""

    def __init__(self, archive, folder, numbers, *options, server=None):
        shutil.unpack_archive(archive, folder)
        (top,) = os.listdir(folder)
        super().__init__(server or SERVER, nodes=len(numbers), folder=folder,
                         options=["--cluster-secret", SECRET, *options])
        for number, node in self.nodes.items():
            node.dir = os.path.join(folder, top, numbers[number - 1])

    def level(self, number):
        with self.client(number) as client:
            rows = client("RAFT", "INFO")
        return dict(zip(rows[::2], rows[1::2], strict=True))[b"feature_level"]


def data_module():
    spec = importlib.util.spec_from_file_location("data", os.path.join(RELEASED, "data.py"))
    data = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(data)
    return data


def digest_of(client):
    """The newest digest, with its index and its slots."""
    fields = fields_of(client("RAFT", "DIGEST"))
    del fields["equal_at"]
    return fields


class ReleasedData(unittest.TestCase):
    def setUp(self):
        if not os.path.isdir(RELEASED):
            self.skipTest(f"the released data are missing: {RELEASED}")
        folder = tempfile.TemporaryDirectory(prefix="kvorum-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def test_a_single_node(self):
        self.opens("one", [""], seed=1)

    def test_three_nodes(self):
        self.opens("three", ["1", "2", "3"], seed=2)

    def test_two_shards(self):
        for commit in WITH_TOOL:
            archive = os.path.join(RELEASED, commit, "shards")
            with self.subTest(commit=commit), \
                    Data(archive + ".tar.xz", os.path.join(self.folder, commit), ["1", "2"]) as cluster:
                def settled(number):
                    with cluster.client(number) as client:
                        leaders = [fields_of(shard)["leader"] for shard in client("RAFT", "GROUPS")]
                    return leaders == [1, 2] and cluster.level(number) == LEVEL
                wait_until(lambda: settled(1) and settled(2), "both shards at the newest level")
                for node in cluster.nodes.values():
                    self.check(node.proxy_port, 3, archive + ".json")

    def test_a_backup_and_an_archive(self):
        tool = os.path.join(os.path.dirname(SERVER), "kvorum-tool")
        for commit in WITH_TOOL:
            folder = os.path.join(self.folder, commit)
            shutil.unpack_archive(os.path.join(RELEASED, commit, "archive.tar.xz"), folder)
            for source in (unpack(RELEASED, commit, "one.backup", folder), os.path.join(folder, "archive")):
                with self.subTest(source=source), Cluster(SERVER, nodes=1, start=False) as cluster:
                    node = cluster.nodes[1]
                    subprocess.run([tool, "restore", source, node.dir, "1"], check=True, capture_output=True,
                                   timeout=60)
                    cluster.start(1)
                    with cluster.client(cluster.wait_for_leader()) as client:
                        self.assertEqual(client("AUTH", "kept", "kept-password"), "OK")
                    self.check(node.port, 1, os.path.join(RELEASED, commit, "one.json"))

    def test_the_released_tool_reads_a_new_backup(self):
        for commit in WITH_TOOL:
            with self.subTest(commit=commit), \
                    Cluster(SERVER, nodes=1, options=("--feature-level-max", COMMITS[commit])) as cluster:
                with cluster.client(cluster.wait_for_leader()) as client:
                    client("MSET", "small", 1, "large", os.urandom(1 << 20))
                said = subprocess.check_output(
                    [unpack(RELEASED, commit, "kvorum-tool", self.folder), "backup",
                     f"127.0.0.1:{cluster.nodes[1].port}", os.path.join(self.folder, "backup")], text=True, timeout=60)
                self.assertRegex(said, "2 keys .* verified")

    def test_logs_replay_to_the_digests_of_their_release(self):
        """The released server adds commands of every kind to its data. A digest covers a quarter of the slots."""
        for commit, level in COMMITS.items():
            with self.subTest(commit=commit), \
                    Data(os.path.join(RELEASED, commit, "one.tar.xz"), os.path.join(self.folder, commit), [""],
                         server=unpack(RELEASED, commit, "kvorum-server", self.folder)) as old, \
                    old.client(old.wait_for_leader()) as client:
                commands = data_module().commands(4)
                for first in range(0, len(commands), 100):
                    client.pipeline(commands[first:first + 100])
                slots = set()
                while len(slots) < 16384:
                    client.pipeline(REPLAYED)
                    before = digest_of(client)
                    while (digest := digest_of(client)) == before:
                        client("INCR", "entries")
                    self.assertEqual(self.replayed(old, level), digest)
                    slots.update((digest["first_slot"] + n) % 16384 for n in range(digest["slots"]))

    def replayed(self, old, level):
        """The newest digest of the new server, on a copy of the directory of `old`."""
        with Cluster(SERVER, nodes=1, options=("--feature-level-max", level), start=False) as new:
            old.pause(1)
            shutil.copytree(old.nodes[1].dir, new.nodes[1].dir)
            old.resume(1)
            new.start(1)
            with new.client(new.wait_for_leader()) as client:
                return digest_of(client)

    def opens(self, name, numbers, seed):
        for commit, level in COMMITS.items():
            archive = os.path.join(RELEASED, commit, name)
            folder = os.path.join(self.folder, commit)
            with self.subTest(commit=commit), \
                    Data(archive + ".tar.xz", folder, numbers, "--feature-level-max", level) as cluster:
                leader = cluster.wait_for_leader()
                self.assertEqual(cluster.level(leader), level)
                before = self.read(cluster, leader, seed, archive + ".json")
                # Another start, now with the newest level.
                for number in cluster.nodes:
                    self.assertEqual(cluster.terminate(number), 0)
                cluster.options[-1] = 0
                cluster.start_all()
                leader = cluster.wait_for_leader()
                wait_until(lambda leader=leader: cluster.level(leader) == LEVEL, "the newest level")
                self.assertEqual(self.read(cluster, leader, seed), before)

    def check(self, port, seed, expected):
        done = subprocess.run([sys.executable, os.path.join(RELEASED, "data.py"), "check", str(port), str(seed),
                               expected], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def read(self, cluster, number, seed, expected=None):
        """All that a client can read. With a file it must be what that file says."""
        port = cluster.nodes[number].port
        if expected:
            self.check(port, seed, expected)
        data = data_module()
        client = data.Client(port)
        with client.socket, client.file:
            # Level 3 writes all digits of large whole scores.
            return repr(data.state(client, seed)).replace(str(2 ** 60), "1152921504606847000")


if __name__ == "__main__":
    SERVER, RELEASED = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
