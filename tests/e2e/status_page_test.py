# SPDX-License-Identifier: Apache-2.0
"""status_page_test.py <kvorum-server>

The page at the metrics port: when it is shown, what it may load, and what its figures say.
"""
import base64
import hashlib
import json
import re
import sys
import unittest
import urllib.request
from typing import Any

from kvorum_cluster import Cluster, wait_until

SERVER = sys.argv.pop(1)


def status(cluster: Cluster, number: int) -> dict[str, Any]:
    return json.loads(cluster.page(number, "/status.json")[1])


class StatusPage(unittest.TestCase):
    def one(self, *options: str) -> Cluster:
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=options))
        cluster.wait_for_leader()
        return cluster

    def test_other_machines_see_it_only_if_that_is_asked_for(self) -> None:
        everywhere = ("--metrics-bind", "0.0.0.0")
        for options, code in {(): 200, everywhere: 404, (*everywhere, "--metrics-page", "yes"): 200,
                              ("--metrics-page", "no"): 404}.items():
            cluster = self.one(*options)
            for path in ("/", "/status.json"):
                self.assertEqual(cluster.page(1, path)[0], code, options)
                self.assertEqual(cluster.page(1, path, "POST")[0], 405)

    def test_the_policy_allows_its_own_script_and_style_alone(self) -> None:
        cluster = self.one()
        with urllib.request.urlopen(f"http://127.0.0.1:{cluster.nodes[1].metrics_port}/") as reply:
            policy, page = reply.headers["Content-Security-Policy"].split("; "), reply.read().decode()
        self.assertLess({"default-src 'none'", "frame-ancestors 'none'"}, set(policy))
        for name in ("script", "style"):
            (text,) = re.findall(f"<{name}>(.*?)</{name}>", page, re.S)
            digest = base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
            self.assertIn(f"{name}-src 'sha256-{digest}'", policy)
        self.assertNotRegex(page, r"https?://|innerHTML")
        self.assertLessEqual(set(re.findall(r"\bnow\.(\w+)", page)), set(status(cluster, 1)))

    def test_it_counts_and_names_no_key_or_client(self) -> None:
        host = '"</script><b>\\'
        cluster = self.one("--cluster-announce-hostname", host)
        with cluster.client(1) as client:
            client.pipeline([("CLIENT", "SETNAME", "private"), *[("SET", "private", "private")] * 7])
            now = wait_until(lambda: (seen := status(cluster, 1))["writes"] == 7 and seen["keys"] and seen, "7 writes")
        self.assertNotIn("private", str(now))
        self.assertEqual(now["members"][0]["address"], f"{host}:{cluster.nodes[1].port}")

    def test_the_leader_shows_a_dead_member_and_its_lag(self) -> None:
        cluster = self.enterContext(Cluster(SERVER))
        wait_until(lambda: all("ready for clients" in cluster.log_tail(n, 100) for n in cluster.nodes), "all began")
        leader = cluster.wait_for_leader()
        follower = leader % 3 + 1
        wait_until(lambda: "lag" in status(cluster, leader)["members"][follower - 1], "the follower has answered")
        cluster.kill(follower)
        with cluster.cluster_client() as client:
            client("SET", "k", "v")

        def shown() -> bool:
            dead = status(cluster, leader)["members"][follower - 1]
            return not dead["connected"] and dead.get("lag", 0) > 0
        wait_until(shown, "the follower is behind")


if __name__ == "__main__":
    unittest.main(verbosity=2)
