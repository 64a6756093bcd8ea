# SPDX-License-Identifier: Apache-2.0
"""Real processes in several groups.

    with Groups(server) as cluster:                # one group of three; first=2 for two
        founders = cluster.add_learners(1)         # three nodes join the group of node 1
        cluster.divide(1, founders, "KEYS", "50%")
"""
import binascii
import itertools

from kvorum_cluster import Cluster, Node, ReplyError, wait_until

SLOTS = 16384


def slot_of(key):
    """For a key without a hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


def key_in(first, last, prefix="key"):
    names = (f"{prefix}{n}" for n in itertools.count())
    return next(name for name in names if first <= slot_of(name) <= last)


def fields_of(reply):
    words = [word.decode() if isinstance(word, bytes) else word for word in reply]
    return dict(zip(words[::2], words[1::2], strict=True))


class Groups(Cluster):
    def __init__(self, server, first=1, size=3, options=(), **more):
        small_log = ["--wal-segment-size", "1mb"] if "folder" not in more else []
        super().__init__(server, nodes=first * size, options=[*small_log, *options], **more)
        self.places = {}  # by node: the options that say where it belongs
        names = [f"{n.number}=127.0.0.1:{n.port}@{n.peer_port}" for n in self.nodes.values()]
        place = ["--cluster-nodes", *names] if first == 1 else []
        for i in range(first if first > 1 else 0):
            slots = f"{i * SLOTS // first}-{(i + 1) * SLOTS // first - 1}"
            place += ["--cluster-group", slots, *names[i * size:(i + 1) * size]]
        for number in self.nodes:
            self.places[number] = place

    def arguments(self, number):
        arguments = super().arguments(number)
        if "--cluster-nodes" in arguments:
            at = arguments.index("--cluster-nodes")
            del arguments[at:at + 2]
        return arguments + self.places[number]

    def ask(self, number, *command, proxy=False):
        with self.client(number, proxy=proxy, timeout=30) as client:
            return client(*command)

    def info(self, number):
        return fields_of(self.ask(number, "RAFT", "INFO"))

    def groups(self, number):
        return [fields_of(group) for group in self.ask(number, "RAFT", "GROUPS")]

    def leader_of(self, member):
        def serving():
            leader = self.info(member)["leader"]
            return leader in self.running() and self.info(leader)["serves"] and leader
        return wait_until(serving, f"a leader of node {member}")

    def settle(self, count):
        """Waits until all running nodes agree on so many groups. Returns the leaders, by slots."""
        def agreed():
            views = {tuple((g["slots"], g["leader"], g["nodes"]) for g in self.groups(number))
                     for number in self.running()}
            leaders = [group[1] for group in min(views)]
            ready = all(n in self.running() and self.info(n)["serves"] for n in leaders)
            return len(views) == 1 and len(leaders) == count and ready and leaders
        return wait_until(agreed, f"{count} groups with leaders")

    def join(self, member, *options):
        number = max(self.nodes) + 1
        node = self.nodes[number] = Node(number, self.folder)
        self.places[number] = ["--join", f"127.0.0.1:{self.nodes[member].peer_port}",
                               "--raft-port", str(node.peer_port), *options]
        self.start(number)
        wanted = "learner" if "--learner" in options else "voter"
        wait_until(lambda: self.info(number)["membership"] == wanted, f"{wanted} {number}")
        return number

    def add_learners(self, member, count=3):
        self.leader_of(member)
        return [self.join(member, "--learner", "yes") for _ in range(count)]

    def tell_leader(self, member, *command):
        """Repeats the command while the reply says that another try may work."""
        def done():
            try:
                return self.ask(self.leader_of(member), *command)
            except ReplyError as error:
                passes = "has not divided" in str(error) or "not in force yet" in str(error)
                if not passes and error.word not in ("TRYAGAIN", "MOVED", "CLUSTERDOWN", "INDOUBT"):
                    raise
                return None
        return wait_until(done, " ".join(map(str, command)))

    def divide(self, member, founders, *how):
        return self.tell_leader(member, "RAFT", "DIVIDE", *founders, *how)

    def jobs(self, member):
        """The slot migrations of this member's shard, the newest first."""
        return [fields_of(job) for job in self.ask(self.leader_of(member), "CLUSTER", "GETSLOTMIGRATIONS")]

    def begin_migration(self, source, target, *slots):
        name = self.ask(target, "CLUSTER", "MYID")
        return self.tell_leader(source, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", *slots, "NODE", name)

    def await_job(self, member, *states):
        """Returns the newest job, once it has one of these states, or else has ended."""
        def reached():
            return next((job for job in self.jobs(member)[:1]
                         if job["state"] in (states or ("success", "failed", "cancelled"))), None)
        return wait_until(reached, f"a slot migration of node {member}: {states or 'its end'}", patience=90)

    def tool_line(self, command, member, *options):
        return [self.server.removesuffix("server") + "tool", command, f"127.0.0.1:{self.nodes[member].port}",
                *map(str, options)]
