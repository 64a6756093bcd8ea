# SPDX-License-Identifier: Apache-2.0
"""One random sequence of spread_test.py: connections at all nodes take turns."""
from random import Random

from kvorum_cluster import wait_until
from route_pipelines import Step
from spread_connections import Twins, require, step

CHANNELS = ("news.a", "news.b", "news.long", "sport", "")
PATTERNS = ("news.*", "news.?", "*t", "news.a", "{*}a")
KEY_COMMANDS = ("SET KEY:text N", "APPEND KEY:text N", "GET KEY:text", "GETDEL KEY:text", "INCRBY KEY:number N",
                "MGET KEY:text KEY:number", "RPUSH KEY:list N", "LPOP KEY:list", "LRANGE KEY:list 0 -1",
                "HINCRBY KEY:hash field N", "HGETALL KEY:hash", "DEL KEY:list KEY:hash")
CALL = "return redis.call(unpack(ARGV))"
# Every replica computes the stored reply, and a later GET may read it at any node.
CALL_AND_STORE = """local reply = redis.call(unpack(ARGV)) \
local names = ARGV[2]:find('CHANNELS') \
redis.call('SET', KEYS[1], names and #reply or cjson.encode(reply)) return reply"""
SCRIPTS = {"script": ("EVAL", CALL), "writing script": ("EVAL", CALL_AND_STORE), "read-only script": ("EVAL_RO", CALL)}
FORMS = ("plain", "plain", "transaction", "writing transaction", "script", "writing script")


def in_form(form: str, inner: Step, tag: str) -> list[Step]:
    if form == "plain":
        return [inner]
    if form in SCRIPTS:
        return [inner._replace(command=step(*SCRIPTS[form], 1, f"{tag}:stored").command + inner.command)]
    body = (step("INCR", f"{tag}:number"), inner) if form == "writing transaction" else (inner,)
    return [step("MULTI"), *body, Step((b"EXEC",), queued=body)]


class Sequence:
    """Each node has a caller, two subscribers, and a witness that subscribes to marker channels only.

    `ports`: by node, its proxy port and the reference server's port. `tags`: by node, a hash tag of its shard."""

    def __init__(self, seed: int, ports: dict[int, tuple[int, int]], tags: dict[int, str]) -> None:
        self.random, self.ports, self.tags = Random(seed), ports, tags
        self.history: list[str] = []
        self.delivered = 0
        self.callers = {node: self.connect(node) for node in ports}
        self.subscribers = [self.connect(node) for node in [*ports] * 2]
        self.witnesses = [self.connect(node) for node in ports]
        self.stale = set(ports)  # nodes whose last known counts may be out of date

    def connect(self, node: int) -> Twins:
        return Twins(node, self.ports[node], self.random.choice([2, 3]), self.history)

    def close(self) -> None:
        for connection in (*self.callers.values(), *self.subscribers, *self.witnesses):
            connection.close()

    def run(self, turns: int) -> None:
        for witness in self.witnesses:
            witness.compare_confirmations("SUBSCRIBE", "marker")
            witness.compare_confirmations("SSUBSCRIBE", f"{self.tags[witness.node]}marker")
        weights = {self.subscribe: 6, self.unsubscribe: 3, self.disconnect: 1, self.query: 6, self.publish: 4,
                   self.use_keys: 2}
        for action in self.random.choices(list(weights), list(weights.values()), k=turns):
            action()
        for subscriber in (*self.witnesses, *self.subscribers):
            subscriber.compare_messages()

    def any_node(self) -> int:
        return self.random.choice(list(self.ports))

    def subjects(self, kind: str, tag: str, count: int) -> list[str]:
        """`kind` is the prefix of SUBSCRIBE. One name is both a channel and a shard channel."""
        names = {"": (*CHANNELS, f"{tag}a"), "P": PATTERNS, "S": (f"{tag}a", f"{tag}b", f"{tag}c")}[kind]
        return self.random.choices(names, k=count)

    def change_subscriptions(self, name: str, count: int) -> None:
        subscriber, kind = self.random.choice(self.subscribers), self.random.choice(["", "P", "S"])
        subscriber.compare_confirmations(kind + name, *self.subjects(kind, self.tags[subscriber.node], count))
        self.stale |= self.ports.keys() - {subscriber.node}

    def subscribe(self) -> None:
        self.change_subscriptions("SUBSCRIBE", self.random.randint(1, 3))

    def unsubscribe(self) -> None:
        self.change_subscriptions("UNSUBSCRIBE", self.random.randint(0, 2))

    def disconnect(self) -> None:
        subscriber = self.subscribers.pop(self.random.randrange(len(self.subscribers)))
        observers = list(zip(self.callers[subscriber.node].clients, subscriber.ids, strict=True))
        how = self.random.choice(["close", "kill", "QUIT", "RESET"])
        if how == "kill":
            ours, theirs = (client("CLIENT", "KILL", "ID", number) for client, number in observers)
            require(ours == theirs, ours, theirs)
        elif how != "close":
            subscriber.compare_replies(step(how))
        subscriber.note(f"disconnects ({how})")
        subscriber.close()
        wait_until(lambda: not any(client("CLIENT", "LIST", "ID", number) for client, number in observers),
                   "both servers notice the disconnect", pause=0.001)
        self.subscribers.append(self.connect(self.any_node()))
        self.stale |= self.ports.keys() - {subscriber.node}

    def refresh_counts(self, nodes: set[int]) -> None:
        """After any PUBSUB, a node's last known counts are exact."""
        for node in sorted(nodes & self.stale):
            self.callers[node].compare_replies(step("PUBSUB", "NUMPAT"))
        self.stale -= nodes

    def call(self, node: int, form: str, inner: Step, tag: str) -> None:
        if form in SCRIPTS:
            self.refresh_counts(set(self.ports))  # any node may be the leader
        self.callers[node].compare_replies(*in_form(form, inner, tag))
        if form == "writing script":
            self.callers[self.any_node()].compare_replies(step("GET", f"{tag}:stored"))

    def query(self) -> None:
        tag, count = self.tags[self.any_node()], self.random.randint(0, 4)
        pattern = self.subjects("P", tag, self.random.randint(0, 1))
        inner = self.random.choice([step("PUBSUB", "NUMSUB", *self.subjects("", tag, count)),
                                    step("PUBSUB", "SHARDNUMSUB", *self.subjects("S", tag, count)),
                                    step("PUBSUB", "NUMPAT"),
                                    step("PUBSUB", "CHANNELS", *pattern, compare="any order"),
                                    step("PUBSUB", "SHARDCHANNELS", *pattern, compare="any order")])
        self.call(self.any_node(), self.random.choice([*FORMS, "read-only script"]), inner, tag)

    def publish(self) -> None:
        node, form, kind = self.any_node(), self.random.choice(FORMS), self.random.choice(["", "", "S"])
        # Inside MULTI, SPUBLISH works only for the node's own shard.
        tag = self.tags[node if kind and "transaction" in form else self.any_node()]
        self.refresh_counts(set(self.ports) if kind and tag != self.tags[node] else {node})
        # A message in flight could reach a later subscriber. The marker takes the same route, so the
        # messages have arrived at a node once its witness has the marker.
        for channel in [*self.subjects(kind, tag, self.random.randint(1, 3)), f"{tag}marker" if kind else "marker"]:
            self.call(node, form, step(f"{kind}PUBLISH", channel, len(self.history)), tag)
        for witness in self.witnesses:
            witness.compare_messages()
        self.delivered += sum(subscriber.compare_messages() for subscriber in self.subscribers)

    def use_keys(self) -> None:
        tag = self.tags[self.any_node()]
        for template in self.random.choices(KEY_COMMANDS, k=4):
            words = (len(self.history) if word == "N" else word.replace("KEY", tag) for word in template.split())
            self.call(self.any_node(), self.random.choice(["plain", "transaction"]), step(*words), tag)
