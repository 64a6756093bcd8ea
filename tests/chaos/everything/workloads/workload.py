# SPDX-License-Identifier: Apache-2.0
"""The interface of a workload."""
import itertools
import random
from typing import NamedTuple

from deployment import TAGS
from history import check_linearizable

_serials = itertools.count(1)


class Turn(NamedTuple):
    """What a workload needs to generate one request."""

    random: random.Random
    workload: str
    tag: str
    generation: int
    connection: int
    proxy: bool  # the connection is to a proxy port

    def key(self, name):
        """Clients share a key for one generation, which keeps the search for a linearization small."""
        return f"app:{{{self.tag}}}:{self.workload}:{self.generation}:{name}"

    @staticmethod
    def serial():
        """Unique and ascending."""
        return next(_serials)

    def value(self):
        """Unique. The checker recognizes such values by the semicolon."""
        return f"<{self.serial()};"


class Workload:
    name = ""
    tags = TAGS  # the hash tags that it may use

    def start(self, run):
        """Starts background work, and tells the report what else the run must exercise."""

    def generate(self, turn):
        """Returns a Request. Called from several threads."""
        raise NotImplementedError

    def missing_progress(self, requests):
        """Lists the results that are still missing. `requests` were sent after the last fault.

        The load continues until the list is empty. More requests or replies must never add to it."""
        return []

    def final_reads(self, requests):
        """Requests to send after healing. They are passed to `check` with the others."""
        return []

    def check(self, requests, run):
        """Adds findings to run.report. The requests of each connection are in the order of sending."""


class LinearizableWorkload(Workload):
    """Uses only commands that tests/model knows, and none with a TTL."""

    def check(self, requests, run):
        check_linearizable(run.checker, run.folder / f"history-{self.name}.txt", requests, run.report)


def keys_of(requests):
    return sorted({word for request in requests for command in request.commands for word in command
                   if str(word).startswith("app:")})
