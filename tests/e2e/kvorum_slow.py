# SPDX-License-Identifier: Apache-2.0
"""Makes a node's disk or processor slow for a while."""
import signal
import struct
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

HANGS_MS = 2**31


class SlowDisk:
    """Start the node with `prefix` before its command. `file`: any new path."""

    def __init__(self, server: str | Path, file: Path) -> None:
        self.file = file
        self.library = Path(server).absolute().with_name("libkvorum_slow_disk.so")
        self.prefix = ["env", f"LD_PRELOAD={self.library}", f"SLOW_DISK_FILE={file}"]
        if not file.exists():
            file.write_bytes(bytes(4))

    def _set(self, delay_ms: int) -> None:
        with self.file.open("r+b") as mapped:
            mapped.write(struct.pack("I", delay_ms))

    @contextmanager
    def delayed(self, delay_ms: int = HANGS_MS) -> Iterator[None]:
        if not self.library.exists():
            raise FileNotFoundError(f"{self.library}: build the target kvorum_slow_disk")
        self._set(delay_ms)
        try:
            yield
        finally:
            self._set(0)


@contextmanager
def throttled(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """The process runs for 10 ms of every 100, as under a container's CPU limit."""
    ended = threading.Event()

    def throttle() -> None:
        while not ended.wait(0.01):
            process.send_signal(signal.SIGSTOP)
            ended.wait(0.09)
            process.send_signal(signal.SIGCONT)
    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
