# SPDX-License-Identifier: Apache-2.0
"""released_data_test.py <kvorum-server>

Data directories that released servers have written must open for ever, whole and unchanged.
released/ has such directories for each release, and fingerprints of what a client read from them.
The same holds for shards, backups and archives, and for two of three nodes. While their level is held, the
data of older releases stay as they are. A Raft log must replay to the digests of its release. Only the tests that
run the newest release need `make released`.

$RELEASED_DATA, or else $RELEASED_PROGRAMS, may name a folder with larger data of each release.
"""
import itertools
import json
import lzma
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import kvorum_sample_data as sample
from kvorum_cluster import LEVEL, MINIMUM_LEVEL, Cluster, Node, ReplyError, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, FIRST_WITH_MODULES, NEWEST, unpack
from record_release import FIXTURES, TOOL_LEVEL, as_text
from record_replay import digest_of, write_logs
from released_programs import released_program

SERVER = None
# The commits that have shards, backups, archives and users.
WITH_TOOL = [commit for commit, level in COMMITS.items() if level >= TOOL_LEVEL]
LARGE_FIXTURES = Path(os.environ.get("RELEASED_DATA") or os.environ.get("RELEASED_PROGRAMS") or "/nonexistent")


class Data(Cluster):
    """The nodes of an archive, on other ports."""

    def __init__(self, archive, *options):
        super().__init__(SERVER, nodes=0, options=options, start=False)
        shutil.unpack_archive(archive, self.folder)
        for number, identity in enumerate(sorted(Path(self.folder).rglob("identity")), 1):
            self.nodes[number] = Node(number, self.folder)
            self.nodes[number].dir = str(identity.parent)

    def level(self, number):
        with self.client(number) as client:
            return fields_of(client("RAFT", "INFO"))["feature_level"]

    def wait_for_level(self, level):
        wait_until(lambda: all(self.level(number) == level for number in self.running()), f"feature level {level}")


class TwoShards(Data):
    def arguments(self, number):
        """With `cluster-nodes`, a node would look for its original at the recorded addresses. The slots in
        `cluster-shard` count only for a new cluster."""
        arguments = super().arguments(number)
        at = arguments.index("--cluster-nodes")
        first, second = arguments[at + 1].split()
        arguments[at:at + 2] = "--cluster-shard", "0-8191", first, "--cluster-shard", "8192-16383", second
        return arguments


class StoredData:
    """The tests for each folder of fixtures. A subclass names the folder, and compares its data set."""

    fixtures = None

    def test_a_single_node(self):
        self.opens("one")

    def test_three_nodes(self):
        self.opens("three")

    def opens(self, name):
        for commit in COMMITS:
            with self.subTest(commit=commit), Data(self.fixtures / commit / f"{name}.tar.xz") as cluster:
                for _start in "converts", "finds the data converted":
                    cluster.start_all()
                    cluster.wait_for_level(LEVEL)
                    self.check(cluster, cluster.wait_for_leader(), commit, name)
                    for number in cluster.nodes:
                        self.assertEqual(cluster.terminate(number), 0)

    def test_two_of_three_nodes(self):
        for commit, missing in zip(COMMITS, itertools.cycle((3, 2, 1))):
            with self.subTest(commit=commit, missing=missing), Data(self.fixtures / commit / "three.tar.xz") as cluster:
                for number in cluster.nodes.keys() - {missing}:
                    cluster.start(number)
                self.check(cluster, cluster.wait_for_leader(), commit, "three")
                cluster.wait_for_level(MINIMUM_LEVEL)
                cluster.start(missing)
                cluster.wait_for_level(LEVEL)
                self.check(cluster, cluster.wait_for_leader(), commit, "three")

    def test_two_shards(self):
        for commit in WITH_TOOL:
            with self.subTest(commit=commit), TwoShards(self.fixtures / commit / "shards.tar.xz") as cluster:
                def settled(number):
                    with cluster.client(number) as client:
                        return [fields_of(shard)["leader"] for shard in client("RAFT", "SHARDS")] == [1, 2]
                cluster.start_all()
                cluster.wait_for_level(LEVEL)
                wait_until(lambda: settled(1) and settled(2), "both shards have leaders")
                for number in cluster.nodes:
                    self.check(cluster, number, commit, "shards")

    def test_documents_filters_and_indexes(self):
        fixtures = self.fixtures / FIRST_WITH_MODULES
        with Data(fixtures / "modules.tar.xz") as cluster:
            for level in COMMITS[FIRST_WITH_MODULES], LEVEL:
                cluster.start(1, "--feature-level-max", str(level))
                cluster.wait_for_leader()
                cluster.wait_for_level(level)
                reads, replies = zip(*json.loads(self.module_reads(fixtures)), strict=True)
                with cluster.client(1) as client:
                    self.assertEqual(as_text(client.pipeline(reads)), list(replies))
                self.assertEqual(cluster.terminate(1), 0)

    def test_a_backup_and_an_archive(self):
        tool = os.path.join(os.path.dirname(SERVER), "kvorum-tool")
        for commit in WITH_TOOL:
            folder = self.enterContext(tempfile.TemporaryDirectory())
            shutil.unpack_archive(self.fixtures / commit / "archive.tar.xz", folder)
            for source in (unpack(self.fixtures, commit, "one.backup", folder), os.path.join(folder, "archive")):
                with self.subTest(commit=commit, source=source), Cluster(SERVER, nodes=1, start=False) as cluster:
                    subprocess.run([tool, "restore", source, cluster.nodes[1].dir, "1"], check=True,
                                   capture_output=True, timeout=60)
                    cluster.start(1)
                    with cluster.client(cluster.wait_for_leader()) as client:
                        wait_until(lambda: fields_of(client("RAFT", "INFO"))["feature_level"] == LEVEL, "the level")
                    self.check(cluster, 1, commit, "one")

    def check(self, cluster, number, commit, name):
        self.compare(cluster, number, name, self.fixtures / commit / f"{name}.json")
        if commit in WITH_TOOL and name in self.with_user:
            with cluster.client(number) as client:
                self.assertEqual(client("AUTH", "kept", "kept-password"), "OK")


class SmallFixtures(StoredData, unittest.TestCase):
    fixtures = FIXTURES
    with_user = ("one",)

    def module_reads(self, fixtures):
        return lzma.decompress((fixtures / "modules.json.xz").read_bytes())

    def compare(self, cluster, number, name, fingerprints):
        with cluster.client(number, proxy=True) as client:
            expected, found = json.loads(fingerprints.read_text()), sample.read_all(client)
        self.assertEqual([key for key in expected if found[key] != expected[key]], [], "these have changed")


@unittest.skipUnless((LARGE_FIXTURES / "data.py").exists(), "RELEASED_DATA names no folder with data.py")
class LargeFixtures(StoredData, unittest.TestCase):
    """The folder's own data.py has written these, and compares them."""

    fixtures = LARGE_FIXTURES
    with_user = ("one", "three", "shards")
    seeds = {"one": 1, "three": 2, "shards": 3}

    def module_reads(self, fixtures):
        return (fixtures / "modules.json").read_bytes()

    def compare(self, cluster, number, name, fingerprints):
        done = subprocess.run([sys.executable, self.fixtures / "data.py", "check",
                               str(cluster.nodes[number].proxy_port), str(self.seeds[name]), fingerprints],
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Held(unittest.TestCase):
    def test_a_majority_is_backed_up_and_finalized(self):
        commit = list(COMMITS)[-2]
        level = COMMITS[commit]
        with Data(FIXTURES / commit / "three.tar.xz", "--feature-level-max", level) as cluster:
            def tool(*words):
                return subprocess.run([Path(SERVER).with_name("kvorum-tool"), *words], text=True, timeout=60,
                                      env={"KVORUMTOOL_CLUSTER": f"127.0.0.1:{cluster.nodes[1].port}"},
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout
            cluster.start(1)
            cluster.start(2)
            wait_until(lambda: tool("status").count(f"feature level {level} is held") == 2, "the reason")
            with cluster.client(1, proxy=True) as client:
                self.assertRaisesRegex(ReplyError, "^CLUSTERDOWN .*upgrade finalize", client, "SET", "k", "v")
            self.assertIn("verified", tool("backup", os.path.join(cluster.folder, "backup")))
            self.assertIn("A rolling upgrade starts from 0.8.0", tool("upgrade", "hold"))
            self.assertEqual([cluster.level(1), cluster.level(2)], [level, level])
            self.assertIn(f"level {MINIMUM_LEVEL} or higher", tool("upgrade", "finalize", "--yes"))
            SmallFixtures().check(cluster, cluster.wait_for_leader(), commit, "three")


class ModulesOff(unittest.TestCase):
    """A Raft log of 0.8.0 with `builtin-modules no`, whose users were given the rule -@json."""

    def setUp(self):
        fixtures = FIXTURES / FIRST_WITH_MODULES
        self.recorded = json.loads((fixtures / "modules-off.json").read_text())
        self.cluster = self.enterContext(Data(fixtures / "modules-off.tar.xz"))
        self.cluster.start(1, "--aclfile", os.path.join(self.cluster.folder, "users.acl"))
        self.client = self.enterContext(self.cluster.client(self.cluster.wait_for_leader()))
        self.cluster.wait_for_level(LEVEL)

    def test_the_log_replays_without_modules(self):
        self.assertEqual(digest_of(self.client), self.recorded["digest"])
        reads, replies = zip(*self.recorded["reads"], strict=True)
        self.assertEqual(as_text(self.client.pipeline(reads)), list(replies))

    def test_the_users_keep_their_permissions(self):
        for user, password in ("from-command", "command-password"), ("from-file", "file-password"):
            self.assertEqual(self.client.pipeline([("AUTH", user, password), ("SET", user, 1)]), ["OK", "OK"])
        # Only the file still has its rule.
        self.assertRaisesRegex(ReplyError, "^NOPERM", self.client, "JSON.SET", "new", "$", "1")


def has_replayed(cluster):
    with cluster.client(1) as client:
        info = fields_of(client("RAFT", "INFO"))
    return info["role"] == "leader" and info["applied_index"] == info["last_index"]


class Replays(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))

    def test_recorded_logs_replay_to_the_digests_of_their_release(self):
        for commit in COMMITS:
            with self.subTest(commit=commit):
                shutil.unpack_archive(FIXTURES / commit / "replay.tar.xz", os.path.join(self.folder, commit))
                self.replay(commit, json.loads((FIXTURES / commit / "replay.json").read_text()))

    def test_logs_replay_to_the_digests_of_the_newest_release(self):
        """These logs are written now, with other seeds and times than the recorded ones."""
        server = released_program(NEWEST, "kvorum-server", self.folder)
        self.replay(NEWEST, write_logs(server, NEWEST, os.path.join(self.folder, NEWEST)))

    def replay(self, commit, digests):
        self.assertGreaterEqual(len(digests), 4)
        for name, digest in digests.items():
            with Cluster(SERVER, nodes=1, options=("--feature-level-max", COMMITS[commit]), start=False) as new:
                new.nodes[1].dir = os.path.join(self.folder, commit, name)
                new.start(1)
                wait_until(lambda: has_replayed(new), "the replay")
                with new.client(1) as client:
                    self.assertEqual(digest_of(client), digest)


class ReleasedTool(unittest.TestCase):
    def test_the_newest_release_reads_a_new_backup(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        tool = released_program(NEWEST, "kvorum-tool", folder)
        with Cluster(SERVER, nodes=1, options=("--feature-level-max", COMMITS[NEWEST])) as cluster:
            with cluster.client(cluster.wait_for_leader()) as client:
                client("MSET", "small", 1, "large", os.urandom(1 << 20))
            said = subprocess.check_output(
                [tool, "backup", f"127.0.0.1:{cluster.nodes[1].port}", os.path.join(folder, "backup")],
                text=True, timeout=60)
        self.assertRegex(said, "2 keys .* verified")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
