# SPDX-License-Identifier: Apache-2.0
"""The machines on which the tests run their shell scripts as root: this one, or an emulated Debian."""
import base64
import json
import os
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from debian_root import guest_disk
from kvorum_cluster import die_with_parent, wait_until

PATIENCE_S = 900  # emulation is about twenty times slower


class ThisMachine:
    def __init__(self, share: Path) -> None:
        self.share = share

    @staticmethod
    def has_docker() -> bool:
        return subprocess.run("docker info", shell=True, capture_output=True, check=False).returncode == 0

    @staticmethod
    def can_try_package() -> bool:
        """The tests delete the package's data, so they need a machine that has never had Kvorum."""
        return Path("/run/systemd/system").is_dir() and not any(map(os.path.exists, (
            "/etc/kvorum", "/var/lib/kvorum", "/srv/kvorum-test", "/etc/systemd/system/kvorum.service.d")))

    def run(self, script: str) -> tuple[int, str]:
        """The exit code, and both outputs."""
        done = subprocess.run(["bash", "-c", script], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S, check=False)
        return done.returncode, done.stdout


class Guest:
    """QEMU without a network. It sees the folder `share` read-only, and forgets all changes when it ends.
    Scripts reach it through QEMU's guest agent."""

    share = Path("/share")

    def __init__(self, folder: Path, share: Path) -> None:
        disk = guest_disk(folder)
        self.scratch = tempfile.TemporaryDirectory(prefix="kvorum-test-")
        self.socket_path = f"{self.scratch.name}/agent"
        self.process = subprocess.Popen([
            "qemu-system-x86_64", "-accel", "tcg",
            "-cpu", "Westmere", "-m", "3G", "-nodefaults", "-nic", "none", "-display", "none",
            "-kernel", folder / "vmlinuz", "-initrd", folder / "initrd.img", "-serial", f"file:{folder}/console.log",
            "-append", "root=/dev/vda rw quiet console=ttyS0 mitigations=off no_timer_check cryptomgr.notests",
            "-drive", f"file={disk},format=raw,if=virtio,snapshot=on", "-device", "virtio-rng",
            "-virtfs", f"local,path={share},mount_tag=share,security_model=none,readonly=on",
            "-chardev", f"socket,id=agent,path={self.socket_path},server=on,wait=off", "-device", "virtio-serial",
            "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0",
        ], stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.boot_id = ""
        self.wait_for_new_boot()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.scratch.cleanup()

    def ask(self, command: str, timeout: float, **arguments: object) -> Any:
        """Raises OSError if the agent does not answer."""
        if self.process.poll() is not None:
            raise RuntimeError("QEMU has ended")
        request = {"execute": command, "arguments": arguments, "id": time.monotonic_ns()}
        with socket.socket(socket.AF_UNIX) as agent, agent.makefile() as replies:
            agent.settimeout(timeout)
            agent.connect(self.socket_path)
            agent.sendall(json.dumps(request).encode() + b"\n")
            # Replies to requests that have timed out may come first.
            return next(reply for reply in map(json.loads, replies) if reply.get("id") == request["id"])["return"]

    def run(self, script: str, timeout: float = PATIENCE_S) -> tuple[int, str]:
        """The exit code, and both outputs."""
        argv = [str(PATIENCE_S), "env", "HOME=/root", "bash", "-c", f"exec 2>&1 </dev/null\n{script}"]
        pid = self.ask("guest-exec", timeout, path="timeout", arg=argv, **{"capture-output": True})["pid"]
        while not (status := self.ask("guest-exec-status", timeout, pid=pid))["exited"]:
            time.sleep(0.3)
        return status.get("exitcode", -1), base64.b64decode(status.get("out-data", "")).decode(errors="replace")

    def wait_for_new_boot(self) -> None:
        def new_boot_id() -> str:
            try:
                code, boot_id = self.run("cat /proc/sys/kernel/random/boot_id", timeout=5)
            except OSError:
                return ""
            return boot_id if code == 0 and boot_id != self.boot_id else ""
        self.boot_id = wait_until(new_boot_id, "the guest has booted", PATIENCE_S, pause=1)

    def reboot(self) -> None:
        self.run("systemd-run --on-active=3 systemctl reboot")
        time.sleep(3)
        self.wait_for_new_boot()


Machine = ThisMachine | Guest
