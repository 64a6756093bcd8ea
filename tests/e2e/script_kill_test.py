# SPDX-License-Identifier: Apache-2.0
"""script_kill_test.py <kvorum-server>

SCRIPT KILL, FUNCTION KILL and BUSY, while a script that only reads blocks its node.
"""
import hashlib
import select
import sys
import unittest

from kvorum_cluster import Client, Cluster, ReplyError, wait_until
from kvorum_tls import TlsCluster

SERVER = sys.argv.pop(1)
ENDLESS = "while true do redis.call('EXISTS', 'key') end"
LIBRARY = "#!lua name=lib\nredis.register_function('spin', function() while true do end end)"


class WithCluster(unittest.TestCase):
    cluster: Cluster
    node: int

    def connect(self, number: int | None = None) -> Client:
        return self.enterContext(self.cluster.client(number or self.node, proxy=True, timeout=60))

    def begin(self, *command: object) -> Client:
        client = self.connect()
        client.send(command)
        return client

    def kill(self, client: Client, kind: str = "SCRIPT") -> None:
        wait_until(lambda: client.pipeline([(kind, "KILL")]) == ["OK"], "the script is killed")

    def await_busy(self) -> Client:
        client = self.connect()
        wait_until(lambda: str(client.pipeline([("PING",)])[0]).startswith("BUSY"), "the node is busy")
        return client

    def assert_killed(self, client: Client) -> None:
        self.assertRegex(str(client.read()), "^ERR Script killed by user")


class AtAFollower(WithCluster):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(SERVER))
        self.cluster.finish_starts()
        self.node = self.cluster.wait_for_follower()
        # A follower that has not caught up forwards scripts, which would then block the leader.
        wait_until(lambda: self.cluster.page(self.node, "/readyz")[0] == 200, "the follower is ready")

    def test_each_kind_of_endless_script_is_killed(self) -> None:
        admin = self.connect()
        admin("CONFIG", "SET", "lua-time-limit", 10)
        admin("FUNCTION", "LOAD", LIBRARY)
        pattern = "return string.find(string.rep('a', 200), string.rep('a*', 20) .. 'b')"
        catching = "while true do pcall(function() while true do redis.call('PING') end end) end"
        name = admin("SCRIPT", "LOAD", ENDLESS + " ")
        for command in (("EVAL", "while true do end", 0), ("EVAL_RO", ENDLESS, 0), ("EVAL", pattern, 0),
                        ("EVAL", catching, 0), ("EVALSHA", name, 0), ("FCALL", "spin", 0)):
            with self.subTest(command=command):
                victim = self.begin(*command)
                self.await_busy()
                self.assertEqual(self.connect(self.cluster.leader())("SET", "key", 1), "OK")
                self.assertEqual(admin("FUNCTION" if command[0] == "FCALL" else "SCRIPT", "KILL"), "OK")
                self.assert_killed(victim)
                self.assertEqual(victim("GET", "key"), b"1")
        self.assertRaisesRegex(ReplyError, "^NOTBUSY", admin, "SCRIPT", "KILL")

    def test_a_script_is_killed_again_after_a_flush(self) -> None:
        admin = self.connect()
        admin("CONFIG", "SET", "busy-reply-threshold", 10)
        for _ in range(2):
            victim = self.begin("EVAL", ENDLESS, 0)
            self.await_busy()
            self.assertEqual(admin("SCRIPT", "KILL"), "OK")
            self.assert_killed(victim)
            admin("SCRIPT", "FLUSH")

    def test_by_default_other_clients_wait(self) -> None:
        waiting, victim = self.connect(), self.begin("EVAL_RO", ENDLESS, 0)
        newcomer = self.connect()
        wait_until(lambda: newcomer.pipeline([("FUNCTION", "KILL")])[0].word == "BUSY", "the script can be killed")
        waiting.send(("INCR", "counter"))
        self.assertEqual(newcomer("HELLO", 3)[b"proto"], 3)
        self.assertEqual(select.select([waiting.socket], [], [], 0.1)[0], [])
        self.assertEqual(newcomer("SCRIPT", "KILL"), "OK")
        self.assert_killed(victim)
        self.assertEqual(waiting.read(), 1)

    def test_a_password_that_is_newer_than_the_script_is_not_refused(self) -> None:
        admin, leader = self.connect(), self.connect(self.cluster.leader())
        admin("CONFIG", "SET", "busy-reply-threshold", 10)
        victim = self.begin("EVAL_RO", ENDLESS, 0)
        client = self.await_busy()
        leader("ACL", "SETUSER", "new", "on", ">word", "+@all")
        client.send(("AUTH", "new", "word"))
        self.await_busy()
        self.kill(admin)
        self.assert_killed(victim)
        self.assertEqual(client.read(), "OK")

    def test_a_killed_script_does_not_reach_its_write(self) -> None:
        script = "pcall(function() while true do end end) redis.call('S' .. 'ET', 'late', 1)"
        victim = self.begin("EVAL", script, 0)
        self.kill(self.connect())
        self.assert_killed(victim)
        self.assertEqual(victim("EXISTS", "late"), 0)

    def test_a_long_first_call_runs_once_and_is_cached(self) -> None:
        script = "for i = 1, 200000 do redis.call('STRLEN', 'key') end return 7"
        self.assertEqual(self.connect()("EVAL", script, 0), 7)
        leader = self.connect(self.cluster.leader())
        self.assertEqual(leader("SCRIPT", "EXISTS", hashlib.sha1(script.encode()).hexdigest()), [1])
        self.assertNotIn(b"cmdstat_strlen", leader("INFO", "commandstats"))

    def test_no_part_of_a_transaction_runs(self) -> None:
        self.connect()("CONFIG", "SET", "busy-reply-threshold", 10)
        victim = self.begin("EVAL_RO", ENDLESS, 0)
        early, late = self.await_busy(), self.await_busy()
        replies = early.pipeline([("MULTI",), ("INCR", "n"), ("EXEC",)])
        self.assertRegex(str(replies[2]), "^EXECABORT .*BUSY")
        self.assertEqual(late.pipeline([("MULTI",), ("INCR", "n")])[1].word, "BUSY")
        self.assertEqual(early("SCRIPT", "KILL"), "OK")
        self.assert_killed(victim)
        self.assertEqual(late.pipeline([("INCR", "n"), ("EXEC",)])[1].word, "EXECABORT")
        self.assertEqual(early("EXISTS", "n"), 0)

    def test_a_function_is_shown_and_only_function_kill_stops_it(self) -> None:
        earlier = LIBRARY.replace("while true do end", "redis.call('SET', 'key', 1)")
        setup = self.connect()
        for command in (("CONFIG", "SET", "busy-reply-threshold", 10), ("FUNCTION", "LOAD", earlier),
                        ("FCALL", "spin", 0), ("FCALL", "spin", 0), ("FUNCTION", "LOAD", "REPLACE", LIBRARY)):
            setup(*command)
        victim = self.begin("FCALL", "spin", 0)
        admin = self.await_busy()
        self.assertEqual(admin("FUNCTION", "STATS")[1][:4], [b"name", b"spin", b"command", [b"FCALL", b"spin", b"0"]])
        self.assertRaisesRegex(ReplyError, "^BUSY .*FUNCTION KILL", admin, "SCRIPT", "KILL")
        self.assertEqual(admin("FUNCTION", "KILL"), "OK")
        self.assert_killed(victim)

    def test_a_follower_answers_while_the_leader_is_busy(self) -> None:
        follower, self.node = self.connect(), self.cluster.leader()
        self.connect()("CONFIG", "SET", "busy-reply-threshold", 10)
        victim = self.begin("EVAL", ENDLESS, 0)
        admin = self.await_busy()
        self.assertRaisesRegex(ReplyError, "^NOTBUSY", follower, "SCRIPT", "KILL")
        self.assertEqual(admin("SCRIPT", "KILL"), "OK")
        self.assert_killed(victim)

    def test_shutdown_nosave_ends_the_script(self) -> None:
        self.connect()("CONFIG", "SET", "busy-reply-threshold", 10)
        victim = self.begin("EVAL_RO", ENDLESS, 0)
        self.await_busy().send(("SHUTDOWN", "NOSAVE"))
        self.assert_killed(victim)
        wait_until(lambda: not self.cluster.nodes[self.node].running, "the node stops")


class WithTlsAndUsers(WithCluster):
    def test_a_new_connection_needs_the_right_to_kill(self) -> None:
        self.cluster, self.node = self.enterContext(TlsCluster(SERVER, nodes=1)), 1
        self.cluster.finish_starts()
        victim = self.connect()
        victim("ACL", "SETUSER", "reader", "on", ">read", "+@read", "~*")
        victim("ACL", "SETUSER", "default", ">secret")
        victim("AUTH", "secret")
        victim.send(("EVAL_RO", ENDLESS, 0))
        wait_until(lambda: "blocks this node" in self.cluster.log_tail(1), "the script can be killed")
        client = self.connect()
        replies = client.pipeline([("SCRIPT", "KILL"), ("AUTH", "wrong"), ("AUTH", "reader", "read"),
                                   ("SCRIPT", "KILL"), ("AUTH", "secret"), ("SCRIPT", "KILL")])
        self.assertEqual([getattr(reply, "word", reply) for reply in replies],
                         ["NOAUTH", "WRONGPASS", "OK", "NOPERM", "OK", "OK"])
        self.assert_killed(victim)


if __name__ == "__main__":
    unittest.main(verbosity=2)
