# SPDX-License-Identifier: Apache-2.0
"""Makes a node's disk, processor or network slow for a while."""
import select
import signal
import socket
import socketserver
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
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


class SlowPort(socketserver.ThreadingTCPServer):
    """Relays the connections of `port` to `target`. Each sends at most `bytes_per_s` in that direction.
    New connections wait while `accepts` is not set."""

    allow_reuse_address = daemon_threads = True
    bytes_per_s = float("inf")

    def __init__(self, port: int, target: int) -> None:
        super().__init__(("127.0.0.1", port), socketserver.BaseRequestHandler)
        self.target = target
        self.accepts = threading.Event()
        self.accepts.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.accepts.set()
        self.shutdown()
        self.server_close()

    def finish_request(self, request: socket.socket | tuple[bytes, socket.socket], _: object) -> None:
        assert isinstance(request, socket.socket)
        self.accepts.wait()
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as target:
            other = {request: target, target: request}
            for end in other:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for source in select.select(list(other), [], [])[0]:
                    if not (data := source.recv(1 << 16)):
                        return
                    other[source].sendall(data)
                    if source is request:
                        time.sleep(len(data) / self.bytes_per_s)
