# SPDX-License-Identifier: Apache-2.0
"""untrusted_text_test.py <kvorum-server>

Hosts and error codes from clients must not forge lines or fields in INFO and CLUSTER NODES.
"""
import subprocess
import sys
import unittest

from kvorum_cluster import PATIENCE_S, Cluster, ReplyError, free_port

SERVER = sys.argv.pop(1)
BAD_HOSTS = ("bad..name\r\nforged", "bad..name\x1b[2J", "bad..name forged", "bad..name\x7f")


class UntrustedText(unittest.TestCase):
    def test_raft_add_refuses_hosts_with_control_characters(self) -> None:
        with (Cluster(SERVER, nodes=1, options=("--raft-port", free_port())) as cluster,
              cluster.client(cluster.wait_for_leader()) as client):
            for host in BAD_HOSTS:
                self.assertRaisesRegex(ReplyError, "host:port", client, "RAFT", "ADD", 2, f"{host}:1@2")
            self.assertEqual(len(client("RAFT", "NODES")), 1)

    def test_so_do_the_directives(self) -> None:
        for host in BAD_HOSTS:
            for option, value in (("--cluster-announce-hostname", host), ("--cluster-announce-ip", host),
                                  ("--cluster-nodes", f"1={host}:1@2"), ("--join", f"{host}:1")):
                ran = subprocess.run([SERVER, "--check-config", "--node-id", "1", option, value],
                                     capture_output=True, text=True, timeout=PATIENCE_S, check=False)
                self.assertRegex(ran.stdout, "control characters|is not of the form")
                self.assertEqual(ran.returncode, 1)

    def test_the_error_code_of_a_script_is_one_field_name(self) -> None:
        with Cluster(SERVER, nodes=1) as cluster, cluster.client(cluster.wait_for_leader()) as client:
            client("CONFIG", "RESETSTAT")
            for code in "A:B", "A#B", "A\x1bB":
                self.assertRaises(ReplyError, client, "EVAL", "return redis.error_reply(ARGV[1])", 0, f"{code} text")
            self.assertEqual(client("INFO", "errorstats").splitlines()[1:], [b"errorstat_A_B:count=3"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
