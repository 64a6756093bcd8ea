# SPDX-License-Identifier: Apache-2.0
"""A queue with blocking consumers."""
from request import single

from workloads.workload import LinearizableWorkload, keys_of


class Blocking(LinearizableWorkload):
    name = "blocking"

    def start(self, run):
        run.report.require("BLPOP with an element", "BLPOP with a timeout")

    def generate(self, turn):
        key = turn.key("queue")
        if turn.random.random() < 0.5:
            return single("RPUSH", key, turn.value())
        return single("BLPOP", key, turn.random.choice([0.01, 0.05, 0.3]))

    def final_reads(self, requests):
        return [single("LRANGE", key, 0, -1) for key in keys_of(requests)]

    def check(self, requests, run):
        super().check(requests, run)
        for request in requests:
            if request.done and request.commands[0][0] == "BLPOP":
                run.report.count("BLPOP with an element" if request.reply else "BLPOP with a timeout")
