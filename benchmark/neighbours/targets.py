# SPDX-License-Identifier: Apache-2.0
"""The measured servers. Each measurement starts its own, so that it inherits no backlog."""
from argparse import Namespace
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import delayed_network
import distance
from command_lines import ALWAYS
from peers import kvorum, redis, wait_until

Address = tuple[str, int]

# Valkey comes first, because the figures of the others are relative to it.
TARGETS = {"valkey": "one Valkey that syncs", "single": "one node", "leader": "leader of three",
           "follower": "follower of three"}
REPLICATED = ("leader", "follower")


@contextmanager
def local(target: str, server: Path, options: Namespace) -> Iterator[Address]:
    if target == "valkey":
        start = redis(options.valkey_command, *ALWAYS, "--bind", "127.0.0.1")
    else:
        start = kvorum(server, 3 if target in REPLICATED else 1, at_follower=target == "follower")
    with closing(start(options.folder)) as system:
        yield "127.0.0.1", system.port


@contextmanager
def distant(target: str, server: Path, options: Namespace) -> Iterator[Address]:
    """Starts three nodes in the namespaces of delayed_network, which must be connected already."""
    cluster = distance.Kvorum(Namespace(server=server, folder=options.folder))
    with closing(cluster.system):
        leader = wait_until(cluster.leader, "a leader")
        if target == "leader":
            yield delayed_network.address(leader), distance.PORT
        else:
            yield delayed_network.address(leader % len(delayed_network.NODES) + 1), distance.PROXY_PORT
