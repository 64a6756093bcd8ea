# SPDX-License-Identifier: Apache-2.0
"""Three-node etcd, measured by its own load generator, because etcd does not speak RESP."""
import os
import re
import shutil
import subprocess
from contextlib import closing
from pathlib import Path

from command_lines import etcd_command
from measure import Measure
from peers import System, kvorum, local_members, wait_until


def writes_per_second(parent_folder):
    """The result of `etcdctl check perf --load xl` (takes a minute), or None without etcd."""
    if not shutil.which("etcd") or not shutil.which("etcdctl"):
        return None
    system = System(parent_folder)
    members = local_members(3)
    etcdctl = ["etcdctl", "--endpoints", ",".join(f"http://{host}:{port}" for host, port, _ in members.values())]
    environment = dict(os.environ, ETCDCTL_API="3")
    try:
        for number in members:
            system.start(etcd_command(number, members))

        def healthy():
            return subprocess.run([*etcdctl, "endpoint", "health"], env=environment,
                                  capture_output=True).returncode == 0
        wait_until(healthy, "etcd's start", 40)
        done = subprocess.run([*etcdctl, "check", "perf", "--load", "xl"], env=environment,
                              capture_output=True, text=True)
        match = re.search(r"(\d+) writes/s", done.stdout + done.stderr)
        return float(match.group(1)) if match else None
    finally:
        system.close()


def main() -> None:
    build = Path(__file__).resolve().parents[1] / "build"
    (build / "bench").mkdir(exist_ok=True)
    theirs = writes_per_second(build / "bench")
    if theirs is None:
        raise SystemExit("etcd_writes: etcd is missing, or its load generator said nothing")
    with closing(kvorum(str(build / "release/bin/kvorum-server"), 3)(build / "bench")) as system:
        load = ("--clients", 50, "--duration", 10)
        ours = Measure(build / "release/bin", 100000, 0, 0).run_bench(system, *load)["per_s"]
    print(f"etcd: {theirs:,.0f} writes a second. Kvorum with 50 clients: {ours:,.0f}, {ours / theirs:.1f} x.")


if __name__ == "__main__":
    main()
