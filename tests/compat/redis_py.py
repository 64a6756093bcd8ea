# SPDX-License-Identifier: Apache-2.0
# README.md says what every client does here. For Debian's python3-redis.
import logging
import sys
import threading
import time

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel

mode, port = sys.argv[1], int(sys.argv[2])
tls = {"ssl": True, "ssl_ca_certs": sys.argv[3]} if sys.argv[3:] else {}
logging.disable()  # the library logs a traceback for each lost node


def connect():
    if mode == "cluster":
        return RedisCluster(startup_nodes=[ClusterNode("127.0.0.1", port)], **tls)
    if mode == "sentinel":
        return Sentinel([("127.0.0.1", port)], socket_timeout=2, sentinel_kwargs=tls or None,
                        **tls).master_for("mymaster")
    return redis.Redis(port=port, **tls)


client = connect()


def check(condition, what):
    if not condition:
        sys.exit("WRONG " + what)


def patiently(work):
    """Repeats `work` until it succeeds, as an application must when its library gives up."""
    while True:
        try:
            return work()
        except (redis.RedisError, redis.exceptions.RedisClusterException, OSError):
            time.sleep(0.02)


popped, heard = threading.Event(), threading.Event()


def with_fresh_map(work):
    """RedisCluster 4.3 may still name the dead node for slots that it has not used since."""
    return patiently(lambda: work(connect())) if mode == "cluster" else work(client)


def pop():
    patiently(lambda: check(connect().blpop("compat:queue", 0)[1] == b"job", "blpop"))
    popped.set()


def listen():
    # A subscriber needs no leader: any node works. (RedisCluster 4.3 has no subscriber that
    # reconnects.)
    while not heard.is_set():
        def subscribe():
            messages = (redis.Redis(port=port, **tls) if mode == "cluster" else connect()).pubsub()
            messages.subscribe("compat:news")
            for message in messages.listen():
                if message["type"] == "message":
                    return heard.set()
        patiently(subscribe)


def transact(n):
    """Both counters grow together, or neither does."""
    if mode == "cluster":  # this library has no transactions for clusters
        return
    pipeline = client.pipeline()
    pipeline.incr("compat:a")
    pipeline.incr("compat:b")
    first, second = pipeline.execute()
    check(first == second, f"transaction {n}: {first} {second}")


check(client.set("compat:k", b"v\x00\r\n"), "set")
check(client.get("compat:k") == b"v\x00\r\n", "get")
client.delete("compat:n")
pipeline = client.pipeline(transaction=False) if mode != "cluster" else client.pipeline()
for _ in range(100):
    pipeline.incr("compat:n")
check(pipeline.execute()[99] == 100, "pipeline")
documents, filters = client.json(), client.bf()
client.delete("compat:filter")
check(documents.set("compat:doc", "$", {"n": 1, "tags": ["a\0"]}), "JSON.SET")
check(documents.numincrby("compat:doc", "$.n", 1.5) == [2.5], "JSON.NUMINCRBY")
check(documents.arrappend("compat:doc", ".tags", "é") == 2, "JSON.ARRAPPEND")
check(documents.get("compat:doc") == {"n": 2.5, "tags": ["a\0", "é"]}, "JSON.GET")
check(filters.create("compat:filter", 0.01, 50) and filters.madd("compat:filter", "a", "a") == [1, 0], "BF.MADD")
check(filters.exists("compat:filter", "a") and filters.info("compat:filter").capacity == 50, "BF.INFO")
for work in (pop, listen):
    threading.Thread(target=work, daemon=True).start()
print("READY", flush=True)

sets = errors = acknowledged = 0
end = time.monotonic() + 6
i = 0
while time.monotonic() < end:
    i += 1
    try:
        client.set("compat:seq", i)
        acknowledged = i
        sets += 1
        read = int(client.get("compat:seq"))
        check(read >= acknowledged, f"read {read} after {acknowledged}")
        transact(i)
    except redis.exceptions.RedisClusterException:
        # redis-py 4.3 cannot ask a lost node a second time ("cannot pickle '_thread.lock'").
        errors += 1
        client = connect()
    except redis.RedisError:
        errors += 1
        time.sleep(0.02)
check(int(with_fresh_map(lambda c: c.get("compat:seq"))) >= acknowledged, "the last write")
with_fresh_map(lambda c: c.rpush("compat:queue", "job"))
check(popped.wait(5), "the client that waits for a list got nothing")
for _ in range(50):
    client.publish("compat:news", "hello") if mode != "cluster" else redis.Redis(port=port, **tls).publish("compat:news", "hello")
    if heard.wait(0.1):
        break
check(heard.is_set(), "the subscriber heard nothing")
print(f"DONE sets={sets} errors={errors}")
