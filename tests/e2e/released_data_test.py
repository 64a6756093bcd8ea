# SPDX-License-Identifier: Apache-2.0
"""released_data_test.py <kvorum-server>

Data directories that released servers have written must open for ever, whole and unchanged.
released/ has such directories for each release, and fingerprints of what a client read from them.
First the data keep the feature level that they were written with, and every
reply must be the old one. Then the level rises, and only replies that it corrects may differ.
The same holds for shards, backups and archives. A Raft log must replay to the digests of its release.
Only the tests that run a released program need `make released`.
"""
import json
import lzma
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import kvorum_sample_data as sample
from kvorum_cluster import LEVEL, Cluster, wait_until
from kvorum_groups import fields_of
from kvorum_releases import COMMITS, unpack
from record_release import FIXTURES, TOOL_LEVEL
from record_replay import digest_of, write_logs
from released_programs import released_program

SERVER = None
# The commits that have shards, backups, archives and users.
WITH_TOOL = [commit for commit, level in COMMITS.items() if level >= TOOL_LEVEL]


class Data(Cluster):
    """The nodes of an archive, on other ports."""

    def __init__(self, archive, folder, *options, start=True):
        shutil.unpack_archive(archive, folder)
        super().__init__(SERVER, nodes=len(os.listdir(folder)), folder=folder, options=options, start=start)

    def level(self, number):
        with self.client(number) as client:
            rows = client("RAFT", "INFO")
        return dict(zip(rows[::2], rows[1::2], strict=True))[b"feature_level"]


class ReleasedData(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="kvorum-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def test_a_single_node(self):
        self.opens("one")

    def test_three_nodes(self):
        self.opens("three")

    def test_two_shards(self):
        for commit in WITH_TOOL:
            archive = os.path.join(FIXTURES, commit, "shards")
            with self.subTest(commit=commit), \
                    Data(archive + ".tar.xz", os.path.join(self.folder, commit)) as cluster:
                def settled(number):
                    with cluster.client(number) as client:
                        leaders = [fields_of(shard)["leader"] for shard in client("RAFT", "GROUPS")]
                    return leaders == [1, 2] and cluster.level(number) == LEVEL
                wait_until(lambda: settled(1) and settled(2), "both shards at the newest level")
                for number in cluster.nodes:
                    self.check(cluster.client(number, proxy=True), archive + ".json")

    def test_documents_filters_and_indexes(self):
        def as_text(reply):
            if isinstance(reply, list):
                return list(map(as_text, reply))
            return reply.decode() if isinstance(reply, bytes) else reply
        fixtures = FIXTURES / "0d336ee"
        reads, replies = zip(*json.loads(lzma.decompress((fixtures / "modules.json.xz").read_bytes())), strict=True)
        with Data(fixtures / "modules.tar.xz", self.folder, start=False) as cluster:
            cluster.nodes[1].dir = os.path.join(self.folder, "modules")
            for level in COMMITS["0d336ee"], LEVEL:
                cluster.start(1, "--feature-level-max", str(level))
                cluster.wait_for_leader()
                wait_until(lambda level=level: cluster.level(1) == level, f"feature level {level}")
                with cluster.client(1) as client:
                    self.assertEqual(as_text(client.pipeline(reads)), list(replies))
                self.assertEqual(cluster.terminate(1), 0)

    def test_a_backup_and_an_archive(self):
        tool = os.path.join(os.path.dirname(SERVER), "kvorum-tool")
        for commit in WITH_TOOL:
            folder = os.path.join(self.folder, commit)
            shutil.unpack_archive(os.path.join(FIXTURES, commit, "archive.tar.xz"), folder)
            for source in (unpack(FIXTURES, commit, "one.backup", folder), os.path.join(folder, "archive")):
                with self.subTest(source=source), Cluster(SERVER, nodes=1, start=False) as cluster:
                    node = cluster.nodes[1]
                    subprocess.run([tool, "restore", source, node.dir, "1"], check=True, capture_output=True,
                                   timeout=60)
                    cluster.start(1)
                    with cluster.client(cluster.wait_for_leader()) as client:
                        self.assertEqual(client("AUTH", "kept", "kept-password"), "OK")
                    self.check(cluster.client(1), os.path.join(FIXTURES, commit, "one.json"))

    def test_the_released_tool_reads_a_new_backup(self):
        for commit in WITH_TOOL:
            with self.subTest(commit=commit):
                tool = released_program(commit, "kvorum-tool", self.folder)
                with Cluster(SERVER, nodes=1, options=("--feature-level-max", COMMITS[commit])) as cluster:
                    with cluster.client(cluster.wait_for_leader()) as client:
                        client("MSET", "small", 1, "large", os.urandom(1 << 20))
                    said = subprocess.check_output(
                        [tool, "backup", f"127.0.0.1:{cluster.nodes[1].port}", os.path.join(self.folder, "backup")],
                        text=True, timeout=60)
                self.assertRegex(said, "2 keys .* verified")

    def test_recorded_logs_replay_to_the_digests_of_their_release(self):
        for commit in COMMITS:
            with self.subTest(commit=commit):
                shutil.unpack_archive(FIXTURES / commit / "replay.tar.xz", os.path.join(self.folder, commit))
                self.replay(commit, json.loads((FIXTURES / commit / "replay.json").read_text()))

    def test_logs_replay_to_the_digests_of_their_release(self):
        """These logs are written now, with other seeds and times than the recorded ones."""
        for commit in COMMITS:
            with self.subTest(commit=commit):
                server = released_program(commit, "kvorum-server", self.folder)
                self.replay(commit, write_logs(server, commit, os.path.join(self.folder, commit)))

    def replay(self, commit, digests):
        self.assertGreaterEqual(len(digests), 4)
        for name, digest in digests.items():
            with Cluster(SERVER, nodes=1, options=("--feature-level-max", COMMITS[commit]), start=False) as new:
                new.nodes[1].dir = os.path.join(self.folder, commit, name)
                new.start(1)
                with new.client(wait_until(new.leader, "a leader")) as client:
                    self.assertEqual(digest_of(client), digest)

    def opens(self, name):
        for commit, level in COMMITS.items():
            archive = os.path.join(FIXTURES, commit, name)
            folder = os.path.join(self.folder, commit)
            with self.subTest(commit=commit), \
                    Data(archive + ".tar.xz", folder, "--feature-level-max", level) as cluster:
                leader = cluster.wait_for_leader()
                self.assertEqual(cluster.level(leader), level)
                self.check(cluster.client(leader, proxy=True), archive + ".json")
                # Another start, now with the newest level.
                for number in cluster.nodes:
                    self.assertEqual(cluster.terminate(number), 0)
                cluster.options[-1] = 0
                cluster.start_all()
                leader = cluster.wait_for_leader()
                wait_until(lambda leader=leader: cluster.level(leader) == LEVEL, "the newest level")
                self.check(cluster.client(leader, proxy=True), archive + ".json")

    def check(self, client, fingerprints):
        with client, open(fingerprints, encoding="utf-8") as file:
            expected, found = json.load(file), sample.read_all(client)
        self.assertEqual([name for name in expected if found[name] != expected[name]], [], "these have changed")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
