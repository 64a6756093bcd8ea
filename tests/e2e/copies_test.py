# SPDX-License-Identifier: Apache-2.0
"""copies_test.py <kvorum-server>

Copied and moved data directories, and two clusters at the same addresses. tests/pods draws such cases at
random. These add real sockets, several shards and the operator's commands.
"""
import contextlib
import shutil
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Node, ReplyError, wait_until
from kvorum_groups import Groups, fields_of

SERVER = sys.argv.pop(1)


def address(node):
    return f"127.0.0.1:{node.port}@{node.peer_port}"


def only_itself(node):
    return ["--cluster-nodes", f"{node.number}={address(node)}"]


def await_reply(cluster, number, expected, *command):
    def replies():
        with contextlib.suppress(ReplyError, OSError):
            return cluster.ask(number, *command, proxy=True) == expected
    wait_until(replies, f"{command} at node {number} gives {expected}")


class Case(unittest.TestCase):
    def grown(self):
        """Node 1 names only itself, and nodes 2 and 3 have joined it."""
        cluster = self.enterContext(Groups(SERVER, size=1))
        cluster.leader_of(1)
        cluster.join(cluster.join(1))
        await_reply(cluster, 1, "OK", "SET", "a", "original")
        return cluster

    def copy_of(self, original, **shape):
        """The copy is not started."""
        copy = self.enterContext(Groups(SERVER, start=False, **shape))
        original.terminate_all()
        for number, node in copy.nodes.items():
            shutil.copytree(original.nodes[number].dir, node.dir)
        original.start_all()
        for number in original.nodes:
            await_reply(original, number, b"original", "GET", "a")
        return copy

    def assert_unknown(self, cluster, number, others):
        known = str([cluster.ask(number, "RAFT", "NODES"), cluster.ask(number, "CLUSTER", "NODES")])
        for node in others.nodes.values():
            self.assertNotRegex(known, rf"[:@]({node.port}|{node.peer_port})\b")


class Copies(Case):
    def test_a_copy_of_joined_nodes_is_a_cluster_of_its_own(self):
        original = self.grown()
        copy = self.copy_of(original)
        for number, node in copy.nodes.items():
            join = ["--join", f"127.0.0.1:{copy.nodes[1].peer_port}"] if number > 1 else []
            copy.places[number] = only_itself(node) + join
        copy.start(1)
        copy.wait_for_log(1, "this node is a copy")
        # The copy of node 1 now looks like a moved node, but remembers its original.
        original.kill(1)
        copy.kill(1)
        copy.start_all()
        for number in copy.nodes:
            await_reply(copy, number, "OK", "FLUSHALL")
            self.assert_unknown(copy, number, original)
        await_reply(original, 2, b"original", "GET", "a")
        self.assert_unknown(original, 2, copy)

    def test_a_node_that_names_only_itself_moves_and_is_recorded(self):
        cluster = self.grown()
        cluster.terminate(1)
        node = cluster.nodes[1] = Node(1, cluster.folder)
        cluster.places[1] = only_itself(node)
        cluster.start(1)
        await_reply(cluster, 1, b"original", "GET", "a")
        wait_until(lambda: fields_of(cluster.ask(3, "RAFT", "NODES")[0])["peer_address"].endswith(f":{node.peer_port}"),
                   "the new address")

    def test_a_node_moves_although_the_member_in_its_join_is_gone(self):
        cluster = self.grown()
        cluster.join(1)
        cluster.kill(2)
        cluster.tell_leader(1, "RAFT", "REMOVE", 2)
        await_reply(cluster, 3, "OK", "SET", "a", "later")
        cluster.terminate(3)
        node = cluster.nodes[3] = Node(3, cluster.folder)
        cluster.places[3] = [*only_itself(node), "--join", f"127.0.0.1:{cluster.nodes[2].peer_port}"]
        cluster.start(3)
        await_reply(cluster, 3, b"later", "GET", "a")

    def test_a_copy_that_found_nobody_does_not_ask_again(self):
        original = self.grown()
        copy = self.copy_of(original, size=1)
        original.kill_all()
        copy.start(1)
        copy.wait_for_log(1, "moved or copied")
        copy.terminate(1)
        Path(copy.nodes[1].log).unlink()
        for number in (2, 3):
            original.start(number)
        await_reply(original, 2, b"original", "GET", "a")
        copy.start(1)
        copy.wait_for_log(1, "moved or copied")
        copy.wait_for_log(1, "ready for clients")
        self.assert_unknown(copy, 1, original)

    def test_a_copied_shard_waits_for_the_copy_of_the_other(self):
        original = self.enterContext(Groups(SERVER, size=1))
        original.divide(1, original.add_learners(1, 1), "SLOTS", 8192, 16383, "FORCE")
        await_reply(original, 1, "OK", "SET", "a", "original")  # in the shard of node 2
        copy = self.copy_of(original, first=2, size=1)
        lines, copy.places[1] = copy.places[1], only_itself(copy.nodes[1])
        copy.start(1)
        copy.wait_for_log(1, "recording the members' new addresses")
        wait_until(lambda: copy.ask(1, "SAVE"), "a snapshot")
        copy.kill(1)
        copy.start(1)
        await_reply(copy, 1, "OK", "SET", "b", "copy")
        self.assert_unknown(copy, 1, original)
        with self.assertRaisesRegex(ReplyError, "moved or copied"):
            copy.ask(1, "RAFT", "ADD", 9, "127.0.0.1:1@2")
        copy.places[2] = lines
        copy.start(2)
        await_reply(copy, 1, "OK", "SET", "a", "copy")
        await_reply(copy, copy.join(1), b"copy", "GET", "a")
        for number in original.nodes:
            await_reply(original, number, b"original", "GET", "a")
            await_reply(original, number, None, "GET", "b")
            self.assert_unknown(original, number, copy)


class TwoClusters(Case):
    def assert_yields(self, cluster, number):
        wait_until(lambda: "Another cluster" in cluster.page(number, "/readyz")[1], "the node yields")
        self.assertEqual(cluster.info(number)["problems"], "retired two_clusters")
        for command in ("GET a", "SET a 1", "DBSIZE", "BLPOP q 0", "EVAL return 0", "PUBLISH c m", "RAFT BACKUP"):
            for proxy in (False, True):
                with self.assertRaisesRegex(ReplyError, "CLUSTERDOWN Another cluster", msg=command):
                    cluster.ask(number, *command.split(), proxy=proxy)
        with self.assertRaisesRegex(ReplyError, "adds no member"):
            cluster.ask(number, "RAFT", "ADD", 9, "127.0.0.1:1@2")
        self.assertNotIn(b"role:master", cluster.ask(number, "INFO", "replication", proxy=True))

    def test_a_wiped_founder_yields_until_the_operator_gives_up_the_others(self):
        cluster = self.grown()
        for number in (2, 3):
            await_reply(cluster, number, b"original", "GET", "a")
        cluster.kill_all()
        shutil.rmtree(cluster.nodes[1].dir)
        cluster.start(1)
        await_reply(cluster, 1, "OK", "SET", "a", "fork")
        cluster.start_all()
        self.assert_yields(cluster, 1)
        await_reply(cluster, 2, b"original", "GET", "a")
        cluster.kill_all()
        cluster.start(1)
        self.assert_yields(cluster, 1)
        cluster.tell_leader(1, "RAFT", "BEGIN")
        self.assertEqual(cluster.ask(1, "GET", "a"), b"fork")
        self.assertFalse(Path(cluster.nodes[1].dir, "other-cluster").exists())

    def reuse_machine(self, old, ids):
        """Stops `old`, and starts another cluster whose first node has the address of old node 1."""
        for number in old.nodes:
            await_reply(old, number, "OK", "SET", "a", "old")
        old.kill_all()
        new = self.enterContext(Groups(SERVER, size=0, start=False))
        new.nodes = {number: Node(number, new.folder) for number in ids}
        lost = old.nodes.pop(1)
        new.nodes[ids[0]].port, new.nodes[ids[0]].peer_port = lost.port, lost.peer_port
        new.places = dict.fromkeys(ids, ["--cluster-nodes", *(only_itself(node)[1] for node in new.nodes.values())])
        new.start_all()
        for number in ids:
            await_reply(new, number, "OK", "SET", "a", "new")
        old.start_all()
        return new

    def test_returning_nodes_yield_to_a_larger_cluster_that_never_calls_them(self):
        old = self.enterContext(Groups(SERVER))
        new = self.reuse_machine(old, (1, 2, 3))
        for number in old.nodes:
            wait_until(lambda n=number: "Another cluster" in old.page(n, "/readyz")[1], "the node yields")
        await_reply(new, 1, b"new", "GET", "a")

    def test_members_that_no_rival_calls_yield_too(self):
        old = self.enterContext(Groups(SERVER, size=4))
        new = self.reuse_machine(old, (1, 2))
        wait_until(lambda: "Another cluster" in new.page(2, "/readyz")[1], "node 2 yields")
        await_reply(old, 2, b"old", "GET", "a")

    def test_a_stranger_on_a_dead_members_machine_stops_nobody(self):
        old = self.enterContext(Groups(SERVER))
        new = self.reuse_machine(old, (11, 12, 13))
        wait_until(lambda: "two_clusters" in old.info(2)["problems"], "node 2 sees the stranger")
        old.wait_for_log(2, "cannot reach node 1")  # seconds later
        await_reply(old, 2, b"old", "GET", "a")
        await_reply(new, 11, b"new", "GET", "a")

    def test_a_lone_newcomer_yields_to_a_single_working_node(self):
        cluster = self.enterContext(Groups(SERVER, size=2, start=False))
        both = cluster.places[1]
        for number, node in cluster.nodes.items():
            auto = ["--node-id", "auto", "--node-address", address(node)]
            cluster.places[number] = auto + only_itself(node)
            cluster.start(number)
            await_reply(cluster, number, "OK", "SET", "a", number)
            cluster.places[number] = auto + both
        cluster.terminate_all()
        cluster.start(1)
        wait_until(lambda: cluster.page(1, "/readyz")[0] == 200, "node 1 serves")
        cluster.start(2)
        self.assert_yields(cluster, 2)
        wait_until(lambda: cluster.info(1)["problems"] == "two_clusters", "node 1 sees the other")
        self.assertEqual(cluster.ask(1, "GET", "a"), b"1")
        cluster.kill(1)
        shutil.rmtree(cluster.nodes[1].dir)
        cluster.start(1)
        await_reply(cluster, 1, b"2", "GET", "a")


if __name__ == "__main__":
    unittest.main(verbosity=2)
