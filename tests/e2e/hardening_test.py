# SPDX-License-Identifier: Apache-2.0
"""hardening_test.py <kvorum-server>

Follows the checklist of docs/operate/harden.md line by line, and checks what each step promises.
"""
import json
import ssl
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Client, ReplyError, wait_until
from kvorum_manual import recipe
from kvorum_peer import QUESTION, TlsLink
from kvorum_site import Site

SERVER = Path(sys.argv.pop(1)).resolve()


class Hardened(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = site = cls.enterClassContext(Site(SERVER))
        for line in recipe("operate/harden.md", "Harden a cluster"):
            if line.endswith("kvorum-tool status"):
                site.start(1, 2, 3)
                site.shards("id")
            site.run(line)

    def log_in(self, user):
        self.site.login = user, (self.site.files / f"{user}.password").read_text()

    def audit_lines(self):
        return [line for path in self.site.files.glob("*/audit.jsonl") for line in path.read_text().split("\n")[:-1]]

    def audited(self, command):
        def events():
            return [event for event in map(json.loads, self.audit_lines()) if event.get("command") == command]
        return wait_until(events, f"a line for {command}")

    def test_clients_need_tls_1_3_and_a_certificate(self):
        files = self.site.files
        anonymous, old = (ssl.create_default_context(cafile=files / "ca.crt") for _ in range(2))
        old.load_cert_chain(files / "client.crt", files / "client.key")
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        for context in None, anonymous, old:
            with self.assertRaises(OSError), Client(self.site.ports[1], tls=context) as client:
                client("PING")

    def test_the_secret_alone_does_not_admit_a_peer(self):
        secret = (self.site.files / "cluster-secret").read_text().strip()
        with self.assertRaises(OSError), TlsLink(TlsLink.connect(self.site.ports[1] + 2), secret=secret) as link:
            link.greet(QUESTION, 0, 99, 0, disk=0)
        log = self.site.configs[1].with_name("log")
        wait_until(lambda: "peer did not return a certificate" in log.read_text(), "the reason")

    def test_users_have_only_their_permissions(self):
        site = self.site
        site.login = None
        self.assertRaisesRegex(ReplyError, "WRONGPASS", site.send, "GET", "k")
        self.log_in("shop")
        self.assertEqual(site.send("SET", "shop:1", 1), "OK")
        for argv in ("GET", "other"), ("FLUSHALL",), ("CONFIG", "SET", "peer-tls", "prefer"):
            self.assertRaisesRegex(ReplyError, "NOPERM", site.send, *argv)
        self.log_in("alice")
        for name in "REPLICAOF", "SLAVEOF", "MIGRATE":
            self.assertRaisesRegex(ReplyError, "unknown command", site.send, name)

    def test_the_audit_log_names_people_and_no_password(self):
        for user in "shop", "alice":
            self.log_in(user)
            self.site.send("DEL", "shop:2")
        self.assertEqual({event["user"] for event in self.audited("del")}, {"alice"})
        self.assertNotIn(self.site.login[1], "".join(self.audit_lines()))

    def test_a_later_node_gets_the_mode_of_its_shard(self):
        self.log_in("alice")
        extra = self.site.files / "extra.conf"
        extra.write_text(extra.read_text().replace("peer-tls verify\n", ""))
        self.site.run("kvorum-tool member add kv4.example")
        self.assertEqual(self.site.info(4)["peer_tls"], "verify")
        self.assertRegex(self.audited("raft|add")[0]["addr"], r"^127\.0\.0\.1:\d+$")


if __name__ == "__main__":
    unittest.main(verbosity=2)
