# SPDX-License-Identifier: Apache-2.0
"""released_scripts_test.py <kvorum-server>

Lua's libraries are replicated behaviour. A node that replays the Raft log of a release runs its scripts again.
On random input, their results, errors, allocations and costs must be those of that release.
record_scripts.py has the scripts, and has recorded the logs.
"""
import json
import shutil
import sys
import unittest

from kvorum_cluster import PATIENCE_S, Cluster
from kvorum_releases import COMMITS
from record_release import FIXTURES
from record_replay import digest_of

SERVER = sys.argv.pop(1)


class ReleasedScripts(unittest.TestCase):
    def test_recorded_scripts_replay_to_the_results_of_their_release(self):
        for commit in COMMITS:
            with self.subTest(commit=commit), Cluster(SERVER, nodes=1, start=False) as cluster:
                recorded = json.loads((FIXTURES / commit / "scripts.json").read_text())
                shutil.unpack_archive(FIXTURES / commit / "scripts.tar.xz", cluster.folder)
                cluster.start(1)
                with cluster.client(cluster.wait_for_leader(4 * PATIENCE_S)) as client:
                    changed = [key for key, value in recorded["results"].items()
                               if client("GET", key) != value.encode()]
                    self.assertEqual(changed, [], "these scripts have another result")
                    self.assertEqual(digest_of(client), recorded["digest"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
