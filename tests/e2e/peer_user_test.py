# SPDX-License-Identifier: Apache-2.0
"""peer_user_test.py <kvorum-server>

Without a cluster-secret, nodes on one machine link only if one user runs them. Needs root.
"""
import os
import shutil
import sys
import unittest

from kvorum_cluster import SECRET, Cluster, wait_until

SERVER = sys.argv.pop(1)
NOBODY = 65534
REFUSED = "is no process of this node's user"


class TwoUsers(Cluster):
    """Node 3 belongs to another user than the first two."""

    def __init__(self, *options: str) -> None:
        super().__init__(SERVER, start=False, options=options)
        os.chmod(self.folder, 0o755)
        os.mkdir(self.nodes[3].dir)
        os.chown(self.nodes[3].dir, NOBODY, NOBODY)
        self.copy = shutil.copy(SERVER, self.folder)

    def arguments(self, number: int) -> list[str]:
        words = super().arguments(number)
        at = words.index("--cluster-secret")
        del words[at:at + 2]
        if number < 3:
            return words
        return ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", self.copy, *words[1:]]


@unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "needs root and setpriv")
class PeerUser(unittest.TestCase):
    def test_another_user_neither_calls_nor_is_called(self) -> None:
        cluster = self.enterContext(TwoUsers())
        cluster.start_all()
        for number in 1, 3:
            cluster.wait_for_log(number, REFUSED)
            with cluster.client(number) as client:
                client("RAFT", "BEGIN")
        wait_until(lambda: cluster.has_started(1), "a leader among the first two nodes")
        cluster.wait_for_log(1, "peer link refused: there is no cluster-secret")
        with cluster.client(3) as client:
            info = client("RAFT", "INFO")
        self.assertEqual(info[info.index(b"met_nodes") + 1], b"3")

    def test_a_secret_or_a_trusted_network_admits_it(self) -> None:
        for options in ("--cluster-secret", SECRET), ("--cluster-trust", "127.0.0.1"):
            with self.subTest(options[0]), TwoUsers(*options) as cluster:
                cluster.start_all()
                cluster.wait_for_leader()
                with wait_until(lambda: cluster.client(3, proxy=True), "node 3") as client:
                    wait_until(lambda: client("SET", "k", 1), "a write")


if __name__ == "__main__":
    unittest.main()
