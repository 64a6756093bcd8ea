# SPDX-License-Identifier: Apache-2.0
"""Each client's order, also across pipelines: connections append ascending numbers to lists."""
from request import Outcome, Route, single

from workloads.workload import Workload


class Order(Workload):
    name = "order"

    @staticmethod
    def key(tag):
        return f"app:{{{tag}}}:order"

    def generate(self, turn):
        serial = turn.serial()
        return single("RPUSH", self.key(turn.tag), serial, note=serial)

    def missing_progress(self, requests):
        served = {(request.tag, request.route) for request in requests if request.done}
        return [f"no write to {tag} via {route.value} was acknowledged"
                for tag in self.tags for route in Route if (tag, route) not in served]

    def final_reads(self, requests):
        return [single("LRANGE", self.key(tag), 0, -1) for tag in self.tags]

    def check(self, requests, run):
        writes = {request.note: request for request in requests if request.note}
        lists = [[int(element) for element in request.reply] for request in requests if not request.note]
        stored = {serial for serials in lists for serial in serials}
        if len(stored) != sum(map(len, lists)):
            run.report.add("a write was executed twice")
        for serial in stored - writes.keys():
            run.report.add(f"nobody has written {serial}")
        for serial, write in writes.items():
            if write.done and serial not in stored:
                run.report.add(f"an acknowledged write is lost: {write}")
            if write.outcome is Outcome.REFUSED and serial in stored:
                run.report.add(f"a refused write was executed: {write}")
        for serials in lists:
            check_ascending([writes[serial] for serial in serials if serial in writes], run)
            for length, serial in enumerate(serials, 1):
                if (write := writes.get(serial)) and write.done and write.reply != length:
                    run.report.add(f"the reply should be the list's length, {length}: {write}")


def check_ascending(executed, run):
    newest = {}
    for write in executed:
        later = newest.setdefault(write.connection, write)
        if write.note >= later.note:
            newest[write.connection] = write
            continue
        run.report.add(f"{write} was executed after {later}")
