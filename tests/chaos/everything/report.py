# SPDX-License-Identifier: Apache-2.0
"""What a run has found and what it has exercised, and the verdict."""
import collections
import threading


class Report:
    def __init__(self):
        self.findings = []
        self.counts = collections.Counter()
        self.required = set()
        self.lock = threading.Lock()

    def add(self, text):
        self.findings.append(text)

    def count(self, what, amount=1):
        with self.lock:
            self.counts[what] += amount

    def require(self, *what):
        """The run fails unless each of these is counted at least once."""
        self.required.update(what)

    def missing(self):
        return sorted(what for what in self.required if not self.counts[what])

    def failures(self):
        return [*self.findings, *(f"the run did too little: no {what}" for what in self.missing())]

    def summary(self):
        return "\n".join(f"{count:7} {what}" for what, count in sorted(self.counts.items()))
