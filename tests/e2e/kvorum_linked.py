# SPDX-License-Identifier: Apache-2.0
"""A cluster whose secret, certificate and CAs a test can replace, and views of its peer links."""
import re
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from kvorum_cluster import PATIENCE_S, SECRET, Cluster, wait_until
from kvorum_groups import fields_of
from kvorum_tls import Authority, Pair

CLUSTER_ID = 4711
ENDLESS_SCRIPT = ("EVAL_RO", "while true do redis.call('EXISTS', 'k') end", 0)


class Linked(Cluster):
    """The nodes share their certificate and secret files, and have no TLS port."""

    def __init__(self, server, *options, certified=True, **more):
        # Some tests show that their load causes no election at this timeout.
        super().__init__(server, options=["--cluster-id", CLUSTER_ID, "--election-timeout", 1000, *options], **more)
        self.secret, self.cas, *files = (Path(self.folder, name) for name in ("secret", "cas", "crt", "key"))
        self.secret.write_text(SECRET)
        self.own = Pair(*files)
        self.ca = Authority(self.folder)
        self.trust(self.ca)
        self.install(self.ca.issue("node"))
        if certified:
            self.options += ["--tls-cert-file", self.own.cert, "--tls-key-file", self.own.key,
                             "--tls-ca-cert-file", self.cas]

    def arguments(self, number):
        in_file = {"--cluster-secret": "--cluster-secret-file", SECRET: str(self.secret)}
        return [in_file.get(word, word) for word in super().arguments(number)]

    def trust(self, *authorities):
        self.cas.write_text("".join(Path(one.cert).read_text() for one in authorities))

    def install(self, pair):
        for source, target in zip(pair, self.own, strict=True):
            shutil.copy(source, target)

    def send(self, number, *argv):
        with self.client(number, timeout=PATIENCE_S) as client:
            return client(*argv)

    def send_to_each(self, *argv):
        """A node checks its links four times a second."""
        for number in self.running():
            self.send(number, *argv)
            time.sleep(0.3)
        self.wait_for_tls()

    def add_second_secret(self):
        """All nodes accept both secrets. Their next reload removes the first."""
        self.secret.write_text(f"{SECRET[::-1]} {SECRET}")
        self.send_to_each("RAFT", "RELOAD-SECRETS")
        self.secret.write_text(SECRET[::-1])

    def wait_for_tls(self, links=6):
        def count():
            pages = "".join(self.page(number)[1] for number in self.running())
            return len(re.findall(r"^kvorum_peer_tls\S+ 1$", pages, re.M))
        self.wait_for_leader()
        wait_until(lambda: count() == links, f"{links} links with TLS")

    def connections(self):
        """The open TCP connections to the peer ports."""
        ports = {f"{node.peer_port:04X}" for node in self.nodes.values()}
        rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
        return {row[9] for row in rows if row[2][-4:] in ports and row[3] == "01"}

    def term(self):
        return max(fields_of(self.send(number, "RAFT", "INFO"))["term"] for number in self.running())

    @contextmanager
    def load(self):
        """A client of each node writes and reads. Any error fails the test."""
        ending = threading.Event()

        def work(number):
            with self.client(number, proxy=True, timeout=PATIENCE_S) as client:
                count = 0
                while not ending.wait(0.001):
                    count += 1
                    replies = client.pipeline([("INCR", number), ("GET", number)])
                    assert replies == [count, b"%d" % count], replies
        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(work, number) for number in self.nodes]
            try:
                yield
            finally:
                ending.set()
            for worker in workers:
                worker.result()
