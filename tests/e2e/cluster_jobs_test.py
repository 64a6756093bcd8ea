# SPDX-License-Identifier: Apache-2.0
"""cluster_jobs_test.py <kvorum-server>

Runs the manual's jobs of kvorum-tool, with mutual TLS, an ACL user and two shards.
"""
import re
import shutil
import sys
import time
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, Cluster, ReplyError, wait_until
from kvorum_manual import DOCS, recipe
from kvorum_releases import COMMITS, NEWEST
from kvorum_site import Site
from released_programs import released_program

SERVER = Path(sys.argv.pop(1)).absolute()
CARTS = {f"cart:{n}": b"%d" % n for n in range(20)}
INIT, CHECK = recipe("operate/install.md", "Install a cluster")
SECOND_SHARD = " kv4.example kv5.example kv6.example --shards 2"


class Jobs(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Site(SERVER))

    def job(self, page, heading, **options):
        return "".join(self.site.run(line, **options) for line in recipe(page, heading))

    def wait_for_level(self, level):
        self.site.shards("id")
        wait_until(lambda: all(self.site.info(n)["feature_level"] == level for n in self.site.running), "the level")

    def fill(self, level=LEVEL):
        self.wait_for_level(level)
        self.site.run("kvorum-tool call --follow kv1.example ACL SETUSER admin on '>secret' '~*' '&*' +@all")
        self.site.login = ("admin", "secret")
        self.site.shards("id")
        for key, value in CARTS.items():
            self.site.send("SET", key, value)

    def bootstrap(self, more=""):
        self.site.run(INIT + more)
        self.site.start(*self.site.configs)
        self.fill()

    def assert_has(self, keys):
        self.site.shards("id")
        self.assertEqual({key: self.site.send("GET", key) for key in keys}, keys)

    def on_machine(self, machine, line, **options):
        config = self.site.configs[machine]
        line = line.replace("/var/lib/kvorum", str(config.with_name("data"))).replace(" /archive", " archive")
        return self.site.run(line.replace("/etc/kvorum/kvorum.conf", str(config)), **options)

    def restore_all(self, line):
        machines = list(self.site.running)
        self.site.kill(*machines)
        ids = {re.search(r"new cluster (\w+)", self.on_machine(machine, line))[1] for machine in machines}
        self.assertEqual(len(ids), 1)
        self.site.start(*machines)

    def test_split_replace_and_restore(self):
        site = self.site
        self.bootstrap()
        self.assertIn("leader", site.run(CHECK.replace("kvorum-tool", "KVORUMTOOL_USER=default kvorum-tool")))
        self.job("operate/back-up.md", "Take a backup")
        with site.connect(site.ports[1] + 1) as client:
            client("SWAPDB", 1, 2)
        self.assertIn("swapdb", self.job("operate/shards.md", "Split a shard", code=1).lower())
        site.run(recipe("operate/shards.md", "Split a shard")[0] + " --force")
        self.job("operate/shards.md", "Split a shard")  # a second run changes nothing
        self.assertEqual([age is None for age in site.shards("backup_age_seconds")], [False, True])
        site.kill(5)
        replace = recipe("operate/members.md", "Replace a failed node")[0].replace("2 kv4", "5 kv7")
        wait_until(lambda: site.info(4)["leader"] in {4, 6}, "a leader")
        site.run(replace, answer="no", code=1)
        site.run(replace)
        site.run(replace)
        self.assertEqual([[node["id"] for node in nodes] for nodes in site.shards("nodes")], [[1, 2, 3], [4, 6, 7]])
        self.job("operate/back-up.md", "Sharded clusters")
        site.send("SET", "later", 1)
        (restore,) = recipe("recover/cluster.md", "Restore a cluster")
        self.assertIn("stop it first", self.on_machine(1, restore, code=1))
        self.restore_all(restore)
        self.assert_has(CARTS | {"later": None})
        self.job("operate/members.md", "Remove a node")
        site.kill(4)
        self.assertEqual(site.shards("failures_tolerated"), [1, 0])
        self.job("operate/members.md", "Add a node")
        self.assertEqual(site.shards("failures_tolerated"), [1, 1])

    def test_a_restore_changes_the_members_only_on_request(self):
        site = self.site
        self.bootstrap(SECOND_SHARD)
        self.job("operate/back-up.md", "Sharded clusters")
        for config in site.configs.values():
            config.write_text(re.sub(r"( 3=\S+)(\n.*)( 4=\S+)", r"\3\2\1", config.read_text()))
        (restore,) = recipe("recover/cluster.md", "Restore a cluster")
        site.kill(1)
        site.run(f"sed 's/=127.0.0.1/=127.0.0.2/g' {site.configs[1]} >moved.conf")
        self.assertIn("--new-members", site.run(restore.replace("/etc/kvorum/kvorum.conf", "moved.conf"), code=1))
        site.start(1)
        self.assert_has(CARTS)
        self.restore_all(restore + " --new-members")
        self.assertEqual([[node["id"] for node in nodes] for nodes in site.shards("nodes")], [[1, 2, 4], [3, 5, 6]])
        self.assert_has(CARTS)

    def test_every_member_knows_the_last_backup(self):
        site = self.site
        self.bootstrap()
        self.job("operate/back-up.md", "Take a backup")
        taken = max(site.info(n)["last_backup_ms"] for n in site.running)
        self.assertAlmostEqual(taken / 1000, time.time(), delta=600)
        self.job("operate/members.md", "Add a node")
        wait_until(lambda: all(site.info(n)["last_backup_ms"] == taken for n in site.running), "the time is shared")
        wait_until(site.configs[4].with_name("data").joinpath("last-backup").exists, "the time is stored")
        site.kill(1, 2, 3, 4)
        site.start(4)
        wait_until(lambda: site.info(4)["last_backup_ms"] == taken, "the time after a restart")

    def flush(self):
        for machine in 1, 4:
            self.site.run(f"kvorum-tool call --follow kv{machine}.example FLUSHALL")

    def test_undo_a_flush(self):
        self.bootstrap(SECOND_SHARD)
        self.assertIn("no such flush", self.job("recover/undo-flush.md", "Undo a FLUSHALL", code=1))
        self.flush()
        self.site.send("SET", "cart:0", "newer")
        # The run ends when its output closes, which the process that cleans up holds open.
        self.site.run("mkdir tmp; TMPDIR=tmp kvorum-tool undo-flush --yes & "
                      "until [ -e tmp/*/1 ]; do :; done; kill -9 $!")
        self.assertEqual(list((self.site.folder / "tmp").iterdir()), [])
        self.job("recover/undo-flush.md", "Undo a FLUSHALL")
        self.assert_has(CARTS | {"cart:0": b"newer"})
        self.assertIn("flush", self.site.run("kvorum-tool call kv1.example RAFT EVENTS"))
        for machine in 4, 5, 6:
            self.site.run(f"kvorum-tool call kv{machine}.example CONFIG SET flush-undo-time 0")
        self.flush()
        self.assertIn("nothing is restored", self.job("recover/undo-flush.md", "Undo a FLUSHALL", code=1))
        self.assert_has(dict.fromkeys(CARTS))

    def write_secret(self, name, text):
        for config in self.site.configs.values():
            config.with_name(name).write_text(text)

    def test_rotate_secrets(self):
        site = self.site
        self.bootstrap(SECOND_SHARD)
        (ping,) = recipe("develop/connect.md", "Connect a program")
        ping = ping.replace("kv1.example -p 6479", f"127.0.0.1 -p {site.ports[1] + 1}")
        self.assertEqual(site.run(". prod/env; " + ping), "PONG\n")
        copied = site.run("cp -r prod copy; . copy/env; echo $KVORUMTOOL_FILES; rm -r copy")
        self.assertTrue(copied.endswith("/copy\n"), copied)
        old, new = (site.files / "cluster-secret").read_text(), "n" * 64
        self.write_secret("password", "changed\n")
        site.configs[6].with_name("cluster-secret").write_text("")
        self.assertIn("nothing is reloaded", self.job("operate/users.md", "Rotate the cluster secret", code=1))
        self.assertEqual(site.run(". prod/env; " + ping), "PONG\n")
        for secrets in f"{new} {old}", new:
            self.write_secret("cluster-secret", secrets)
            self.assertEqual(self.job("operate/users.md", "Rotate the cluster secret").count("cluster-secret-file"), 6)
        site.kill(2)
        site.start(2)
        self.assert_has(CARTS)
        self.assertEqual(site.run("REDISCLI_AUTH=changed " + ping), "PONG\n")
        site.login = None
        self.assertRaisesRegex(ReplyError, "WRONGPASS", site.connect, site.ports[4])

    def test_an_edited_user_line_does_not_bring_back_a_revoked_password(self):
        site = self.site
        site.run(INIT)
        site.run("sed -i '$a user shop on >old ~a +@all' prod/*/kvorum.conf")
        site.start(*site.configs)
        self.fill()
        site.send("ACL", "SETUSER", "shop", "<old", ">new")
        site.run("sed -i 's/~a/>added ~b/' prod/*/kvorum.conf")
        self.restart([1], [2])
        wait_until(lambda: b"~b" in site.send("ACL", "GETUSER", "shop"), "the edit")
        self.assertEqual(site.send("AUTH", "shop", "added"), "OK")
        self.assertRaisesRegex(ReplyError, "WRONGPASS", site.send, "AUTH", "shop", "old")

    def restart(self, *groups, server=None):
        for machines in groups:
            self.site.kill(*machines)
            self.site.start(*machines, server=server)
            self.site.shards("id")

    def test_a_reversible_upgrade(self):
        site = self.site
        old = released_program(NEWEST, "kvorum-server", site.folder)
        site.run(INIT + SECOND_SHARD)
        site.start(*site.configs, server=old)
        self.fill(level=COMMITS[NEWEST])
        self.job("upgrading.md", "Rolling upgrade")
        self.restart([1, 4], [2, 5], [3, 6])
        wait_until(lambda: all(site.info(n)["upgrade_hold"] == COMMITS[NEWEST] for n in site.running), "the hold")
        self.restart([1, 4], server=old)
        self.assertIn("upgrade all nodes first", self.job("upgrading.md", "Finalize the upgrade", code=1))
        self.restart([1, 4])
        self.assertEqual(site.shards("upgrade_held"), [True, True])
        self.job("upgrading.md", "Finalize the upgrade")
        self.wait_for_level(LEVEL)
        self.assertEqual(site.shards("upgrade_held"), [False, False])
        self.assert_has(CARTS)

    def test_quorum_loss(self):
        site = self.site
        self.bootstrap()
        committed = max(site.info(n)["commit_index"] for n in site.running)
        wait_until(lambda: site.info(3)["durable_index"] >= committed, "node 3 has all writes")
        site.kill(1, 2, 3)
        verify, restore = recipe("recover/quorum-loss.md", "Quorum loss")
        self.assertIn("last index", self.on_machine(3, verify))
        self.on_machine(3, restore)
        self.on_machine(3, "sed -i 's/ 1=.* 3=/ 3=/' /etc/kvorum/kvorum.conf")
        site.start(3)
        self.assert_has(CARTS)
        self.assertEqual(site.run("kvorum-tool call GET cart:7"), "7\n")
        for host in "kv1", "kv4":
            site.run(recipe("operate/members.md", "Add a node")[0].replace("kv4", host))
        self.assertEqual(site.shards("failures_tolerated"), [1])

    def test_point_in_time_recovery(self):
        site = self.site
        site.extra += f"archive-dir {site.folder}/archive\narchive-interval 50\n"
        self.bootstrap()
        self.job("operate/members.md", "Replace a failed node")
        site.kill(2)
        self.assertIn(f":{site.ports[4]}", (site.files / "env").read_text())
        snapshot, *_ = wait_until(lambda: list(site.folder.glob("archive/*.snap")), "an archived snapshot")
        history = "-".join(snapshot.name.split("-")[:2])
        moment = int(time.time()) + 2
        wait_until(lambda: time.time() > moment + 0.5, "a later time")
        site.send("DEL", "cart:1")
        wait_until(lambda: site.run("kvorum-tool log archive --match 'del cart'"), "the archived command")
        restore, resume = recipe("recover/point-in-time.md", "Point-in-time recovery")
        restore = restore.replace("2026-12-23 10:41:07", time.strftime("%F %T", time.gmtime(moment)))
        self.restore_all(restore)
        wait_until(lambda: all(site.info(n)["ready"] for n in site.running), "all nodes")
        self.assertIn(b"expiry_held:1", site.send("INFO", "persistence"))
        site.run(resume)
        self.assert_has(CARTS)
        site.kill(1)
        self.assertIn("new --cluster-id", self.on_machine(1, restore + f" --history {history}", code=1))
        self.on_machine(1, restore + f" --history {history} --cluster-id 7")

    def recovery_to_now(self, shards):
        """Returns the restore command, and then writes to the first shard."""
        archive = self.site.folder / "archive"
        wait_until(lambda: len({file.name[:33] for file in archive.glob("*.snap")}) == shards, "all histories")
        moment = int(time.time()) + 4
        wait_until(lambda: time.time() > moment + 0.5, "a later time")
        self.site.send("SET", "{b}later", shards)
        wait_until(lambda: any(int(file.stem[-16:], 16) > moment * 1000 for file in archive.glob("*.log")), "archived")
        restore, _ = recipe("recover/point-in-time.md", "Point-in-time recovery")
        return restore.replace("2026-12-23 10:41:07", time.strftime("%F %T", time.gmtime(moment)))

    def resume_expiry(self):
        site = self.site
        wait_until(lambda: all(site.info(n)["ready"] for n in site.running), "all nodes")
        site.run(recipe("recover/point-in-time.md", "Point-in-time recovery")[1])

    def test_point_in_time_recovery_of_a_busy_and_an_idle_shard(self):
        site = self.site
        site.extra += f"archive-dir {site.folder}/archive\narchive-interval 50\n"
        self.bootstrap(SECOND_SHARD)
        slots = site.shards("slots")
        restore = self.recovery_to_now(shards=2)
        site.kill(*site.running)
        self.assertIn("--allow-idle", self.on_machine(1, restore, code=1))
        for line in re.sub("--before.*", "--index 9", restore), restore + " --skip 9.1":
            self.assertIn("each has its own log", self.on_machine(1, line, code=1))
        restore += " --allow-idle"
        first, second = sorted({file.name[:33] for file in site.folder.glob("archive/*.snap")})
        site.run(f"mkdir half; cp archive/{first}* half")
        self.assertIn("no shard with the slots", self.on_machine(1, restore.replace("/archive", "half"), code=1))
        self.assertIn("begins after", self.on_machine(1, re.sub(r'"\d{4}', '"2001', restore), code=1))
        for machine in 1, 2, 3:
            self.on_machine(machine, restore)
        site.start(1, 2, 3)
        wait_until(lambda: len({file.name[:33] for file in site.folder.glob("archive/*.snap")}) == 3, "a new history")
        self.assertIn(f"--history {second}", self.on_machine(4, restore, code=1))
        for machine, history in (4, first), (5, second), (6, f"{first},{second}"):
            self.on_machine(machine, restore.replace('Z"', '+00:00"') + f" --history {history}")
        site.start(4, 5, 6)
        self.resume_expiry()
        self.assert_has(CARTS | {"{b}later": None})
        self.assertEqual(site.shards("slots"), slots)

    def test_point_in_time_recovery_to_both_sides_of_a_split(self):
        site = self.site
        site.extra += f"archive-dir {site.folder}/archive\narchive-interval 50\n"
        self.bootstrap()
        before = self.recovery_to_now(shards=1)
        before += " --history " + next(site.folder.glob("archive/*.snap")).name[:33]
        self.job("operate/shards.md", "Split a shard")
        after = self.recovery_to_now(shards=2)
        self.restore_all(after + " --allow-idle")
        self.resume_expiry()
        self.assert_has(CARTS | {"{b}later": b"1"})
        site.kill(4, 5, 6)
        self.assertIn("no member at the time", self.on_machine(4, before, code=1))
        self.restore_all(before)
        self.resume_expiry()
        self.assert_has(CARTS | {"{b}later": None})

    def test_a_killed_restore_can_be_repeated(self):
        site = self.site
        self.bootstrap()
        self.job("operate/back-up.md", "Sharded clusters")
        (restore,) = recipe("recover/cluster.md", "Restore a cluster")
        site.kill(1, 2, 3)
        for machine, stage in (1, "restore.partial"), (2, "replaced-*"), (3, "replaced-*/wal"):
            self.on_machine(machine, f"{restore} --yes & until [ -e /var/lib/kvorum/{stage} ] || ! kill -0 $!; "
                                     "do :; done; kill -9 $!; wait")
            self.on_machine(machine, restore)
        site.start(1, 2, 3)
        self.assert_has(CARTS)

    def test_undo_takes_only_the_last_flush_and_refuses_swapped_databases(self):
        site = self.site
        site.run(f"kvorum-tool init prod localhost:{site.ports[1]} --tls")
        site.start(1)
        site.shards("id")
        cli = (f"redis-cli -p {site.ports[1] + 1} --tls --cacert prod/ca.crt --cert prod/client.crt "
               "--key prod/client.key")
        site.run(cli + " <<<'SET a 1\nFLUSHALL\nSET b 1\nFLUSHALL'")
        self.job("recover/undo-flush.md", "Undo a FLUSHALL")
        self.assertEqual(site.run(cli + " KEYS '*'"), "b\n")
        site.run(cli + " <<<'SELECT 1\nMULTI\nSWAPDB 0 1\nFLUSHDB\nEXEC'")
        self.assertIn("SWAPDB", self.job("recover/undo-flush.md", "Undo a FLUSHALL", code=1))

    def test_init_refuses_bad_input_and_overwrites_nothing(self):
        for hosts in "a a", "a ../b", "a 'b;c'", "a b c --shards 2", "a localhost":
            self.site.run(f"kvorum-tool init prod {hosts}", code=1)
        self.assertEqual(list(self.site.folder.iterdir()), [])
        self.site.run(INIT)
        password = (self.site.files / "password").read_text()
        self.site.run(INIT, code=1)
        self.assertEqual((self.site.files / "password").read_text(), password)

    def test_the_install_script_replaces_only_an_unused_node(self):
        site = self.site
        site.run("kvorum-tool init prod a b c --tls && mkdir bin && ln -s /bin/true bin/systemctl")
        self.assertIn("not a directory", site.run("kvorum-tool reset mistyped --yes", code=1))
        for root, command, code in ("unused", ["GET", "k"], 0), ("used", ["SET", "k", "v"], 1):
            with Cluster(str(SERVER), nodes=1) as single:
                with single.client(single.wait_for_leader()) as client:
                    client(*command)
                single.kill(1)
                shutil.copytree(single.nodes[1].dir, site.folder / root / "var/lib/kvorum")
            site.run(f"mkdir -p {root}/etc/kvorum; "
                     f"PATH=$PWD/bin:$PATH DESTDIR=$PWD/{root} GROUP=$(id -g) sh prod/a/install.sh", code=code)
            self.assertEqual((site.folder / root / "var/lib/kvorum/identity").exists(), code == 1)
            self.assertEqual((site.folder / root / "etc/kvorum/node.key").exists(), code == 0)

    def test_the_install_script_installs_new_secrets_beside_an_equal_configuration(self):
        self.site.run("mkdir -p bin etc/kvorum && ln -s /bin/true bin/systemctl")
        for folder in "forgotten", "prod":
            self.site.run(f"kvorum-tool init {folder} a b c --tls && "
                          f"PATH=$PWD/bin:$PATH DESTDIR=$PWD GROUP=$(id -g) sh {folder}/a/install.sh")
            self.site.run(f"for name in password cluster-secret ca.crt node.key; do "
                          f"cmp {folder}/a/$name etc/kvorum/$name || exit; done")

    def test_the_install_script_keeps_a_faulty_file_that_names_another_directory(self):
        self.site.run("kvorum-tool init prod a b c && mkdir -p bin etc/kvorum && ln -s /bin/true bin/systemctl")
        installed = self.site.folder / "etc/kvorum/kvorum.conf"
        installed.write_text("dir /srv/kvorum\nmistyped yes\n")
        self.assertIn("Correct", self.site.run("PATH=$PWD/bin:$PATH DESTDIR=$PWD GROUP=$(id -g) sh prod/a/install.sh",
                                               code=1))
        self.assertIn("mistyped", installed.read_text())

    def test_files_that_were_saved_on_windows(self):
        site = self.site
        self.bootstrap(SECOND_SHARD)
        site.login = None
        site.run("kvorum-tool backup saved --all-shards && sed -i 's/$/\\r/' prod/password saved/manifest")
        (site.files / "extra.conf").write_text("maxclients 777\r\n", encoding="utf-16")
        self.assertIn("UTF-8", site.run("kvorum-tool member add kv7.example --shard 0-8191", code=1))
        (site.files / "extra.conf").write_text("maxclients 777\r\n", encoding="utf-8-sig")
        site.run("kvorum-tool verify saved && kvorum-tool member add kv7.example --shard 0-8191")
        with site.connect(site.ports[7]) as client:
            self.assertEqual(client("CONFIG", "GET", "maxclients")[1], b"777")
            self.assertEqual(client("CONFIG", "GET", "proxy-role")[1], b"standalone")  # from the members

    def test_bash_completion(self):
        for typed, expected in ("und", "undo-flush"), ("member re", "remove replace"), ("init d --t", "--tls"):
            script = (f". '{DOCS.parent}/deploy/kvorum-tool.bash'; COMP_WORDS=(kvorum-tool {typed}); "
                      f"COMP_CWORD={len(typed.split())}; _kvorum_tool kvorum-tool; echo ${{COMPREPLY[*]}}")
            self.assertEqual(self.site.run(script).strip(), expected)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
