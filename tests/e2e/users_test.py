#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Users through restarts, edited files and lost passwords.

Usage: users_test.py <kvorum-server> [unittest arguments]"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import Cluster, ReplyError, wait_until  # noqa: E402

SERVER = sys.argv.pop(1)
ADMIN = ("admin", "on", ">boss", "~*", "&*", "+@all")


def ask(cluster, number, login, *command):
    with cluster.client(number, proxy=True) as client:
        if login:
            client("AUTH", *login.split())
        return client(*command)


def accepts(cluster, number, login):
    try:
        return ask(cluster, number, login, "AUTH", *login.split()) == "OK"
    except ReplyError:
        return False


def wait_for(cluster, login):
    for number in cluster.running():
        wait_until(lambda number=number: accepts(cluster, number, login), f"{login} at node {number}")


class Users(unittest.TestCase):
    def test_a_node_without_a_leader_knows_the_users_of_its_log(self):
        with Cluster(SERVER) as cluster:
            cluster.wait_for_leader()
            ask(cluster, 1, "", "ACL", "SETUSER", *ADMIN)
            ask(cluster, 2, "", "ACL", "SETUSER", "default", "off")
            for snapshot in (False, True):
                ask(cluster, 1, "admin boss", "INCR", "n")
                if snapshot:
                    ask(cluster, 1, "admin boss", "SAVE")
                self.assertEqual(cluster.terminate(1), 0)
                cluster.kill_all()
                cluster.start(1)
                wait_for(cluster, "admin boss")
                with self.assertRaisesRegex(ReplyError, "NOAUTH"):
                    ask(cluster, 1, "", "RAFT", "LOG")
                cluster.start_all()
                wait_for(cluster, "admin boss")

    def test_a_way_in_when_every_password_is_lost(self):
        with Cluster(SERVER, options=("--user", "default", "off")) as cluster:
            wait_until(lambda: "are now replicated" in cluster.log_tail(2, 1000), "the first users")
            cluster.kill(2)
            cluster.start(2, "--user", *ADMIN)
            wait_for(cluster, "admin boss")
            self.assertEqual(ask(cluster, 3, "admin boss", "INCR", "n"), 1)

    def test_only_edited_lines_count_at_a_restart(self):
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "users.acl")
            lines = "\ufeff# users\r\nuser default off\r\nuser " + " ".join(ADMIN) + "\r\nuser left on >x -debug\r\n"
            file.write_text(lines + "user app on >one\r\nuser old on >x")
            with Cluster(SERVER, nodes=1, options=("--aclfile", str(file))) as cluster:
                wait_for(cluster, "admin boss")
                self.assertEqual(ask(cluster, 1, "admin boss", "ACL", "DELUSER", "left"), 1)
                ask(cluster, 1, "admin boss", "ACL", "SETUSER", "new")
                cluster.kill(1)
                file.write_text(lines + "user app on >two")
                cluster.start(1)
                wait_for(cluster, "app two")
                self.assertEqual(ask(cluster, 1, "admin boss", "ACL", "USERS"), [b"admin", b"app", b"default", b"new"])
                ask(cluster, 1, "admin boss", "ACL", "SAVE")
                self.assertNotIn("boss", file.read_text())
                ask(cluster, 1, "admin boss", "ACL", "DELUSER", "new")
                ask(cluster, 1, "admin boss", "ACL", "LOAD")
                self.assertIn(b"new", ask(cluster, 1, "admin boss", "ACL", "USERS"))
                for stored in pathlib.Path(cluster.folder).rglob("*"):
                    self.assertFalse(stored.is_file() and b">boss" in stored.read_bytes(), stored)

    def test_categories_for_applications_grant_no_administration(self) -> None:
        with Cluster(SERVER, nodes=1) as cluster, cluster.client(cluster.wait_for_leader()) as client:
            admin = set(client("ACL", "CAT", "admin"))
            self.assertIn(b"raft|remove", admin)
            # As in Redis, every command is fast or slow, and CLIENT KILL is in @connection.
            for category in set(client("ACL", "CAT")) - {b"admin", b"dangerous", b"fast", b"slow"}:
                granted = admin.intersection(client("ACL", "CAT", category))
                if category == b"connection":
                    granted = {name for name in granted if not name.startswith(b"client|")}
                self.assertEqual(granted, set(), category)
            client("ACL", "SETUSER", "worker", "on", ">pw", "~*", "+@list", "+@blocking")
            client("AUTH", "worker", "pw")
            self.assertIsNone(client("BLPOP", "jobs", "0.01"))
            self.assertRaisesRegex(ReplyError, "NOPERM", client, "RAFT", "REMOVE", 2)

    def test_the_example_user_of_the_manual_finds_the_master(self) -> None:
        manual = pathlib.Path(__file__).parents[2] / "docs/users.md"
        rules = next(line for line in manual.read_text().splitlines() if line.startswith("ACL SETUSER shop"))
        with Cluster(SERVER, nodes=1) as cluster, cluster.client(cluster.wait_for_leader()) as client:
            client(*rules.split())
            client("AUTH", "shop", "other-password")
            self.assertEqual(int(client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1]),
                             cluster.nodes[1].proxy_port)
            self.assertRaisesRegex(ReplyError, "NOPERM", client, "RAFT", "TRANSFER")

    def test_wrong_rules_are_named_and_passwords_are_not(self):
        run = subprocess.run([SERVER, "--check-config", "--user", "a", "+gett", "--user", "b", "hunter2"],
                             capture_output=True, text=True, check=False)
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stdout, r"user a: .*\+gett.*\n.*user b: ")
        self.assertNotIn("hunter2", run.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
