# SPDX-License-Identifier: Apache-2.0
"""conditional_exec_test.py <kvorum-server>

EXEC with conditions at a leader, at a follower and for another shard, and with ACLs.
"""
import sys
import unittest

from kvorum_cluster import Cluster, ReplyError
from kvorum_groups import Groups, key_in

SERVER = sys.argv.pop(1)
NEAR, FAR = (f"{{{key_in(*slots)}}}" for slots in ((0, 8191), (8192, 16383)))


def run(client, *commands, conditions):
    """Returns the reply to EXEC, or its error as text."""
    reply = client.pipeline([("MULTI",), *commands, ("EXEC", *conditions)])[-1]
    return str(reply) if isinstance(reply, ReplyError) else reply


class ConditionalExec(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = ["--proxy-split-transactions", "yes"]
        cls.cluster = cls.enterClassContext(Groups(SERVER, first=2, options=options))
        cls.cluster.finish_starts()
        cls.cluster.settle(2)
        cls.leader = cls.cluster.leader_of(1)
        cls.follower = min({1, 2, 3} - {cls.leader})

    def connect(self, node=None, proxy=True):
        return self.enterContext(self.cluster.client(node or self.follower, proxy=proxy))

    def test_a_repeated_transaction_runs_once_on_each_route(self):
        for node, tag in ((self.leader, NEAR), (self.follower, NEAR), (self.follower, FAR)):
            client, token, count = self.connect(node), f"{tag}token{node}", f"{tag}count{node}"
            replies = [run(client, ("SET", token, 1), ("PING",), ("INCR", count), conditions=("NX", token))
                       for _ in range(2)]
            self.assertEqual(replies, [["OK", "PONG", 1], None])
            self.assertEqual(run(client, ("GET", count), conditions=("IFEQ", token, 1)), [b"1"])
            self.assertIsNone(run(client, ("GET", count), conditions=("IFNE", token, 1)))
            self.assertEqual(run(client, conditions=("XX", token)), [])
            client("WATCH", count)
            self.assertIsNone(run(client, ("INCR", count), conditions=("NX", token)))
            client("WATCH", count)
            self.assertEqual(run(client, ("INCR", count), conditions=("XX", token)), [2])

    def test_the_hard_memory_limit_never_separates_a_token_from_its_writes(self):
        cluster = self.enterContext(Cluster(SERVER, nodes=1, options=("--maxmemory-hard", "1mb")))
        client = self.enterContext(cluster.client(cluster.wait_for_leader()))
        client("XCAPTURE", "events", "VALUES")
        client("RPUSH", "queue", "job")
        refused = "^EXECABORT .* OOM .*maxmemory-hard"
        for number in range(1000):
            token = f"token{number}"
            reply = run(client, ("SET", token, 1), ("SETRANGE", number, 10_000, "x"), conditions=("NX", token))
            if reply != ["OK", 10_001]:
                break
        self.assertRegex(reply, refused)
        self.assertEqual(client("EXISTS", token, number), 0)
        client("CONFIG", "SET", "maxmemory-hard", "100kb")
        pop = ("LPOP", "queue")
        self.assertRegex(run(client, ("SET", token, 1), pop, conditions=("NX", token)), refused)
        self.assertIsNone(run(client, ("SET", "token0", 1), pop, conditions=("NX", "token0")))
        self.assertEqual(run(client, pop, conditions=("XX", "token0")), [b"job"])
        script = ("EVAL", "return redis.call('SET', 'k', 'v')", 0)
        self.assertEqual(run(client, script, conditions=("XX", "token0"))[0].word, "OOM")
        client("CONFIG", "SET", "maxmemory-hard", "2mb")
        self.assertEqual(run(client, ("SETRANGE", "huge", 4 << 20, "x"), conditions=("NX", token))[0].word, "OOM")

    def test_conditions_count_for_slots_and_forbid_a_split(self):
        client = self.connect()
        self.assertRegex(run(client, ("SET", NEAR, 1), conditions=("NX", FAR)), "^CROSSSLOT")
        self.assertRegex(run(client, ("SET", NEAR, 1), ("SET", FAR, 1), conditions=("NX", NEAR)), "^CROSSSLOT")
        self.assertEqual([client("EXISTS", key) for key in (NEAR, FAR)], [0, 0])
        for node, key in ((self.follower, NEAR), (self.leader, FAR)):
            self.assertRegex(run(self.connect(node, proxy=False), conditions=("NX", key)), "^MOVED")
        self.assertEqual(client("COMMAND", "GETKEYS", "EXEC", "IFEQ", "a", "NX", "XX", "b"), [b"a", b"b"])

    def test_a_failed_condition_has_no_effect(self):
        client, subscriber = self.connect(), self.connect()
        subscriber("SUBSCRIBE", "news")
        self.assertIsNone(run(client, ("PUBLISH", "news", "no"), conditions=("XX", f"{NEAR}none")))
        run(client, ("PUBLISH", "news", "yes"), conditions=("NX", f"{NEAR}none"))
        self.assertEqual(subscriber.read(), [b"message", b"news", b"yes"])
        for command in (("CLIENT", "SETNAME", "changed"), ("SELECT", 0), ("CONFIG", "SET", "maxclients", 1)):
            self.assertRegex(run(client, command, conditions=("XX", NEAR)), "^EXECABORT .* cannot contain")
        self.assertIsNone(client("CLIENT", "GETNAME"))
        self.assertRegex(run(client, ("SET", NEAR, 1), conditions=("IFEQ", NEAR)), "^EXECABORT .* syntax")
        self.assertRaisesRegex(ReplyError, "EXEC without MULTI", client, "EXEC", "NX", NEAR)

    def test_a_condition_needs_the_right_to_read_its_key(self):
        self.connect()("ACL", "SETUSER", "app", "on", ">pw", "+@transaction", "+set", "~*open", "%W~*secret")
        client = self.connect()
        client("AUTH", "app", "pw")
        for tag in (NEAR, FAR):
            write = ("SET", f"{tag}open", 1)
            self.assertRegex(run(client, write, conditions=("XX", f"{tag}secret")), "^EXECABORT .*NOPERM")
            self.assertEqual(run(client, write, conditions=("NX", f"{tag}open")), ["OK"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
