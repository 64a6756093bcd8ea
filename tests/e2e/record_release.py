# SPDX-License-Identifier: Apache-2.0
"""record_release.py <commit> <folder with its kvorum-server and kvorum-tool>

Writes the fixtures released/<commit>/ with the programs of that release. Run it once for a release.
"""
import json
import lzma
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import kvorum_sample_data as sample
from kvorum_cluster import Cluster, wait_until
from kvorum_groups import Groups, fields_of
from kvorum_releases import COMMITS

FIXTURES = Path(__file__).resolve().parent / "released"
# The first feature level whose release has shards, backups, archives and users.
TOOL_LEVEL = 8
SMALL_LOG = ("--wal-segment-size", "1mb")


def anonymous(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return None if member.name.endswith("events.jsonl") else member


def pack(path, folders):
    with tarfile.open(path, "w:xz") as archive:
        for folder in folders:
            archive.add(folder, Path(folder).name, filter=anonymous)


def as_text(reply):
    """A reply as JSON can store it."""
    if isinstance(reply, list):
        return list(map(as_text, reply))
    return reply.decode() if isinstance(reply, bytes) else reply


def use_fixed_ports(cluster):
    """Data directories keep their members' addresses. These lie outside the range of free_port(), so that a
    node that starts from a fixture cannot dial a node of another test."""
    for number, node in cluster.nodes.items():
        node.port, node.peer_port = 18910 + number, 19910 + number


def fill(cluster, client, seed):
    """Leaves one part of the data in each node's snapshot, and the other only in its Raft log."""
    def info(number):
        with cluster.client(number) as node:
            return fields_of(node("RAFT", "INFO"))
    sample.write(client, seed, 0)
    index = info(cluster.wait_for_leader())["applied_index"]
    for number in cluster.nodes:
        wait_until(lambda n=number: info(n)["applied_index"] >= index, "the follower catches up")
        with cluster.client(number) as node:
            node("RAFT", "SNAPSHOT")
        wait_until(lambda n=number: info(n)["snapshot_index"] >= index, "a snapshot")
    sample.write(client, seed, 1)


def start(cluster, level):
    use_fixed_ports(cluster)
    cluster.start_all()
    with cluster.client(cluster.wait_for_leader()) as client:
        wait_until(lambda: fields_of(client("RAFT", "INFO"))["feature_level"] == level, f"feature level {level}")
    return cluster.client(1, proxy=True)


def finish(cluster, target, expected):
    cluster.kill_all()
    pack(target.with_suffix(".tar.xz"), [node.dir for node in cluster.nodes.values()])
    target.with_suffix(".json").write_text(json.dumps(expected, indent=0) + "\n")


def record_one(programs, level, target, scratch):
    archive, backup = scratch / "archive", scratch / "backup"
    options = ("--archive-dir", archive, "--archive-interval", 50) if level >= TOOL_LEVEL else ()
    with Cluster(programs / "kvorum-server", 1, (*SMALL_LOG, *options), start=False) as cluster, \
            start(cluster, level) as client:
        if level >= TOOL_LEVEL:
            client("ACL", "SETUSER", "kept", "on", ">kept-password", "+@read", "~*")
        fill(cluster, client, 1)
        expected = sample.read_all(client)
        if level >= TOOL_LEVEL:
            last = fields_of(client("RAFT", "INFO"))["applied_index"]
            wait_until(lambda: int(client("INFO", "persistence").split(b"archive_index:")[1].split()[0]) >= last,
                       "the archive has all entries")
        finish(cluster, target / "one", expected)
        if level >= TOOL_LEVEL:
            pack(target / "archive.tar.xz", [archive])
            # A backup takes a snapshot, so it comes after the directory is packed.
            start(cluster, level).close()
            subprocess.run([programs / "kvorum-tool", "backup", f"127.0.0.1:{cluster.nodes[1].port}", backup],
                           check=True)
            (target / "one.backup.xz").write_bytes(lzma.compress(backup.read_bytes()))


def record_three(programs, level, target):
    with Cluster(programs / "kvorum-server", 3, SMALL_LOG, start=False) as cluster, start(cluster, level) as client:
        fill(cluster, client, 2)
        expected = sample.read_all(client)
        for number in cluster.nodes:
            cluster.terminate(number)
        finish(cluster, target / "three", expected)


def record_shards(programs, level, target):
    with Groups(programs / "kvorum-server", first=2, size=1, start=False) as cluster:
        use_fixed_ports(cluster)
        first, second = (f"{n.number}=127.0.0.1:{n.port}@{n.peer_port}" for n in cluster.nodes.values())
        cluster.places = {1: ["--cluster-nodes", first],
                          2: ["--cluster-nodes", second, "--learner", "yes",
                              "--join", f"127.0.0.1:{cluster.nodes[1].peer_port}"]}
        cluster.start(1)
        wait_until(lambda: cluster.info(1)["feature_level"] == level, f"feature level {level}")
        with cluster.client(1, proxy=True) as client:
            sample.write(client, 3, 0)
            cluster.start(2)
            wait_until(lambda: cluster.info(2)["membership"] == "learner", "the learner")
            cluster.divide(1, [2], "KEYS", "50%", "FORCE")
            cluster.settle(2)
            sample.write(client, 3, 1)
            finish(cluster, target / "shards", sample.read_all(client))


def main(commit, programs):
    level, target = COMMITS[commit], FIXTURES / commit
    target.mkdir()
    with tempfile.TemporaryDirectory() as scratch:
        record_one(programs, level, target, Path(scratch))
    record_three(programs, level, target)
    if level >= TOOL_LEVEL:
        record_shards(programs, level, target)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], Path(sys.argv[2]).resolve())
