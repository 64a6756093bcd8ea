# SPDX-License-Identifier: Apache-2.0
"""record_replay.py <commit> <folder with its kvorum-server>

Writes released/<commit>/replay.tar.xz and replay.json: Raft logs of that release, and the digest that it
computed from each. Run it once for a release, after record_release.py.
"""
import json
import shutil
import sys
import tempfile
from pathlib import Path

import kvorum_sample_data as sample
from kvorum_cluster import Cluster, wait_until
from kvorum_groups import fields_of
from record_release import FIXTURES, SMALL_LOG, pack
from upgrade_test import CORRECTED

# Results that depend on an entry's seed or time, and a transaction.
REPLAYED = [*CORRECTED, ("SPOP", "set:4", 3), ("SET", "short-lived", 1, "PX", 1), ("INCRBYFLOAT", "float", "0.1"),
            ("SETRANGE", "large", 300_000, "end"),
            ("EVAL", "redis.call('SET', 'random', math.random() .. redis.call('TIME')[2])", 0),
            ("MULTI",), ("RPUSH", "queue", "a", "b"), ("LPOP", "queue"), ("EXEC",)]
# Up to this many keys, so many consecutive digests cover all of them.
MOST_KEYS, DIGESTS = 2047, 4


def digest_of(client):
    """The newest digest, with its index and its slots."""
    fields = fields_of(client("RAFT", "DIGEST"))
    del fields["equal_at"]
    return fields


def next_digest(client):
    """Appends entries until the node has computed another digest."""
    before = digest_of(client)
    while (digest := digest_of(client)) == before:
        client("INCR", "entries")
    return digest


def write_logs(server, commit, folder):
    """The released server adds commands of every kind to its data. A digest covers only a part of the keys, so
    the data directory is copied into `folder` at several digests. Returns the digest for each copy's name."""
    digests = {}
    with Cluster(server, nodes=1, options=SMALL_LOG, start=False) as old:
        shutil.unpack_archive(FIXTURES / commit / "one.tar.xz", old.folder)
        old.start(1)
        with old.client(wait_until(old.leader, "a leader")) as client:
            client.pipeline([argv for part in (0, 1) for argv in sample.commands(4, part)])
            while len(digests) < DIGESTS:
                client.pipeline(REPLAYED)
                name = f"log-{len(digests)}"
                digests[name] = next_digest(client)
                old.pause(1)
                shutil.copytree(old.nodes[1].dir, Path(folder, name))
                old.resume(1)
            assert client("DBSIZE") <= MOST_KEYS
    return digests


def main(commit, programs):
    with tempfile.TemporaryDirectory() as folder:
        digests = write_logs(Path(programs, "kvorum-server"), commit, folder)
        with open(FIXTURES / commit / "replay.json", "x", encoding="utf-8") as file:
            print(json.dumps(digests, indent=0), file=file)
        pack(FIXTURES / commit / "replay.tar.xz", [Path(folder, name) for name in digests])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
