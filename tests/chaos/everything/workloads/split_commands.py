# SPDX-License-Identifier: Apache-2.0
"""MSET and MGET across shards. Each connection has one key under each hash tag, which only it writes."""
import collections

from request import Outcome, single

from workloads.workload import Workload


class SplitCommands(Workload):
    name = "split commands"

    def start(self, run):
        run.report.require("values read across shards")

    def generate(self, turn):
        tags = self.tags if turn.proxy else [turn.tag]
        keys = [f"app:{{{tag}}}:split:{turn.connection}" for tag in tags]
        if turn.random.random() < 0.5:
            return single("MGET", *keys)
        serial = turn.serial()
        return single("MSET", *(word for key in keys for word in (key, serial)), note=serial)

    def check(self, requests, run):
        possible = collections.defaultdict(lambda: {None})
        for request in requests:
            name, *words = request.commands[0]
            if name == "MSET" and request.outcome is not Outcome.REFUSED:
                for key in words[::2]:
                    possible[key] = {request.note} | (set() if request.done else possible[key])
            elif name == "MGET" and request.done:
                run.report.count("values read across shards", len(words) - 1)
                for key, text in zip(words, request.reply, strict=True):
                    value = text and int(text)
                    if value not in possible[key]:
                        run.report.add(f"{key} should be one of {possible[key]}: {request}")
                    possible[key] = {value}  # a write in doubt is fenced, so it cannot come later
