# SPDX-License-Identifier: Apache-2.0
"""The cluster under test: two shards of three nodes with TLS, ACL users and a shared archive."""
import contextlib
import os
import subprocess
from pathlib import Path
from typing import NamedTuple

from kvorum_cluster import Node, RawClient, ReplyError, free_port, wait_until
from kvorum_groups import Groups, fields_of, key_in, slot_of
from kvorum_slow import SlowDisk
from kvorum_tls import Authority
from network import Network

PATIENCE_S = 90  # far longer than any fault, also on a busy machine
PASSWORD = "password-of-the-test"
USERS = {"admin": "~* &* +@all",
         "app": "~app:* &app:* +@all -@admin -@dangerous",
         "backup": "%R~* +raft|backup +raft|nodes +raft|groups",
         "replica": "%R~* +psync +replconf +ping"}
USER_OPTIONS = ["--user", "default", "off", *(word for name, rules in USERS.items()
                                              for word in f"--user {name} on >{PASSWORD} {rules}".split())]
MOVING_SLOTS = (12288, 16383)
# Hash tags: in the first shard, in the half of the second that stays, and in the half that moves.
FIRST, STAYING, MOVING = TAGS = key_in(0, 8191, "t"), key_in(8192, 12287, "t"), key_in(*MOVING_SLOTS, "t")
MEMBERS = {FIRST: (1, 2, 3), STAYING: (4, 5, 6), MOVING: (7, 8, 9)}  # after the split
NEW_MEMBERS = MEMBERS[MOVING]  # until then, learners of the second shard
# These keys are written once, before the load starts.
MARKERS = {tag: [f"app:{{{tag}}}:marker:{number}" for number in range(20)] for tag in TAGS}


def tags_in(ranges):
    """The hash tags in slot ranges such as "0-9" and "12"."""
    bounds = [[int(slot) for slot in text.split("-")] for text in ranges]
    return [tag for tag in TAGS if any(one[0] <= slot_of(tag) <= one[-1] for one in bounds)]


class Shard(NamedTuple):
    members: tuple[int, ...]
    leader: int | None


class Deployment(Groups):
    def __init__(self, server):
        super().__init__(server, first=2, start=False, options=[
            "--election-timeout", 400, "--heartbeat-interval", 100, "--snapshot-log-entries", 1000,
            "--keep-log-size", "64kb", "--proxy-split-commands", "yes"])
        self.archive = Path(self.folder, "archive")
        self.options += ["--archive-dir", self.archive, "--archive-interval", 200]
        self.authority = Authority(self.folder)
        self.certificate = self.authority.issue("node")
        self.context = self.authority.context(self.certificate)
        self.members = MEMBERS | dict.fromkeys([STAYING, MOVING], MEMBERS[STAYING] + NEW_MEMBERS)
        self.leaders = {}  # by hash tag, as last seen
        self.ended_cut_offs = {}  # by node, as last seen
        self.network = Network(self.nodes)
        self.listen_ports = {}
        for number in self.nodes:
            self._put_behind_proxy(number)

    def __exit__(self, *exception):
        self.kill_all()
        self.network.close()
        super().__exit__(*exception)

    def _put_behind_proxy(self, number):
        self.listen_ports[number] = free_port()
        self.network.forward(number, self.listen_ports[number])

    def disk(self, number):
        return SlowDisk(self.server, Path(self.folder, f"delay{number}"))

    def arguments(self, number):
        renamed = {"--port": "--tls-port", "--proxy-port": "--tls-proxy-port"}
        server, *words = (renamed.get(word, word) for word in super().arguments(number))
        words += ["--proxy-parallel-pipelines", "yes" if number in MEMBERS[FIRST] else "no"]
        return [*self.disk(number).prefix,
                server, "--port", "0", *self.authority.options(self.certificate), "--tls-cluster", "yes",
                *words, "--raft-port", str(self.listen_ports[number]), *USER_OPTIONS]

    def client(self, number, proxy=False, timeout=PATIENCE_S, user="admin"):
        node = self.nodes[number]
        client = RawClient(node.proxy_port if proxy else node.port, timeout=timeout, tls=self.context)
        try:
            client("AUTH", user, PASSWORD)
        except (OSError, ReplyError):
            client.close()
            raise
        return client

    def add_learner(self, number):
        """Starts a member of the future shard."""
        node = self.nodes[number] = Node(number, self.folder)
        self._put_behind_proxy(number)
        self.places[number] = ["--join", f"127.0.0.1:{self.nodes[self.wait_for(STAYING)].peer_port}",
                               "--learner", "yes",
                               "--cluster-nodes", f"{number}=127.0.0.1:{node.port}@{node.peer_port}"]
        self.start(number)
        wait_until(lambda: self.info(number)["membership"] == "learner", f"learner {number}", PATIENCE_S)

    def shard(self, tag):
        """The shard of a hash tag, as last seen."""
        return Shard(self.members[tag], self.leaders.get(tag))

    def refresh(self, number):
        """Takes over one node's view of the shards, if it answers soon."""
        with contextlib.suppress(OSError, ReplyError), self.client(number, timeout=1) as client:
            shards = list(map(fields_of, client("RAFT", "GROUPS")))
            for shard in shards:
                tags = tags_in(shard["slots"].split())
                self.leaders |= dict.fromkeys(tags, shard["leader"])
                if len(shards) == len(TAGS):
                    self.members = self.members | dict.fromkeys(tags, tuple(sorted(map(int, shard["nodes"].split()))))

    def count_cut_offs(self, number):
        """How often a node has begun to disconnect its clients for lack of a leader, or for its lag."""
        return Path(self.nodes[number].log).read_bytes().count(b"disconnecting clients")

    def count_ended_cut_offs(self, number):
        """A lower bound. A node that is cut off reports cluster_state:fail. One that lags does not."""
        begun = self.count_cut_offs(number)
        if begun > self.ended_cut_offs.get(number, 0):
            with contextlib.suppress(OSError, ReplyError), self.client(number, timeout=1) as client:
                has_leader = b"cluster_state:ok" in client("CLUSTER", "INFO")
                if has_leader and fields_of(client("RAFT", "INFO"))["lag_cause"] == "none":
                    self.ended_cut_offs[number] = begun
        return self.ended_cut_offs.get(number, 0)

    def split_has_begun(self):
        return any(b'"slots-closed"' in Path(self.nodes[number].dir, "events.jsonl").read_bytes()
                   for number in MEMBERS[STAYING])

    def serves(self, number, tag):
        try:
            with self.client(number, timeout=2) as client:
                return client("EXISTS", f"{{{tag}}}probe") == 0
        except (OSError, ReplyError):
            return False

    def wait_for(self, tag):
        """The node that serves a hash tag now."""
        def leader():
            return next((number for number in self.running() if self.serves(number, tag)), None)
        return wait_until(leader, f"a leader for {tag}", PATIENCE_S)

    def tool(self, *arguments):
        program = Path(self.server).with_name("kvorum-tool")
        return subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, check=False,
                              env=os.environ | {"REDISCLI_AUTH": PASSWORD}, timeout=2 * PATIENCE_S)
