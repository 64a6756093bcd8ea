# SPDX-License-Identifier: Apache-2.0
"""tool_connections_test.py <kvorum-server> [unittest arguments]

kvorum-tool changes only the cluster behind the address that it was given. The nodes here announce
addresses that lead elsewhere, as they do behind a port mapping, a tunnel or a load balancer.
"""
import contextlib
import itertools
import os
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, free_port, wait_until
from kvorum_groups import Groups
from kvorum_releases import COMMITS, NEWEST
from redis_server import Redis
from released_programs import released_program

SERVER = os.path.abspath(sys.argv.pop(1))
TOOL = SERVER.removesuffix("server") + "tool"


class Listener:
    """Calls `serve` with each connection, in a thread."""

    def __init__(self, serve):
        self.port = free_port()
        self.socket = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, args=(serve,), daemon=True).start()

    def accept(self, serve):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(self.socket.accept()[0],), daemon=True).start()

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


def pass_on(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


class ToolConnections(unittest.TestCase):
    def tool(self, *line, code=0, password="secret"):
        done = subprocess.run([TOOL, *map(str, line)], capture_output=True, text=True, timeout=120, check=False,
                              env=dict(os.environ, REDISCLI_AUTH=password))
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def release_before(self):
        return released_program(NEWEST, "kvorum-server", self.enterContext(tempfile.TemporaryDirectory()))

    def listen(self, serve):
        return self.enterContext(contextlib.closing(Listener(serve))).port

    def start(self, announced=(), size=3, server=SERVER):
        """Returns a cluster whose nodes announce these ports."""
        cluster = self.enterContext(Groups(server, size=size, start=False))
        for number, port in itertools.zip_longest(cluster.nodes, announced):
            cluster.start(number, *(("--cluster-announce-port", str(port)) if port else ()))
        cluster.settle(1)
        level = LEVEL if server == SERVER else COMMITS[NEWEST]
        wait_until(lambda: all(cluster.info(n)["feature_level"] == level for n in cluster.nodes), "the level")
        cluster.wait_for_health()
        return cluster

    @staticmethod
    def follower(cluster):
        return f"127.0.0.1:{cluster.nodes[cluster.leader_of(1) % 3 + 1].port}"

    def backup_of_one_key(self):
        source = self.start(size=1)
        source.ask(1, "SET", "key", "value")
        self.tool("backup", f"127.0.0.1:{source.nodes[1].port}", path := Path(source.folder, "backup.snap"))
        return path

    def check_single_node(self, server):
        twin = self.start(size=1, server=server)
        given = self.start([twin.nodes[1].port], size=1, server=server)
        for cluster in twin, given:
            cluster.ask(1, "SET", "key", "value")
            cluster.ask(1, "FLUSHALL")
        address = f"127.0.0.1:{given.nodes[1].port}"
        self.tool("undo-flush", address, "--yes")
        self.tool("reload-secrets", address)
        self.tool("upgrade", "hold", address)
        self.assertIn("1 keys", self.tool("backup", address, Path(given.folder, "all"), "--all-shards"))
        self.assertEqual([(one.ask(1, "DBSIZE"), one.info(1)["upgrade_hold"] != 0) for one in (given, twin)],
                         [(1, True), (0, False)])

    def test_a_mapped_node_is_not_taken_for_its_twin(self):
        self.check_single_node(SERVER)

    def test_the_same_with_the_release_before(self):
        self.check_single_node(self.release_before())

    def check_twin_cluster(self, server):
        twin = self.start(server=server)
        given = self.start([node.port for node in twin.nodes.values()], server=server)
        address = self.follower(given)
        self.assertIn("another node answers", self.tool("call", "--follow", address, "SET", "key", 1, code=1))
        self.assertIn("another node answers", self.tool("restore", self.backup_of_one_key(), "--to", address, code=1))
        self.assertEqual(self.tool("status", address, code=1).count("another node answers"), 2)
        self.assertEqual(twin.ask(1, "DBSIZE", proxy=True), 0)

    def test_a_cluster_with_the_same_ids_gets_no_write(self):
        self.check_twin_cluster(SERVER)

    def test_nor_does_one_of_the_release_before(self):
        self.check_twin_cluster(self.release_before())

    def test_shards_of_the_release_before_are_told_from_their_twins(self):
        server = self.release_before()
        twin, given = (self.enterContext(Groups(server, first=2, size=1, options=("--cluster-id", 7), start=False))
                       for _ in range(2))
        twin.start_all()
        given.start(1)
        given.start(2, "--cluster-announce-port", str(twin.nodes[2].port))
        for cluster in twin, given:
            cluster.settle(2)
            cluster.ask(2, "SET", "a", 1)
        self.assertIn("another node answers",
                      self.tool("call", "--all-shards", f"127.0.0.1:{given.nodes[1].port}", "FLUSHALL", code=1))
        self.assertEqual(twin.ask(2, "DBSIZE"), 1)
        self.tool("call", "--all-shards", f"127.0.0.1:{twin.nodes[1].port}", "FLUSHALL")
        self.assertEqual(twin.ask(2, "DBSIZE"), 0)

    def test_a_redis_with_the_same_password_gets_no_write(self):
        redis = self.enterContext(Redis())
        redis("CONFIG", "SET", "requirepass", "secret")
        given = self.start([redis.port] * 3)
        self.assertIn("another node answers",
                      self.tool("restore", self.backup_of_one_key(), "--to", self.follower(given), code=1))
        self.assertEqual(redis("DBSIZE"), 0)

    def test_another_server_gets_no_password(self):
        heard = []

        def answer_as_redis(connection):
            with connection:
                while data := connection.recv(65536):
                    heard.append(data)
                    connection.sendall(b"-ERR unknown command 'RAFT'\r\n")
        given = self.start([self.listen(answer_as_redis) for _ in range(3)])
        self.tool("restore", self.backup_of_one_key(), "--to", self.follower(given), code=1)
        self.assertTrue(heard)
        self.assertEqual([data for data in heard if b"IDENTITY" not in data or b"secret" in data], [])

    def test_all_nodes_are_found_behind_a_load_balancer(self):
        given = self.start([free_port() for _ in range(3)])
        nodes = itertools.cycle(given.nodes.values())

        def balance(connection):
            with connection, socket.create_connection(("127.0.0.1", next(nodes).port)) as node:
                threading.Thread(target=pass_on, args=(connection, node), daemon=True).start()
                pass_on(node, connection)
        address = f"127.0.0.1:{self.listen(balance)}"
        self.tool("status", address)
        self.tool("upgrade", "hold", address)
        self.assertEqual([given.info(number)["upgrade_hold"] for number in given.nodes], [LEVEL] * 3)
        self.assertEqual([self.tool("call", "--follow", address, "INCR", "a") for _ in range(3)], ["1\n", "2\n", "3\n"])

    def test_shutdown_of_all_nodes_succeeds(self):
        given = self.start()
        self.tool("call", "--all-nodes", f"127.0.0.1:{given.nodes[1].port}", "SHUTDOWN")
        self.assertEqual([node.process.wait(30) for node in given.nodes.values()], [0, 0, 0])

    def test_containers_are_found_at_their_peer_hosts(self):
        cluster = self.enterContext(Groups(SERVER, start=False))
        first = cluster.nodes[1]
        for number, node in cluster.nodes.items():
            node.host, node.port = f"127.0.0.{number + 1}", first.port
        members = [f"{node.number}={node.host}:{node.port}@{node.peer_port}" for node in cluster.nodes.values()]
        for number, node in cluster.nodes.items():
            cluster.places[number] = ["--cluster-nodes", *members]
            cluster.start(number, "--bind", node.host, "--cluster-announce-ip", "127.0.0.1",
                          "--cluster-announce-port", str(free_port()))
        cluster.settle(1)
        cluster.wait_for_health()
        self.tool("status", f"{first.host}:{first.port}")
        self.assertEqual(self.tool("reload-secrets", f"{first.host}:{first.port}").count("unchanged"), 3)

    def test_the_check_needs_no_permission(self):
        given = self.start()
        given.ask(1, "ACL", "SETUSER", "restorer", "on", ">secret", "~*", "+restore", "+select", proxy=True)
        self.tool("restore", self.backup_of_one_key(), "--to", self.follower(given), "--user", "restorer")
        self.assertEqual(given.ask(1, "GET", "key", proxy=True), b"value")
        self.assertEqual([given.ask(number, "ACL", "LOG") for number in given.nodes], [[]] * 3)

    def test_a_node_tells_its_identity_only_after_a_login(self):
        given = self.start(size=1)
        identity, _ = given.ask(1, "RAFT", "IDENTITY")
        given.ask(1, "CONFIG", "SET", "requirepass", "secret")
        with given.client(1) as client:
            own, known, unknown = client.pipeline([("RAFT", "IDENTITY", *words) for words in ((), [identity], ["1-0"])])
        self.assertEqual((own.word, known, unknown), ("NOAUTH", b"1", b"0"))

    def test_wrong_command_lines_for_files(self):
        for line in ("", "wal", "wal dump", "wal dump log --from", "wal dump log --from x", "wal dump log --sideways 3",
                     "wal verify log extra", "restore a b 1 --members 1,x --cluster-id 5"):
            self.assertIn("usage:", self.tool(*line.split(), code=2))
        self.assertIn("unknown command 'snapshot dump'", self.tool("snapshot", "dump", "x", code=2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
