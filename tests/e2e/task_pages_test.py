# SPDX-License-Identifier: Apache-2.0
"""task_pages_test.py <kvorum-server>

Follows task pages of the manual on the cluster of kvorum-tool init --tls. Needs redis-py.
"""
import re
import shutil
import sys
import time
import unittest
from pathlib import Path

from kvorum_cluster import Client, ReplyError, wait_until
from kvorum_manual import DOCS, code_block, recipe
from kvorum_site import Site
from redis_server import Redis

SERVER = Path(sys.argv.pop(1)).resolve()
INIT, CHECK = recipe("operate/install.md", "Install a cluster")


def archive_index(client: Client) -> int:
    return int(client("INFO", "persistence").split(b"archive_index:")[1].split()[0])


class Tasks(unittest.TestCase):
    def bootstrap(self, more: str = "") -> Site:
        site = self.enterContext(Site(SERVER))
        site.run(INIT + more)
        site.start(*site.configs)
        site.shards("id")
        return site

    def test_a_first_start_without_one_node(self) -> None:
        site = self.enterContext(Site(SERVER))
        site.run(INIT)
        site.start(1, 2)
        (begin,) = recipe("deployment.md", "The first start")
        for machine in site.running:
            wait_until(lambda n=machine: "PONG" in site.run(f"kvorum-tool call kv{n}.example PING || true"), "a reply")
        self.assertEqual(site.run(begin), "OK\n")
        site.run(begin.replace("kv1", "kv2") + " || true")  # it may have joined node 1 already
        self.assertEqual(site.send("SET", "key", 1), "OK")

    def test_a_migration_from_redis_without_tls(self) -> None:
        site, redis = self.bootstrap(), self.enterContext(Redis())
        redis("SET", "key", "moved")
        (line,) = recipe("operate/migrate-from-redis.md", "Migrate from Redis")
        site.run(line.replace("redis.example:6379", f"127.0.0.1:{redis.port}"))
        self.assertEqual(site.send("GET", "key"), b"moved")
        self.assertEqual(site.send("SET", "key", 1), "OK")

    def run_program(self, site: Site, page: str, machine: int) -> str:
        program = code_block(page, "python").replace("kv1.example", "127.0.0.1")
        (site.folder / "first.py").write_text(program.replace("6479", str(site.ports[machine] + 1)))
        return site.run(f"{sys.executable} first.py")

    def test_a_first_connection(self) -> None:
        site = self.bootstrap()
        for machine in site.running:
            self.assertEqual(self.run_program(site, "develop/connect.md", machine), "hello\n")

    def test_a_node_without_a_leader_replies_pong(self) -> None:
        site = self.bootstrap()
        site.run("kvorum-tool call kv1.example CONFIG SET election-park-timeout 100")
        site.kill(2, 3)
        (ping,) = recipe("develop/connect.md", "Connect a program")
        ping = ping.replace("kv1.example -p 6479", f"127.0.0.1 -p {site.ports[1] + 1}")
        wait_until(lambda: "CLUSTERDOWN" in site.run(ping.replace(" ping", " get key")), "the loss of the leader")
        self.assertEqual(site.run(ping), "PONG\n")

    def test_the_examples_print_what_the_pages_show(self) -> None:
        site = self.bootstrap()
        pages = "".join(page.read_text("utf-8") for page in sorted(DOCS.glob("develop/*.md")))
        examples = re.findall(r"\$ python3 docs/(\S+)\n(.*?)```", pages, re.S)
        self.assertEqual(len(examples), 6)
        addresses = " ".join(f"127.0.0.1:{site.ports[machine] + 1}" for machine in site.running)
        for program, output in examples:
            self.assertEqual(site.run(f"{sys.executable} -B {DOCS / program} {addresses}"), output)

    def test_a_cache_evicts_also_after_a_restart(self) -> None:
        site = self.bootstrap()
        configure, use_leases, watch = recipe("develop/cache.md", "Run a cache")
        self.assertEqual(site.run(configure.replace("1gb", "2mb")), "OK\n")
        self.assertEqual(site.run(use_leases).count("OK"), 3)
        site.kill(1, 2, 3)
        site.start(1, 2, 3)
        site.shards("id")
        with site.connect(site.ports[2] + 1) as client:
            for number in range(200):
                self.assertEqual(client("SET", number, "x" * 20_000), "OK")
            wait_until(lambda: client("DBSIZE") < 110, "evictions")
            client("GET", 199)
        wait_until(lambda: "hit rate" in site.run(watch), "the hit rate")

    def test_a_user_and_its_next_password(self) -> None:
        site = self.bootstrap()
        add, remove = recipe("operate/users.md", "Rotate a password")
        for line in *recipe("operate/users.md", "Create a user"), add:
            self.assertEqual(site.run(line), "OK\n")
        site.run(*recipe("operate/certificates.md", "Issue a certificate for a client"))
        self.assertEqual(self.run_program(site, "operate/users.md", 1), "book\n")
        with site.connect(site.ports[1] + 1) as client:
            for password in "old-password", "new-password":
                client("AUTH", "shop", password)
            site.run(remove)
            self.assertEqual(client("SET", "cart:7", 1), "OK")
            self.assertRaisesRegex(ReplyError, "NOPERM", client, "GET", "other")
            self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "AUTH", "shop", "old-password")

    def test_remove_a_shard_and_restore_an_earlier_backup(self) -> None:
        site = self.bootstrap(" kv4.example kv5.example kv6.example --shards 2")
        for number in range(20):
            site.send("SET", number, 1)
        site.send("SET", "key", "saved")
        site.run(recipe("operate/back-up.md", "Sharded clusters")[0])
        for heading in "Rebalance the shards", "Remove a shard":
            site.run(*recipe("operate/shards.md", heading))
        site.kill(4, 5, 6)
        site.run("sed -i '/^cluster-shard 8192-/d; s/^cluster-shard 0-8191/cluster-shard 0-16383/' prod/*/kvorum.conf")
        self.assertEqual(site.shards("slots"), ["0-16383"])
        self.assertEqual(site.send("EXISTS", *range(20)), 20)
        site.send("FLUSHALL")
        site.kill(1, 2, 3)
        self.restore(site, site.folder / "kvorum", "recover/cluster.md", "Keep the present shards")
        self.assertEqual(site.send("EXISTS", *range(20)), 20)

    def test_a_new_cluster_is_restored_into_its_present_layout(self) -> None:
        site = self.bootstrap()
        site.send("SET", "key", "saved")
        site.run(*recipe("operate/back-up.md", "Take a backup"))
        site.send("SET", "key", "later")
        site.kill(1, 2, 3)
        self.restore(site, site.folder / "kvorum.snap", "recover/cluster.md", "Keep the present shards")

    def test_the_checks_before_a_first_split(self) -> None:
        site = self.bootstrap()
        count, forbid = re.findall(r"`(kvorum-tool .*?)`", (DOCS / "develop/several-shards.md").read_text("utf-8"))
        with site.connect(site.ports[1] + 1) as client:
            client("RPOPLPUSH", "a", "b")
            self.assertIn("node 1: cross_slot_commands 1\n", site.run(count))
            site.run(forbid)
            self.assertRaisesRegex(ReplyError, "CROSSSLOT", client, "RPOPLPUSH", "a", "b")
            self.assertIsNone(client("RPOPLPUSH", "{user:7}:cart", "{user:7}:name"))

    def restore(self, site: Site, backup: Path, page: str, heading: str) -> None:
        (line,) = recipe(page, heading)
        for config in (site.configs[machine] for machine in (1, 2, 3)):
            site.run(line.replace("/backup/kvorum", str(backup)).replace("/etc/kvorum/kvorum.conf", str(config)))
        site.start(1, 2, 3)
        site.shards("id")
        self.assertEqual(site.send("GET", "key"), b"saved")

    def install_without_a_start(self, site: Site, machine: int) -> None:
        """Step 3 of a restore on new machines, after the package has started its single node."""
        copied, etc, data = site.configs[machine].parent, site.folder / f"etc{machine}", site.folder / f"data{machine}"
        text = re.sub(r"^dir .*", f"dir {data}", site.configs[machine].read_text(), flags=re.M)
        site.configs[machine].write_text(text.replace(str(copied), str(etc)))
        etc.mkdir()
        site.configs[machine] = etc / "kvorum.conf"
        site.configs[machine].write_text(f"port {site.ports[machine]}\ndir {data}\n")
        site.start(machine)
        with wait_until(lambda: Client(site.ports[machine]), "the package's node") as client:
            wait_until(lambda: client("DBSIZE") == 0, "its first election")
        stop, *lines = code_block("recover/new-machines.md", "sh").splitlines()
        self.assertEqual(stop, "sudo systemctl stop kvorum")
        site.stop(machine)
        for line in lines:
            local = line.replace("/var/lib/kvorum", str(data)).replace("/etc/kvorum", str(etc))
            site.run(f"cd {copied} && " + local.removeprefix("sudo ").replace("-g kvorum", "-g $(id -g)"))
        self.assertEqual({file.stat().st_mode & 0o777 for file in etc.iterdir() if file.name != "log"}, {0o640})
        shutil.rmtree(copied)

    def test_a_drill_with_the_old_password(self) -> None:
        old, new = self.bootstrap(), self.enterContext(Site(SERVER))
        old.send("SET", "key", "saved")
        old.run(*recipe("operate/back-up.md", "Take a backup"))
        old.send("SET", "key", "later")
        backup = old.folder / "kvorum.snap"
        new.run(INIT)
        for password in new.files.rglob("password"):
            shutil.copy(old.files / "password", password)
        for machine in new.configs:
            self.install_without_a_start(new, machine)
        self.restore(new, backup, "recover/new-machines.md", "Restore on new machines")
        new.run(CHECK)
        self.assertEqual(old.send("GET", "key"), b"later")

    def test_new_machines_get_all_that_was_archived(self) -> None:
        for shards, more in (1, ""), (2, " kv4.example kv5.example kv6.example --shards 2"):
            with self.subTest(shards=shards), Site(SERVER) as old, Site(SERVER) as new:
                archive = old.folder / "archive"
                self.archive_and_lose(old, more, archive)
                new.run(INIT)
                restore, resume = recipe("recover/new-machines.md", "Use the archive")
                restore = restore.replace("2026-12-23 10:41:07", time.strftime("%F %T", time.gmtime(time.time() + 60)))
                for config in new.configs.values():
                    line = restore.replace("/archive", str(archive)).replace("/etc/kvorum/kvorum.conf", str(config))
                    self.assertEqual(new.run(line).count("have no write after"), shards)
                new.start(*new.configs)
                wait_until(lambda: new.run(f"{CHECK} || true").count("key expiry is paused") == 3, "all nodes")
                new.run(resume)
                new.shards("id")
                self.assertEqual(new.send("EXISTS", *range(20)), 20)

    def archive_and_lose(self, site: Site, more: str, archive: Path) -> None:
        site.extra += f"archive-dir {archive}\narchive-interval 50\n"
        site.run(INIT + more)
        site.start(*site.configs)
        site.shards("id")
        for number in range(20):
            site.send("SET", number, 1)
        for machine in site.running:
            committed = site.info(machine)["commit_index"]
            with site.connect(site.ports[machine]) as client:
                wait_until(lambda c=client, index=committed: archive_index(c) >= index, "the archive")
        site.kill(*site.running)


if __name__ == "__main__":
    unittest.main(verbosity=2)
