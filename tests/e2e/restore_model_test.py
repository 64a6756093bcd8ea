# SPDX-License-Identifier: Apache-2.0
"""restore_model_test.py <kvorum-server> [unittest arguments]

Seeded histories of writes, splits, slot migrations, retired shards and backups on real processes. Each
history ends with restores of any of its backups, as docs/backup-and-recovery.md describes them, and every
key is compared with a model. RESTORE_SEEDS=50 runs more histories.
"""
import copy
import os
import random
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Cluster, Node, wait_until
from kvorum_groups import SLOTS, Groups, slot_of

SERVER = os.path.abspath(sys.argv.pop(1))
TOOL = SERVER.removesuffix("server") + "tool"
KEYS = [(database, f"key{number}") for database in (0, 3) for number in range(60)]
LIBRARY = "#!lua name=library\nredis.register_function('answer', function() return 42 end)"
OPTIONS = ("--election-park-timeout", 500)


def tool(*line, code=0):
    done = subprocess.run([TOOL, *map(str, line)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=120, check=False)
    assert code in (None, done.returncode), f"{line}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def slots_in(text):
    ranges = [[int(slot) for slot in word.split("-")] for word in text.split()]
    return {slot for ends in ranges for slot in range(ends[0], ends[-1] + 1)}


def config_of(cluster, number):
    """Writes the node's command line as a configuration file."""
    node = cluster.nodes[number]
    words = " ".join(cluster.arguments(number)[1:])
    path = Path(cluster.folder, f"node-{number}.conf")
    path.write_text(f" {words}\n".replace(" --", "\n"))
    Path(node.dir).mkdir(exist_ok=True)
    return path


class Story:
    """Each shard has one node."""

    def __init__(self, test, seed):
        self.test, self.rng = test, random.Random(seed)
        self.model, self.backups = {}, []
        self.cluster = self.start(self.rng.randint(1, 2))
        self.ask("FUNCTION", "LOAD", LIBRARY)
        self.ask("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+get")
        self.ask("CONFIG", "SET", "maxmemory", "100mb")
        self.write()

    def start(self, shards, start=True):
        cluster = self.test.enterContext(Groups(SERVER, first=shards, size=1, options=OPTIONS, start=start))
        if start:
            self.settle(cluster)
        return cluster

    def settle(self, cluster):
        cluster.settle(len(cluster.running()))
        cluster.wait_for_health()

    def any_node(self):
        return self.rng.choice(self.cluster.running())

    def ask(self, *command):
        return self.cluster.ask(self.any_node(), *command, proxy=True)

    def address(self):
        return f"127.0.0.1:{self.cluster.nodes[self.any_node()].port}"

    def slots(self, number):
        return self.cluster.info(number)["slots"]

    # ---- the history --------------------------------------------------------------------------------

    def write(self):
        with self.cluster.client(self.any_node(), proxy=True) as client:
            for database, key in self.rng.sample(KEYS, len(KEYS) // 2):
                value = b"%d" % self.rng.getrandbits(32)
                kind = self.rng.choice(("string", "list", "none"))
                # The list has several parts in a snapshot.
                elements = [value * 300] * self.rng.choice((1, 100))
                self.model[database, key] = {"string": value, "list": elements, "none": None}[kind]
                commands = {"string": [("SET", key, value, "EX", 9999)], "list": [("RPUSH", key, *elements)]}
                client.pipeline([("SELECT", database), ("DEL", key), *commands.get(kind, [])])

    def back_up(self):
        path = Path(self.cluster.folder, f"backup-{len(self.backups)}")
        tool("backup", self.address(), path, "--all-shards")
        owners = {self.cluster.info(number)["group"]: self.slots(number) for number in self.cluster.running()}
        self.backups.append((path, copy.copy(self.model), owners))
        self.write()

    def split(self):
        number = max(self.cluster.running(), key=lambda number: len(slots_in(self.slots(number))))
        self.cluster.divide(number, self.cluster.add_learners(number, 1), "KEYS", "50%", "FORCE")

    def move(self):
        if len(self.cluster.running()) < 2:
            return self.split()
        source, target = self.rng.sample(self.cluster.running(), 2)
        first, last = map(int, self.slots(source).split()[0].split("-"))
        self.cluster.begin_migration(source, target, first, (first + last) // 2)
        return self.test.assertEqual(self.cluster.await_job(source)["state"], "success")

    def retire(self):
        if len(self.cluster.running()) < 2:
            return self.split()
        number = self.any_node()
        tool("rebalance", self.address(), "--drain", number, "--retire")
        self.cluster.kill(number)
        for other, node in self.cluster.nodes.items():
            if "--cluster-group" in self.cluster.places[other]:
                self.cluster.places[other] = ["--cluster-nodes", f"{other}=127.0.0.1:{node.port}@{node.peer_port}"]
        return None

    def live(self):
        self.back_up()
        for _ in range(self.rng.randint(2, 4)):
            self.rng.choice((self.split, self.move, self.move, self.retire))()
            self.settle(self.cluster)
            self.rng.choice((self.write, self.back_up))()

    # ---- the restores -------------------------------------------------------------------------------

    def compare(self, cluster, model):
        for number in cluster.running():
            with cluster.client(number, proxy=True) as client:
                found = {}
                for database, key in KEYS:
                    _, kind = client.pipeline([("SELECT", database), ("TYPE", key)])
                    read = {"string": ("GET", key), "list": ("LRANGE", key, 0, -1)}.get(kind)
                    found[database, key] = client(*read) if read else None if kind == "none" else kind
                    if kind == "string":
                        self.test.assertGreater(client("TTL", key), 0)
                self.test.assertEqual([key for key in KEYS if found[key] != model.get(key)], [])
                self.test.assertEqual(client("DBSIZE"), sum(value is not None for (database, _), value in found.items()
                                                            if database == KEYS[-1][0]))
            self.test.assertEqual(cluster.ask(number, "FCALL", "answer", 0), 42)
            self.test.assertEqual(cluster.ask(number, "AUTH", "reader", "secret"), "OK")
            self.test.assertEqual(cluster.ask(number, "CONFIG", "GET", "maxmemory")[1], b"%d" % (100 << 20))

    def replace(self, info, backup, *options):
        cluster = self.cluster
        number = max(cluster.nodes) + 1
        node = cluster.nodes[number] = Node(number, cluster.folder)
        cluster.places[number] = ["--cluster-nodes", f"{number}=127.0.0.1:{node.port}@{node.peer_port}"]
        tool("restore", backup, node.dir, number, "--members", number, "--cluster-id", info["cluster_id"],
             "--shard", info["group"], *options)
        # The backup may be older than all other shards.
        lines = []
        for first, other in enumerate([number, *cluster.running()]):
            place = cluster.nodes[other]
            last = SLOTS - 1 if first == len(cluster.running()) else first
            lines += ["--cluster-group", f"{first}-{last}", f"{other}=127.0.0.1:{place.port}@{place.peer_port}"]
        alone, cluster.places[number] = cluster.places[number], lines
        cluster.start(number)
        cluster.places[number] = alone
        return number

    def lose_a_shard(self):
        """An operator who forgets --slots must not get a shard that serves its gained slots empty."""
        cluster = self.cluster
        if len(cluster.running()) < 2:
            return
        backup, model, owners = self.rng.choice(self.backups)
        number = self.any_node()
        lost = cluster.info(number)
        cluster.kill(number)
        wait_until(lambda: sum(group["leader"] == 0 for group in cluster.groups(self.any_node())) == 1, "the loss")
        slots = slots_in(lost["slots"])
        is_enough = lost["group"] in owners and slots <= slots_in(owners[lost["group"]])
        if lost["group"] in owners:
            number = self.replace(lost, backup)
            wait_until(lambda: "no keys of its slots" in cluster.page(number, "/readyz")[1] or
                       cluster.page(number, "/readyz")[0] == 200, "the restored shard's decision")
            self.test.assertEqual(cluster.page(number, "/readyz")[0] == 200, is_enough, "gained slots are served empty")
            if not is_enough:
                cluster.kill(number)
        if not is_enough:
            self.replace(lost, backup, "--slots", lost["slots"])
        self.settle(cluster)
        self.model |= {key: model.get(key) for key in KEYS if slot_of(key[1]) in slots}
        self.compare(cluster, self.model)

    def restore_in_place(self):
        """An operator takes the backup's layout unless the tool refuses it on some machine."""
        backup, model, _ = self.rng.choice(self.backups)
        machines = self.cluster.running()
        self.cluster.kill_all()
        lines = [("restore", backup, "--config", config_of(self.cluster, number)) for number in machines]
        fits = all("Plan:" in tool(*line, code=1) for line in lines)
        for line in lines:
            tool(*line, "--yes", *(() if fits else ("--layout", "present")))
        for number in machines:
            self.cluster.start(number)
        self.settle(self.cluster)
        self.compare(self.cluster, model)
        self.cluster.kill_all()

    def restore_elsewhere(self):
        backup, model, _ = self.rng.choice(self.backups)
        other = self.start(self.rng.randint(1, 3), start=False)
        for number in other.nodes:
            tool("restore", backup, "--config", config_of(other, number), "--layout", "config")
        other.start_all()
        self.settle(other)
        self.compare(other, model)
        other.kill_all()


class Restores(unittest.TestCase):
    def test_histories(self):
        for seed in range(int(os.environ.get("RESTORE_FIRST_SEED", 1)), int(os.environ.get("RESTORE_SEEDS", 4)) + 1):
            with self.subTest(seed=seed):
                story = Story(self, seed)
                story.live()
                story.lose_a_shard()
                story.restore_in_place()
                story.restore_elsewhere()


def await_all_keys(cluster):
    """Node 1 may not listen yet."""
    def has_all():
        with cluster.client(1, proxy=True) as client:
            return client.pipeline([("DBSIZE",)]) == [1000]
    wait_until(has_all, "all keys")


class Layouts(unittest.TestCase):
    def setUp(self):
        self.source = self.enterContext(Groups(SERVER, first=2, size=1))
        self.source.settle(2)
        with self.source.client(1, proxy=True) as client:
            client.pipeline([("SET", f"key{number}", "x" * 1000) for number in range(1000)])
        self.source.ask(1, "CONFIG", "SET", "maxmemory", "900kb")
        self.source.ask(2, "FUNCTION", "LOAD", LIBRARY)
        self.backup = Path(self.source.folder, "backup")
        tool("backup", f"127.0.0.1:{self.source.nodes[1].port}", self.backup, "--all-shards")

    def test_a_single_node_needs_room_for_all_shards(self):
        laptop = self.enterContext(Cluster(SERVER, nodes=1, start=False))
        line = ("restore", self.backup, laptop.nodes[1].dir, 1, "--slots", "0-16383")
        self.assertIn("--maxmemory", tool(*line, code=1))
        tool(*line, "--maxmemory", "2mb")
        laptop.start(1)
        with laptop.client(laptop.wait_for_leader()) as client:
            self.assertEqual([client("DBSIZE"), client("FCALL", "answer", 0)], [1000, 42])
            self.assertEqual(client("CONFIG", "GET", "maxmemory")[1], b"%d" % (2 << 20))
            self.assertEqual(client("MSET", "a", 1, "b", 2), "OK")

    def test_a_damaged_file_restores_nothing(self):
        file = max(self.backup.glob("*.snap"))
        file.write_bytes(file.read_bytes()[:-1] + b"?")
        tool("restore", self.backup, Path(self.source.folder, "new"), 1, "--slots", "0-16383", "--maxmemory", 0, code=1)

    def test_machines_that_choose_differently_do_not_serve(self):
        other = self.enterContext(Groups(SERVER, first=2, size=1, options=OPTIONS, start=False))
        line = ("restore", self.backup, "--cluster-id", 77, "--yes", "--config")
        plan = tool(*line, config_of(other, 1), "--layout", "config")
        self.assertIn(f"slots 8192-16383: 2=127.0.0.1:{other.nodes[2].port}", plan)
        tool(*line, config_of(other, 2))
        other.start_all()
        for number in other.nodes:
            wait_until(lambda number=number: "refuses" in other.page(number, "/readyz")[1], "the refusal")
        other.kill(2)
        tool(*line, config_of(other, 2), "--layout", "config")
        other.start(2)
        await_all_keys(other)
        other.ask(1, "ACL", "SETUSER", "later", "on", "nopass")
        self.assertEqual(other.ask(2, "AUTH", "later", ""), "OK")

    def test_a_restore_is_repeated_with_another_maxmemory(self):
        cluster = self.source
        cluster.kill_all()

        def restore(number, *options):
            plan = tool("restore", self.backup, "--config", config_of(cluster, number), "--layout", "present", "--yes",
                        *options)
            return re.search(r"The new cluster (\w+)", plan)[1]
        first, second = restore(1), restore(2, "--maxmemory", "1gb")
        self.assertNotEqual(first, second)
        self.assertEqual(restore(1, "--maxmemory", "1gb"), second)
        cluster.start_all()
        await_all_keys(cluster)

    def test_only_one_shard_may_become_the_whole_cluster(self):
        cluster = self.source
        cluster.kill_all()
        for number, code in (2, 1), (1, 0):
            node = cluster.nodes[number]
            cluster.places[number] = ["--cluster-nodes", f"{number}=127.0.0.1:{node.port}@{node.peer_port}"]
            said = tool("restore", self.backup, "--config", config_of(cluster, number), "--layout", "config",
                        "--maxmemory", 0, "--yes", code=code)
            self.assertEqual("a second cluster" in said, number == 2)

    def test_a_copy_of_one_shard_is_ready_and_names_the_slots_without_an_owner(self):
        copy_of_one = self.enterContext(Groups(SERVER, size=1, start=False))
        tool("restore", self.backup, copy_of_one.nodes[1].dir, 1)
        copy_of_one.start(1)
        wait_until(lambda: copy_of_one.page(1, "/readyz")[0] == 200, "a ready node")
        self.assertEqual(copy_of_one.info(1)["problems"], "slots_unowned")
        self.assertIn("slots 8192-16383: no shard owns them",
                      tool("status", f"127.0.0.1:{copy_of_one.nodes[1].port}", code=1))

    def test_keys_of_some_slots_go_into_a_running_cluster(self):
        self.source.ask(1, "FLUSHALL")
        self.source.ask(2, "FLUSHALL")
        tool("restore", self.backup, "--to", f"127.0.0.1:{self.source.nodes[1].port}", "--slots", "0-999,16000-16383")
        self.assertEqual(self.source.ask(1, "DBSIZE", proxy=True),
                         sum(not 1000 <= slot_of(f"key{number}") < 16000 for number in range(1000)))

    def test_the_wiped_node_of_a_retired_shard_takes_no_write(self):
        cluster = self.source
        cluster.ask(1, "CONFIG", "SET", "maxmemory", 0)
        cluster.ask(1, "FUNCTION", "LOAD", LIBRARY)
        tool("rebalance", f"127.0.0.1:{cluster.nodes[2].port}", "--drain", 1, "--retire", "--force")
        cluster.kill(1)
        shutil.rmtree(cluster.nodes[1].dir)
        cluster.pause(2)  # a node that is refused before it has bootstrapped exits instead
        cluster.start(1)
        wait_until(lambda: "this shard is empty" in cluster.log_tail(1), "the wait for the other shard")
        cluster.ask(1, "RAFT", "BEGIN")
        wait_until(lambda: cluster.info(1)["serves"], "the new shard")
        cluster.resume(2)
        wait_until(lambda: "refuse this node's shard" in cluster.page(1, "/readyz")[1], "the refusal")
        with cluster.client(1) as client:
            self.assertEqual(client.pipeline([("SET", "b", 1)])[0].word, "CLUSTERDOWN")
        cluster.kill_all()
        node = cluster.nodes[2]
        cluster.places[2] = ["--cluster-shard", "0-16383", f"2=127.0.0.1:{node.port}@{node.peer_port}"]
        cluster.start(2)
        wait_until(lambda: cluster.ask(2, "DBSIZE") == 1000, "the last shard")


if __name__ == "__main__":
    unittest.main(verbosity=2)
