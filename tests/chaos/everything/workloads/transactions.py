# SPDX-License-Identifier: Apache-2.0
"""MULTI and EXEC on two keys, and readers that would see half of a transaction."""
from request import single, transaction

from workloads.workload import LinearizableWorkload, keys_of


class Transactions(LinearizableWorkload):
    name = "transactions"

    def generate(self, turn):
        one, other = turn.random.sample([turn.key("a"), turn.key("b")], 2)
        return turn.random.choice([
            transaction(("SET", one, turn.value()), ("GETSET", other, turn.value())),
            transaction(("GET", one), ("APPEND", other, turn.value()), ("GET", other)),
            transaction(("GET", one), ("GET", other)),
            single("MGET", one, other)])

    def final_reads(self, requests):
        return [single("GET", key) for key in keys_of(requests)]
