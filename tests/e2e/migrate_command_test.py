# SPDX-License-Identifier: Apache-2.0
"""migrate_command_test.py <kvorum-server>

MIGRATE from the proxy ports of two shards to a real Redis, and to a target that the test plays.
"""
import select
import socket
import sys
import unittest

from kvorum_cluster import Client, Cluster, ReplyError, wait_until
from kvorum_groups import Groups, key_in
from redis_server import Redis, content, fill, info

SERVER = sys.argv.pop(1)
NEAR, FAR = key_in(0, 8191), key_in(8192, 16383)


class PlayedTarget(Client):
    """The server's side of one connection. It reads commands as a client reads arrays."""

    def __init__(self, listener: socket.socket) -> None:
        self.socket = listener.accept()[0]
        self.socket.settimeout(10)
        self.stream = self.socket.makefile("rb")

    def answer(self, reply: bytes = b"+OK\r\n") -> None:
        self.socket.sendall(reply)


class Migrate(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=2))
        cls.cluster.finish_starts()
        cls.cluster.settle(2)

    def setUp(self) -> None:
        self.follower = min({1, 2, 3} - {self.cluster.leader_of(1)})
        self.client, self.other = self.connect(), self.connect()
        for number in 1, 4:
            self.cluster.tell_leader(number, "FLUSHALL")

    def connect(self) -> Client:
        return self.enterContext(self.cluster.client(self.follower, proxy=True))

    def begin(self, key: str) -> PlayedTarget:
        """Sends MIGRATE, and accepts its connection and SELECT."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(10)
        self.client.send(("MIGRATE", *listener.getsockname(), key, 0, 10_000))
        target = self.enterContext(PlayedTarget(listener))
        self.assertEqual(target.read(), [b"SELECT", b"0"])
        target.answer()
        return target

    def write_undeclared(self, command: str, key: str, *arguments: str) -> None:
        """Writes a key from a script that does not declare it, so that the write does not wait."""
        self.other("EVAL", "redis.call(unpack(ARGV))", 1, "{" + key + "}other", command, key, *arguments)

    def test_all_types_arrive_with_their_ttl(self) -> None:
        with Redis() as redis:
            fill(self.client, 8, prefix="{" + FAR + "}", field_deadlines=False)
            before = {name: found for name, found in content(self.client, 1).items() if name != "functions"}
            keys = [key for _, key in before]
            self.assertEqual(self.client("MIGRATE", "127.0.0.1", redis.port, "", 0, 5000, "KEYS", *keys, keys[0]), "OK")
            self.assertEqual(self.client("EXISTS", *keys), 0)
            after = content(redis.client, 1)
            for name, (deadline, value) in before.items():
                self.assertEqual(after[name][1], value)
                self.assertAlmostEqual(after[name][0], deadline, delta=0 if deadline == -1 else 5000)
            self.assertNotEqual(info(self.client, "stats")["migrate_cached_sockets"], "0")

    def test_only_acknowledged_keys_are_deleted(self) -> None:
        with Redis() as redis:
            migrate = ("MIGRATE", "127.0.0.1", redis.port, "", 0, 5000)
            self.client("MSET", "{a}1", "ours", "{a}2", "ours")
            redis("SET", "{a}1", "theirs")
            self.assertRaisesRegex(ReplyError, "^ERR Target instance replied with error: BUSYKEY",
                                   self.client, *migrate, "KEYS", "{a}1", "{a}2")
            self.assertEqual(self.client("MGET", "{a}1", "{a}2"), [b"ours", None])
            self.assertEqual(self.client(*migrate, "COPY", "REPLACE", "KEYS", "{a}1"), "OK")
            self.assertEqual((self.client("GET", "{a}1"), redis("GET", "{a}1")), (b"ours", b"ours"))
            self.assertEqual(self.client(*migrate, "KEYS", "{a}2"), "NOKEY")
            self.assertRaisesRegex(ReplyError, "^CROSSSLOT", self.client, *migrate, "KEYS", NEAR, FAR)

    def test_a_login_serves_only_its_own_command_and_stays_secret(self) -> None:
        with Redis() as redis:
            redis("CONFIG", "SET", "requirepass", "secret")
            self.client("SET", NEAR, 1)
            self.other("MONITOR")
            migrate = ("MIGRATE", "127.0.0.1", redis.port, NEAR, 2, 5000, "COPY", "REPLACE")
            for login in ("AUTH", "secret"), ("AUTH2", "default", "secret"):
                self.assertEqual(self.client(*migrate, *login), "OK")
                self.assertTrue(self.other.read().endswith(f'"{login[0]}"' + ' "(redacted)"' * len(login[1:])))
            self.assertRaisesRegex(ReplyError, "NOAUTH", self.client, *migrate)
            self.assertRaisesRegex(ReplyError, "WRONGPASS", self.client, *migrate, "AUTH", "wrong")

    def test_a_user_needs_the_command_and_the_keys(self) -> None:
        for rules in ("+@all", "-@write", "~*"), ("+@all", "-@dangerous", "~*"), ("+migrate", "%R~*"):
            self.other("ACL", "SETUSER", "limited", "reset", "on", ">word", *rules)
            self.client("AUTH", "limited", "word")
            self.assertRaisesRegex(ReplyError, "^NOPERM", self.client, "MIGRATE", "127.0.0.1", 1, "", 0, 1, "KEYS", "k")

    def test_a_write_waits_for_the_transfer(self) -> None:
        for key in NEAR, FAR:
            self.other("SET", key, 5)
            target = self.begin(key)
            target.read()
            self.other.send(("INCR", key))
            self.assertEqual(select.select([self.other.socket], [], [], 0.2)[0], [])
            target.answer()
            self.assertEqual((self.client.read(), self.other.read()), ("OK", 1))

    def test_a_write_during_the_transfer_is_not_lost(self) -> None:
        for key in NEAR, FAR:
            self.other("SET", key, "old")
            target = self.begin(key)
            self.assertIn(b"old", target.read()[3])
            self.write_undeclared("SET", key, "new")
            target.answer()
            *_, payload, option = target.read()
            self.assertEqual((b"new" in payload, option), (True, b"REPLACE"))
            target.answer()
            self.assertEqual(self.client.read(), "OK")
            self.assertEqual(self.other("EXISTS", key), 0)

    def test_a_key_that_another_command_has_moved_stays_at_the_target(self) -> None:
        self.other("SET", FAR, 1)
        target = self.begin(FAR)
        target.read()
        self.write_undeclared("DEL", FAR)
        target.answer()
        self.assertEqual(self.client.read(), "OK")
        self.assertEqual(select.select([target.socket], [], [], 0)[0], [])

    def test_a_key_stays_unless_the_target_says_ok(self) -> None:
        self.other("SET", NEAR, 1)
        for reply, error in (b"", "^IOERR"), (b":1\r\n", "unexpected reply"), (b"HTTP/1.1 400\r\n", "^IOERR"):
            target = self.begin(NEAR)
            target.read()
            target.answer(reply)
            target.close()
            self.assertRegex(str(self.client.read()), error)
        own = ("MIGRATE", "127.0.0.1", self.cluster.nodes[4].proxy_port, NEAR, 0, 500)
        self.assertRaisesRegex(ReplyError, "^IOERR", self.client, *own, "REPLACE")
        self.assertEqual(self.other("GET", NEAR), b"1")

    def test_an_importing_cluster_says_that_it_keeps_the_key(self) -> None:
        with Redis() as source, Redis() as target, Cluster(SERVER, nodes=1) as importer:
            source("SET", "key", 1)
            client = self.enterContext(importer.client(importer.wait_for_leader(), proxy=True))
            client("REPLICAOF", "127.0.0.1", source.port)
            wait_until(lambda: client("GET", "key") == b"1", "the import")
            self.assertRaisesRegex(ReplyError, "^READONLY", client, "MIGRATE", "127.0.0.1", target.port, "key", 0, 5000)
            self.assertEqual(client("GET", "key"), b"1")

    def test_the_transfer_ends_without_its_client(self) -> None:
        self.other("SET", NEAR, 1)
        target = self.begin(NEAR)
        target.read()
        self.client.close()
        target.answer()
        wait_until(lambda: self.other("EXISTS", NEAR) == 0, "the key is deleted")


if __name__ == "__main__":
    unittest.main(verbosity=2)
