# SPDX-License-Identifier: Apache-2.0
"""Real file systems that lose power together.

Each is an image on a loop device. All images lie in one more file system, whose page cache plays the
write cache of the devices: only a flush empties it. A cut shuts that one down without a flush. So the
nodes' page caches are lost, and so are direct writes that no flush has followed.
"""
import contextlib
import ctypes
import fcntl
import os
import signal
import struct
import subprocess
import tempfile
from pathlib import Path

from kvorum_cluster import wait_until

MKFS = {"ext4": ("mkfs.ext4", "-q", "-b", "4096", "-E", "nodiscard,lazy_journal_init=1"),
        "xfs": ("mkfs.xfs", "-q", "-K")}
SHUT_DOWN = 0x8004587D  # FS_IOC_SHUTDOWN
WITHOUT_FLUSH = struct.pack("I", 2)
NEW_MOUNT_NAMESPACE = 0x20000


def run(*words):
    return subprocess.run([str(word) for word in words], check=True, capture_output=True, text=True).stdout


def isolate():
    """Keeps this process's mounts to itself, so that they end with it. Returns what is missing, or None."""
    if os.geteuid() != 0:
        return "root"
    if not os.path.exists("/dev/loop-control"):
        return "loop devices"
    if ctypes.CDLL(None).unshare(NEW_MOUNT_NAMESPACE) != 0:
        return "a mount namespace"
    run("mount", "--make-rprivate", "/")
    return None


class Volume:
    def __init__(self, image, path, kind, sector, megabytes, options="defaults"):
        self.image, self.path, self.sector, self.options = image, path, sector, options
        path.mkdir()
        with open(image, "wb") as file:
            file.truncate(megabytes << 20)
        with self.device() as device:
            run(*MKFS[kind], device)
        self.mount()

    @contextlib.contextmanager
    def device(self):
        """A detached device stays until its file system is unmounted."""
        device = run("losetup", "--find", "--show", "--sector-size", self.sector, self.image).strip()
        try:
            yield device
        finally:
            run("losetup", "--detach", device)

    def mount(self):
        with self.device() as device:
            run("mount", "-o", self.options, device, self.path)

    def unmount(self):
        def gone():
            subprocess.run(["umount", self.path], check=False, capture_output=True)
            return not any(str(self.path) in line.split() for line in Path("/proc/mounts").read_text().splitlines())
        wait_until(gone, f"{self.path} is unmounted")


class Rack:
    """`paths`: the mounted file systems."""

    def __init__(self, kind, sector, count):
        self.home = tempfile.TemporaryDirectory(prefix="kvorum-power-")
        home = Path(self.home.name)
        self.cache = Volume(home / "image", home / "cache", "ext4", 512, 2048, "barrier=0,noinit_itable")
        self.volumes = [Volume(self.cache.path / str(n), home / f"disk-{n}", kind, sector, 320)
                        for n in range(count)]
        self.paths = [volume.path for volume in self.volumes]
        run("sync", "-f", *self.paths, self.cache.path)

    def cut(self, processes):
        """Kills the processes after the cut, so that their end writes nothing. Then the power is back."""
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        folder = os.open(self.cache.path, os.O_RDONLY)
        fcntl.ioctl(folder, SHUT_DOWN, WITHOUT_FLUSH)
        os.close(folder)
        for process in processes:
            process.kill()
            process.wait()
        self.unmount()
        for volume in (self.cache, *self.volumes):
            volume.mount()

    def unmount(self):
        for volume in (*self.volumes, self.cache):
            volume.unmount()

    def close(self):
        self.unmount()
        self.home.cleanup()
