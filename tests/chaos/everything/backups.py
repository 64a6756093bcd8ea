# SPDX-License-Identifier: Apache-2.0
"""Backups during the run, and restores from backups and from the archive."""
import itertools
import random
import time
from pathlib import Path
from typing import NamedTuple

from deployment import FIRST, MARKERS, MEMBERS, MOVING, PASSWORD, PATIENCE_S, STAYING, TAGS, USER_OPTIONS, tags_in
from kvorum_cluster import Cluster, wait_until
from redis_server import content
from workloads.expiry import KeyExpiry
from workloads.order import Order


class Backup(NamedTuple):
    path: Path
    tags: tuple[str, ...]  # the hash tags that it must contain
    began: float


class Backups:
    def __init__(self, run):
        self.run = run
        self.cluster = run.cluster
        self.numbers = itertools.count()
        self.during_faults = []

    def take(self, node, tags):
        """Backs up the node's shard, or all shards for TAGS. Returns None if the tool has failed."""
        suffix, options = ("", ["--all-shards"]) if tags == TAGS else (".snap", ["--one-shard"])
        backup = Backup(self.run.folder / f"backup-{next(self.numbers)}{suffix}", tags, time.monotonic())
        cert, key = self.cluster.certificate
        result = self.cluster.tool("backup", f"127.0.0.1:{self.cluster.nodes[node].port}", backup.path,
                                   "--tls", "--cacert", self.cluster.authority.cert, "--cert", cert,
                                   "--key", key, "--user", "backup", *options)
        if result.returncode != 0:
            self.run.log(f"backup at node {node}: {result.stderr.strip()}")
        return backup if result.returncode == 0 else None

    def take_regularly(self):
        """A fault may make a backup fail. One that succeeds must be right."""
        generator = random.Random(f"{self.run.seed} backups")
        self.run.report.require("backup during the run")
        nemesis, shards = self.run.nemesis, 1
        # Each shard in a backup costs a restore, so a backup of several shards is followed by a longer pause.
        while not self.run.stopping.wait(1 if self.overdue() else shards * generator.uniform(3, 8)):
            tag = generator.choice([FIRST, STAYING])
            tags = TAGS if self.overdue() or generator.random() < 0.25 else (tag,)
            backup = self.take(generator.choice(MEMBERS[tag]), tags)
            shards = len(shards_of(backup.path)) if backup and tags == TAGS else 1
            if not backup:
                continue
            if tags == (STAYING,) and time.monotonic() < nemesis.split_began:
                backup = backup._replace(tags=(STAYING, MOVING))
            self.during_faults.append(backup)
            self.run.report.count("backup during the run")
            self.run.report.count("backup of all shards during the run", tags == TAGS)

    def overdue(self):
        """The run needs a backup of all shards after the split."""
        split_at = self.run.nemesis.split_at
        return split_at < time.monotonic() and not any(
            backup.tags == TAGS and backup.began > split_at for backup in self.during_faults)

    def restore_by_tag(self, backup):
        """The data of the restored shard for each hash tag."""
        restored = {tag: {} for tag in backup.tags}
        for file, tags in shards_of(backup.path) if backup.tags == TAGS else [(backup.path, backup.tags)]:
            restored |= dict.fromkeys(tags, self.restore(file))
        return restored

    def restore(self, source, *options):
        """All data of a new node that is restored from a backup or an archive."""
        with Cluster(self.cluster.server, nodes=1, options=USER_OPTIONS, start=False) as restored:
            result = self.cluster.tool("restore", source, restored.nodes[1].dir, 1, *options)
            if result.returncode != 0:
                raise RuntimeError(f"cannot restore {source}: {result.stderr}")
            restored.start(1)

            def log_in():
                if not restored.running():
                    raise RuntimeError(f"the node restored from {source} has exited")
                with restored.client(1, timeout=PATIENCE_S) as client:
                    client("AUTH", "admin", PASSWORD)
                    return client("ROLE")[0] == b"master" and content(client)
            return wait_until(log_in, f"a node restored from {source}", PATIENCE_S)


def shards_of(directory):
    """(file, hash tags) for each shard in the manifest (docs/formats/backup-directory.md)."""
    lines = [line.split() for line in (directory / "manifest").read_text().splitlines()]
    files = [directory / words[2] for words in lines if words[:1] == ["shard"]]
    tags = [tags_in(word for word in words[2:] if "=" not in word)
            for words in lines if words[:2] == ["#", "cluster-group"]]
    return list(zip(files, tags, strict=True))


def check_backup(backup, restored, final, requests, report):
    """A backup shows one moment after its start, so it has every write that was acknowledged before that.

    This checks the keys whose state at that moment follows from their final state: the append-only lists,
    and keys that are written once. `restored` and `final` have the data for each hash tag."""
    lists = {}
    for tag in backup.tags:
        key = 0, Order.key(tag).encode()
        lists[tag], whole = (data[tag].get(key, (None, []))[1] for data in (restored, final))
        if lists[tag] != whole[:len(lists[tag])]:
            report.add(f"{backup.path} has a state of {tag} that the cluster never had")
    saved = {element for elements in lists.values() for element in elements}
    appends = [r for r in requests if r.workload == Order.name and r.tag in backup.tags]
    moment = max([backup.began, *(r.sent for r in appends if b"%d" % r.note in saved)])  # or later
    earlier = [r for r in requests if r.tag in backup.tags and r.done and r.answered < moment]
    if missing := [r for r in earlier if r.workload == Order.name and b"%d" % r.note not in saved]:
        report.add(f"{backup.path} lacks {len(missing)} writes from before {moment:.3f}, such as {missing[0]}")
    lasting = [(tag, key) for tag in backup.tags for key in MARKERS[tag]]
    lasting += [(r.tag, r.commands[0][1]) for r in earlier if KeyExpiry.writes_lasting_key(r)]
    report.count("keys checked in backups during the run", len(lists) + len(lasting))
    if wrong := [key for tag, key in lasting
                 if restored[tag].get((0, key.encode())) != final[tag].get((0, key.encode()))]:
        report.add(f"{backup.path} lacks or has changed {len(wrong)} keys, such as {wrong[0]}")
