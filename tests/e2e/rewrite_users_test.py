# SPDX-License-Identifier: Apache-2.0
"""rewrite_users_test.py <kvorum-server>

CONFIG REWRITE and the `user` lines of the configuration file.
"""
import sys
import unittest
from pathlib import Path

from kvorum_cluster import Client, Cluster, ReplyError, wait_until

SERVER = sys.argv.pop(1)


class WithFile(Cluster):
    """Node 1 has a configuration file."""

    def __init__(self, nodes: int) -> None:
        super().__init__(SERVER, nodes=nodes, start=False)
        self.file = Path(self.folder, "kvorum.conf")

    def arguments(self, number: int) -> list[str]:
        server, *options = super().arguments(number)
        return [server, *([str(self.file)] if number == 1 else []), *options]


class Rewrite(unittest.TestCase):
    def begin(self, text: str, nodes: int = 1, included: str = "") -> Client:
        self.cluster = self.enterContext(WithFile(nodes))
        Path(self.cluster.folder, "more.conf").write_text(included)
        return self.restart(text)

    def restart(self, text: str) -> Client:
        self.cluster.kill_all()
        self.cluster.file.write_text(text)
        self.cluster.nodes[1].log += ".next"
        self.cluster.start_all()
        wait_until(lambda: "are now replicated" in self.cluster.log_tail(1, 1000), "the file is applied")
        return self.enterContext(self.cluster.client(1, proxy=True))

    def test_a_revoked_password_does_not_return_with_a_later_edit(self) -> None:
        kept = "# mine\nuser same on >kept +get\n"
        client = self.begin(kept + "user app on >leaked ~a:* +@all\nuser gone on >x\n", nodes=3)
        client("ACL", "SETUSER", "app", "resetpass", ">fresh")
        client("ACL", "DELUSER", "gone")
        client("ACL", "SETUSER", "it's", "on", '~"a\\', "(+get ~b:*)")
        self.assertEqual(client("CONFIG", "REWRITE"), "OK")
        text = self.cluster.file.read_text()
        self.assertTrue(text.startswith(kept), text)
        self.assertNotRegex(text, "leaked|fresh|gone|default")
        self.assertIn("(~b:* ", text)
        # The rewritten line is no edit, so it does not undo this.
        client("ACL", "SETUSER", "it's", "off")
        other = client("ACL", "GETUSER", "it's")
        client = self.restart(text.replace("~a:*", "~a:* ~c:*"))
        self.assertEqual(client("ACL", "GETUSER", "it's"), other)
        self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "AUTH", "app", "leaked")
        client("AUTH", "app", "fresh")
        self.assertEqual(client("SET", "c:1", "v"), "OK")

    def test_users_of_an_included_file_are_not_doubled(self) -> None:
        client = self.begin("include more.conf\n", included="user app on >one +@all\n")
        client("ACL", "SETUSER", "app", "resetpass", ">two")
        self.assertEqual(client("CONFIG", "REWRITE"), "OK")
        self.assertEqual(self.cluster.file.read_text(), "include more.conf\n")
        wait_until(lambda: "rules of ACL LIST: app" in self.cluster.log_tail(1), "the stale user is named")
        self.assertEqual(self.restart("include more.conf\n")("AUTH", "app", "two"), "OK")

    def test_a_file_that_has_become_empty_is_rewritten_again(self) -> None:
        client = self.begin("user gone on >x\n")
        client("ACL", "DELUSER", "gone")
        client("ACL", "SETUSER", "default", "-@all", "+config|rewrite", "+config|set")
        client("CONFIG", "REWRITE")
        self.assertEqual(self.cluster.file.read_text(), "")
        client("CONFIG", "SET", "timeout", 99)
        client("CONFIG", "REWRITE")
        self.assertIn("timeout 99", self.cluster.file.read_text())

    def test_the_reply_comes_while_writes_are_paused(self) -> None:
        client = self.begin("user app on >one\n")
        client("ACL", "DELUSER", "app")
        client("CONFIG", "SET", "indoubt-timeout", 500)
        client("CLIENT", "PAUSE", 600_000, "WRITE")
        self.assertEqual(client("CONFIG", "REWRITE"), "OK")
        self.assertNotIn("user app", self.cluster.file.read_text())

    def test_stale_lines_are_an_error_without_a_leader(self) -> None:
        client = self.begin("user app on >one\n", nodes=3)
        client("ACL", "SETUSER", "app", "resetpass", ">two")
        client("ACL", "LIST")
        for number in 2, 3:
            self.cluster.kill(number)
        wait_until(lambda: "no_leader" in str(client("RAFT", "INFO")), "the quorum is lost")
        self.assertRaisesRegex(ReplyError, "without a leader.*: app", client, "CONFIG", "REWRITE")
        self.assertEqual(self.cluster.file.read_text(), "user app on >one\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
