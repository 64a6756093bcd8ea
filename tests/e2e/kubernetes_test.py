# SPDX-License-Identifier: Apache-2.0
"""kubernetes_test.py <bin folder> <source folder>

Starts five nodes as deploy/kubernetes/kvorum.yaml does: with its environment, the image's script and configuration,
and a user without rights. Only host names, ports and folders differ. Clients and probes connect to the ports that
the manifest's Services and probes name. tests/compat/helm_test.py uses a real control plane.
"""
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from kvorum_cluster import PATIENCE_S, VERSION, ReplyError, wait_until
from kvorum_containers import Containers
from kvorum_yaml import documents

BIN, SOURCE = (Path(sys.argv.pop(1)).absolute() for _ in range(2))
USER = "54321"  # has no name, owns nothing
NAMESPACE = "shop"
REPLICAS = 5  # the manifest's settings allow scaling to so many

TEXT = (SOURCE / "deploy/kubernetes/kvorum.yaml").read_text()
OBJECTS = {(found["kind"], found["metadata"]["name"]): found["spec"] for found in documents(TEXT)}
STATEFUL_SET = OBJECTS["StatefulSet", "kvorum"]
LABELS = STATEFUL_SET["template"]["metadata"]["labels"]
(CONTAINER,) = STATEFUL_SET["template"]["spec"]["containers"]
# The comment at the top of the manifest says which Secret to create, and where clients connect.
SECRET_NAME = re.search(r"kubectl create secret generic (\S+)", TEXT)[1]
SECRETS = {(SECRET_NAME, key): f"the-value-of-{key}" for key in re.findall(r"--from-literal=([\w-]+)=", TEXT)}
STANDALONE = re.search(r"Standalone clients connect to ([\w-]+):(\d+)", TEXT).groups()
CLUSTER = re.search(r"cluster clients to ([\w-]+):(\d+)", TEXT).groups()


def pod_name(number: int) -> str:
    return f"kvorum-{int(STATEFUL_SET['ordinals']['start']) + number - 1}"


def variables_of(number: int) -> dict[str, str]:
    """The pod's environment. As in Kubernetes, $(NAME) stays as it is unless NAME is defined earlier."""
    fields = {"metadata.name": pod_name(number), "metadata.namespace": NAMESPACE,
              "metadata.labels['topology.kubernetes.io/zone']": ""}
    found: dict[str, str] = {}
    for entry in CONTAINER["env"]:
        if "value" in entry:
            value = re.sub(r"\$\((\w+)\)", lambda name: found.get(name[1], name[0]), entry["value"])
        elif secret := entry["valueFrom"].get("secretKeyRef"):
            value = SECRETS[secret["name"], secret["key"]]
        else:
            value = fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
        found[entry["name"]] = value
    return found


def container_port(name_or_number: str) -> str:
    for port in CONTAINER["ports"]:
        if name_or_number in (port["name"], port["containerPort"]):
            return port["containerPort"]
    raise AssertionError(f"the container has no port {name_or_number}")


def targets(service: str) -> dict[str, str]:
    """The container's port for each port of the Service."""
    return {port["port"]: container_port(port.get("targetPort", port["port"]))
            for port in OBJECTS["Service", service]["ports"]}


class Pods(Containers):
    def __init__(self) -> None:
        domain = f"{STATEFUL_SET['serviceName']}.{NAMESPACE}.svc.cluster.local"
        super().__init__(BIN, SOURCE, {f"{pod_name(n)}.{domain}{dot}": n
                                       for n in range(1, REPLICAS + 1) for dot in ("", ".")})
        self.image = Path(self.folder, "image")

    def start_all(self) -> None:
        # The user must be able to read the programs, wherever they were built.
        self.image.mkdir()
        shutil.copytree(BIN / "../lib/kvorum", self.image.parent / "lib/kvorum")
        for path in (self.server, SOURCE / "deploy/docker/entrypoint.sh", self.configuration):
            shutil.copy(path, self.image)
        os.chmod(self.folder, 0o755)
        for number, node in self.nodes.items():
            node.port = self.port(number, targets(CLUSTER[0])[CLUSTER[1]])
            node.proxy_port = self.port(number, targets(STANDALONE[0])[STANDALONE[1]])
            node.peer_port = self.port(number, container_port("peers"))
            node.metrics_port = self.port(number, container_port("metrics"))
            os.mkdir(node.dir)
            if os.getuid() == 0:
                os.chown(node.dir, int(USER), int(USER))
        super().start_all()

    def arguments(self, number: int) -> list[str]:
        claims = [claim["metadata"]["name"] for claim in STATEFUL_SET["volumeClaimTemplates"]]
        mounts = {mount["mountPath"]: self.nodes[number].dir
                  for mount in CONTAINER["volumeMounts"] if mount["name"] in claims}
        variables = dict(variables_of(number))
        # The second shard's pods do not exist, and the nodes would wait 45 s for their names.
        extras = variables["KVORUM_CLUSTER_EXTRA_NODES"].split()
        assert [word.partition(".")[0] for word in extras[-3:]] == [f"kvorum-s2-{n}" for n in (1, 2, 3)], extras
        variables["KVORUM_CLUSTER_EXTRA_NODES"] = " ".join(extras[:-3])
        # A change of the user would undo what makes the process end with this test.
        user = ["setpriv", "--reuid", USER, "--regid", USER, "--clear-groups", "--pdeathsig", "KILL"]
        return [*(user if os.getuid() == 0 else []), "env", "-C", "/", f"PATH={self.image}:/usr/bin:/bin",
                *self.environment(number, variables, mounts),
                str(self.image / "entrypoint.sh"), "redis-server", str(self.image / "kvorum.conf")]

    def answers(self, number: int, path: str) -> bool:
        try:
            return self.page(number, path)[0] == 200
        except OSError:
            return False


class ManifestTest(unittest.TestCase):
    def test_the_variables_are_directives(self) -> None:
        usage = subprocess.run([BIN / "kvorum-server", "--help", "all"], capture_output=True,
                               text=True, timeout=60, check=True).stdout
        directives = {"KVORUM_" + name.upper().replace("-", "_") for name in re.findall(r"^  --(\S+)", usage, re.M)}
        self.assertLessEqual({name for name in variables_of(1) if name.startswith("KVORUM_")}, directives)

    def test_ports_and_services_agree_with_the_variables(self) -> None:
        variables = variables_of(1)
        cluster, peers = variables["KVORUM_NODE_ADDRESS"].split(":")[1].split("@")
        proxy, metrics = variables["KVORUM_PROXY_PORT"], variables["KVORUM_METRICS_PORT"]
        self.assertEqual({port["name"]: port["containerPort"] for port in CONTAINER["ports"]},
                         {"cluster": cluster, "peers": peers, "proxy": proxy, "metrics": metrics})
        self.assertEqual(targets(STANDALONE[0]), {STANDALONE[1]: proxy})
        # A headless Service translates no ports.
        self.assertEqual(targets(CLUSTER[0]), {port: port for port in (cluster, peers, metrics)})
        self.assertEqual(CLUSTER[1], cluster)

    def test_the_names_of_pods_resolve_before_they_are_ready(self) -> None:
        service = OBJECTS["Service", STATEFUL_SET["serviceName"]]
        self.assertEqual((service["clusterIP"], service["publishNotReadyAddresses"]), ("None", "true"))

    def test_all_initial_members_start_at_once(self) -> None:
        self.assertEqual(STATEFUL_SET["podManagementPolicy"], "Parallel")
        self.assertEqual(re.findall(r"=([\w-]+)\.", variables_of(1)["KVORUM_CLUSTER_NODES"]),
                         [pod_name(n + 1) for n in range(int(STATEFUL_SET["replicas"]))])

    def test_every_selector_matches_the_pods(self) -> None:
        for name, spec in OBJECTS.items():
            selector = spec["selector"].get("matchLabels", spec["selector"])
            self.assertTrue(selector and selector.items() <= LABELS.items(), name)

    def test_the_image_is_of_this_release(self) -> None:
        self.assertEqual(CONTAINER["image"], f"kvorum:{VERSION}")

    def test_five_nodes_start_with_its_environment(self) -> None:
        probes = [CONTAINER[name]["httpGet"] for name in ("livenessProbe", "readinessProbe")]
        self.assertEqual([(probe["path"], container_port(probe["port"])) for probe in probes],
                         [(path, container_port("metrics")) for path in ("/livez", "/readyz")])
        password = SECRETS[SECRET_NAME, "password"]
        with Pods() as pods:
            pods.start_all()
            for number in pods.nodes:
                for probe in probes:
                    wait_until(lambda node=number, path=probe["path"]: pods.answers(node, path),
                               f"{probe['path']} of {number}")
                self.assertFalse(pods.accepts_secret(number, ""))
                self.assertTrue(pods.accepts_secret(number, SECRETS[SECRET_NAME, "cluster-secret"]))
                for proxy in (False, True):
                    with pods.client(number, proxy, PATIENCE_S) as client:
                        self.assertRaisesRegex(ReplyError, "^NOAUTH", client, "PING")
                        self.assertEqual(client("AUTH", password), "OK")
            with pods.client(1, proxy=True) as client:
                client("AUTH", password)
                self.assertEqual(client("SET", "key", "value"), "OK")
            with pods.client(3, proxy=True) as client:
                client("AUTH", password)
                self.assertEqual(client("GET", "key"), b"value")


if __name__ == "__main__":
    unittest.main(verbosity=2)
