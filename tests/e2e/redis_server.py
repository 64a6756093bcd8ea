# SPDX-License-Identifier: Apache-2.0
"""A real Redis or Valkey for tests, data of every type, and all values of a server to compare them.

REDIS_SERVER in the environment is the command of another server than the distribution's."""
import contextlib
import os
import shlex
import subprocess
import tempfile

from kvorum_cluster import Client, ReplyError, die_with_parent, free_port, wait_until

COMMAND = shlex.split(os.environ.get("REDIS_SERVER", "redis-server"))
LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"


class Redis:
    """Call it with a command."""

    def __init__(self, *options, command=COMMAND):
        self.command = command
        self.options = [str(option) for option in options]
        self.port = free_port()

    def __enter__(self):
        self.temporary = tempfile.TemporaryDirectory()
        self.folder = self.temporary.name
        self.process = subprocess.Popen(
            [*self.command, "--port", str(self.port), "--bind", "127.0.0.1",
             "--dir", self.folder, "--save", "",
             "--repl-diskless-sync-delay", "0", *self.options], stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.client = wait_until(lambda: Client(self.port, timeout=60), "Redis's port")
        wait_until(lambda: self("PING"), "Redis")
        return self

    def __exit__(self, *_):
        self.client.close()
        self.process.kill()
        self.process.wait()
        self.temporary.cleanup()

    def __call__(self, *argv):
        return self.client(*argv)


@contextlib.contextmanager
def redis_cluster(masters=3, *options, replicas=0, command=COMMAND):
    """Yields the masters, with equal ranges, and then a replica for each of the first `replicas` masters."""
    with contextlib.ExitStack() as stack:
        bus_ports = [free_port() for _ in range(masters + replicas)]
        nodes = [stack.enter_context(Redis("--cluster-enabled", "yes", "--cluster-port", port, *options,
                                           command=command)) for port in bus_ports]
        for i, node in enumerate(nodes):
            node("CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            if i < masters:
                node("CLUSTER", "ADDSLOTSRANGE", i * 16384 // masters, (i + 1) * 16384 // masters - 1)
            for other, port in zip(nodes[:i], bus_ports, strict=False):
                node("CLUSTER", "MEET", "127.0.0.1", other.port, port)
        wait_until(lambda: all(b"cluster_state:ok" in node("CLUSTER", "INFO") for node in nodes), "a Redis Cluster")
        for master, replica in zip(nodes, nodes[masters:], strict=False):
            replica("CLUSTER", "REPLICATE", master("CLUSTER", "MYID"))
            wait_until(lambda replica=replica: info(replica)["master_link_status"] == "up", "a replica")
        yield nodes


def info(client, section="replication"):
    return dict(line.split(":", 1) for line in client("INFO", section).decode().splitlines() if ":" in line)


def fill(client, count, prefix="", field_deadlines=True):
    """So many keys of each type, small and large, in two databases."""
    field_deadlines = field_deadlines and client("COMMAND", "INFO", "hpexpire") != [None]
    for i in range(count):
        words = [n if i % 2 else f"word-{n}" * (1 + i % 13) for n in range(600 if i % 97 == 0 else 1 + i % 5)]
        text, items, members, fields, scores, stream, count_of = (f"{prefix}{kind}:{i}" for kind in "tlshzxp")
        commands = [("SELECT", 3 * (i % 3 == 0)), ("SET", text, i if i % 2 else b"\0\xff" * i),
                    ("RPUSH", items, *words), ("SADD", members, *words), ("PFADD", count_of, *words),
                    ("HSET", fields, *(x for word in words for x in (word, i))),
                    ("ZADD", scores, *(x for n, word in enumerate(words) for x in (n / 3, word))),
                    *(("XADD", stream, "*", "field", word) for word in words), ("XGROUP", "CREATE", stream, "g", 0),
                    ("XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", stream, ">")]
        if i % 4 == 0:
            commands += [("EXPIRE", key, 10_000 + i) for key in (text, items, stream)]
            commands += [("SPOP", members), ("HINCRBYFLOAT", fields, "float", 0.5), ("XTRIM", stream, "MAXLEN", 400)]
            commands += [("XADD", stream, "MAXLEN", "~", 300, "LIMIT", 100, "*", "field", "last"),
                         ("XTRIM", stream, "MAXLEN", "~", 100, "LIMIT", 100)]
        if i % 5 == 0 and field_deadlines:
            commands.append(("HEXPIRE", fields, 10_000, "FIELDS", 1, words[0]))
        errors = [reply for reply in client.pipeline(commands) if isinstance(reply, ReplyError)]
        assert not errors, errors
    client("SELECT", 0)
    client("FUNCTION", "LOAD", "REPLACE", LIBRARY)


def pairs(words):
    return dict(zip(words[::2], words[1::2], strict=True))


def value_of(client, key, kind):
    if kind == "hash":
        fields = pairs(client("HGETALL", key))
        deadlines = client.pipeline([("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)])[0]
        known = {} if isinstance(deadlines, ReplyError) else dict(zip(fields, deadlines, strict=True))
        return fields, {name: at for name, at in known.items() if at != -1}
    if kind == "zset":
        return [(name, float(score)) for name, score in pairs(client("ZRANGE", key, 0, -1, "WITHSCORES")).items()]
    if kind == "stream":
        full = pairs(client("XINFO", "STREAM", key, "FULL", "COUNT", 0))
        return full[b"entries"], full[b"last-generated-id"], [
            (group[b"name"], group[b"last-delivered-id"], [(e[0], e[1], e[3]) for e in group[b"pending"]],
             [consumer[1] for consumer in group[b"consumers"]]) for group in map(pairs, full[b"groups"])]
    if kind == "set":
        return set(client("SMEMBERS", key))
    return client("GET", key) if kind == "string" else client("LRANGE", key, 0, -1)


def content(client, databases=16):
    """{(database, key): (deadline, value)}, and the libraries of functions."""
    found = {"functions": sorted(pairs(one)[b"library_code"] for one in client("FUNCTION", "LIST", "WITHCODE"))}
    for database in reversed(range(databases)):
        client("SELECT", database)
        for key in client("KEYS", "*"):
            kind, deadline = client.pipeline([("TYPE", key), ("PEXPIRETIME", key)])
            if kind != "none":
                found[database, key] = deadline, value_of(client, key, kind)
    return found


def differences(one, other):
    """The first keys in which two clients see different data."""
    ones, others = content(one), content(other)
    return [f"{key}: {ones.get(key)!s:.300} != {others.get(key)!s:.300}"
            for key in ones.keys() | others.keys() if ones.get(key) != others.get(key)][:3]
