# SPDX-License-Identifier: Apache-2.0
"""browser_test.py <kvorum-server>

What the status page shows in headless Chromium. With SCREENSHOTS=folder, also saves pictures.
"""
import html
import os
import re
import subprocess
import sys
import tempfile
import unittest

from kvorum_cluster import ReplyError, wait_until
from kvorum_groups import SLOTS, Groups, key_in

SERVER = None
QUIET = ("--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--hide-scrollbars")


class StatusPageInABrowser(unittest.TestCase):
    def chromium(self, number, *options):
        # The page asks again after a second. Virtual time is much faster, and the figures would look stale.
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
            return subprocess.run(
                ["chromium", *QUIET, f"--user-data-dir={profile}", "--virtual-time-budget=500", *options,
                 f"http://127.0.0.1:{self.cluster.nodes[number].metrics_port}/"],
                capture_output=True, text=True, timeout=120, check=True).stdout

    def look(self, number, state, *problems):
        """The headline's color, and the text of each element with an id."""
        def reported():
            return set(self.cluster.info(number)["problems"].split()) == set(problems or ["none"]) and all(
                name in self.cluster.page(number, "/status.json")[1] for name in problems)
        wait_until(reported, f"the problems {problems}")
        page = self.chromium(number, "--dump-dom")
        if folder := os.environ.get("SCREENSHOTS"):
            for size in ("1200,1100", "390,1700"):
                self.chromium(number, f"--window-size={size}", f"--screenshot={folder}/{state}-{size[:3]}.png")
        parts = re.findall(r'<(p|tbody|section)\b[^>]*id="(\w+)"[^>]*>(.*?)</\1>', page, re.S)
        texts = {name: " ".join(html.unescape(re.sub("<[^>]*>", " ", inner)).split()) for _, name, inner in parts}
        return re.search(r'id="verdict"[^>]*class="(\w+)"', page)[1], texts

    def test_the_headline_says_whether_clients_are_served(self):
        self.cluster = cluster = self.enterContext(Groups(SERVER, first=2, options=("--election-timeout", 1000)))
        leader, other = cluster.settle(2)
        cluster.ask(leader, "CONFIG", "SET", "maxmemory", "64mb")
        self.assertRaises(ReplyError, cluster.ask, leader, "NOSUCH")
        cluster.ask(leader, "GET", "b")
        color, texts = self.look(leader, "healthy")
        self.assertEqual(color, "good", texts)
        self.assertRegex(texts["shards"],
                         rf"^0-8191 this shard .* 3 of 3 8192-16383 .* up failures tolerated: 1 node {other} 3 of 3$")
        self.assertRegex(texts["limits"], "Memory maxmemory, no eviction .* 64 MiB Free disk .* maxclients")
        self.assertIn("1 since startup", texts["errors"])
        self.assertIn("hit rate 0.0%", texts["reads"])

        cluster.kill(follower := leader % 3 + 1)
        color, texts = self.look(leader, "member-down", "member_down")
        self.assertEqual(color, "warn")
        self.assertRegex(texts["verdict"], f"^Serving clients.* A member is down: node {follower}")
        cluster.start(follower)

        cluster.wait_for_health()
        for number in (*{1, 2, 3} - {leader}, leader):
            cluster.ask(number, "CONFIG", "SET", "min-free-disk", "100000gb")
        wait_until(lambda: "disk_full" in cluster.info(leader)["problems"], "a full disk")
        self.assertRaisesRegex(ReplyError, "MISCONF", cluster.ask, leader, "SET", key_in(0, SLOTS // 2 - 1), 1)
        color, texts = self.look(leader, "disk-full", "disk_full", "refusing_writes")
        self.assertEqual(color, "bad")
        self.assertIn("Disk full: writes get MISCONF", texts["verdict"])
        for number in (leader, *{1, 2, 3} - {leader}):
            cluster.ask(number, "CONFIG", "SET", "min-free-disk", "64mb")

        for number in (4, 5, 6):
            cluster.kill(number)
        color, texts = self.look(leader, "shard-down", "shard_down")
        self.assertEqual((color, texts["verdict"]), ("bad", "A shard is unavailable: slots 8192-16383."))
        self.assertRegex(texts["shards"], "8192-16383 id [0-9a-f]{16} unavailable . 0 of 3$")


if __name__ == "__main__":
    SERVER = sys.argv.pop(1)
    unittest.main(verbosity=2)
