# SPDX-License-Identifier: Apache-2.0
"""Clients that send pipelines with the requests of all workloads."""
import itertools
import random
import time

from deployment import TAGS
from kvorum_cluster import ReplyError, ReplyMismatch
from pipeline import exchange
from request import Outcome, Route
from workloads.workload import Turn

GENERATION_S = 2
ARRIVAL_INTERVAL_S = 0.3
MAX_SESSIONS_PER_ROUTE = 12
LOG_DELAY_S = 3  # a node writes its log in the background
_connections = itertools.count(1)


def route_of(node, shard):
    if node not in shard.members:
        return Route.OTHER_SHARD
    return Route.LEADER if node == shard.leader else Route.FOLLOWER


def open_sessions(run, route):
    """New clients keep arriving while others wait, so a deposed leader and its successor both get some."""
    generator = random.Random(f"{run.seed} {route.name}")
    sessions = []
    while not run.stopping.wait(ARRIVAL_INTERVAL_S):
        sessions = [thread for thread in sessions if thread.is_alive()]
        if len(sessions) < MAX_SESSIONS_PER_ROUTE:
            sessions.append(run.spawn(Session(run, route, generator.random()).work))
    for thread in sessions:
        thread.join()


class Session:
    """One connection. It never repeats a request, and never disconnects while a reply is outstanding."""

    def __init__(self, run, route, seed):
        self.run = run
        self.cluster = run.cluster
        self.route = route
        self.proxy = route is not Route.LEADER
        self.random = random.Random(seed)

    def work(self):
        tag = self.random.choice(TAGS)
        shard = self.cluster.shard(tag)
        if nodes := [n for n in self.cluster.running() if route_of(n, shard) is self.route]:
            self.talk_to(self.random.choice(nodes), tag)

    def talk_to(self, node, tag):
        process = self.cluster.nodes[node].process
        ended_cut_offs = self.cluster.count_ended_cut_offs(node)

        def may_close():
            """Only a node that was killed, or cut off during this connection, may close it."""
            deadline = time.monotonic() + LOG_DELAY_S
            while process not in self.run.nemesis.killed and self.cluster.count_cut_offs(node) <= ended_cut_offs:
                if time.monotonic() > deadline:
                    return False
                time.sleep(0.05)
            return True
        try:
            client = self.cluster.client(node, proxy=self.proxy, user="app")
        except OSError:
            return
        except ReplyError as error:
            if error.word != "LOADING":
                raise
            return
        connection = next(_connections)
        with client:
            for _ in range(self.random.randint(3, 25)):
                requests = self.generate(node, tag, connection)
                if not self.send(client, requests, node, may_close) or self.run.stopping.wait(0.04):
                    return

    def generate(self, node, home, connection):
        mixes_shards = self.proxy and self.random.random() < 0.4
        generation = int(time.monotonic() - self.run.began) // GENERATION_S
        requests = []
        for _ in range(self.random.randint(1, 10)):
            tag = self.random.choice(TAGS) if mixes_shards else home
            workload = self.random.choice([w for w in self.run.workloads if tag in w.tags])
            request = workload.generate(
                Turn(self.random, workload.name, tag, generation, connection, self.proxy))
            request.workload, request.tag, request.connection = workload.name, tag, connection
            request.route = route_of(node, self.cluster.shard(tag))
            requests.append(request)
        return requests

    def send(self, client, requests, node, may_close):
        """Returns whether to keep the connection."""
        self.run.requests.extend(requests)
        try:
            exchange(client, requests)
        except (ReplyMismatch, OSError) as error:
            if not isinstance(error, ReplyMismatch | TimeoutError) and may_close():
                return False
            self.run.report.add("\n  ".join([f"node {node}: {error!r}", *map(str, requests)]))
            return False
        return all(request.outcome is not Outcome.REFUSED for request in requests)
