# SPDX-License-Identifier: Apache-2.0
"""A real Redis that replicates from the shard that is split, over TLS and as an ACL user."""
import random

from deployment import MEMBERS, PASSWORD, PATIENCE_S, STAYING
from kvorum_cluster import wait_until
from redis_server import Redis, content, info


class Replica(Redis):
    def __init__(self, run):
        cluster = run.cluster
        super().__init__(*cluster.authority.options(cluster.certificate), "--tls-replication", "yes",
                         "--masteruser", "replica", "--masterauth", PASSWORD,
                         "--propagation-error-behavior", "panic", "--logfile", run.folder / "replica.log")
        self.run = run
        self.random = random.Random(f"{run.seed} replica")

    def follow(self):
        """Now and then it changes to another node, as it would behind a load balancer."""
        cluster = self.run.cluster
        self.run.report.require("replica link up")
        while True:
            self("REPLICAOF", "127.0.0.1", cluster.nodes[self.random.choice(MEMBERS[STAYING])].port)
            if self.run.stopping.wait(self.random.uniform(3, 10)):
                return
            self.run.report.count("replica link up", info(self)["master_link_status"] == "up")

    def content_after(self, key):
        """All data, once this key has arrived."""
        wait_until(lambda: self("EXISTS", key), "the replica has caught up", PATIENCE_S)
        return content(self.client)
