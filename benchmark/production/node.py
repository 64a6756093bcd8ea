# SPDX-License-Identifier: Apache-2.0
"""One server process across its restarts, and what the kernel knows about it."""
import contextlib
import os
import shutil
import signal
import subprocess
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from peers import Client, System, free_port

NODES = 3
REPLY_S = 60.0
STOP_S = 300.0


@dataclass(frozen=True)
class Status:
    """The defaults describe a node that does not answer. For Valkey, a snapshot is an AOF rewrite."""
    loaded: bool = False  # has replayed its own files
    ready: bool = False  # counts for redundancy
    leads: bool = False
    term: int = 0
    position: int = 0  # applied index, or replication offset
    snapshotting: bool = False
    snapshots: int = 0  # finished by this process
    fork_bytes: int = 0


def fields(text: str) -> dict[str, str]:
    """The `name:value` lines of INFO or of a file in /proc."""
    return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)


class Node:
    """Process `index` of `system`. A subclass for each contestant says how to start and ask it."""

    def __init__(self, system: System, index: int) -> None:
        self.system = system
        self.index = index
        self.name = f"node {index + 1}"
        self.port: int = free_port()
        self.folder = Path(system.folder, str(index))
        self.log = Path(system.folder, f"{index}.log")
        self.up = False  # whether it should be running
        self.earlier: Counter[str] = Counter()

    def status(self, client: Client) -> Status:
        raise NotImplementedError

    def counters(self) -> dict[str, int]:
        """Counters of the running process. `network` is the bytes that it has sent."""
        raise NotImplementedError

    def begin_snapshot(self) -> None:
        raise NotImplementedError

    @property
    def process(self) -> subprocess.Popen[bytes]:
        process: subprocess.Popen[bytes] = self.system.processes[self.index]
        return process

    def call(self, *argv: object) -> Any:
        with Client(self.port, timeout=REPLY_S) as client:
            return client(*argv)

    def info(self, section: str, name: str) -> int:
        return int(fields(self.call("INFO", section).decode())[name])

    def first_start(self, *argv: object) -> None:
        assert len(self.system.processes) == self.index
        self.system.start(argv)
        self.up = True

    def start(self) -> None:
        self.system.processes[self.index] = self.system.spawn(self.index)
        self.up = True

    def stop(self, how: signal.Signals) -> None:
        self.earlier = self.totals()
        self.up = False
        if how == signal.SIGKILL:
            self.kill()
            return
        self.process.send_signal(how)
        if code := self.process.wait(STOP_S):
            raise RuntimeError(f"{self.name} ended with exit code {code} after {how.name}")

    def kill(self) -> None:
        """Also kills forked children, which would go on writing."""
        self.process.send_signal(signal.SIGSTOP)
        if self.process.poll() is None:
            with contextlib.suppress(OSError):
                for child in self.proc(f"task/{self.process.pid}/children").read_text().split():
                    os.kill(int(child), signal.SIGKILL)
        self.process.kill()
        self.process.wait()

    def wipe(self) -> None:
        shutil.rmtree(self.folder)

    def totals(self) -> Counter[str]:
        """`counters` and `disk`, summed over all its processes so far."""
        return self.earlier + Counter({**self.counters(), "disk": self.disk_bytes()}) if self.up else self.earlier

    def proc(self, name: str) -> Path:
        return Path(f"/proc/{self.process.pid}/{name}")

    def disk_bytes(self) -> int:
        """Includes children that have ended."""
        return int(fields(self.proc("io").read_text())["write_bytes"])

    def rss_bytes(self) -> tuple[int, int]:
        """Now, and the peak since `reset_peak_rss`."""
        status = fields(self.proc("status").read_text())
        now, peak = (int(status.get(name, "0").split()[0]) * 1024 for name in ("VmRSS", "VmHWM"))
        return now, peak

    def reset_peak_rss(self) -> None:
        self.proc("clear_refs").write_text("5")

    def directory_bytes(self) -> int:
        total = 0
        for folder, _, names in os.walk(self.folder):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(f"{folder}/{name}").st_blocks * 512
        return total
