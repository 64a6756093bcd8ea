# SPDX-License-Identifier: Apache-2.0
"""membership_test.py <kvorum-server>

A cluster of real processes grows under load from one node to three and five, with one command for
each new node. A dead node is replaced and a living leader removed, by the recipes of
docs/operate/members.md. In the end every acknowledged write must be there. Prints what the changes cost.
"""
import sys
import time
import unittest

from kvorum_cluster import Cluster, Node, ReplyError, Writer, free_port, wait_until

SERVER = None


class Growing(Cluster):
    """Node 1 (or `bootstrap`) founds the cluster. A later node asks a running node to add it."""

    bootstrap = [1]

    def arguments(self, number):
        node = self.nodes[number]
        arguments = [self.server, "--node-id", str(number), "--dir", node.dir,
                     "--port", str(node.port), "--proxy-port", str(node.proxy_port)]
        if number in self.bootstrap:
            return arguments + ["--cluster-nodes", " ".join(
                f"{n}=127.0.0.1:{self.nodes[n].port}@{self.nodes[n].peer_port}"
                for n in self.bootstrap)]
        member = next(n for n in self.running() if n != number)
        return arguments + ["--raft-port", str(node.peer_port), "--join",
                            f"127.0.0.1:{self.nodes[member].port}"]

    def add(self):
        number = max(self.nodes) + 1
        self.nodes[number] = Node(number, self.folder)
        self.start(number)
        return number

    def members(self):
        """{id: membership} from the leader, or {} without one."""
        leader = self.leader()
        if not leader:
            return {}
        with self.client(leader) as client:
            rows = [dict(zip(row[::2], row[1::2])) for row in client("RAFT", "NODES")]
        return {row[b"id"]: row[b"membership"].decode() for row in rows}

    def wait_for_voters(self, *numbers):
        wanted = {number: "voter" for number in numbers}
        wait_until(lambda: self.members() == wanted, f"the voters {numbers}")

    def tell_leader(self, *argv):
        """Sends a command to the leader. Repeats it while the answer is "not now"."""
        with self.cluster_client() as anywhere:
            return anywhere(*argv)


class Joining(unittest.TestCase):
    def test_a_node_that_is_killed_while_it_joins_starts_again(self):
        with Growing(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            for attempt in range(4):
                number = cluster.add()
                time.sleep(0.01 * attempt)
                cluster.kill(number)
                cluster.start(number)
                wait_until(lambda: cluster.members().get(number) == "voter", f"node {number} votes")
                cluster.tell_leader("RAFT", "REMOVE", number)
                cluster.kill(number)


    def test_a_node_that_has_moved_is_followed(self):
        with Growing(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            for _ in range(2):
                number = cluster.add()
                wait_until(lambda: cluster.members().get(number) == "voter", f"node {number} votes")
            cluster.terminate(3)
            cluster.nodes[3].peer_port = free_port()
            cluster.start(3)
            cluster.kill(2)  # now nothing works without node 3
            with cluster.client(1) as client:
                self.assertEqual(client("SET", "key", "1"), "OK")


class Membership(unittest.TestCase):
    def setUp(self):
        self.begun = time.monotonic()

    def figure(self, what, writer):
        print(f"  {what}: {time.monotonic() - self.begun:.2f} s, longest time without an "
              f"acknowledgement {writer.pause * 1000:.0f} ms")
        self.begun = time.monotonic()
        writer.pause = 0.0

    def test_growth_and_replacement_under_load(self):
        with Growing(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            writer = Writer(cluster, forgives=(OSError, ReplyError))
            self.begun = time.monotonic()
            cluster.add()
            cluster.add()
            cluster.wait_for_voters(1, 2, 3)
            self.figure("one node to three", writer)
            cluster.add()
            cluster.add()
            cluster.wait_for_voters(1, 2, 3, 4, 5)
            self.figure("three nodes to five", writer)
            dead = self.replace_a_dead_node(cluster)
            self.figure("a dead node replaced", writer)
            gone = self.remove_the_leader(cluster)
            self.figure("the leader removed", writer)
            writer.stop()
            self.removed_node_says_so(cluster, gone)
            cluster.start(dead)  # the removal is not in its log: others tell it
            self.removed_node_says_so(cluster, dead)

    def replace_a_dead_node(self, cluster):
        dead = 2 if cluster.leader() != 2 else 3
        cluster.kill(dead)
        self.assertEqual(cluster.tell_leader("RAFT", "REMOVE", dead), "OK")
        cluster.add()
        cluster.wait_for_voters(*sorted({1, 2, 3, 4, 5, 6} - {dead}))
        with self.assertRaisesRegex(ReplyError, "never reused"):
            node = cluster.nodes[dead]
            cluster.tell_leader("RAFT", "ADD", dead, f"127.0.0.1:{node.port}@{node.peer_port}")
        return dead

    def remove_the_leader(self, cluster):
        before = set(cluster.members())
        leader = cluster.wait_for_leader()
        with cluster.client(leader) as client:
            self.assertEqual(client("RAFT", "REMOVE", leader), "OK")
        cluster.wait_for_voters(*sorted(before - {leader}))
        return leader

    def removed_node_says_so(self, cluster, gone):
        def says_so():
            try:
                with cluster.client(gone) as client:
                    info = client("RAFT", "INFO")
            except (OSError, ReplyError):  # it is still starting
                return False
            return dict(zip(info[::2], info[1::2]))[b"membership"] == b"removed"
        wait_until(says_so, "RAFT INFO of the removed node says so")
        cluster.wait_for_log(gone, "was removed from the cluster")
        self.assertEqual(cluster.terminate(gone), 0)

    def test_members_come_back_from_their_own_disks(self):
        with Growing(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            cluster.add()
            cluster.wait_for_voters(1, 2)
            cluster.add()
            cluster.wait_for_voters(1, 2, 3)
            cluster.tell_leader("SET", "kept", "1")
            with cluster.client(2) as client:
                client("RAFT", "SNAPSHOT")
            cluster.kill_all()
            # No other node runs, so the data on its own disk must be enough.
            cluster.start(1)
            cluster.start(2)
            cluster.start(3)
            cluster.wait_for_voters(1, 2, 3)
            self.assertEqual(cluster.tell_leader("GET", "kept"), b"1")

    def test_the_last_of_three_starts_late_and_votes(self):
        with Cluster(SERVER, nodes=3, start=False) as cluster:
            for number in (1, 2):
                cluster.start(number)
            for number in (1, 2):
                wait_until(lambda: "RAFT BEGIN" in cluster.log_tail(number), "it waits for node 3")
            # Node 2 stops waiting as soon as it sees that node 1 has begun.
            with cluster.client(1) as client:
                client("RAFT", "BEGIN")
            cluster.wait_for_leader()
            with cluster.cluster_client() as client:
                self.assertEqual(client("SET", "early", "1"), "OK")
            cluster.start(3)
            self.follows(cluster, 3)
            cluster.kill(cluster.wait_for_leader())  # now nothing works without node 3
            cluster.wait_for_leader()
            with cluster.cluster_client() as client:
                client.ports = [cluster.nodes[n].port for n in cluster.running()]
                self.assertEqual(client("GET", "early"), b"1")

    def test_a_wiped_voter_stops_and_comes_back_under_a_new_id(self):
        """Scenario 43: it starts with its old command line and an empty disk."""
        with Growing(SERVER, nodes=3, start=False) as cluster:
            cluster.bootstrap = [1, 2, 3]
            for number in cluster.bootstrap:
                cluster.start(number)
            wiped = 3 if cluster.wait_for_leader() != 3 else 2
            self.assertEqual(cluster.tell_leader("SET", "kept", "1"), "OK")
            self.follows(cluster, wiped)
            cluster.kill(wiped)
            cluster.nodes[wiped].dir += "-empty"
            for _ in range(2):
                cluster.start(wiped)
                self.assertNotEqual(cluster.nodes[wiped].process.wait(30), 0)
                self.assertIn("with another data directory", cluster.log_tail(wiped))
            self.assertEqual(cluster.tell_leader("RAFT", "REMOVE", wiped), "OK")
            number = cluster.add()
            cluster.wait_for_voters(*sorted({1, 2, 3, number} - {wiped}))
            self.assertEqual(cluster.tell_leader("GET", "kept"), b"1")

    def follows(self, cluster, number):
        def applied(node):
            with cluster.client(node) as client:
                info = client("RAFT", "INFO")
            return dict(zip(info[::2], info[1::2]))[b"applied_index"]

        def level():
            try:
                return applied(number) >= applied(cluster.wait_for_leader())
            except OSError:  # it does not listen yet
                return False
        wait_until(level, f"node {number} has everything")

    def test_a_wiped_node_is_not_taken_in_under_its_old_id(self):
        with Growing(SERVER, nodes=1) as cluster:
            cluster.wait_for_leader()
            number = cluster.add()
            cluster.wait_for_voters(1, number)
            cluster.add()
            cluster.wait_for_voters(1, number, number + 1)
            cluster.kill(number)
            cluster.nodes[number].dir += "-empty"
            for _ in range(2):  # the first start must leave nothing that misleads the second
                cluster.start(number)
                self.assertEqual(cluster.nodes[number].process.wait(30), 1)
            self.assertIn("comes back under a new id", cluster.log_tail(number))


if __name__ == "__main__":
    SERVER = sys.argv[1]
    unittest.main(argv=sys.argv[:1], verbosity=2)
