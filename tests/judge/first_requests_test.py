#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Requests that arrive before a new cluster has formed get the replies of a settled cluster.

Usage: first_requests_test.py <kvorum-server> <kvorum-judge> [unittest arguments]
STARTS_FIRST and STARTS_SEEDS in the environment choose the seeds. Each seed starts new clusters."""
import contextlib
import os
import sys
import time
import unittest
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
from clients_connections import text_of  # noqa: E402
from clients_differences import documented  # noqa: E402
from clients_requests import RUN, script, transaction  # noqa: E402
from kvorum_cluster import RawClient, wait_until  # noqa: E402
from kvorum_groups import Groups  # noqa: E402
from redis_server import COMMAND  # noqa: E402
from route_pipelines import KEY, Step, generate  # noqa: E402
from route_replies import agree  # noqa: E402
from spread_connections import TIMEOUT_S, step  # noqa: E402

SERVER, JUDGE = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FIRST, SEEDS = int(os.environ.get("STARTS_FIRST", "1")), int(os.environ.get("STARTS_SEEDS", "1"))
SEQUENCES = 60
MOST_CALLS = 250  # each takes three connections, and a process may have only 1,024 files
MOST_REPORTED = 20
RETRYABLE = (b"-CLUSTERDOWN", b"-TRYAGAIN", b"-LOADING")
OPTIONS = ["--election-timeout", 3000, "--election-park-timeout", 1000 * TIMEOUT_S, "--proxy-split-commands", "yes"]
# Commands that the judge lacks. Each request replaces OWN with a name of its own.
OTHERS = (*(step(*line.split()) for line in (
    "CONFIG SET maxmemory-policy allkeys-lfu", "CONFIG SET notify-keyspace-events KEA", "ACL SETUSER OWN on ~*",
    "ACL DELUSER OWN", "ACL WHOAMI", "PUBSUB NUMSUB OWN", "PUBLISH OWN text", "SET OWN new IFEQ old",
    "DELIFEQ OWN old", "MSETEX 1 OWN value", "WATCH OWN", "UNWATCH", "SELECT 1", "CLIENT SETNAME OWN")),
    step("SCRIPT", "LOAD", "return 'OWN'"),
    *(step("FUNCTION", "LOAD", "REPLACE", f"#!lua name=OWN\n{api}.register_function('OWN', function() end)")
      for api in ("redis", "server")))


def varied_calls(seed: int, random: Random) -> list[Step]:
    """Prefers calls with a command or option that no earlier call has. A spoiled call may share the key x."""
    sequences = generate(JUDGE, COMMAND[0], seed * SEQUENCES, SEQUENCES, "--unfiltered", keep=("relative_ttl",))
    calls = [each for steps in sequences for each in steps
             if any(map(KEY.fullmatch, each.command)) and not {b"x", b"superfluous"} & set(each.command)]
    random.shuffle(calls)
    firsts = {(each.command[0].upper(), word): each
              for each in sorted(calls, key=lambda each: not each.refusal) for word in each.command if word.isupper()}
    varied = list(dict.fromkeys(firsts.values()))
    return random.sample(varied, min(len(varied), MOST_CALLS))


def requests_of(seed: int) -> list[list[Step]]:
    """Each request has its own keys, so the order in which they run does not matter."""
    random, requests = Random(seed), []
    for call in (*OTHERS, *varied_calls(seed, random)):
        for form in ("plain", "transaction", "script"):
            name = b"n%d" % len(requests)
            own = Step(tuple(b"{%b}%b" % (name, word) if KEY.fullmatch(word) else word.replace(b"OWN", name)
                             for word in call.command))
            if form == "script":
                code = RUN.replace("redis", random.choice(["redis", "server"]))
                own = script((random.choice(["EVAL", "EVAL_RO"]), code), [own._replace(keys=(name,))])
            requests.append(transaction([own]) if form == "transaction" else [own])
    return requests


def send(client: RawClient, steps: list[Step]) -> None:
    client.socket.sendall(b"".join(client.encode(each.command) for each in steps))


def replies_to(client: RawClient, steps: list[Step]) -> list[bytes]:
    return [client.read_raw()[1] for _ in steps]


class FirstRequests(unittest.TestCase):
    def ask(self, cluster: Groups, early: list[int], requests: list[list[Step]]) -> list[list[bytes]]:
        """Sends each request on its own connection to one of the `early` nodes, and then starts the other nodes."""
        with contextlib.ExitStack() as stack:
            ports = [cluster.nodes[early[place % len(early)]].proxy_port for place in range(len(requests))]
            clients = [stack.enter_context(RawClient(port, timeout=TIMEOUT_S)) for port in ports]
            for client, steps in zip(clients, requests, strict=True):
                send(client, steps)
            cluster.start_all()
            return list(map(replies_to, clients, requests, strict=True))

    def compare(self, shards: int, seed: int) -> None:
        requests = requests_of(seed)
        with Groups(SERVER, first=shards, options=OPTIONS, start=False) as cluster:
            early = [3 * shard + (seed + shard) % 3 + 1 for shard in range(shards)]  # no shard has a quorum
            for node in early:
                cluster.start(node)
            wait_until(lambda: all(cluster.ask(node, "PING", proxy=True) for node in early), "the first nodes")
            first = self.ask(cluster, early, requests)
            cluster.settle(shards)
            wait_until(lambda: all(map(cluster.has_started, cluster.nodes)), "the newest feature level")
            cluster.ask(1, "FLUSHALL", proxy=True)
            settled = self.ask(cluster, early, requests)
        executed = [(steps, ours, later) for steps, ours, later in zip(requests, first, settled, strict=True)
                    if not (any(reply.startswith(RETRYABLE) for reply in ours) and documented("retry"))]
        differences = [f"{text_of(steps)}\n  first:   {ours}\n  settled: {later}"
                       for steps, ours, later in executed if not all(map(agree, steps, ours, later, strict=True))]
        if differences:
            self.fail("\n".join([f"seed {seed}: {len(differences)} requests differ", *differences[:MOST_REPORTED]]))
        self.assertGreater(len(executed), len(requests) // 3, "too few requests were executed")

    def test_one_shard(self) -> None:
        for seed in range(FIRST, FIRST + SEEDS):
            self.compare(1, seed)

    def test_two_shards(self) -> None:
        for seed in range(FIRST, FIRST + SEEDS):
            self.compare(2, seed)

    def test_a_change_for_all_shards_waits_for_one_that_forms_later(self) -> None:
        with Groups(SERVER, first=2, options=OPTIONS, start=False) as cluster:
            for node in (1, 4, 5, 6):
                cluster.start(node)
            wait_until(lambda: "this shard is empty" in cluster.log_tail(4), "the wait for the first shard")
            cluster.ask(4, "RAFT", "BEGIN")
            wait_until(lambda: cluster.has_started(4), "the second shard")
            with RawClient(cluster.nodes[4].proxy_port, timeout=TIMEOUT_S) as client:
                change = [step("ACL", "SETUSER", "app", "on")]
                send(client, change)
                time.sleep(2)  # twice as long as an older node waits for a shard that is down
                cluster.start_all()
                self.assertEqual(replies_to(client, change), [b"+OK\r\n"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
