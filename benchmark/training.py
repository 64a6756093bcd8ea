#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""training.py <kvorum-server>

The load from which scripts/build-optimized takes its profile. The compiler optimizes for what runs here, so
a common command belongs in ROWS. Each row gets the same time, and so about the same weight.

It needs only Python's standard library and the openssl program, because it runs while the image is built.
A wrong command ends it.
"""
import argparse
import contextlib
import hashlib
import itertools
import os
import random
import struct
import sys
import time
from collections.abc import Iterable, Sequence

from command_rows import FAMILIES, MANY, VALUE, Command, name

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "e2e"))
from kvorum_cluster import Client, Cluster, ReplyError  # noqa: E402
from kvorum_tls import TlsCluster  # noqa: E402

KEYS = 20_000
SCRIPTS = {
    "read": "return redis.call('GET', KEYS[1])",
    "swap": "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old",
    "unlock": "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0",
    "limit": """local now = redis.call('TIME')[1] + 0
        redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 10)
        if redis.call('ZCARD', KEYS[1]) < 5 then redis.call('ZADD', KEYS[1], now, ARGV[1]) end
        return {redis.call('EXPIRE', KEYS[1], 10), cjson.encode(cjson.decode('{"a": [1, "b"]}'))}""",
}
WORDS = {"v": VALUE * 2, "fragment": "f" * 1000, "page": "p" * 30_000, "many": " ".join(MANY),
         "document": '{"items":[' + ",".join(['{"id":100,"name":"someone","at":[52.5,13.25],"ok":true}'] * 40) + "]}",
         **{script: hashlib.sha1(text.encode()).hexdigest() for script, text in SCRIPTS.items()}}
# In the notation of command_rows.py, with WORDS.
ROWS = (
    "SET {m} {v}", "GET {m}", "GET {m}; SET {m} {v}", "GET missing:{i}", "SET ttl:{i} {v} EX 100; GET ttl:{i}",
    "SETEX ttl:{i} 100 {fragment}", "PSETEX brief:{i} 20 {v}", "SET lock:{i} {i} NX PX 1000; SETNX lock:{i} 1",
    "SET page:{few} {page}", "GET page:{few}", "MSET {m} {v} other:{i} {v}; MGET {m} other:{i} missing",
    "MGET" + " {m} ttl:{i} other:{i}" * 7, "EXISTS" + " {m} ttl:{i}" * 10, "MSET" + " ttl:{i} {v} other:{i} {v}" * 10,
    "MULTI;" + "GET {m}; GET ttl:{i};" * 5 + "EXEC", "SET ttl:{i} {v} EX 1{i}; EXPIRE ttl:{i} 2{i}",
    "INCR count:{i}; INCRBY count:{i} 5; DECR count:{i}", "EXISTS {m}; TYPE {m}; STRLEN {m}; PING",
    "EXPIRE ttl:{i} 200; TTL ttl:{i}; PEXPIRE ttl:{i} 100000; PTTL ttl:{i}; GETEX ttl:{i} EX 100",
    "SET gone:{i} {v}; DEL gone:{i}; APPEND gone:{i} x; UNLINK gone:{i}",
    "HSET user:{i} name {m} text {v}; HGET user:{i} name; HINCRBY user:{i} visits 1",
    "HGETALL user:{i}; HMGET user:{i} name text; HEXISTS user:{i} name; HDEL user:{i} visits",
    "LPUSH jobs {v}; RPUSH jobs {v}; LLEN jobs; RPOP jobs; LPOP jobs", "LPUSH jobs {v}; BRPOP jobs 10",
    "LPUSH jobs {m}; LMOVE jobs active RIGHT LEFT; LREM active 1 {m}; LTRIM active 0 99",
    "SADD tags:{few} {m}; SISMEMBER tags:{few} {m}; SCARD tags:{few}; SMEMBERS tags:{few}; SREM tags:{few} {m}",
    "ZADD due {i} {m}; ZRANGEBYSCORE due {i} +inf LIMIT 0 5; ZREVRANGE due 0 9; ZCARD due",
    "ZADD soon {i} {m}; ZREM soon {m}; ZADD soon {i} {m}; ZPOPMIN soon",
    "XADD events MAXLEN ~ 1000 * name {m}; XREADGROUP GROUP workers one STREAMS events >; XACK events workers 1-1",
    "SETBIT seen {i} 1; GETBIT seen {i}", "PUBLISH news {v}",
    'JSON.SET doc:{i} $ {{"id":{i},"text":"{v}","score":4.25,"tags":["a",null]}}; JSON.GET doc:{i}',
    "JSON.SET doc:{few} $ {document}; JSON.GET doc:{few} $; JSON.NUMINCRBY doc:{few} $.items[7].id 1",
    "BF.ADD filter:{few} {m}; BF.EXISTS filter:{few} {i}",
    "MULTI; INCR count:{i}; EXPIRE count:{i} 100; SET {m} {v}; EXEC", "WATCH {m}; GET {m}; MULTI; SET {m} {v}; EXEC",
    "EVALSHA {read} 1 {m}", "EVALSHA {swap} 1 {m} {v}", "EVALSHA {unlock} 1 lock:{i} {i}",
    "EVALSHA {limit} 1 limit:{i} {m}",
)
# A builder that stalls causes an election, which must not end the build.
AFTER_FAILOVER = ("CLUSTERDOWN", "EXECABORT", "INDOUBT", "TRYAGAIN")
# These commands are most of the traffic of a cache.
HEAVY_ROWS = ROWS[:5]


def commands(row: str, size: int) -> list[Command]:
    i = random.randrange(size)
    return [tuple(command.split()) for command in row.format(i=i, m=name(i), few=i % 100, **WORDS).split(";")]


def check(replies: Iterable[object], about: str) -> None:
    for reply in replies:
        if isinstance(reply, ReplyError) and reply.word not in AFTER_FAILOVER:
            raise RuntimeError(f"{about}: {reply}")


def drive(clients: Sequence[Client], row: str, size: int, depth: int, seconds: float, variants: int = 2000) -> None:
    """Each client sends `depth` calls of the row at once, and then all read their replies."""
    count = depth * (row.count(";") + 1)
    pipelines = itertools.cycle([b"".join(Client.encode(one) for _ in range(depth) for one in commands(row, size))
                                 for _ in range(min(size, variants) // depth + 1)])
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for client in clients:
            client.socket.sendall(next(pipelines))
        for client in clients:
            check((client.read() for _ in range(count)), row)


def train_families(client: Client, seconds: float) -> None:
    for family, size in itertools.product(FAMILIES.values(), (20, 2000)):
        client("FLUSHALL")
        check(client.pipeline(list(family.fill(size))), "the data")
        for row in family.rows:
            drive([client], row, size, 4, seconds / 4)
    client("FLUSHALL")


def train_many_keys(clients: Sequence[Client], seconds: float) -> None:
    """Keys are fetched ahead only in a large database, and only many TTLs split and merge their index."""
    for row in ("SET ttl:{i} {v} EX 100", "EXPIRE ttl:{i} 200", "EXPIRE ttl:{i} 2{i}", "GET ttl:{i}"):
        drive(clients, row, KEYS, 50, seconds / 4, variants=KEYS)


def train_search(client: Client, seconds: float) -> None:
    """One index follows the writes, and a second one needs a backfill. Words are distributed by Zipf's law."""
    def words(count: int, vocabulary: int) -> str:
        return " ".join(f"Word{int(vocabulary ** random.random())}ing" for _ in range(count))

    def vector() -> bytes:
        return struct.pack("<384f", *(random.random() - 0.5 for _ in range(384)))

    def nearest(among: str) -> Command:
        return (f"{among}=>[KNN 10 @vector $point AS distance]", "PARAMS", 2, "point", vector(),
                "SORTBY", "distance", "RETURN", 2, "distance", "body")

    schema = "PREFIX 1 item: SCHEMA body TEXT tag TAG price NUMERIC vector VECTOR FLAT 6 TYPE FLOAT32 DIM 384"
    definition = (*schema.split(), "DISTANCE_METRIC", "COSINE")
    check(client.pipeline([("FT.CREATE", "first", *definition)]), "the index")
    for start in range(0, 5000, 50):
        check(client.pipeline([("HSET", f"item:{i}", "body", words(100, 20_000), "tag", f"t{i % 20}", "price",
                                random.randrange(1000), "vector", vector()) for i in range(start, start + 50)]),
              "the documents")
    check(client.pipeline([("FT.CREATE", "second", *definition), ("FT.SEARCH", "second", "*")]), "the backfill")
    kinds: list[list[Command]] = [
        [nearest("*") for _ in range(20)], [nearest(f"(@tag:{{t{i}}})") for i in range(20)],
        [(words(2, 1000), "NOCONTENT") for _ in range(20)],
        [(f"@tag:{{t{i}}} @price:[200 500]", "SORTBY", "price") for i in range(20)]]
    for kind in kinds:
        queries = [("FT.SEARCH", "first", *query, "DIALECT", 2) for query in kind]
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            check(client.pipeline(queries), "a search")
    client("FLUSHALL")


def train_rows(cluster: Cluster, seconds: float) -> None:
    leader, follower = cluster.wait_for_leader(), cluster.wait_for_follower()
    with contextlib.ExitStack() as stack:
        at_leader, at_follower = ([stack.enter_context(cluster.client(node, proxy=True, timeout=120))
                                   for _ in range(16)] for node in (leader, follower))
        admin = at_leader[0]
        train_families(admin, seconds)
        train_search(admin, 3 * seconds)
        check(admin.pipeline([*FAMILIES["keys"].fill(KEYS), *(("SCRIPT", "LOAD", text) for text in SCRIPTS.values()),
                              ("XGROUP", "CREATE", "events", "workers", "$", "MKSTREAM")]), "the data")
        stack.enter_context(cluster.client(leader))("SUBSCRIBE", "news")
        for row in (*HEAVY_ROWS, *ROWS, *HEAVY_ROWS):
            drive(at_leader[:1], row, KEYS, 1, seconds / 2)
            drive(at_leader, row, KEYS, 1, seconds)
            drive(at_leader[:8], row, KEYS, 16, seconds)
            drive(at_follower[:8], row, KEYS, 2, seconds / 2)
        admin("CONFIG", "SET", "maxmemory", "10gb", "maxmemory-policy", "allkeys-lru")
        train_many_keys(at_leader[:8], 10 * seconds)
        admin("CONFIG", "SET", "maxmemory", "4mb", "maxmemory-policy", "allkeys-lru")
        drive(at_leader[:8], "SET full:{i} {fragment}{fragment}{fragment}; GET {m}", KEYS, 16, 10 * seconds)
        admin("CONFIG", "SET", "maxmemory", 0)
        for row in ("SET {m} {fragment}", "HSET user:{i} name {m} text {v}", "ZADD due {i} {m}"):
            drive(at_leader[:8], row, KEYS, 16, seconds)


def train_deployed(cluster: TlsCluster, seconds: float) -> None:
    """As behind a load balancer: clients with TLS at every node, half of them with an ACL user."""
    with contextlib.ExitStack() as stack:
        admin = stack.enter_context(cluster.client(cluster.wait_for_leader(120), proxy=True, timeout=120))
        admin("ACL", "SETUSER", "app", "on", ">secret", "~[a-z]*", "+@read", "+@write", "-@dangerous")
        check(admin.pipeline(list(FAMILIES["keys"].fill(KEYS))), "the data")
        for row in (*HEAVY_ROWS, "SET page:{few} {page}", "GET page:{few}", *HEAVY_ROWS):
            clients = [stack.enter_context(cluster.client(node, proxy=True, timeout=120))
                       for node in list(cluster.nodes) * 6]
            for client in clients[::2]:
                check(client.pipeline([("GET", "missing"), ("AUTH", "app", "secret")]), "the login")
            drive(clients, row, KEYS, 1, 4 * seconds)
            drive(clients, row, KEYS, 8, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server")
    parser.add_argument("--seconds", type=float, default=0.2, help="of each row, in each form")
    arguments = parser.parse_args()
    random.seed(1)
    # A builder may stall for long. The log is short, so that the nodes take snapshots.
    options = ("--snapshot-log-size", "8mb", "--min-free-disk", 0)
    with Cluster(arguments.server, options=options) as cluster:
        train_rows(cluster, arguments.seconds)
        # A process writes its profile when it exits. The second start loads a snapshot and replays a log.
        cluster.terminate_all()
        cluster.start_all()
        cluster.wait_for_leader(120)
        cluster.terminate_all()
    with TlsCluster(arguments.server, options=(*options, "--proxy-role", "standalone")) as cluster:
        train_deployed(cluster, arguments.seconds)
        cluster.terminate_all()


if __name__ == "__main__":
    main()
