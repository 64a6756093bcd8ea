# SPDX-License-Identifier: Apache-2.0
"""Pub/Sub, with a subscriber at every node. Messages come from PUBLISH, transactions and scripts.

Delivery is at most once, and in the order of the publisher. A message may be lost only during a fault."""
import collections
import contextlib
import functools
import time

from deployment import MEMBERS
from kvorum_cluster import ReplyError
from request import Outcome, single, transaction

from workloads.workload import Workload

CHANNEL = "app:news"
SCRIPT = "redis.call('SET', KEYS[1], ARGV[2]) return redis.call('PUBLISH', ARGV[1], ARGV[2])"
KINDS = {"PUBLISH": "plain", "MULTI": "transaction", "EVAL": "script"}


def kind_of(request):
    return KINDS[request.commands[0][0]]


def stream_of(request):
    """Messages of one stream take the same path, so they stay in order."""
    return request.connection, kind_of(request), request.tag


class PubSub(Workload):
    name = "pubsub"

    def __init__(self):
        self.subscriptions = []  # for each connection: (node, [(serial, time of arrival)])

    def start(self, run):
        run.report.require(*(f"message delivered: {kind}" for kind in KINDS.values()))
        for node in run.cluster.nodes:
            run.spawn(functools.partial(self.subscribe, run, node))

    def subscribe(self, run, node):
        """Reconnects while the load runs. The last connection ends with its node."""
        while not run.stopping.wait(0.1):
            with (contextlib.suppress(OSError, ReplyError),
                  run.cluster.client(node, proxy=True, user="app") as client):
                client("SUBSCRIBE", CHANNEL)
                messages = []
                self.subscriptions.append((node, messages))
                while True:
                    messages.append((int(client.read()[2]), time.monotonic()))

    def generate(self, turn):
        key, serial = turn.key("last"), turn.serial()
        return turn.random.choice([
            single("PUBLISH", CHANNEL, serial, note=serial),
            transaction(("SET", key, serial), ("PUBLISH", CHANNEL, serial), note=serial),
            single("EVAL", SCRIPT, 1, key, CHANNEL, serial, note=serial)])

    def missing_progress(self, requests):
        sources = {request.note: (kind_of(request), request.tag) for request in requests}
        delivered = {(node, *sources[serial]) for node, messages in self.subscriptions
                     for serial, _ in messages if serial in sources}
        return [f"node {node} delivered no {kind} message for {tag}"
                for members in MEMBERS.values() for node in members
                for kind in KINDS.values() for tag in self.tags if (node, kind, tag) not in delivered]

    def check(self, requests, run):
        published = {request.note: request for request in requests}
        acknowledged = collections.defaultdict(list)
        for request in requests:
            if request.done:
                acknowledged[stream_of(request)].append(request)
        for node, messages in self.subscriptions:
            arrivals = dict(messages)
            if len(arrivals) != len(messages) or arrivals.keys() - published.keys():
                run.report.add(f"node {node} delivered a message twice, or one that nobody published")
                continue
            check_delivered(node, [published[serial] for serial in arrivals], run)
            for stream in acknowledged.values():
                check_gaps(node, stream, arrivals, run)


def check_delivered(node, delivered, run):
    report, newest = run.report, {}
    for request in delivered:
        report.count(f"message delivered: {kind_of(request)}")
        if request.outcome is Outcome.REFUSED:
            report.add(f"node {node} delivered the message of {request}")
        elif request.done:
            previous = newest.get(stream_of(request))
            if previous and previous.note > request.note:
                report.add(f"node {node} delivered {request} after {previous}")
            newest[stream_of(request)] = request


def check_gaps(node, stream, arrivals, run):
    """Two delivered messages show that the path worked. Without a fault, those between them must arrive."""
    delivered = [index for index, request in enumerate(stream) if request.note in arrivals]
    for before, after in zip(delivered, delivered[1:], strict=False):
        period = stream[before].sent, arrivals[stream[after].note]
        if after > before + 1 and run.nemesis.quiet_between(*period):
            lost = stream[before + 1]
            run.report.add(f"node {node} did not deliver the message of {lost}")
