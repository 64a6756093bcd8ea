# SPDX-License-Identifier: Apache-2.0
"""Two clients whose commands concern all shards: one iterates with SCAN, one rotates a password."""
import contextlib
import itertools
import random

from deployment import MARKERS, TAGS
from final_state import at_leader
from kvorum_cluster import ReplyError
from request import Outcome, outcome_of

USER = "rotating"


class ClusterWide:
    def __init__(self, run):
        self.run = run
        self.cluster = run.cluster
        run.report.require("complete SCAN", "password rotated", "revoked password refused")
        for tag, keys in MARKERS.items():
            words = [word for key in keys for word in (key, 1)]
            at_leader(self.cluster, tag, lambda client, words=words: client("MSET", *words))

    @contextlib.contextmanager
    def any_node(self, generator):
        """Yields a function that asks one node. It returns None for what a fault explains."""
        with contextlib.ExitStack() as stack:
            node, clients = generator.choice(self.cluster.running()), []

            def ask(*command):
                try:
                    if not clients:
                        clients.append(stack.enter_context(self.cluster.client(node, proxy=True)))
                    return clients[0](*command)
                except OSError:
                    return None
                except ReplyError as error:
                    return error if outcome_of(error) is Outcome.DONE else None
            yield ask

    def scan(self):
        """A cursor is valid at every node, and returns each lasting key exactly once."""
        generator = random.Random(f"{self.run.seed} scan")
        expected = sorted(key.encode() for keys in MARKERS.values() for key in keys)
        cursor, found = b"0", []
        while not self.run.stopping.wait(0.1):
            with self.any_node(generator) as ask:
                reply = ask("SCAN", cursor, "MATCH", "app:*:marker:*", "COUNT", 200)
            if isinstance(reply, ReplyError):
                raise reply
            if reply is None:
                continue
            cursor, keys = reply
            found += keys
            if cursor == b"0":
                self.run.report.count("complete SCAN")
                if sorted(found) != expected:
                    self.run.report.add(f"SCAN returned {sorted(found)}")
                found = []

    def rotate(self):
        """After an OK, the previous password reaches no key through any node."""
        generator = random.Random(f"{self.run.seed} rotate")
        for number in itertools.count(1):
            if self.run.stopping.wait(0.3):
                return
            with self.any_node(generator) as ask:
                reply = ask("ACL", "SETUSER", USER, "on", "resetpass", f">p{number}", "~app:*", "+get")
            if isinstance(reply, ReplyError):
                raise reply
            if reply == "OK":
                self.run.report.count("password rotated")
                self.try_password(f"p{number - 1}", generator)

    def try_password(self, password, generator):
        with self.any_node(generator) as ask:
            login = ask("AUTH", USER, password)
            if isinstance(login, ReplyError):
                self.run.report.count("revoked password refused")
            elif login == "OK" and ask("GET", MARKERS[generator.choice(TAGS)][0]) == b"1":
                self.run.report.add(f"the revoked password {password} has read a key")
