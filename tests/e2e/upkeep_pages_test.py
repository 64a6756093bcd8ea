# SPDX-License-Identifier: Apache-2.0
"""upkeep_pages_test.py <kvorum-server>

Follows the manual's pages on monitoring, restarts, addresses, certificates, auditing and a lost password, and
the preparation of an upgrade, on the cluster of kvorum-tool init --tls. Needs Prometheus and jq.
"""
import json
import re
import shutil
import signal
import ssl
import subprocess
import sys
import unittest
import urllib.request
from pathlib import Path

from kvorum_cluster import PATIENCE_S, ReplyError, die_with_parent, free_port, wait_until
from kvorum_manual import DOCS, code_block, recipe
from kvorum_site import Site

SERVER = Path(sys.argv.pop(1)).resolve()
INIT, STATUS = recipe("operate/install.md", "Install a cluster")


def move_ports(file: Path, old: int, new: int) -> None:
    """On one machine, four other ports stand for another address."""
    moved = {str(old + offset): str(new + offset) for offset in range(4)}
    file.write_text(re.sub(r"\b\d+\b", lambda found: moved.get(found[0], found[0]), file.read_text()))


class Upkeep(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(Site(SERVER))
        self.site.run(INIT)
        self.start(1, 2, 3)
        self.site.send("SET", "key", "kept")

    def start(self, *machines: int) -> None:
        self.site.start(*machines)
        self.site.shards("id")

    def assert_members_at(self, *machines: int) -> None:
        wanted = [f"127.0.0.1:{self.site.ports[machine]}" for machine in machines]
        wait_until(lambda: [node["address"] for node in self.site.shards("nodes")[0]] == wanted, "the addresses")
        self.assertEqual(self.site.send("GET", "key"), b"kept")

    def test_prometheus_finds_every_node(self) -> None:
        folder, address = self.site.files, f"127.0.0.1:{free_port()}"
        shutil.copy(DOCS.parent / "deploy/prometheus/rules.yml", folder)
        (folder / "prometheus.yml").write_text(code_block("operate/monitor.md", "yaml").replace("15s", "1s"))
        prometheus = self.enterContext(subprocess.Popen(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series", "--log.level=error",
             f"--web.listen-address={address}"], cwd=folder, preexec_fn=die_with_parent))
        self.addCleanup(prometheus.kill)

        def readiness() -> list[str]:
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with direct.open(f"http://{address}/api/v1/query?query=kvorum_ready", timeout=PATIENCE_S) as reply:
                return [series["value"][1] for series in json.load(reply)["data"]["result"]]
        wait_until(lambda: readiness() == ["1"] * 3, "three ready nodes", 60, pause=0.2)

    def test_a_rolling_restart(self) -> None:
        (nodes,) = self.site.shards("nodes")
        for count, node in enumerate(sorted(nodes, key=lambda node: node["role"] == "leader"), 1):
            self.site.stop(int(node["id"]))
            self.site.run(STATUS, code=1)
            self.assertEqual(self.site.send("INCR", "restarts"), count)
            self.start(int(node["id"]))

    def test_a_node_changes_its_address(self) -> None:
        site, config = self.site, self.site.configs[2]
        issue = code_block("operate/addresses.md", "sh").replace("prod/kv2.example", str(config.parent))
        site.run(issue.replace("DNS:", "IP:").replace("kv9.example", "127.0.0.1"))
        site.stop(2)
        shutil.copy(site.folder / "node.crt", config.parent)
        move_ports(config, site.ports[2], site.ports[7])
        site.configs[7] = config
        self.start(7)
        self.assert_members_at(1, 7, 3)

    def test_all_nodes_move_at_once(self) -> None:
        site = self.site
        for machine in 1, 2, 3:
            site.stop(machine)
            site.configs[machine + 3] = site.configs.pop(machine)
            for file in *site.configs.values(), site.files / "env":
                move_ports(file, site.ports[machine], site.ports[machine + 3])
        self.start(4, 5, 6)
        self.assert_members_at(4, 5, 6)

    def test_the_preparation_of_an_upgrade(self) -> None:
        status, backup = re.findall(r"```sh\n *(kvorum-tool .*)", (DOCS / "upgrading.md").read_text("utf-8"))
        self.site.run(status)
        self.assertRegex(self.site.run(backup), "1 keys .* verified")

    def test_renewed_certificates(self) -> None:
        site = self.site
        for heading in "Issue a certificate for a client", "Renew the certificates":
            site.run(*recipe("operate/certificates.md", heading))

        def presents_its_file(machine: int) -> bool:
            renewed = ssl.PEM_cert_to_DER_cert(site.configs[machine].with_name("node.crt").read_text())
            with site.connect(site.ports[machine]) as client:
                return bool(client.socket.getpeercert(binary_form=True) == renewed)
        shop = "prod/shop.client/client"
        self.assertEqual(site.run(f"kvorum-tool call --cert {shop}.crt --key {shop}.key PING"), "PONG\n")
        for node in site.running.values():
            node.send_signal(signal.SIGHUP)
        wait_until(lambda: all(map(presents_its_file, site.running)), "the new certificates")
        self.assert_members_at(1, 2, 3)

    def test_the_queries_of_the_audit_log(self) -> None:
        site = self.site
        for machine, config in site.configs.items():
            config.write_text(config.read_text() + f"audit-file {config.parent}/audit.jsonl\naudit-level all\n")
            site.stop(machine)
            self.start(machine)
        with site.connect(site.ports[1] + 1) as client:
            number = str(client("CLIENT", "ID"))
            for command in "FLUSHALL", "ACL SETUSER shop", "DEL orders":
                client(*command.split())
            self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "AUTH", "wrong")
        wait_until(lambda: "WRONGPASS" in site.configs[1].with_name("audit.jsonl").read_text(), "the last event")
        for heading, answer in (("Who flushed the data?", "\tdefault\t127.0.0.1:"), ("Who touched a key?", '"del"'),
                                ("Who changed a user or a setting, and did it work?", "acl|setuser"),
                                ("Who was refused?", "WRONGPASS"), ("Is anything missing?", '"start"')):
            for query in recipe("operate/audit.md", heading):
                self.assertIn(answer, site.run("cd prod && " + query.replace("907", number)))

    def test_a_rescue_user_resets_the_password(self) -> None:
        site, config = self.site, self.site.configs[3]
        site.send("ACL", "SETUSER", "default", "resetpass", ">lost")
        original = config.read_text()
        config.write_text(original + code_block("recover/password.md", "text"))
        site.stop(3)
        site.login = "rescue", "new-password"
        self.start(3)
        site.send("ACL", "SETUSER", "default", "resetpass", ">found")
        config.write_text(original)
        site.login = "default", "found"
        site.shards("id")
        self.assertEqual(site.send("ACL", "DELUSER", "rescue"), 1)
        site.stop(3)
        self.start(3)
        with site.connect(site.ports[3] + 1) as client:
            self.assertEqual(client("GET", "key"), b"kept")
            self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "AUTH", "rescue", "new-password")


if __name__ == "__main__":
    unittest.main(verbosity=2)
