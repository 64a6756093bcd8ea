# SPDX-License-Identifier: Apache-2.0
"""Three-node etcd, measured by its own load generator, because etcd does not speak RESP."""
import os
import re
import shutil
import subprocess
from contextlib import closing
from pathlib import Path

from measure import Measure
from peers import System, free_port, kvorum, wait_until


def writes_per_second(parent_folder):
    """The result of `etcdctl check perf --load xl` (takes a minute), or None without etcd."""
    if not shutil.which("etcd") or not shutil.which("etcdctl"):
        return None
    system = System(parent_folder)
    nodes = {f"n{i}": (f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}") for i in range(3)}
    members = ",".join(f"{name}={peer}" for name, (_, peer) in nodes.items())
    etcdctl = ["etcdctl", "--endpoints", ",".join(client for client, _ in nodes.values())]
    environment = dict(os.environ, ETCDCTL_API="3")
    try:
        for name, (client, peer) in nodes.items():
            system.start(["etcd", "--name", name, "--data-dir", "data", "--listen-client-urls", client,
                          "--advertise-client-urls", client, "--listen-peer-urls", peer,
                          "--initial-advertise-peer-urls", peer, "--initial-cluster", members])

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
