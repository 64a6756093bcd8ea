# SPDX-License-Identifier: Apache-2.0
"""haproxy_test.py <kvorum-server>

The haproxy.cfg of kvorum-tool init. As root, the test runs in a network namespace of its own, where it can make
a node's machine fall silent.
"""
import ctypes
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from kvorum_cluster import Client, die_with_parent, free_port, wait_until

sys.path.append(str(Path(__file__).resolve().parents[2] / "benchmark"))
from haproxy import HAPROXY, Backend, configure_haproxy  # noqa: E402

SERVER = Path(sys.argv.pop(1)).absolute()
TOOL = SERVER.with_name("kvorum-tool")
NEW_NETWORK = 0x40000000
HAS_OWN_NETWORK = ctypes.CDLL(None).unshare(NEW_NETWORK) == 0
NODE, BALANCER = "10.0.0.2", "10.0.0.1"
NOTICED_S = 120  # the file promises 40 s, and the system's defaults take at least 15 minutes


def sh(script):
    subprocess.run(["sh", "-ec", script], check=True, env={"PATH": os.environ["PATH"] + ":/usr/sbin"})


class Haproxy(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="kvorum-test-"))

    def start(self, *argv):
        process = subprocess.Popen(list(map(str, argv)), stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def test_haproxy_accepts_the_addresses(self):
        for number, (words, lines) in enumerate((
                ("localhost:7000", ("bind 127.0.0.1:6379\n", " 127.0.0.1:7001 port 7003")),
                ("192.0.2.1 --balancer [2001:db8::9]:7000", ("bind [::]:7000 v4v6",)),
                ("[2001:db8::1]:6379", ("bind [::]:6379 v4v6", " [2001:db8::1]:6479 port 9101")))):
            files = Path(self.folder, str(number))
            subprocess.run([TOOL, "init", files, *words.split()], check=True, capture_output=True)
            for line in lines:
                self.assertIn(line, (files / "haproxy.cfg").read_text())
            subprocess.run([HAPROXY, "-c", "-q", "-f", files / "haproxy.cfg"], check=True)

    def start_node_behind_a_link(self, backend):
        node = self.start("unshare", "--net", SERVER, "--dir", f"{self.folder}/data", "--wal-segment-size", "1mb",
                          "--bind", "0.0.0.0", "--protected-mode", "no", "--port", 0, "--proxy-port", backend.port,
                          "--metrics-bind", "0.0.0.0", "--metrics-port", backend.metrics_port)
        wait_until(lambda: os.readlink(f"/proc/{node.pid}/ns/net") != os.readlink("/proc/self/ns/net"), "a network")
        there = f"nsenter --net --target {node.pid} ip"
        sh(f"""ip link set lo up; ip link add near type veth peer name far netns {node.pid}
               ip address add {BALANCER}/24 dev near; ip link set near up
               {there} address add {NODE}/24 dev far; {there} link set far up""")
        return lambda: sh(f"{there} address flush dev far")

    @unittest.skipUnless(HAS_OWN_NETWORK, "needs root")
    def test_after_a_reload_the_clients_of_a_silent_machine_are_disconnected(self):
        port, backend = free_port(), Backend(1, free_port(), free_port(), NODE)
        fall_silent = self.start_node_behind_a_link(backend)
        command = configure_haproxy(self.folder, port, [backend], TOOL)
        old = self.start(*command)

        def serves():
            try:
                with Client(port) as client:
                    return client("SET", "key", "value")
            except OSError:
                return False
        wait_until(serves, "HAProxy serves")
        subscriber, worker = (self.enterContext(Client(port, timeout=NOTICED_S)) for _ in range(2))
        subscriber("SUBSCRIBE", "news")
        worker("PING")

        self.start(*command, "-sf", old.pid)
        listeners = ["ss", "-Hltnp", f"sport = {port}"]
        wait_until(lambda: f"pid={old.pid}," not in subprocess.check_output(listeners, text=True), "the reload")
        wait_until(serves, "the new HAProxy serves")
        self.assertEqual(worker("PING"), "PONG")
        fall_silent()
        # Keepalives do not probe a connection with unacknowledged bytes.
        worker.send(("BLPOP", "jobs", 0))
        for client in (subscriber, worker):
            with self.assertRaises(OSError) as raised:
                client.read()
            self.assertNotIsInstance(raised.exception, socket.timeout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
