# SPDX-License-Identifier: Apache-2.0
"""released_data_test.py <kvorum-server> <folder with data of released commits>

Data directories that released servers have written must open for ever, whole and unchanged. The
folder has one folder for each released commit that began a format, and data.py, which says what a
client read from them. First the data keep the feature level that they were written with, and every
reply must be the old one. Then the level rises, and only replies that it corrects may differ.
"""
import importlib.util
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

from kvorum_cluster import LEVEL, Cluster, wait_until

SERVER = RELEASED = None
# What "three" was written with.
SECRET = "0123456789abcdef0123456789abcdef"
# The commits, and the feature level of their data.
COMMITS = {"a8aa135": 2}


class Data(Cluster):
    """The nodes of an archive, on other ports."""

    def __init__(self, archive, folder, numbers, *options):
        shutil.unpack_archive(archive, folder)
        (top,) = os.listdir(folder)
        super().__init__(SERVER, nodes=len(numbers), folder=folder, options=["--cluster-secret", SECRET, *options])
        for number, node in self.nodes.items():
            node.dir = os.path.join(folder, top, numbers[number - 1])

    def level(self, number):
        with self.client(number) as client:
            rows = client("RAFT", "INFO")
        return dict(zip(rows[::2], rows[1::2], strict=True))[b"feature_level"]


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

    def read(self, cluster, number, seed, expected=None):
        """All that a client can read. With a file it must be what that file says."""
        port = cluster.nodes[number].port
        script = os.path.join(RELEASED, "data.py")
        if expected:
            done = subprocess.run([sys.executable, script, "check", str(port), str(seed), expected],
                                  capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        spec = importlib.util.spec_from_file_location("data", script)
        data = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(data)
        client = data.Client(port)
        with client.socket, client.file:
            # Level 3 writes all digits of large whole scores.
            return repr(data.state(client, seed)).replace(str(2 ** 60), "1152921504606847000")


if __name__ == "__main__":
    SERVER, RELEASED = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
