# SPDX-License-Identifier: Apache-2.0
"""proxy_protocol_test.py <kvorum-server>

The header in which a load balancer names its client, from sockets of this test and from HAProxy.
"""
import contextlib
import re
import socket
import struct
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, Cluster, die_with_parent, free_port, wait_until
from kvorum_manual import recipe
from kvorum_site import Site

sys.path.append(str(Path(__file__).resolve().parents[2] / "benchmark"))
from haproxy import HAPROXY  # noqa: E402

SERVER = Path(sys.argv.pop(1)).absolute()
BALANCER = "127.0.0.9"
TEXT = b"PROXY TCP4 192.0.2.7 192.0.2.1 5000 6379\r\n"
REQUESTS = b"CLIENT INFO\r\nQUIT\r\n"


def binary(command, protocol, body=b""):
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack("!BBH", command, protocol, len(body)) + body


def ends(ip):
    return socket.inet_pton(socket.AF_INET6 if ":" in ip else socket.AF_INET, ip) * 2 + struct.pack("!HH", 5000, 6379)


def exchange(port, *parts, source=BALANCER):
    """All that the node sends before it closes the connection."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S, (source, 0)) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        received = b""
        with contextlib.suppress(ConnectionError):
            for part in parts:
                link.sendall(part)
            while more := link.recv(4096):
                received += more
        return received.decode()


class Headers(unittest.TestCase):
    def setUp(self):
        options = ["--proxy-protocol-from", "127.0.0.8/30", "--protected-mode", "no"]
        self.cluster = self.enterContext(Cluster(str(SERVER), nodes=1, options=options))
        self.node = self.cluster.nodes[self.cluster.wait_for_leader()]

    def test_valid_ones_name_the_client(self):
        for header, address in ((TEXT, "192.0.2.7:5000 "),
                                (b"PROXY TCP6 2001:DB8:0::7 ::1 0 65535\r\n", "[2001:db8::7]:0 "),
                                (b"PROXY UNKNOWN any thing\r\n", BALANCER),
                                (binary(0x21, 0x11, ends("192.0.2.7") + bytes(4068)), "192.0.2.7:5000 "),
                                (binary(0x21, 0x21, ends("2001:db8::7")), "[2001:db8::7]:5000 "),
                                (binary(0x21, 0x21, ends("::ffff:192.0.2.7")), "192.0.2.7:5000 "),
                                (binary(0x21, 0x31, bytes(216)), BALANCER),
                                (binary(0x20, 0x11, ends("192.0.2.7")), BALANCER)):
            for parts in [header + REQUESTS], [header[:3], header[3:15], header[15:], REQUESTS]:
                self.assertIn(f" addr={address}", exchange(self.node.proxy_port, *parts))

    def test_bad_long_and_late_ones_close_the_connection(self):
        changes = ((b"TCP4", b"TCP6"), (b"TCP4", b"UDP4"), (b".7", b".07"), (b"5000", b"05000"), (b"5000", b"65536"),
                   (b" 5000", b"  5000"), (b" 6379", b""), (b"\r\n", b" \r\n"), (b"\r\n", b"\n"), (b".7", b".7\0"))
        for header in (b"", *(TEXT.replace(*change) for change in changes), b"PROXY UNKNOWN" + b" " * 93 + b"\r\n",
                       binary(0x11, 0), binary(0x22, 0), binary(0x21, 0x41), binary(0x21, 0x13),
                       binary(0x21, 0x21, ends("192.0.2.7")), binary(0x21, 0x11, bytes(4081))):
            self.assertEqual(exchange(self.node.proxy_port, header + REQUESTS), "", header)
        self.assertEqual(exchange(self.node.proxy_port, TEXT[:-1]), "")
        for reason in "no valid PROXY header", "did not come in time":
            wait_until(lambda text=reason: text in self.cluster.log_tail(1), reason)

    def test_only_listed_addresses_on_the_proxy_port_are_believed(self):
        """A reply to an unexpected header would look like the reply to the client's first write."""
        for port, source in (self.node.proxy_port, "127.0.0.12"), (self.node.port, BALANCER):
            self.assertIn(f" addr={source}:", exchange(port, REQUESTS, source=source))
            for header in TEXT, binary(0x21, 0x11, ends("192.0.2.7")):
                self.assertEqual(exchange(port, header + REQUESTS, source=source), "")
        wait_until(lambda: re.search("proxy-protocol-from.*127.0.0.12", self.cluster.log_tail(1)), "the log line")

    def test_a_claimed_address_is_not_local(self):
        with self.cluster.client(1) as client:
            client("CONFIG", "SET", "protected-mode", "yes")
        for header in TEXT.replace(b"192.0.2.7", b"127.0.0.1"), binary(0x20, 0):
            self.assertRegex(exchange(self.node.proxy_port, header), "^-DENIED")


class BehindHaproxy(unittest.TestCase):
    def test_init_sets_up_both_sides(self):
        site, port = self.enterContext(Site(SERVER)), free_port()
        (init,) = recipe("operate/load-balancer.md", "Client addresses")
        site.run(init.replace("192.0.2.10", "balancer.example"), code=1)
        site.run(init.replace("192.0.2.10", "127.0.0.1,::1") + f" --audit admin --balancer 127.0.0.1:{port}")
        site.start(1, 2, 3)
        site.shards("id")
        site.send("ACL", "SETUSER", "limited", "on", ">pw", "+info", "+raft")
        site.login = ("limited", "pw")
        site.shards("id")
        self.assertNotIn("differ", site.run("kvorum-tool member add kv4.example"))
        site.login = None
        haproxy = self.enterContext(subprocess.Popen([HAPROXY, "-db", "-n", "100", "-f", site.files / "haproxy.cfg"],
                                                     preexec_fn=die_with_parent))
        self.addCleanup(haproxy.kill)
        addresses = {}

        def reaches_all():
            with site.connect(port) as client:
                seen, node_port = re.search(r" addr=(\S+) laddr=\S+:(\d+)", client("CLIENT", "INFO").decode()).groups()
                self.assertEqual(seen, f"127.0.0.1:{client.socket.getsockname()[1]}")
                addresses[int(node_port)] = seen
            return len(addresses) == 4
        wait_until(reaches_all, "a connection to each node")
        audit = site.configs[4].with_name("audit.jsonl")
        wait_until(lambda: f'"addr":"{addresses[site.ports[4] + 1]}"' in audit.read_text(), "the audit line")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
