#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The checks of everything_test.py accept correct histories and reject doctored ones.

Usage: checks_test.py <kvorum-chaos> [unittest arguments]"""
import dataclasses
import io
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "e2e"))
from backups import Backup, check_backup  # noqa: E402
from deployment import MOVING, STAYING  # noqa: E402
from final_state import compare  # noqa: E402
from kvorum_cluster import RawClient  # noqa: E402
from pipeline import ReplyMismatch, exchange  # noqa: E402
from report import Report, known_faults  # noqa: E402
from request import Outcome, Route, single, transaction  # noqa: E402
from workloads.expiry import Item, KeyExpiry  # noqa: E402
from workloads.order import Order  # noqa: E402
from workloads.pubsub import PubSub  # noqa: E402
from workloads.split_commands import SplitCommands  # noqa: E402
from workloads.strings import Strings  # noqa: E402

CHECKER = sys.argv.pop(1)
UNKNOWN = [None]  # one finding that no known fault explains


def at(sent, request, outcome=Outcome.DONE, **more):
    return dataclasses.replace(request, sent=sent, answered=sent + 0.5, outcome=outcome, **more)


class Checks(unittest.TestCase):
    def setUp(self):
        self.report = Report()
        self.quiet = True

    def symptoms(self):
        findings, self.report.findings = self.report.findings, []
        return [finding.symptom_of for finding in findings]

    def check(self, workload, *requests):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        nemesis = SimpleNamespace(quiet_between=lambda *_: self.quiet, split_at=0)
        workload.check(requests, SimpleNamespace(report=self.report, checker=CHECKER, folder=folder,
                                                 nemesis=nemesis))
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
            client = RawClient.__new__(RawClient)
            client.socket, client.stream = mock.Mock(), io.BytesIO(replies + b"$17\r\nend of pipeline 0\r\n")
            with mock.patch("pipeline._markers", iter([0])):
                exchange(client, [single("INCR", "n"), transaction(("INCR", "n"))])
        right = b":1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n"
        send(right)
        for wrong in (right[4:], right[:-8], right + b":3\r\n", b":0\r\n" + right, b"-ERR\r\n" + right[4:]):
            self.assertRaises(ReplyMismatch, send, wrong)

    def test_order(self):
        def check(stored, outcome=Outcome.DONE, route=Route.OTHER_SHARD):
            return self.check(Order(), at(1, single("RPUSH", note=1), outcome, route=route),
                              at(2, single("RPUSH", note=2)), at(3, single("LRANGE"), reply=stored))
        self.assertEqual(check([1, 2]), [])
        self.assertEqual(check([2], Outcome.INDOUBT), [])
        for stored in ([2, 1], [2], [1, 1, 2], [1, 2, 3]):
            self.assertEqual(check(stored), UNKNOWN, stored)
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
        self.assertEqual(check([1, 3, 2], "EVAL"), ["script_publish_reordered"])
        self.assertEqual(check([1, 3, 2], "EVAL", node=4), UNKNOWN, "in the script's own shard")
        self.quiet = False
        self.assertEqual(check([1, 3]), [])

    def test_copies(self):
        data = {"a": 1, "b": 2, "c": 3}
        for copy, expected in ((data, []), (data | {"a": 0}, UNKNOWN), ({"a": 1, "b": 2}, UNKNOWN),
                               (data | {f"{{{STAYING}}}": 1}, UNKNOWN),
                               (data | {f"{{{MOVING}}}": 1}, UNKNOWN)):
            compare("the replica", data, copy, self.report)
            self.assertEqual(self.symptoms(), expected, copy)

    def test_a_backup_during_the_run(self):
        key = 0, Order.key(STAYING).encode()
        writes = [at(n, single("RPUSH", note=n), workload=Order.name, tag=STAYING) for n in (1, 2)]
        for saved, expected in (([b"1"], []), ([], UNKNOWN), ([b"1", b"3"], UNKNOWN)):
            check_backup(Backup(Path("backup"), STAYING, began=2), {key: (-1, saved)},
                         {key: (-1, [b"1", b"2"])}, writes, self.report)
            self.assertEqual(self.symptoms(), expected, saved)

    def test_the_verdict(self):
        self.report.add("symptom", "fault")
        self.assertEqual(self.report.failures({"fault"}), [])
        self.assertEqual(self.report.failures(set()), ["symptom"])
        self.report.require("split")
        self.assertEqual(self.report.failures({"fault"}), ["the run did too little: no split"])

    def test_the_list_of_known_faults_only_shrinks(self):
        self.assertLessEqual(set(known_faults()), {"script_publish_reordered"})

    def test_each_known_fault_has_a_check_that_names_it(self):
        source = "".join(file.read_text() for file in HERE.rglob("*.py") if file.name != "checks_test.py")
        self.assertEqual([name for name in known_faults() if f'"{name}"' not in source], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
