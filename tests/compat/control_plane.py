# SPDX-License-Identifier: Apache-2.0
"""A real etcd, Kubernetes API server and controller manager on loopback. There is no scheduler."""
import contextlib
import json
import os
import shutil
import ssl
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

from kvorum_cluster import die_with_parent, free_port, wait_until

PACKAGES = ("kubernetes-helm", "kubernetes-server", "kubernetes-client", "etcd")
PROGRAMS = ("helm", "kube-apiserver", "kube-controller-manager", "kubectl", "etcd")
CONTROLLERS = "statefulset,garbagecollector,pvc-protection,serviceaccount,job,disruption"
TOKEN = "the-token-of-a-test"


def find_programs(prefix):
    """Puts the programs into PATH, from conda-forge if some are missing. Returns those that still are."""
    os.environ["PATH"] = f"{prefix}/bin:{os.environ['PATH']}"
    if not all(map(shutil.which, PROGRAMS)) and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", *PACKAGES], check=False)
    return [program for program in PROGRAMS if not shutil.which(program)]


class ControlPlane(contextlib.ExitStack):
    def __init__(self, folder, address):
        """`address`: one of this machine that is not loopback. The API server wants to advertise one."""
        super().__init__()
        self.folder = Path(folder)
        self.address = address
        self.port = free_port()
        self.url = f"https://127.0.0.1:{self.port}"
        self.kubeconfig = self.folder / "kubeconfig"
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname = False
        self.tls.verify_mode = ssl.CERT_NONE

    def spawn(self, program, **options):
        words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        with open(self.folder / f"{program}.log", "wb") as log:
            process = subprocess.Popen([program, *words], stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.callback(process.wait)
        self.callback(process.kill)

    def start(self):
        key, tokens = self.folder / "accounts.key", self.folder / "tokens.csv"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        tokens.write_text(f"{TOKEN},admin,1,system:masters\n")
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": self.url, "insecure-skip-tls-verify": True}}],
            "users": [{"name": "admin", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        etcd = f"http://127.0.0.1:{free_port()}"
        self.spawn("etcd", data_dir=self.folder / "etcd", listen_client_urls=etcd, advertise_client_urls=etcd,
                   listen_peer_urls=f"http://127.0.0.1:{free_port()}")
        self.spawn("kube-apiserver", etcd_servers=etcd, bind_address="127.0.0.1", secure_port=self.port,
                   advertise_address=self.address, cert_dir=self.folder / "certificates", token_auth_file=tokens,
                   service_account_key_file=key, service_account_signing_key_file=key,
                   service_account_issuer=self.url, service_cluster_ip_range="10.96.0.0/16")
        wait_until(lambda: self.request("GET", "/api/v1/namespaces/default"), "the API server", 120, 0.5)
        self.spawn("kube-controller-manager", kubeconfig=self.kubeconfig, controllers=CONTROLLERS,
                   leader_elect="false", secure_port=0)

    def request(self, method, path, body=None):
        """The reply as JSON, or None if the object does not exist."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None,
                                         {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}, method=method)
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.tls))
        try:
            with direct.open(request, timeout=60) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            error.close()
            if error.code == 404:
                return None
            raise

    def run(self, program, namespace, *words, text=None):
        """Runs helm or kubectl, and returns its output."""
        done = subprocess.run([program, "--kubeconfig", self.kubeconfig, "-n", namespace, *map(str, words)],
                              input=text, capture_output=True, text=True, timeout=600, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{program} {words}: {done.stderr}")
        return done.stdout

    def shell(self, namespace, line, folder):
        """Runs a shell command whose helm and kubectl use this namespace, and returns its output."""
        config = json.loads(self.kubeconfig.read_text())
        config["contexts"][0]["context"]["namespace"] = namespace
        self.kubeconfig.write_text(json.dumps(config))
        return subprocess.check_output(["bash", "-o", "pipefail", "-c", line], cwd=folder, text=True, timeout=600,
                                       env={"PATH": os.environ["PATH"], "HOME": folder, "KUBECONFIG": self.kubeconfig})
