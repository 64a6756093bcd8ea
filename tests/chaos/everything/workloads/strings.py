# SPDX-License-Identifier: Apache-2.0
"""Reads and writes of shared strings."""
from request import single

from workloads.workload import LinearizableWorkload, keys_of


class Strings(LinearizableWorkload):
    name = "strings"

    def generate(self, turn):
        key, value = turn.key("value"), turn.value()
        return single(*turn.random.choice([
            ("GET", key), ("GET", key), ("GET", key), ("SET", key, value), ("APPEND", key, value),
            ("GETSET", key, value), ("SETNX", key, value), ("GETDEL", key)]))

    def final_reads(self, requests):
        return [single("GET", key) for key in keys_of(requests)]
