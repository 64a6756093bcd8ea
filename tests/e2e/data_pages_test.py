# SPDX-License-Identifier: Apache-2.0
"""data_pages_test.py <kvorum-server>

Follows the manual's pages that bring keys back or copy them elsewhere, on the cluster of kvorum-tool init --tls.
"""
import re
import shutil
import sys
import unittest
from pathlib import Path

from kvorum_cluster import wait_until
from kvorum_manual import code_block, key_restores, recipe
from kvorum_site import Site
from redis_server import Redis, info

SERVER = Path(sys.argv.pop(1)).resolve()
INIT, _ = recipe("operate/install.md", "Install a cluster")
(BACKUP,) = recipe("operate/back-up.md", "Take a backup")
KEYS = "cart:7", "cart:8", "cart:9"


class Data(unittest.TestCase):
    def setUp(self) -> None:
        self.site = site = self.enterContext(Site(SERVER))
        site.extra += f"archive-dir {site.folder}/archive\narchive-interval 50\n"
        site.run(INIT)
        site.start(1, 2, 3)
        site.shards("id")
        for key in KEYS:
            site.send("SET", key, "saved")

    def run_line(self, line: str) -> str:
        return self.site.run(re.sub(r" /(?=archive|restored)", " ", line))

    def wait_for_the_archive(self) -> None:
        wait_until(lambda: " 3 keys" in self.run_line("kvorum-tool verify /archive || true"), "the archive", pause=0.2)

    def test_missing_and_damaged_keys(self) -> None:
        site = self.site
        site.run(BACKUP)
        site.send("MSET", "cart:7", "damaged", "cart:8", "newer")
        site.send("DEL", "cart:9")
        missing, damaged = key_restores()
        self.assertIn("skip db0 cart:7", site.run(missing + " --dry-run"))
        site.run(missing)
        self.assertIn("restore db0 cart:7", site.run(damaged + " --dry-run"))
        self.assertEqual(site.send("MGET", *KEYS), [b"damaged", b"newer", b"saved"])
        self.assertEqual(site.run(damaged), code_block("recover/keys.md", "text"))
        self.assertEqual(site.send("MGET", *KEYS), [b"saved", b"newer", b"saved"])
        self.assertIn("0 keys restored, 0 exist", site.run(damaged.replace("cart:7", "other")))
        site.run(missing + " --replace")
        self.assertEqual(site.send("MGET", *KEYS), [b"saved"] * 3)

    def test_undo_a_command(self) -> None:
        self.wait_for_the_archive()
        self.site.send("FLUSHALL")
        self.site.send("SET", "cart:8", "newer")
        find, dry_run, undo = recipe("recover/undo-command.md", "Undo any command")
        (position,) = wait_until(lambda: re.findall(r"(\S+) \S+ db0 flushall", self.run_line(find)), "the command")
        self.assertIn("restore db0 cart:7", self.run_line(dry_run.replace("5112.3", position)))
        for option, value in ("", b"newer"), (" --replace", b"saved"):
            self.run_line(undo.replace("5112.3", position) + option)
            self.assertEqual(self.site.send("MGET", *KEYS), [b"saved", value, b"saved"])

    @unittest.skipUnless(shutil.which("restic"), "restic is not installed")
    def test_a_backup_returns_from_restic(self) -> None:
        self.wait_for_the_archive()
        variables = "export RESTIC_REPOSITORY=$PWD/restic RESTIC_CACHE_DIR=$PWD/cache RESTIC_PASSWORD=secret; "
        for line in "restic init", *recipe("operate/back-up.md", "Copy backups to other storage"):
            self.run_line(variables + line)
        self.assertNotIn("no backup known", self.site.run("kvorum-tool status"))
        fetch = " && ".join(recipe("operate/back-up.md", "Get a backup back from restic"))
        self.assertEqual(self.run_line(variables + fetch).count(": 3 keys at index"), 2)

    def test_redis_loads_an_export(self) -> None:
        self.site.run(BACKUP)
        self.site.run(*recipe("operate/migrate-to-redis.md", "Export an RDB file"))
        with Redis("--dir", self.site.folder) as redis:
            self.assertEqual(redis("MGET", *KEYS), [b"saved"] * 3)

    def test_a_migration_to_redis(self) -> None:
        site, files = self.site, self.site.files
        redis = self.enterContext(Redis(
            "--tls-replication", "yes", "--tls-ca-cert-file", files / "ca.crt", "--tls-cert-file", files / "client.crt",
            "--tls-key-file", files / "client.key", "--masterauth", (files / "password").read_text().strip()))
        follow, pause, cut_over = (
            line.replace("redis-cli -h redis.example", f"env -u REDISCLI_AUTH redis-cli -h 127.0.0.1 -p {redis.port}")
            for line in recipe("operate/migrate-to-redis.md", "Migrate to Redis"))
        self.assertEqual(site.run(follow.replace("kv2.example 6379", f"127.0.0.1 {site.ports[2]}")), "OK\n")
        wait_until(lambda: info(redis)["master_link_status"] == "up", "the full sync")
        site.send("SET", "cart:9", "last")
        self.assertEqual(site.run(pause).count("OK"), 3)
        (offset,) = re.findall(r"\bstream_offset:(\d+)", site.run("kvorum-tool call --all-shards INFO replication"))
        wait_until(lambda: int(info(redis)["slave_repl_offset"]) >= int(offset), "the leader's offset")
        self.assertEqual(site.run(cut_over), "OK\n")
        self.assertEqual(redis("MGET", *KEYS), [b"saved", b"saved", b"last"])
        self.assertEqual(redis("SET", "after", 1), "OK")


if __name__ == "__main__":
    unittest.main(verbosity=2)
