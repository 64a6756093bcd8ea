# SPDX-License-Identifier: Apache-2.0
"""The last phase: every node has the acknowledged writes, and the nodes' digests agree."""
import hashlib
import random

from peers import Client

from production.clients import Writer
from production.dataset import KEY
from production.node import REPLY_S, Node
from production.run import Figures, Run

PIPELINE_KEYS = 500


def compare_raft_digests(run: Run) -> int:
    """Waits until the leader has compared a new digest with each follower. Returns the comparisons of the run."""
    since = run.watches[run.leader()].status.position

    def compared() -> bool:
        reply = run.leader().call("RAFT", "DIGEST")
        indexes = reply[reply.index(b"equal_at") + 1][1::2]
        return sum(index > since for index in indexes) >= len(run.nodes) - 1
    run.wait(lambda: compared() or run.totals()["divergences"], "the nodes have compared their digests")
    totals = run.totals()
    if totals["divergences"]:
        raise RuntimeError(f"the nodes' digests differed {totals['divergences']} times")
    return totals["comparisons"]


def check_node(run: Run, node: Node, samples: dict[Writer, list[int]]) -> bytes:
    """Returns a digest of the expiry times, which only the servers know."""
    data, digest = run.settings.data, hashlib.sha256()
    with Client(node.port, timeout=REPLY_S) as client:
        if run.contestant.raft:
            client("READONLY")
        if (count := client("DBSIZE")) != data.keys + len(samples):
            raise RuntimeError(f"{node.name} has {count} keys instead of {data.keys + len(samples)}")
        for writer, sample in samples.items():
            if lost := writer.batches - client("BITCOUNT", writer.ledger):
                raise RuntimeError(f"{node.name} lacks {lost} acknowledged batches of {writer.ledger}")
            for first in range(0, len(sample), PIPELINE_KEYS):
                keys = sample[first:first + PIPELINE_KEYS]
                values = client.pipeline([data.read_all(key) for key in keys])
                expiries = client.pipeline([("PEXPIRETIME", KEY % key) for key in keys])
                for key, value, expiry in zip(keys, values, expiries, strict=True):
                    if not data.matches(key, writer.version(key), value) or (expiry > 0) != data.has_ttl(key):
                        raise RuntimeError(f"{node.name} lacks the last acknowledged write of {(KEY % key).decode()}")
                digest.update(repr(expiries).encode())
    return digest.digest()


def verify(run: Run) -> Figures:
    figures = {"equal Raft digests": f"{compare_raft_digests(run):,}"} if run.contestant.raft else {}
    run.pause()
    run.refresh()
    position = run.watches[run.leader()].status.position
    run.wait(lambda: all(watch.status.position >= position for watch in run.running()), "all writes are applied")
    writers = run.clients.writers
    share = -(-run.settings.checked_keys // len(writers))
    samples = {writer: random.sample(writer.keys, min(share, len(writer.keys))) for writer in writers}
    if len({check_node(run, node, samples) for node in run.nodes}) != 1:
        raise RuntimeError("the nodes have different expiry times")
    return {**figures, "acknowledged batches, all found on each node": f"{sum(w.batches for w in writers):,}",
            "keys compared, all correct on each node": f"{sum(map(len, samples.values())):,}"}
