#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""harness_test.py SERVER: the promises of kvorum_cluster.py on which the other tests rely."""
import contextlib
import io
import os
import shutil
import sys
import unittest

from kvorum_cluster import Cluster, wait_until

SERVER = sys.argv.pop(1)


class Harness(unittest.TestCase):
    def test_it_recognizes_a_finished_start(self):
        """Otherwise each cluster would wait for the whole patience of `finish_starts`, and nobody would notice."""
        for size in (1, 3):
            with self.subTest(size=size), Cluster(SERVER, nodes=size) as cluster:
                wait_until(lambda cluster=cluster: all(map(cluster.has_started, cluster.nodes)), "finished starts")

    def test_a_node_without_a_majority_has_not_finished_its_start(self):
        with Cluster(SERVER, start=False) as cluster:
            cluster.start(1)
            self.assertFalse(cluster.has_started(1))

    def test_a_failed_test_shows_the_logs_of_its_cluster_and_keeps_the_folder(self):
        for fails in (False, True):
            cluster = Cluster(SERVER, nodes=1)
            self.addCleanup(shutil.rmtree, cluster.folder, ignore_errors=True)

            class Inner(unittest.TestCase):
                def runTest(self, cluster=cluster, fails=fails):
                    self.enterContext(cluster).wait_for_leader()
                    self.assertFalse(fails)

            with contextlib.redirect_stderr(io.StringIO()) as printed:
                unittest.TextTestRunner(stream=io.StringIO()).run(Inner())
            self.assertEqual("ready for clients" in printed.getvalue(), fails)
            self.assertEqual(os.path.exists(cluster.folder), fails)


if __name__ == "__main__":
    unittest.main()
