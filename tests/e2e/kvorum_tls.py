# SPDX-License-Identifier: Apache-2.0
"""Certificates for tests, made by the openssl program, and nodes that use them."""
import os
import ssl
import subprocess
import time
import uuid
from pathlib import Path
from typing import Any, NamedTuple

from kvorum_cluster import PATIENCE_S, Client, Cluster

NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
# For `openssl ca`: in OpenSSL 3.0 it alone can sign for the past.
SIGNING = """
[signing]
database = index
rand_serial = yes
new_certs_dir = .
unique_subject = no
default_md = sha256
copy_extensions = copy
policy = names
[names]
commonName = supplied
"""


class Pair(NamedTuple):
    """Paths."""
    cert: str
    key: str


class Authority:
    def __init__(self, parent_folder: str) -> None:
        self.folder = Path(parent_folder, uuid.uuid4().hex).absolute()
        self.folder.mkdir()
        (self.folder / "index").touch()
        (self.folder / "signing.cnf").write_text(SIGNING)
        self.cert = str(self.folder / "ca.crt")
        self.openssl("req", "-x509", *NEW_KEY, "-subj", f"/CN={self.folder.name}", "-days", "365", "-addext",
                     "keyUsage=critical,keyCertSign", "-keyout", "ca.key", "-out", self.cert)

    def openssl(self, *words: str) -> None:
        done = subprocess.run(["openssl", *words], cwd=self.folder, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr

    def issue(self, name: str, others: str = "IP:127.0.0.1", years: tuple[int, int] = (2020, 2120),
              usage: str = "") -> Pair:
        """`name`: the common name. `others`: the alternative names. `usage`: the extended key usage."""
        base = self.folder / uuid.uuid4().hex
        pair = Pair(f"{base}.crt", f"{base}.key")
        self.openssl("req", *NEW_KEY, "-subj", f"/CN={name}", "-addext", f"subjectAltName={others}",
                     *(("-addext", f"extendedKeyUsage={usage}") if usage else ()),
                     "-keyout", pair.key, "-out", "request")
        self.openssl("ca", "-batch", "-notext", "-config", "signing.cnf", "-name", "signing",
                     "-cert", self.cert, "-keyfile", "ca.key", "-startdate", f"{years[0]}0101000000Z",
                     "-enddate", f"{years[1]}0101000000Z", "-in", "request", "-out", pair.cert)
        return pair

    def issue_through_intermediate(self, name: str, expires: float, starts: float = 1_577_836_800) -> Pair:
        """The certificate is followed by that of a new intermediate CA, which expires at that Unix time."""
        middle = Authority(str(self.folder))
        middle.openssl("req", "-new", "-key", "ca.key", "-subj", f"/CN={middle.folder.name}", "-addext",
                       "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=keyCertSign", "-out", "request")
        self.openssl("ca", "-batch", "-notext", "-config", "signing.cnf", "-name", "signing",
                     "-cert", self.cert, "-keyfile", "ca.key",
                     "-startdate", time.strftime("%Y%m%d%H%M%SZ", time.gmtime(starts)),
                     "-enddate", time.strftime("%Y%m%d%H%M%SZ", time.gmtime(expires)),
                     "-in", str(middle.folder / "request"), "-out", middle.cert)
        pair = middle.issue(name)
        Path(pair.cert).write_text(Path(pair.cert).read_text() + Path(middle.cert).read_text())
        return pair

    def context(self, pair: Pair | None = None) -> ssl.SSLContext:
        """For a client that believes this authority, and shows that certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.cert)
        if pair:
            context.load_cert_chain(*pair)
        return context

    def options(self, pair: Pair) -> list[str]:
        """For a server."""
        return ["--tls-cert-file", pair.cert, "--tls-key-file", pair.key, "--tls-ca-cert-file", self.cert]


class TlsCluster(Cluster):
    """`port` and `proxy_port` of each node speak TLS, and there are no plain ones."""

    def __init__(self, server: str | os.PathLike[str], **more: Any) -> None:
        super().__init__(server, **more)
        self.authority = Authority(self.folder)
        self.own = self.authority.issue("node")
        self.user = self.authority.issue("user")
        self.context = self.authority.context(self.user)

    def arguments(self, number: int) -> list[str]:
        renamed = {"--port": "--tls-port", "--proxy-port": "--tls-proxy-port"}
        server, *words = (renamed.get(word, word) for word in super().arguments(number))
        return [server, "--port", "0", *self.authority.options(self.own), *words]

    def client(self, number: int, proxy: bool = False, timeout: float = PATIENCE_S) -> Client:
        node = self.nodes[number]
        return Client(node.proxy_port if proxy else node.port, timeout=timeout, tls=self.context)
