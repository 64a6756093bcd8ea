# SPDX-License-Identifier: Apache-2.0
"""Backups during the run, and restores from backups and from the archive."""
import itertools
import random
import time
from pathlib import Path
from typing import NamedTuple

from deployment import FIRST, MEMBERS, PASSWORD, PATIENCE_S, STAYING, USER_OPTIONS
from kvorum_cluster import Cluster, wait_until
from redis_server import content
from workloads.order import Order


class Backup(NamedTuple):
    path: Path
    tag: str
    began: float


class Backups:
    def __init__(self, run):
        self.run = run
        self.cluster = run.cluster
        self.numbers = itertools.count()
        self.during_faults = []

    def take(self, node, tag):
        """Returns the Backup, or None if the tool has failed."""
        backup = Backup(self.run.folder / f"backup-{next(self.numbers)}.snap", tag, time.monotonic())
        cert, key = self.cluster.certificate
        result = self.cluster.tool("backup", f"127.0.0.1:{self.cluster.nodes[node].port}", backup.path,
                                   "--tls", "--cacert", self.cluster.authority.cert, "--cert", cert,
                                   "--key", key, "--user", "backup")
        if result.returncode != 0:
            self.run.log(f"backup at node {node}: {result.stderr.strip()}")
        return backup if result.returncode == 0 else None

    def take_regularly(self):
        """A fault may make a backup fail. One that succeeds must be right."""
        generator = random.Random(f"{self.run.seed} backups")
        self.run.report.require("backup during the run")
        while not self.run.stopping.wait(generator.uniform(3, 8)):
            tag = generator.choice([FIRST, STAYING])
            if backup := self.take(generator.choice(MEMBERS[tag]), tag):
                self.during_faults.append(backup)
                self.run.report.count("backup during the run")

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


def check_backup(backup, restored, final, requests, report):
    """It has a prefix of the final list of the order workload, with all that was acknowledged before."""
    key = 0, Order.key(backup.tag).encode()
    saved, whole = (data.get(key, (None, []))[1] for data in (restored, final))
    acknowledged = {b"%d" % r.note for r in requests if r.workload == Order.name and r.tag == backup.tag
                    and r.done and r.answered < backup.began}
    if saved != whole[:len(saved)]:
        report.add(f"{backup.path} has a state that the cluster never had")
    if missing := acknowledged - set(saved):
        report.add(f"{backup.path} lacks {len(missing)} writes that were acknowledged before it began")
