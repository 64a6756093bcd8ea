#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One AOF of many SETs: the time in which Redis loads it, and in which one Kvorum node imports it."""
import argparse
import subprocess
import tempfile
import time
from pathlib import Path

from peers import Client, free_port
from side_by_side import ROOT

SET = Client.encode(("SET", "k" * 16, "v" * 100)).replace(b"k" * 16, b"key:%012d").replace(b"v" * 100, b"%0100d")


def load(name: str, command: list[str], keys: int) -> float:
    """Seconds from the start of the process until it serves all keys."""
    port = str(free_port())
    began = time.monotonic()
    with subprocess.Popen([*command, "--port", port, "--bind", "127.0.0.1"], stdout=subprocess.DEVNULL) as server:
        try:
            reply = ""
            while reply != str(keys):
                if server.poll() is not None or reply.startswith("MASTERDOWN") or time.monotonic() - began > 600:
                    raise SystemExit(f"{name} has not loaded the file: {reply}")
                time.sleep(0.1)
                reply = subprocess.run(["redis-cli", "-p", port, "dbsize"], capture_output=True, text=True,
                                       check=False).stdout.strip()
            seconds = time.monotonic() - began
            peak_kib = int(Path(f"/proc/{server.pid}/status").read_text().split("VmHWM:")[1].split()[0])
        finally:
            server.kill()
    print(f"{name}: {seconds:.1f} s, {keys / seconds:,.0f} keys a second, at most {peak_kib >> 10} MiB", flush=True)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=10_000_000)
    parser.add_argument("--server", default=str(Path(ROOT, "build/release/bin/kvorum-server")))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=Path(ROOT, "build")) as folder:
        with open(Path(folder, "appendonly.aof"), "wb") as file:
            file.writelines(SET % (i, i) for i in range(options.keys))
        subprocess.run(["sync"], check=True)
        ours = load("Kvorum", [options.server, "--dir", folder], options.keys)
        theirs = load("Redis", ["redis-server", "--dir", folder, "--appendonly", "yes", "--save", ""], options.keys)
    print(f"Kvorum has {theirs / ours:.2f} times the speed of Redis")


if __name__ == "__main__":
    main()
