# SPDX-License-Identifier: Apache-2.0
"""A memory cgroup for each process, and the kernel's account of it. Works with cgroup v1 and v2."""
import contextlib
import os
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

MOUNT = Path("/sys/fs/cgroup")
SAMPLE_S = 0.02


def is_v2() -> bool:
    return (MOUNT / "cgroup.controllers").exists()


def cgroup_of(pid: int) -> Path:
    controller = "" if is_v2() else "memory"
    for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            return MOUNT / controller / path.lstrip("/")
    raise OSError("the kernel has no memory controller")


def counters(file: Path) -> dict[str, int]:
    return {name: int(value) for name, value in map(str.split, file.read_text().splitlines())}


def make_child(parent: Path, cleanup: contextlib.ExitStack) -> Path:
    child = Path(tempfile.mkdtemp(prefix="kvorum-bench-", dir=parent))
    cleanup.callback(child.rmdir)
    return child


def enable_v2_controller(own: Path, cleanup: contextlib.ExitStack) -> None:
    """A v2 cgroup with processes cannot pass a controller to its children. So this process moves to a child."""
    control, pid = own / "cgroup.subtree_control", str(os.getpid())
    if "memory" in control.read_text().split():
        return
    is_root = not (own / "cgroup.type").exists()  # which is exempt from that rule
    if not is_root and (own / "cgroup.procs").read_text().split() != [pid]:
        raise OSError("with cgroup v2, the benchmark must be the only process in its cgroup")
    (make_child(own, cleanup) / "cgroup.procs").write_text(pid)
    cleanup.callback((own / "cgroup.procs").write_text, pid)
    control.write_text("+memory")
    cleanup.callback(control.write_text, "-memory")


def set_limit(cgroup: Path, limit_bytes: int) -> None:
    (cgroup / ("memory.max" if is_v2() else "memory.limit_in_bytes")).write_text(str(limit_bytes))
    swap, value = ("memory.swap.max", 0) if is_v2() else ("memory.memsw.limit_in_bytes", limit_bytes)
    if (cgroup / swap).exists():
        (cgroup / swap).write_text(str(value))


@contextlib.contextmanager
def launchers(count: int, limit_bytes: int) -> Iterator[list[list[str]]]:
    """For each process, the words before its command that put it into a cgroup with that limit and no swap.

    The processes must end within the block. Raises OSError if cgroups cannot be created."""
    if os.path.isdir("/run/systemd/system"):
        yield count * [["systemd-run", "--quiet", "--scope", *(() if os.geteuid() == 0 else ("--user",)),
                        "-p", f"MemoryMax={limit_bytes}", "-p", "MemorySwapMax=0"]]
        return
    with contextlib.ExitStack() as cleanup:
        own = cgroup_of(os.getpid())
        if is_v2():
            enable_v2_controller(own, cleanup)
        children = [make_child(own, cleanup) for _ in range(count)]
        for child in children:
            set_limit(child, limit_bytes)
        yield [["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(child)] for child in children]


class Account:
    """Samples the cgroup of a process during a `with` block. The kernel's own peak is of no use: it includes
    the page cache, which grows up to the limit."""

    def __init__(self, pid: int) -> None:
        self.cgroup = cgroup_of(pid)
        self.peak_bytes = 0  # without reclaimable page cache; files on a tmpfs count
        self.limit_hits = 0  # each makes the kernel reclaim memory
        self.ooms: int | None = None  # v1 does not count them
        self.oom_kills = 0
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self.watch)

    def __enter__(self) -> Account:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ending.set()
        self.thread.join()

    def watch(self) -> None:
        with contextlib.suppress(FileNotFoundError):  # systemd removes the cgroup of a process that has died
            while not self.ending.wait(SAMPLE_S):
                self.sample()
            self.sample()

    def number(self, name: str) -> int:
        return int((self.cgroup / name).read_text())

    def sample(self) -> None:
        usage = "memory.current" if is_v2() else "memory.usage_in_bytes"
        # The page cache may grow or shrink between two reads, which must not look like a peak.
        before, stat, after = self.number(usage), counters(self.cgroup / "memory.stat"), self.number(usage)
        self.peak_bytes = max(self.peak_bytes, min(before, after) - stat["active_file"] - stat["inactive_file"])
        if is_v2():
            events = counters(self.cgroup / "memory.events")
            self.limit_hits, self.ooms, self.oom_kills = events["max"], events["oom"], events["oom_kill"]
        else:
            self.limit_hits = sum(self.number(name) for name in ("memory.failcnt", "memory.memsw.failcnt")
                                  if (self.cgroup / name).exists())
            self.oom_kills = counters(self.cgroup / "memory.oom_control")["oom_kill"]
