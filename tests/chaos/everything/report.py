# SPDX-License-Identifier: Apache-2.0
"""What a run has found and what it has exercised, and the verdict."""
import collections
import threading
from pathlib import Path
from typing import NamedTuple

KNOWN_FAULTS = Path(__file__).with_name("known_faults.txt")


def known_faults():
    lines = KNOWN_FAULTS.read_text().splitlines()
    return {line.split(" ;")[0] for line in lines if line and not line.startswith("#")}


class Finding(NamedTuple):
    text: str
    symptom_of: str | None = None  # the fault that would explain exactly this


class Report:
    def __init__(self):
        self.findings = []
        self.counts = collections.Counter()
        self.required = set()
        self.lock = threading.Lock()

    def add(self, text, symptom_of=None):
        self.findings.append(Finding(text, symptom_of))

    def count(self, what, amount=1):
        with self.lock:
            self.counts[what] += amount

    def require(self, *what):
        """The run fails unless each of these is counted at least once."""
        self.required.update(what)

    def missing(self):
        return sorted(what for what in self.required if not self.counts[what])

    def failures(self, tolerated):
        return [*(finding.text for finding in self.findings if finding.symptom_of not in tolerated),
                *(f"the run did too little: no {what}" for what in self.missing())]

    def summary(self, tolerated):
        seen = collections.Counter(f.symptom_of for f in self.findings if f.symptom_of in tolerated)
        return "\n".join([*(f"{count:7} {what}" for what, count in sorted(self.counts.items())),
                          *(f"{count:7} symptoms of the known fault {name}" for name, count in seen.items())])
