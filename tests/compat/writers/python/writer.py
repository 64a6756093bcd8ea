# SPDX-License-Identifier: Apache-2.0
"""The writer for redis-py and Valkey GLIDE. ../README.md describes its arguments and output."""
import itertools
import os
import sys
import threading
import time

import glide_sync as glide
import redis


class RedisPy:
    def __init__(self, way, addresses):
        if way == "cluster":
            nodes = [redis.cluster.ClusterNode(*address) for address in addresses]
            self.client = redis.RedisCluster(startup_nodes=nodes)
        elif way == "sentinel":
            self.client = redis.Sentinel(addresses).master_for("mymaster")
        else:
            self.client = redis.Redis(*addresses[0])

    def push(self, key, value):
        self.client.rpush(key, value)

    def pop(self, key):
        return self.client.blpop([key], 1)

    def messages(self, channel):
        with self.client.pubsub(ignore_subscribe_messages=True) as subscription:
            subscription.subscribe(channel)
            while True:
                if message := subscription.get_message(timeout=1):
                    yield message["data"]


class Glide:
    def __init__(self, way, addresses):
        nodes = [glide.NodeAddress(*address) for address in addresses]
        if way == "cluster":
            self.client = glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(nodes))
        else:
            self.client = glide.GlideClient.create(glide.GlideClientConfiguration(nodes))

    def push(self, key, value):
        self.client.rpush(key, [value])

    def pop(self, key):
        return self.client.blpop([key], 1)

    def messages(self, channel):
        self.client.subscribe_lazy({channel})
        while True:
            yield self.client.get_pubsub_message().message


def say(*words):
    os.write(sys.stdout.fileno(), (" ".join(map(str, words)) + "\n").encode())


def write(client, pause_ms, keys):
    for number in itertools.count():
        began, outcome = time.time_ns(), "ok"
        try:
            client.push(keys[number % len(keys)], str(number))
        except Exception as error:
            outcome = f"error {error!r}"
        say("write", number, began // 10**6, time.time_ns() // 10**6, outcome)
        time.sleep(pause_ms / 1000)


def take_job(client, topic):
    if job := client.pop(topic):
        say("job", int(job[1]))


def listen(client, topic):
    for message in client.messages(topic):
        say("message", int(message))


def scan(client, pause_ms, pattern):
    keys = list(client.client.scan_iter(pattern, 100))
    say("scan", len(keys), len(set(keys)))
    time.sleep(pause_ms / 1000)


def repeat(action, *arguments):
    while True:
        try:
            action(*arguments)
        except Exception as error:
            print(action.__name__, repr(error), file=sys.stderr)
            time.sleep(0.1)


def main(library, way, nodes, pause_ms, keys, topic=None):
    addresses = [(host, int(port)) for host, port in (node.split(":") for node in nodes.split(","))]
    connect = {"redis-py": RedisPy, "glide": Glide}[library]
    if keys.endswith("*"):
        repeat(scan, connect(way, addresses), int(pause_ms), keys)
    for action in (take_job, listen) if topic else ():
        threading.Thread(target=repeat, args=(action, connect(way, addresses), topic), daemon=True).start()
    write(connect(way, addresses), int(pause_ms), keys.split(","))


if __name__ == "__main__":
    main(*sys.argv[1:])
