# SPDX-License-Identifier: Apache-2.0
"""Builds and runs the programs in writers/, and reads their output (writers/README.md)."""
import os
import shutil
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

import run
from kvorum_cluster import die_with_parent

ALL_WAYS = ("cluster", "sentinel", "standalone")
# The folder of each library's program, and the ways in which failover.py connects it.
LIBRARIES = {
    "redis-py": ("python", ALL_WAYS),
    "glide": ("python", ("cluster", "standalone")),
    "go-redis": ("go", ALL_WAYS),
    "go-redis-tuned": ("go", ("cluster",)),
    "rueidis": ("go", ALL_WAYS),
    "ioredis": ("node", ALL_WAYS),
    "node-redis": ("node", ALL_WAYS),
    "node-redis-tuned": ("node", ("cluster",)),
    "jedis": ("java", ALL_WAYS),
    "jedis-tuned": ("java", ("cluster",)),
    "lettuce": ("java", ALL_WAYS),
    "lettuce-refresh": ("java", ()),  # only for growing.py
    "lettuce-tuned": ("java", ("cluster",)),
    "spring": ("java", ALL_WAYS),
    "spring-tuned": ("java", ("cluster",)),
}
# A dozen JVMs share the machine with the servers.
SMALL_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m"]


class Write(NamedTuple):
    number: int
    began: int  # Unix milliseconds
    ended: int
    ok: bool


def now_ms():
    return time.time_ns() // 10**6


def java(folder):
    *command, _ = run.jedis(folder)
    return [*command, *SMALL_JVM, "writer.Main"]


BUILDERS = {"python": run.python("writer.py")[1], "node": run.node("", "writer.js")[1], "go": run.go_redis,
            "java": java}


def build(libraries, scratch):
    """The command of each library's writer. Builds in copies of the folders, so the tree stays clean."""
    programs = {}
    for language in {LIBRARIES[library][0] for library in libraries}:
        folder = os.path.join(scratch, language)
        shutil.copytree(os.path.join(run.HERE, "writers", language), folder, dirs_exist_ok=True)
        programs[language] = BUILDERS[language](folder)
    return {library: [*programs[LIBRARIES[library][0]], library] for library in libraries}


class Writer:
    """A running program. It ends with the `with` block."""

    def __init__(self, command, way, addresses, folder, *, pause_ms, keys, topic=None):
        self.library, self.way, self.keys, self.topic = command[-1], way, keys, topic
        self.output = Path(folder, f"{self.library}-{way}.out")
        self.log = self.output.with_suffix(".log")
        self.bytes_read = 0
        self.writes, self.jobs, self.messages, self.scans = [], [], [], []
        arguments = [way, ",".join(addresses), str(pause_ms), ",".join(keys), *([topic] if topic else [])]
        with self.output.open("w") as output, self.log.open("w") as log:
            self.process = subprocess.Popen([*command, *arguments], stdout=output, stderr=log,
                                            start_new_session=True, preexec_fn=die_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def __str__(self):
        return f"{self.library} ({self.way})"

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.read()

    def read(self):
        """Adds the program's new output to `writes`, `jobs`, `messages` and `scans`."""
        with self.output.open("rb") as output:
            output.seek(self.bytes_read)
            complete = output.read().rpartition(b"\n")
        self.bytes_read += len(complete[0]) + len(complete[1])
        for line in complete[0].decode(errors="replace").splitlines():
            match line.split():
                case ["write", number, began, ended, outcome, *_]:
                    self.writes.append(Write(int(number), int(began), int(ended), outcome == "ok"))
                case ["job", number]:
                    self.jobs.append(int(number))
                case ["message", number]:
                    self.messages.append(int(number))
                case ["scan", keys, distinct]:
                    self.scans.append((int(keys), int(distinct)))

    def has_written(self, since_ms, count=1):
        """Whether the last `count` writes began after that time and were acknowledged."""
        if self.process.poll() is not None:
            raise RuntimeError(f"{self} has exited:\n{self.log.read_text(errors='replace')[-2000:]}")
        self.read()
        return sum(write.ok and write.began > since_ms for write in self.writes[-count:]) == count

    def has_heard(self, since_number):
        self.read()
        return max(self.messages, default=0) > since_number
