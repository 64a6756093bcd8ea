# SPDX-License-Identifier: Apache-2.0
"""Builds Debian systems from apt's mirror: a stand-in for the base image, and the guest's disk.

Each result is kept in the given folder, and made only if it is missing.
"""
import shutil
import subprocess
import zlib
from pathlib import Path

SUITES = {"12": "bookworm", "13": "trixie"}
GUEST_PACKAGES = ("linux-image-amd64", "systemd-sysv", "dbus", "qemu-guest-agent", "docker.io", "apparmor",
                  "iproute2", "procps", "redis-tools", "libabsl20220623", "libisal2", "libjemalloc2",
                  "libprometheus-cpp-core1.0", "libspdlog1.10", "libstemmer0d", "libutf8proc2")
GUEST_FILES = {
    "etc/hostname": "guest\n",
    "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 guest\n",
    "etc/fstab": "share /share 9p ro,trans=virtio,msize=512000 0 0\n",
    # The guest has no network, and one slow CPU.
    "etc/apt/sources.list": "",
    "etc/dpkg/dpkg.cfg.d/guest": "force-unsafe-io\n",
    "etc/systemd/system/qemu-guest-agent.service.d/guest.conf":
        "[Unit]\nAfter=share.mount\n[Service]\nOOMPolicy=continue\n",
}


def run(*argv: object) -> None:
    subprocess.run(list(map(str, argv)), check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def minimal_system(folder: Path, release: str) -> Path:
    """A tar file."""
    packed = folder / f"debian-{release}.tar"
    if not packed.exists():
        root = folder / "minimal"
        shutil.rmtree(root, ignore_errors=True)
        mirrors = subprocess.check_output(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"],
                                          text=True).split()
        # Its mounts end with the namespace.
        run("unshare", "--mount", "eatmydata", "debootstrap", "--variant=minbase", SUITES[release], root, *mirrors[:1])
        write(root, {"usr/sbin/policy-rc.d": "#!/bin/sh\nexit 101\n"})
        (root / "usr/sbin/policy-rc.d").chmod(0o755)
        unneeded = ("var/cache/apt/*.bin", "*.deb", "var/lib/apt/lists/*_*", "usr/share/locale", "usr/share/man/*/*")
        run("tar", "-cf", root.with_suffix(".tar"), *(f"--exclude={path}" for path in unneeded), "-C", root, ".")
        root.with_suffix(".tar").rename(packed)
        shutil.rmtree(root)
    return packed


def guest_disk(folder: Path) -> Path:
    """An ext4 file system without a partition table. vmlinuz and initrd.img are beside it."""
    disk = folder / f"guest-{zlib.crc32(repr((GUEST_PACKAGES, GUEST_FILES)).encode()):08x}.ext4"
    if not disk.exists():
        root = folder / "guest"
        shutil.rmtree(root, ignore_errors=True)
        root.mkdir()
        run("tar", "-xf", minimal_system(folder, "12"), "-C", root)
        write(root, {"etc/initramfs-tools/conf.d/guest": "MODULES=list\n",
                     "usr/share/initramfs-tools/modules.d/guest": "virtio_pci\nvirtio_blk\next4\n"})
        run("unshare", "--mount", "chroot", root, "sh", "-ec",
            "mount -t proc proc /proc; export DEBIAN_FRONTEND=noninteractive; apt-get update; "
            f"apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "
            f"{' '.join(GUEST_PACKAGES)}; apt-get clean; mkdir /share; "
            "rm -r /usr/sbin/policy-rc.d /var/lib/apt/lists/*; "
            "systemctl disable docker.service containerd.service apparmor.service "
            "apt-daily.timer apt-daily-upgrade.timer")
        write(root, GUEST_FILES)
        for name in ("vmlinuz", "initrd.img"):
            shutil.copy(root / name, folder)
        run("mkfs.ext4", "-qF", "-d", root, disk.with_suffix(".partial"), "8G")
        disk.with_suffix(".partial").rename(disk)
        shutil.rmtree(root)
    return disk
