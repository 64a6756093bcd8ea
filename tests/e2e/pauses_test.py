# SPDX-License-Identifier: Apache-2.0
"""pauses_test.py <kvorum-server>

All processes stand still for a while, as on a suspended host, and the leader does not come back. A
lock that is taken from the new leader holds its time.
"""
import sys
import time
import unittest

from kvorum_cluster import PATIENCE_S, Cluster

SERVER = None
LOCK_S = 0.6
RESOLUTION_S = 0.005


class Pauses(unittest.TestCase):
    def test_a_lock_holds_its_time(self):
        for pause_s in (0.3, 2):
            with Cluster(SERVER, patient=False) as cluster:
                leader = cluster.wait_for_leader()
                others = [number for number in cluster.nodes if number != leader]
                # The leader's last heartbeats wait in the sockets of the others.
                for number in (*others, leader):
                    cluster.pause(number)
                    time.sleep(0.06)
                time.sleep(pause_s)
                cluster.kill(leader)
                for number in others:
                    cluster.resume(number)
                self.take_locks(cluster, *others)

    def take_locks(self, cluster, mine, other):
        with cluster.client(mine, proxy=True, timeout=PATIENCE_S) as me, \
                cluster.client(other, proxy=True, timeout=PATIENCE_S) as somebody:
            me("SET", "key", "the new leader serves")
            for number in range(3):
                lock = ("SET", f"lock{number}", "v", "NX", "PX", int(LOCK_S * 1000))
                asked = time.monotonic()
                self.assertEqual(me(*lock), "OK")
                while somebody(*lock) != "OK":
                    time.sleep(0.002)
                self.assertGreater(time.monotonic() - asked, LOCK_S - RESOLUTION_S)


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
