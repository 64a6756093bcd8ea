# SPDX-License-Identifier: Apache-2.0
"""One random sequence of clients_test.py: clients at all nodes take turns with the same keys."""
from collections import Counter
from typing import NamedTuple

from clients_connections import KVORUM, Participant, Role
from clients_differences import documented
from clients_pipeline import Pipeline, SeveralOutcomes, is_compound
from clients_requests import LIBRARY, READING_SCRIPTS, RUN, SCRIPTS, Requests, script, transaction
from kvorum_cluster import Node, wait_until
from route_pipelines import Step
from spread_connections import Twins, require, step

MOST_WAITERS = 5


class Layout(NamedTuple):
    nodes: dict[int, Node]
    owners: list[int]  # the nodes of the keys' shard
    leader: int  # of that shard
    redis_port: int


class Sequence:
    def __init__(self, requests: Requests, layout: Layout, reworded: list[bytes]) -> None:
        self.requests, self.random, self.layout, self.reworded = requests, requests.random, layout, reworded
        self.history: list[str] = []
        self.reached: Counter[str] = Counter()
        self.unused_key = f"{{{requests.tag}}}unused"
        self.flushed_key = f"{{{requests.tag}}}flushed"  # so that no flush finds an empty database
        self.database = self.random.choice([0, 0, 1])
        self.witnesses = {number: Twins(number, (node.proxy_port, layout.redis_port), 2, self.history)
                          for number, node in layout.nodes.items()}
        choice, nodes = self.random.choice, [*layout.nodes]
        roles = [*map(Role, nodes + layout.owners), Role(layout.leader, proxy=False),
                 Role(choice(layout.owners), proxy=False, readonly=True),
                 Role(choice(nodes), tracking=choice([("ON",), ("ON", "NOLOOP")])),
                 Role(choice(layout.owners), tracking=choice([("ON",), ("ON", "BCAST", "PREFIX", "{")]))]
        if "BCAST" in roles[-1].tracking and len(nodes) > len(layout.owners):
            # With several shards, a proxy port refuses it.
            roles[-1] = roles[-1]._replace(node=layout.leader, proxy=False)
        self.everyone = [self.connect(role) for role in roles]

    def connect(self, role: Role) -> Participant:
        node = self.layout.nodes[role.node]
        client = Participant(role, (node.proxy_port if role.proxy else node.port, self.layout.redis_port),
                             3 if role.tracking else self.random.choice([2, 3]), self.history, self.reworded)
        client.compare_replies(step("SELECT", self.database))
        return client

    def close(self) -> None:
        for connection in (*self.everyone, *self.witnesses.values()):
            connection.close()

    def reconnect(self, client: Participant) -> None:
        client.close()
        observers = list(zip(self.witnesses[client.node].clients, client.ids, strict=True))
        wait_until(lambda: not any(observer("CLIENT", "LIST", "ID", number) for observer, number in observers),
                   "both servers notice the disconnect", pause=0.001)
        if client.waiting:
            self.reach_leader(client.node)
        self.everyone[self.everyone.index(client)] = self.connect(client.role)

    def reset(self) -> None:
        self.witnesses[self.layout.leader].compare_replies(
            step("SET", self.flushed_key, 1), step("FLUSHALL"), step("FUNCTION", "FLUSH"),
            step("FUNCTION", "LOAD", LIBRARY), step("SCRIPT", "LOAD", RUN))

    def run(self, turns: int) -> None:
        self.reset()
        weights = {self.send_requests: 10, self.block: 7, self.feed: 4, self.watch: 3, self.commit: 3,
                   self.interrupt: 1, self.compare_invalidations: 2}
        for action in self.random.choices(list(weights), list(weights.values()), k=turns):
            try:
                action()
            except SeveralOutcomes:
                self.reached["resets"] += 1
                for client in list(self.everyone):
                    self.reconnect(client)
                self.reset()
            for waiter in self.waiters():
                waiter.expect_silence()
        while self.waiters():
            self.interrupt()
        self.compare_invalidations()

    def waiters(self) -> list[Participant]:
        return [client for client in self.everyone if client.waiting]

    def any_writer(self) -> Participant:
        return self.random.choice([one for one in self.everyone if not one.waiting and not one.role.readonly])

    def reach_leader(self, node: int) -> None:
        """Returns when the leader knows who waits at this node. Each write takes the route of one step of a wait's
        beginning: its try as a read, its try through the log, and the message about the waiter."""
        for _ in range(3 * documented("order of beginning")):
            self.witnesses[node].clients[KVORUM]("DEL", self.unused_key)

    def call_for(self, client: Participant, form: str) -> Step:
        """Generates calls until one suits the client and the form."""
        role, is_sharded = client.role, len(self.layout.nodes) > len(self.layout.owners)
        while True:
            call = self.requests.call()
            if not any([role.readonly and not (call.only_reads and call.keys),
                        # Scripts have their own error texts for bad arguments.
                        form == "script" and (call.refusal or not call.keys or is_compound(call)),
                        role.tracking and is_compound(call) and documented("tracked script"),
                        is_sharded and not call.keys and (form != "plain" or not role.proxy)
                        and documented("whole database")]):
                return call

    def command_for(self, client: Participant, form: str = "plain") -> Step:
        if self.random.random() < 0.8 or (client.role.tracking and documented("tracked script")):
            return self.call_for(client, form)
        calls = [self.call_for(client, "script") for _ in range(self.random.randint(1, 3))]
        return script(self.random.choice(SCRIPTS + READING_SCRIPTS * all(call.only_reads for call in calls)), calls)

    def transaction_for(self, client: Participant) -> list[Step]:
        body = [self.command_for(client, "transaction") for _ in range(self.random.randint(0, 3))]
        body += [self.requests.local() for _ in range(self.random.randint(0, 2))]
        if self.random.random() < 0.1:
            body.append(self.requests.of_queue("wait"))
        self.random.shuffle(body)
        return transaction(body, "DISCARD" if self.random.random() < 0.05 else "EXEC")

    def request_for(self, client: Participant) -> list[Step]:
        draw = self.random.random()
        if draw < 0.05:
            return [self.requests.local()]
        if draw > 0.25 or client.role.readonly:
            return [self.command_for(client)]
        return self.transaction_for(client) if draw > 0.08 else [self.requests.of_queue("wait", forever=False)]

    def send(self, client: Participant, requests: list[list[Step]], blocking: list[Step] | None = None) -> None:
        witness, waiters = self.witnesses[client.node], self.waiters()
        pipeline = Pipeline(client, self.everyone, witness)
        if client.role.readonly and documented("stale read"):
            witness.clients[KVORUM]("EXISTS", self.unused_key)  # the node catches up
        for steps in requests:
            if any(each.command[0].upper().startswith(b"FLUSH") for each in steps) and documented("empty flush"):
                pipeline.add([step("SET", self.flushed_key, 1)])
            pipeline.add(steps)
            self.reached["aborted transactions"] += steps[-1].command == (b"EXEC",) and (
                pipeline.answered[-1][1] in (b"*-1\r\n", b"_\r\n"))
        if blocking:
            pipeline.add(blocking, may_block=True)
        pipeline.flush()
        self.reached["served waiters"] += sum(not waiter.waiting for waiter in waiters)
        if client.waiting:
            self.reach_leader(client.node)

    def send_requests(self) -> None:
        client = self.random.choice([one for one in self.everyone if not one.waiting])
        self.send(client, [self.request_for(client) for _ in range(self.random.choice([1, 1, 2, 4, 8]))])

    def block(self) -> None:
        if len(self.waiters()) == MOST_WAITERS:
            self.interrupt()
        client = self.any_writer()
        before = [self.request_for(client) for _ in range(self.random.choice([0, 0, 1, 3]))]
        behind = [step("ECHO", "behind")] * self.random.randint(0, 1)
        wait = self.requests.of_queue("wait")
        words = wait.command
        if words[0] == b"XREADGROUP" and self.random.random() < 0.8:
            group = words[words.index(b"GROUP") + 1]
            before.append([Step((b"XGROUP", b"CREATE", words[-2], group, b"$", b"MKSTREAM"))])
        elif self.random.random() < 0.4:
            before.insert(0, [Step((b"DEL", *wait.keys))])
        self.send(client, before, [wait, *behind])

    def feed(self) -> None:
        """A push, and right behind it commands that compete with the waiters."""
        purposes = ["push", *self.random.choices(["push", "take", "take"], k=self.random.randint(0, 3))]
        steps = [self.requests.of_queue(purpose) for purpose in purposes]
        self.send(self.any_writer(), [transaction(steps)] if self.random.random() < 0.2 else [[one] for one in steps])

    def watch(self) -> None:
        client = self.any_writer()
        keys = self.call_for(client, "script").keys
        client.watched.update(keys)
        self.send(client, [[Step((b"WATCH", *keys))]])

    def commit(self) -> None:
        if watchers := [one for one in self.everyone if one.watched and not one.waiting]:
            client = self.random.choice(watchers)
            self.send(client, [self.transaction_for(client)])

    def interrupt(self) -> None:
        if not self.waiters():
            return
        client, how = self.random.choice(self.waiters()), self.random.choice(["TIMEOUT", "ERROR", "close"])
        client.note(f"is interrupted ({how})")
        if how == "close":
            self.reconnect(client)
            return
        ours, theirs = (observer("CLIENT", "UNBLOCK", number, how)
                        for observer, number in zip(self.witnesses[client.node].clients, client.ids, strict=True))
        require(ours == theirs, ours, theirs)
        client.end_wait(client.reference_replies())

    def compare_invalidations(self) -> None:
        for client in self.everyone:
            if not client.role.tracking or client.waiting:
                continue
            if documented("late invalidation"):
                self.send(client, [[step("EXISTS", self.unused_key)], [step("PING")]])
            self.reached["invalidations"] += client.compare_invalidations()
