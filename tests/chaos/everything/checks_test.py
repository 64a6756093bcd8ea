#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The checks of everything_test.py accept correct histories and reject doctored ones.

Usage: checks_test.py <kvorum-chaos> [unittest arguments]"""
import dataclasses
import io
import math
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "e2e"))
from backups import Backup, Backups, check_backup, shards_of  # noqa: E402
from clients import Session  # noqa: E402
from deployment import FIRST, MARKERS, MEMBERS, MOVING, STAYING, TAGS, Deployment, Shard  # noqa: E402
from final_state import compare  # noqa: E402
from kvorum_cluster import RawClient, ReplyMismatch  # noqa: E402
from pipeline import exchange  # noqa: E402
from request import Outcome, Route, single, transaction  # noqa: E402
from run import Run  # noqa: E402
from workloads.expiry import LONG_TTL_S, Item, KeyExpiry  # noqa: E402
from workloads.order import Order  # noqa: E402
from workloads.pubsub import PubSub  # noqa: E402
from workloads.split_commands import SplitCommands  # noqa: E402
from workloads.strings import Strings  # noqa: E402

CHECKER = sys.argv.pop(1)
UNKNOWN = [mock.ANY]  # one finding


def at(sent, request, outcome=Outcome.DONE, **more):
    return dataclasses.replace(request, sent=sent, answered=sent + 0.5, outcome=outcome, **more)


def client_reading(replies):
    client = RawClient.__new__(RawClient)
    client.socket, client.stream = mock.Mock(), io.BytesIO(replies)
    return client


class Checks(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.run_ = Run(mock.Mock(folder=self.folder), CHECKER, 1)
        self.run_.log = mock.Mock()
        self.report, self.nemesis = self.run_.report, self.run_.nemesis
        self.report.required.clear()

    def cluster_of_files(self):
        """A Deployment without processes. All nodes share one log and one event log."""
        cluster = Deployment.__new__(Deployment)
        node = SimpleNamespace(process="process", dir=self.folder, log=self.folder / "log")
        cluster.nodes, cluster.ended_cut_offs = dict.fromkeys(range(1, 10), node), {}
        return cluster

    def symptoms(self):
        findings, self.report.findings = self.report.findings, []
        return findings

    def check(self, workload, *requests):
        workload.check(requests, self.run_)
        return self.symptoms()

    def test_linearizability(self):
        def check(write, sent, reply, connection=1):
            return self.check(Strings(), write, at(sent, single("GET", "k"), raw_reply=reply,
                                                   connection=connection))
        old, new = b"$-1\r\n", b"$1\r\nv\r\n"
        write = at(1, single("SET", "k", "v"), raw_reply=b"+OK\r\n")
        self.assertEqual(check(write, 2, new), [])
        self.assertEqual(check(write, 2, old), UNKNOWN, "a stale read")
        self.assertEqual(check(write, 1, old), [], "a concurrent read")
        self.assertEqual(check(write, 1, old, connection=0), UNKNOWN, "a read overtakes in a pipeline")
        self.assertEqual(check(at(1, write, Outcome.INDOUBT), 2, new), [])
        self.assertEqual(check(at(1, write, Outcome.REFUSED), 2, new), UNKNOWN, "a refused write")

    def test_split_commands(self):
        def check(outcome, *replies):
            write = at(1, single("MSET", "a", 1, "b", 1, note=1), outcome)
            reads = [at(2, single("MGET", "a", "b"), reply=reply) for reply in replies]
            return self.check(SplitCommands(), write, *reads)
        whole, half = [b"1", b"1"], [b"1", None]
        self.assertEqual(check(Outcome.DONE, whole), [])
        self.assertEqual(check(Outcome.DONE, half), UNKNOWN, "a lost part")
        self.assertEqual(check(Outcome.INDOUBT, half), [])
        self.assertEqual(check(Outcome.REFUSED, half), UNKNOWN, "a part of a refused write")
        self.assertEqual(check(Outcome.INDOUBT, half, whole), UNKNOWN, "a late part")

    def test_half_a_transaction(self):
        write = at(1, transaction(("SET", "a", 1), ("SET", "b", 1)), raw_reply=b"*2\r\n+OK\r\n+OK\r\n")
        for second, expected in ((b"$1\r\n1\r\n", []), (b"$-1\r\n", UNKNOWN)):
            read = at(1, single("MGET", "a", "b"), raw_reply=b"*2\r\n$1\r\n1\r\n" + second, connection=1)
            self.assertEqual(self.check(Strings(), write, read), expected)

    def test_one_reply_for_each_command(self):
        def send(replies):
            client = client_reading(replies + b"$17\r\nend of pipeline 0\r\n")
            with mock.patch("pipeline._markers", iter([0])):
                exchange(client, [single("INCR", "n"), transaction(("INCR", "n"))])
        right = b":1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n"
        send(right)
        for wrong in (right[4:], right[:-8], right + b":3\r\n", b":0\r\n" + right, b"-ERR\r\n" + right[4:]):
            self.assertRaises(ReplyMismatch, send, wrong)

    @mock.patch("clients.LOG_DELAY_S", 0)
    def test_closed_connections(self):
        cluster = self.run_.cluster = self.cluster_of_files()
        log, cut_off = cluster.nodes[1].log, "no leader within election-park-timeout: disconnecting clients\n"

        def talk(state=b"ok", meanwhile="", replies=b"", lag=b"none"):
            def connect(_, user="admin", **__):
                if user == "admin":
                    return client_reading(b"$%d\r\ncluster_state:%b\r\n" % (14 + len(state), state)
                                          + b"*2\r\n+lag_cause\r\n+%b\r\n" % lag)
                log.write_text(log.read_text() + meanwhile)
                return client_reading(replies)
            cluster.client, session = connect, Session(self.run_, Route.LEADER, 1)
            session.generate = lambda *_: [single("GET", "k")]
            session.talk_to(1, FIRST)
            return self.symptoms()
        log.touch()
        self.assertEqual(talk(), UNKNOWN)
        self.assertEqual(talk(meanwhile=cut_off), [])
        self.assertEqual(talk(b"fail"), [], "still cut off")
        self.assertEqual(talk(b"fail", replies=b"garbage\r\n"), UNKNOWN)
        self.assertEqual(talk(), UNKNOWN, "no longer cut off")
        self.assertEqual(talk(b"fail"), UNKNOWN, "an ordinary election")
        self.assertEqual(talk(meanwhile=cut_off), [], "cut off again")
        self.assertEqual(talk(lag=b"disk"), [], "it has a leader, but lags")
        self.nemesis.killed.add("process")
        self.assertEqual(talk(), [])
        self.assertEqual(talk(replies=b"$5\r\nab"), [], "a truncated reply")
        self.assertEqual(talk(replies=b"*1\r\ngarbage\r\n"), UNKNOWN)

    def test_the_fault_during_the_split_hits_its_nodes(self):
        self.run_.cluster.shard = lambda tag: Shard(MEMBERS[tag], MEMBERS[tag][0])
        self.run_.spawn = mock.Mock()
        self.run_.cluster.ask.return_value = "OK"
        fault = mock.MagicMock(__name__="fault")
        self.nemesis.faults = [fault]
        with mock.patch("time.sleep"):
            for _ in range(100):
                self.nemesis.split()
        victims, shards = zip(*(call.args for call in fault.call_args_list), strict=True)
        self.assertEqual(set(victims), {*MEMBERS[STAYING], *MEMBERS[MOVING]})
        self.assertEqual({shard.members for shard in shards}, {MEMBERS[STAYING], MEMBERS[MOVING]})

    def test_progress_after_the_last_fault(self):
        order, pubsub = self.run_.workloads = Order(), PubSub()
        self.nemesis.split_at, self.nemesis.periods = 1, [[2, 3]]
        backups = Backups(self.run_)
        backups.during_faults = [Backup(Path("backup"), TAGS, began=2)]
        writes = [at(4, single("RPUSH"), workload=order.name, tag=tag, route=route)
                  for tag in TAGS for route in Route]
        messages = [at(4, single(command, note=(command, tag)), workload=pubsub.name, tag=tag)
                    for command in ("PUBLISH", "MULTI", "EVAL") for tag in TAGS]
        pubsub.subscriptions = [(node, [(r.note, 5) for r in messages]) for node in range(1, 10)]

        def missing(*requests):
            self.run_.requests = requests
            return len(self.run_.missing_progress(backups))
        self.assertEqual(missing(*writes, *messages), 0)
        self.assertEqual(missing(at(4, writes[0], Outcome.REFUSED), *writes[1:], *messages), 1)
        self.assertEqual(missing(at(2, writes[0]), *writes[1:], *messages), 1, "a write before healing")
        self.assertEqual(missing(*writes, at(2, messages[0]), *messages[1:]), 9, "a message before healing")
        for backup in (Backup(Path("backup"), TAGS, began=0), Backup(Path("backup"), (FIRST,), began=2)):
            with mock.patch.object(backups, "during_faults", [backup]):
                self.assertEqual(missing(*writes, *messages), 1, backup)
        pubsub.subscriptions[-1][1].pop()
        self.assertEqual(missing(*writes, *messages), 1, "one node misses one kind of message")

    def test_the_reply_of_an_append(self):
        for reply, expected in ((1, []), (2, UNKNOWN), (None, UNKNOWN)):
            write = at(1, single("RPUSH", note=7), reply=reply)
            self.assertEqual(self.check(Order(), write, at(2, single("LRANGE"), reply=[b"7"])), expected)

    def test_order(self):
        def check(stored, outcome=Outcome.DONE, route=Route.OTHER_SHARD):
            lengths = {serial: length for length, serial in enumerate(stored, 1)}
            return self.check(Order(), at(1, single("RPUSH", note=1), outcome, route=route, reply=lengths.get(1)),
                              at(2, single("RPUSH", note=2), reply=lengths.get(2)),
                              at(3, single("LRANGE"), reply=stored))
        self.assertEqual(check([1, 2]), [])
        self.assertEqual(check([2], Outcome.INDOUBT), [])
        for stored in ([2, 1], [2], [1, 2, 3]):
            self.assertEqual(check(stored), UNKNOWN, stored)
        self.assertEqual(check([1, 1, 2], Outcome.INDOUBT), UNKNOWN)
        self.assertEqual(check([1, 2], Outcome.REFUSED), UNKNOWN)
        self.assertEqual(check([2, 1], Outcome.INDOUBT, Route.FOLLOWER), UNKNOWN)
        self.assertEqual(check([2, 1], Outcome.INDOUBT), UNKNOWN)

    def test_expiry(self):
        workload, item = KeyExpiry(), Item("k", "v", expires=5)
        write = at(1, single(*workload.write(item, 0), note=item))
        for sent, reply, expected in ((2, b"v", []), (2, None, UNKNOWN), (6, None, []), (6, b"v", UNKNOWN)):
            read = at(sent, single(*workload.read(item), note=item), reply=reply)
            self.assertEqual(self.check(workload, write, read), expected)

    def test_messages(self):
        def check(delivered, command="PUBLISH", second=Outcome.DONE, node=1):
            workload = PubSub()
            workload.subscriptions = [(node, [(serial, 9) for serial in delivered])]
            outcomes = {1: Outcome.DONE, 2: second, 3: Outcome.DONE}
            return self.check(workload, *(at(n, single(command, note=n, tag=STAYING), outcome)
                                          for n, outcome in outcomes.items()))
        self.assertEqual(check([1, 2, 3]), [])
        for delivered in ([1, 3], [1, 3, 2], [1, 2, 2, 3], [1, 2, 3, 4]):
            self.assertEqual(check(delivered), UNKNOWN, delivered)
        self.assertEqual(check([1, 2, 3], second=Outcome.REFUSED), UNKNOWN)
        self.assertEqual(check([1, 2, 3], "MULTI", Outcome.REFUSED), UNKNOWN)
        self.assertEqual(check([1, 3], "EVAL"), UNKNOWN)

        self.nemesis.periods = [[2.5, math.inf]]
        self.assertEqual(check([1, 3, 2], "EVAL"), UNKNOWN, "a fault excuses no wrong order")
        self.assertEqual(check([1, 3, 2]), UNKNOWN)
        self.assertEqual(check([1, 3]), [])

    def test_copies(self):
        data = {"a": 1, "b": 2, "c": 3}
        for copy, expected in ((data, []), (data | {"a": 0}, UNKNOWN), ({"a": 1, "b": 2}, UNKNOWN),
                               (data | {f"{{{STAYING}}}": 1}, UNKNOWN),
                               (data | {f"{{{MOVING}}}": 1}, UNKNOWN)):
            compare("the replica", data, copy, self.report)
            self.assertEqual(self.symptoms(), expected, copy)

    def test_a_backup_during_the_run(self):
        def data(first, staying):
            lists = {FIRST: first, STAYING: staying, MOVING: []}
            return {tag: {(0, Order.key(tag).encode()): (-1, [b"%d" % n for n in lists[tag]]),
                          (0, b"lasting"): (9, b"v"), (0, MARKERS[tag][0].encode()): (-1, b"1")} for tag in TAGS}

        def check(restored):
            check_backup(Backup(Path("backup"), TAGS, began=2), restored, data([1, 3], [4]), writes, self.report)
            return self.symptoms()
        writes = [at(n, single("RPUSH", note=n), workload=Order.name, tag=tag)
                  for n, tag in ((1, FIRST), (3, FIRST), (4, STAYING))]
        writes.append(at(1, single("SET", "lasting", note=Item("", "", LONG_TTL_S)), workload=KeyExpiry.name,
                         tag=MOVING))
        for lists in (([1], []), ([1, 3], []), ([1, 3], [4])):
            self.assertEqual(check(data(*lists)), [], lists)
        self.assertEqual(check(data([], [])), UNKNOWN, "a lost write")
        self.assertEqual(check(data([1, 2], [])), UNKNOWN, "no prefix")
        self.assertEqual(check(data([1], [4])), UNKNOWN, "shards at different moments")
        for key in (b"lasting", MARKERS[MOVING][0].encode()):
            restored = data([1], [])
            restored[MOVING][0, key] = -1, b"changed"
            self.assertEqual(check(restored), UNKNOWN, key)
            del restored[MOVING][0, key]
            self.assertEqual(check(restored), UNKNOWN, key)

    def test_the_shards_of_a_backup(self):
        (self.folder / "manifest").write_text(
            "kvorum-backup 1\nshard 0 a.snap 1\nshard 1 b.snap 4\nend\n# cluster-id 1\n"
            "# cluster-group 0-8191 1=a:1@2\n# cluster-group 8192-16383 4=b:1@2\n")
        self.assertEqual(shards_of(self.folder),
                         [(self.folder / "a.snap", [FIRST]), (self.folder / "b.snap", [STAYING, MOVING])])

    def test_the_verdict(self):
        self.assertEqual(self.report.failures(), [])
        self.report.add("symptom")
        self.report.require("split")
        self.assertEqual(self.report.failures(), ["symptom", "the run did too little: no split"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
