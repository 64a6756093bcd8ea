# SPDX-License-Identifier: Apache-2.0
"""kubernetes_test.py <bin folder> <source folder>

Starts five nodes as deploy/kubernetes/kvorum.yaml does: with its environment, the image's script
and configuration, and a user without rights. Only host names, ports and folders differ. Each node
has a loopback address of its own in place of a pod's IP. tests/compat/helm_test.py uses a real
control plane.
"""
import os
import re
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kvorum_cluster import RELEASE, Cluster, wait_until  # noqa: E402

BIN, SOURCE = None, None
USER = "54321"  # has no name, owns nothing
PASSWORD, SECRET = "a password", "0123456789abcdef"


def environment(text):
    """The variables of the manifest, and their values. None: Kubernetes fills them in."""
    found = {}
    for name, rest in re.findall(r"- \{?name: (KVORUM_\w+)(.*?)(?=\n {12}[-#] |\n {10}\w)", text, re.S):
        value = re.search(r'value: (?:"(.*?)"|>-(.*))', rest, re.S)
        found[name] = value and " ".join((value.group(1) or value.group(2)).split())
    return found


class Pods(Cluster):
    def __init__(self, variables):
        super().__init__(os.path.join(BIN, "kvorum-server"), nodes=5, start=False)
        self.variables = variables
        # The user must be able to read the programs, wherever they were built.
        self.image = os.path.join(self.folder, "image")
        os.mkdir(self.image)
        for path in (self.server, os.path.join(SOURCE, "deploy/docker/entrypoint.sh"),
                     os.path.join(SOURCE, "deploy/docker/kvorum.conf")):
            shutil.copy(path, self.image)
        os.chmod(self.folder, 0o755)
        for node in self.nodes.values():
            node.host = f"127.0.0.1{node.number}"
            os.mkdir(node.dir)
            if os.getuid() == 0:
                os.chown(node.dir, int(USER), int(USER))

    def arguments(self, number):
        node = self.nodes[number]
        values = {}
        for name, value in self.variables.items():
            values[name] = (value or "").replace("$(POD_NAME)", f"kvorum-{number}")
            for other in self.nodes.values():
                values[name] = values[name].replace(
                    f"kvorum-{other.number}.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local:6379@16379",
                    f"{other.host}:{other.port}@{other.peer_port}")
        values = {**values,
                  "KVORUM_CLUSTER_SECRET": SECRET, "KVORUM_REQUIREPASS": PASSWORD,
                  "KVORUM_PROXY_PORT": node.proxy_port, "KVORUM_METRICS_PORT": node.metrics_port,
                  "KVORUM_DIR": node.dir, "KVORUM_BIND": node.host, "KVORUM_METRICS_BIND": node.host}
        # A change of the user would undo what makes the process end with this test.
        user = ["setpriv", "--reuid", USER, "--regid", USER, "--clear-groups", "--pdeathsig", "KILL"]
        return [*(user if os.getuid() == 0 else []), "env", "-C", "/",
                f"PATH={self.image}:/usr/bin:/bin", *(f"{k}={v}" for k, v in values.items()),
                os.path.join(self.image, "entrypoint.sh"),
                "redis-server", os.path.join(self.image, "kvorum.conf")]


class ManifestTest(unittest.TestCase):
    def setUp(self):
        with open(os.path.join(SOURCE, "deploy/kubernetes/kvorum.yaml")) as file:
            self.text = file.read()
        self.variables = environment(self.text)

    def test_variables_and_ports_agree_with_the_directives(self):
        usage = subprocess.run([os.path.join(BIN, "kvorum-server"), "--help"], capture_output=True,
                               text=True, timeout=60, check=True).stdout
        directives = {"KVORUM_" + name.upper().replace("-", "_")
                      for name in re.findall(r"^  --(\S+)", usage, re.M)}
        self.assertGreaterEqual(len(self.variables), 7)
        self.assertLessEqual(set(self.variables), directives)
        ports = dict(re.findall(r"name: (\w+), containerPort: (\d+)", self.text))
        self.assertEqual(ports, {"cluster": "6379", "peers": "16379",
                                 "proxy": self.variables["KVORUM_PROXY_PORT"],
                                 "metrics": self.variables["KVORUM_METRICS_PORT"]})

    def test_the_image_is_of_this_release(self):
        self.assertIn(f'image: "kvorum:{RELEASE}"', self.text)

    def test_five_nodes_start_with_its_environment(self):
        probes = re.findall(r"httpGet: \{path: (\S+), port: metrics\}", self.text)
        self.assertEqual(probes, ["/livez", "/readyz"])
        with Pods(self.variables) as pods:
            pods.start_all()
            for number in pods.nodes:
                for probe in probes:
                    wait_until(lambda node=number, path=probe: self.answers(pods, node, path),
                               f"{probe} of {number}")
            with pods.client(1, proxy=True) as client:
                client("AUTH", PASSWORD)
                self.assertEqual(client("SET", "key", "value"), "OK")
            with pods.client(3, proxy=True) as client:
                client("AUTH", PASSWORD)
                self.assertEqual(client("GET", "key"), b"value")

    @staticmethod
    def answers(pods, number, path):
        try:
            return pods.page(number, path)[0] == 200
        except OSError:
            return False


if __name__ == "__main__":
    BIN, SOURCE = sys.argv[1:3]
    unittest.main(argv=sys.argv[:1], verbosity=2)
