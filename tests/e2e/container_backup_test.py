# SPDX-License-Identifier: Apache-2.0
"""container_backup_test.py <kvorum-server>

`kvorum-tool backup` as in a pod: with a read-only /tmp, and a host name for several nodes. The tool runs in a
private mount namespace.
"""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, Cluster, ReplyError, wait_until
from kvorum_groups import fields_of

SERVER = sys.argv.pop(1)
TOOL = Path(SERVER).resolve().with_name("kvorum-tool")
READ_ONLY_TMP = "mount --rbind /tmp /tmp && mount -o remount,bind,ro /tmp"


class InContainer(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        options = ("--bind", "127.0.0.3", "--cluster-announce-ip", "127.0.0.3")
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=options, start=False))
        cluster.nodes[1].host = "127.0.0.3"
        cluster.start(1)
        with cluster.client(cluster.wait_for_leader()) as client:
            wait_until(lambda: fields_of(client("RAFT", "INFO"))["feature_level"] == LEVEL, "the newest level")
            client("SET", "key", "value")
        self.port = cluster.nodes[1].port

    def tool(self, mounts, *arguments):
        def run(*command):
            return subprocess.run(["unshare", "-rm", "sh", "-c", f'{mounts} && exec "$@"', "sh", *command],
                                  cwd=self.folder, env={"PATH": os.environ["PATH"], "RESOLV_MULTI": "on"},
                                  capture_output=True, timeout=120, check=False)
        if (probe := run("true")).returncode != 0:
            self.skipTest(f"no private mounts: {probe.stderr.decode().strip()}")
        return run(TOOL, *arguments)

    def test_the_working_directory_replaces_a_read_only_tmp(self):
        backup = ("backup", f"127.0.0.3:{self.port}", "-")
        done = self.tool(READ_ONLY_TMP, *backup)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(list(self.folder.iterdir()), [])
        self.assertIn(b"1 keys", subprocess.check_output([TOOL, "verify", "-"], input=done.stdout))
        self.assertIn(b"set TMPDIR", self.tool(f"{READ_ONLY_TMP} && cd /tmp", *backup).stderr)

    def test_the_first_address_of_a_name_is_a_waiting_node(self):
        waiting = self.enterContext(Cluster(SERVER, options=("--bind", "127.0.0.1"), start=False))
        waiting.nodes[1].port = self.port
        waiting.start(1)
        with wait_until(lambda: waiting.client(1), "the waiting node listens") as client:
            self.assertRaisesRegex(ReplyError, "LOADING", client, "RAFT", "NODES")
        (self.folder / "hosts").write_text("127.0.0.1 nodes.test\n127.0.0.3 nodes.test\n")
        for target in (["file"], ["directory", "--all-shards"]):
            with self.subTest(target):
                done = self.tool("mount --bind hosts /etc/hosts", "backup", f"nodes.test:{self.port}", *target)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertIn(b"1 keys", done.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
