# SPDX-License-Identifier: Apache-2.0
"""later_changes_test.py <kvorum-server>

kvorum-tool on a cluster that has changed since init: other certificates, edited settings and files, and users with
few permissions.
"""
import json
import re
import shutil
import signal
import sys
import time
import unittest
from pathlib import Path

from kvorum_cluster import LEVEL, wait_until
from kvorum_groups import fields_of
from kvorum_manual import recipe
from kvorum_site import Site
from kvorum_tls import Authority

SERVER = Path(sys.argv.pop(1)).absolute()
DAY = 86_400
INIT = recipe("operate/install.md", "Install a cluster")[0]
INIT_ONE = "kvorum-tool init prod kv1.example --tls"


def install(pair, folder, name="node"):
    shutil.copy(pair.key, folder / f"{name}.key")
    shutil.copy(pair.cert, folder / f"{name}.crt")


class WithSite(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Site(SERVER))
        self.company = Authority(self.site.folder)

    def start(self):
        self.site.start(*self.site.configs)
        self.site.shards("id")
        wait_until(lambda: all(self.site.info(n)["feature_level"] == LEVEL for n in self.site.running), "the level")

    def certify(self, folder, name="node"):
        install(self.company.issue_through_intermediate(name, time.time() + 90 * DAY), folder, name)

    def use_company_ca(self):
        for folder in self.site.files, *(config.parent for config in self.site.configs.values()):
            shutil.copy(self.company.cert, folder / "ca.crt")
            self.certify(folder, "client" if folder == self.site.files else "node")

    def node_ids(self):
        return [node["id"] for node in self.site.shards("nodes")[0]]

    def machines_in(self, name, offset):
        ports = re.findall(r"127.0.0.1:(\d+)", (self.site.files / name).read_text())
        return [machine for machine, port in self.site.ports.items() if str(port + offset) in ports]


class Certificates(WithSite):
    def test_a_fresh_a_due_and_an_expired_certificate(self):
        site = self.site
        site.run(INIT_ONE)
        self.use_company_ca()
        self.start()
        client = self.enterContext(site.connect(site.ports[1]))

        def load(age, left):
            now = time.time()
            install(self.company.issue_through_intermediate("node", now + left, now - age), site.configs[1].parent)
            return client.pipeline([("CONFIG", "SET", "tls-protocols", "")])[0]

        def problems():
            return fields_of(client("RAFT", "INFO"))["problems"]
        for age, left, expected in ((60, DAY, "none"), (0.9 * DAY, 0.1 * DAY, "certificate_expires"),
                                    (300 * DAY, 6 * DAY, "certificate_expires"), (300 * DAY, 8 * DAY, "none")):
            self.assertEqual((load(age, left), problems()), ("OK", expected))
        self.assertIn("an intermediate certificate has expired", str(load(DAY, -60)))
        wait_until(lambda: load(DAY, 3) == "OK", "a reload before the expiry")
        wait_until(lambda: problems() == "certificate_expired certificate_expires", "the expiry")
        self.assertTrue(fields_of(client("RAFT", "INFO"))["ready"])
        wait_until(lambda: "node.crt at 20" in site.configs[1].with_name("log").read_text(), "the file and the date")
        self.assertEqual((load(60, DAY), problems()), ("OK", "none"))

    def test_a_renewal_under_a_new_ca(self):
        site = self.site
        site.run(INIT_ONE)
        self.start()
        (issue,), (renew,) = (recipe("operate/certificates.md", heading) for heading in
                              ("Issue a certificate for a client", "Renew the certificates"))
        site.run(issue)
        site.run(issue, code=1)
        site.run(issue.replace("shop", "../shop"), code=1)
        site.run(f"cat {self.company.cert} >>prod/ca.crt; cp {self.company.folder}/ca.key prod; {renew}")
        site.run(f"tee prod/ca.crt prod/*/ca.crt <{self.company.cert}")
        site.running[1].send_signal(signal.SIGHUP)
        self.assertGreater(site.shards("nodes")[0][0]["certificate_expiry_seconds"], 1800 * DAY)
        shop = "prod/shop.client/client"
        self.assertEqual(site.run(f"kvorum-tool call --cert {shop}.crt --key {shop}.key PING"), "PONG\n")

    def test_a_later_balancer_and_an_ed25519_ca_with_its_key_in_the_bundle(self):
        site = self.site
        site.run(INIT_ONE)
        site.run("openssl req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout prod/ca.key -out new.crt "
                 "-addext keyUsage=critical,keyCertSign && cat new.crt >>prod/ca.crt")
        site.run(recipe("operate/load-balancer.md", "Add the balancer's name later")[0])
        site.run("tee prod/ca.crt prod/*/ca.crt <new.crt && cat prod/ca.key >>prod/ca.crt")
        self.start()
        site.run("kvorum-tool member add kv2.example && kvorum-tool certs client prod shop")
        names = site.run("openssl x509 -noout -ext subjectAltName -in prod/*.node2/node.crt")
        self.assertIn("DNS:lb.example", names)
        self.assertNotIn("PRIVATE KEY", site.run("cat prod/*/ca.crt"))

    def test_a_renewal_leaves_the_certificates_of_another_ca(self):
        self.site.run(INIT)
        self.certify(self.site.configs[3].parent)
        before = self.site.run("cat prod/*.crt prod/*/*.crt")
        self.assertIn("nothing is renewed", self.site.run("kvorum-tool certs renew prod", code=1))
        self.assertEqual(self.site.run("cat prod/*.crt prod/*/*.crt"), before)

    def test_new_nodes_get_their_certificates_from_the_operator(self):
        site = self.site
        site.run(INIT + " && cp prod/ca.crt first.crt")
        self.use_company_ca()
        self.start()

        def certify(folder):
            self.assertFalse((folder / "node.crt").exists())
            self.assertNotIn("PRIVATE KEY", (folder / "ca.crt").read_text())
            self.certify(folder)
        site.before_join = certify
        site.kill(3)
        self.assertIn(".node4/node.key", site.run("kvorum-tool member replace 3 kv4.example"))
        site.run(f"cat {self.company.cert} {self.company.folder}/ca.key >with-key.pem")
        site.run("cp first.crt prod/ca.crt; kvorum-tool member add kv5.example --cacert with-key.pem")
        site.run(f"cp {self.company.cert} prod/ca.crt; rm prod/ca.key; kvorum-tool member add kv6.example")
        self.assertEqual(self.node_ids(), [1, 2, 4, 5, 6])


class Members(WithSite):
    def test_a_new_node_gets_the_settings_and_its_place_in_the_files(self):
        site = self.site
        site.run(INIT)
        site.run("printf '%s\\n' 'audit-file stderr' 'audit-exempt-users a,b' 'audit-exempt-users c' | "
                 "tee -a prod/*/kvorum.conf")
        self.start()
        for line in recipe("security.md", "Peer encryption"):
            self.assertEqual(site.run(line), "node 1: OK\nnode 2: OK\nnode 3: OK\n")
        site.run("kvorum-tool call --all-nodes CONFIG SET timeout 900")
        self.assertNotIn("differ", site.run("kvorum-tool member replace 2 kv4.example"))
        with site.connect(site.ports[4]) as client:
            self.assertEqual(fields_of(client("CONFIG", "GET", "timeout", "audit-file", "audit-exempt-users")),
                             {"timeout": "900", "audit-file": "stderr", "audit-exempt-users": "a,b a b c"})
        self.assertNotIn("maxmemory-clients", site.configs[4].read_text())
        for name, offset in ("env", 0), ("haproxy.cfg", 1), ("prometheus-targets.json", 3):
            self.assertEqual(self.machines_in(name, offset), [1, 3, 4])

        site.run("kvorum-tool call kv3.example CONFIG SET timeout 0")
        self.assertEqual([node["differing_settings"] for node in site.shards("nodes")[0]],
                         [{"timeout": value} for value in ("900", "0", "900")])
        site.run("echo '  log global' >>prod/haproxy.cfg")
        said = site.run("kvorum-tool member add kv5.example")
        self.assertIn('timeout is "0" on node 3; "900" on nodes 1, 4, 5', said)
        self.assertIn(f"  server 127.0.0.1_{site.ports[5]} ", said)
        self.assertEqual(self.machines_in("haproxy.cfg", 1), [1, 3, 4])
        self.assertEqual(self.machines_in("prometheus-targets.json", 3), [1, 3, 4, 5])
        site.kill(1, 3)
        said = site.run("kvorum-tool call --all-nodes CONFIG GET timeout", code=1)
        self.assertRegex(said, r"node 4: timeout 900\nnode 5: timeout 900\n.*\n  node 1: .*\n  node 3: ")

    def test_a_job_that_cannot_finish_changes_nothing(self):
        site = self.site
        site.run(INIT)
        self.start()
        site.send("ACL", "SETUSER", "limited", "on", ">pw", "+info", "+raft", "-raft|remove", "-raft|divide")
        site.login = ("limited", "pw")
        self.node_ids()
        for job in "member replace 2 kv4.example", "split kv4.example kv5.example kv6.example":
            self.assertRegex(site.run(f"kvorum-tool {job}", code=1), "NOPERM.*Nothing has changed")
        site.login = None
        site.kill(2)
        for name, text, error in (("extra.conf", "timeuot 1", "extra.conf:1: unknown directive"),
                                  ("extra.conf", "timeout soon", "integer"),
                                  ("cluster-secret", "x" * 32, "is not the secret of node")):
            self.assertIn(error, site.run(f"rm -rf copy; mkdir copy; cp prod/[cp]* copy; echo {text} >copy/{name}; "
                                          "kvorum-tool member replace 2 kv4.example --files copy", code=1))
        self.assertIn("proxy-port of node 1",
                      site.run(f"kvorum-tool member replace 2 127.0.0.1:{site.ports[1] + 1}@1", code=1))
        self.assertIn("cannot create", site.run(f"kvorum-tool member replace 2 {'x' * 250}", code=1))
        site.start(2)
        self.assertEqual(self.node_ids(), [1, 2, 3])

    def test_a_new_node_gets_tls_and_the_present_password(self):
        site = self.site
        site.run(INIT_ONE + f" && sed -i 's/^port 0/port {site.ports[7]}/' prod/*/kvorum.conf")
        self.start()
        site.run("kvorum-tool call --all-nodes CONFIG SET requirepass changed")
        site.login = ("default", "changed")
        self.assertIn("differs from the leader's password", site.run("kvorum-tool member add kv2.example"))
        self.assertEqual(site.info(2)["membership"], "voter")

    def test_status_shows_the_contents(self):
        site = self.site
        site.run("kvorum-tool init prod kv1.example")
        site.start(1)
        site.shards("id")
        site.run("for words in 'MSET a 1 b 2' 'MGET a a b c'; do kvorum-tool call $words; done")
        self.assertRegex(site.run("kvorum-tool status"), r"2 keys; memory \S+; hit rate 75%")
        shard = json.loads(site.run("kvorum-tool status --json"))["shards"][0]
        self.assertEqual((shard["keys"], shard["hit_rate"]), (2, 0.75))
        self.assertEqual(site.run("kvorum-tool call CONFIG GET tls-cluster"), "tls-cluster\nno\n")  # for MIGRATE


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
