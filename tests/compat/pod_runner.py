# SPDX-License-Identifier: Apache-2.0
"""Stands in for the scheduler, the kubelet, the volume provisioner and the DNS of a Kubernetes cluster.

Each pod gets a network namespace with a new IP address, and a root folder with this machine's /usr, the
image's files and the pod's volumes. Its environment, arguments, user, readiness probe and preStop hook
come from the API server. Resource limits and the liveness probe are not applied. This needs root, and
must run in a network namespace of its own."""
import base64
import http.client
import itertools
import re
import shutil
import subprocess
import threading
import time
from pathlib import Path

from kvorum_cluster import wait_until

ROOT = Path(__file__).resolve().parents[2]
NETWORK = "10.77"
GATEWAY = f"{NETWORK}.0.1"
# The mounts are private to the process, so removing the folder later touches nothing behind them.
ENTER = """root=$1; shift
while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --rbind "$1" "$root$2"; shift 2; done; shift
exec chroot "$root" "$@"
"""


def ip(*words, inside=None):
    subprocess.run([*(["nsenter", "-t", str(inside), "-n"] if inside else []), "ip", *map(str, words)], check=True)


def expand(text, variables):
    """As Kubernetes does: $(NAME) is a variable if there is one, and $$ is $."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


class Pod:
    def __init__(self, runner, pod, number):
        self.runner = runner
        self.spec = pod["spec"]
        self.meta = pod["metadata"]
        (self.container,) = self.spec["containers"]
        self.api = f"/api/v1/namespaces/{self.meta['namespace']}"
        self.path = f"{self.api}/pods/{self.meta['name']}"
        self.folder = runner.folder / f"{self.meta['namespace']}-{self.meta['name']}-{number}"
        self.address = f"{NETWORK}.{1 + number // 250}.{1 + number % 250}"
        self.ready = None
        self.stopping_since = self.hook = None
        self.network = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", "-n", "sleep", "infinity"])
        wait_until(lambda: Path(f"/proc/{self.network.pid}/comm").read_text() == "sleep\n", "a network namespace")
        ip("link", "add", f"pod{number}", "up", "master", "pods", "type", "veth", "peer", "eth0", "netns",
           self.network.pid)
        ip("address", "add", f"{self.address}/16", "dev", "eth0", inside=self.network.pid)
        for link in ("lo", "eth0"):
            ip("link", "set", link, "up", inside=self.network.pid)
        self.mounts = self.prepare_files()
        self.variables = self.environment()
        words = self.container.get("command", ["entrypoint.sh"]) + self.container.get("args", [])
        self.process = self.execute(words if len(words) > 1 else [*words, "kvorum-server"])

    def data_of(self, kind, name):
        data = self.runner.plane.request("GET", f"{self.api}/{kind}/{name}")["data"]
        return {key: base64.b64decode(value).decode() if kind == "secrets" else value for key, value in data.items()}

    def environment(self):
        variables = {"PATH": "/image:/usr/bin"}
        for variable in self.container.get("env", []):
            source = variable.get("valueFrom", {})
            if secret := source.get("secretKeyRef"):
                value = self.data_of("secrets", secret["name"])[secret["key"]]
            elif field := source.get("fieldRef"):
                name, label = re.fullmatch(r"metadata\.(\w+)(?:\['(.*)'\])?", field["fieldPath"]).groups()
                value = self.meta[name].get(label, "") if label else self.meta[name]
            else:
                value = expand(variable["value"], variables)
            variables[variable["name"]] = value
        return variables

    def prepare_files(self):
        """Returns the mounts: outside, inside, outside, ..."""
        root = self.folder / "root"
        (root / "etc/kvorum").mkdir(parents=True)
        image = self.runner.images[self.container["image"]]
        shutil.copy(image / "kvorum.conf", root / "etc/kvorum")
        shutil.copy("/etc/ld.so.cache", root / "etc")
        (root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (root / "etc/hosts").symlink_to("/dns/hosts")
        for name in ("bin", "lib", "lib64"):
            (root / name).symlink_to(f"usr/{name}")
        mounts = ["/usr", "/usr", "/dev", "/dev", "/proc", "/proc", image, "/image",
                  self.runner.dns(self.meta["namespace"]), "/dns"]
        volumes = {volume["name"]: volume for volume in self.spec.get("volumes", [])}
        for mount in self.container.get("volumeMounts", []):
            mounts += [self.provide(volumes[mount["name"]]), mount["mountPath"]]
        return mounts

    def provide(self, volume):
        if claim := volume.get("persistentVolumeClaim"):
            return self.runner.volume(self.meta["namespace"], claim["claimName"])
        files = (self.data_of("secrets", volume["secret"]["secretName"]) if "secret" in volume
                 else self.data_of("configmaps", volume["configMap"]["name"]))
        folder = self.folder / volume["name"]
        folder.mkdir()
        for name, text in files.items():
            (folder / name).write_text(text)
        return folder

    def execute(self, words):
        user = self.spec["securityContext"]
        command = ["nsenter", "-t", self.network.pid, "-n", "unshare", "-m", "sh", "-ec", ENTER, "enter",
                   self.folder / "root", *self.mounts, "--",
                   "setpriv", "--reuid", user["runAsUser"], "--regid", user["runAsGroup"], "--clear-groups",
                   "--pdeathsig", "KILL", "env", "-i", "LD_LIBRARY_PATH=/image",
                   *(f"{name}={value}" for name, value in self.variables.items()),
                   *(expand(word, self.variables) for word in words)]
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def probe(self):
        """(whether the pod is ready, the text of the reply)"""
        wanted = self.container["readinessProbe"]["httpGet"]
        port = next(port["containerPort"] for port in self.container["ports"] if port["name"] == wanted["port"])
        connection = http.client.HTTPConnection(self.address, port, timeout=3)
        try:
            connection.request("GET", wanted["path"])
            reply = connection.getresponse()
            return reply.status == 200, reply.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return False, str(error)
        finally:
            connection.close()

    def report(self, phase, ready):
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        conditions = [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]
        status = {"phase": phase, "conditions": conditions}
        if phase != "Running":
            code = self.process.returncode
            status["containerStatuses"] = [{
                "name": self.container["name"], "image": self.container["image"], "imageID": "", "ready": False,
                "restartCount": 0, "state": {"terminated": {"exitCode": code if code >= 0 else 128 - code}}}]
        self.runner.plane.request("PATCH", f"{self.path}/status", {"status": status})
        self.ready = ready

    def tend(self):
        code = self.process.poll()
        if self.spec["restartPolicy"] == "Never":
            if code is not None and self.ready is None:
                self.report("Failed" if code else "Succeeded", False)
        elif code is not None:
            raise AssertionError(f"{self.folder.name} has ended with {code}")
        elif (ready := self.probe()[0]) != self.ready:
            self.report("Running", ready)

    def terminate(self):
        """Takes the next step of a graceful stop. True: it is over."""
        if self.stopping_since is None:
            self.stopping_since = time.monotonic()
            if self.process.poll() is None:
                self.report("Running", False)
            hook = self.container.get("lifecycle", {}).get("preStop", {"exec": {"command": ["true"]}})
            self.hook = self.execute(hook["exec"]["command"])
        if self.hook and self.hook.poll() is not None:
            self.hook = None
            self.process.terminate()
        # The pod of a Job stays until the controller has seen how it has ended.
        if self.spec["restartPolicy"] == "Never" and not self.hook and self.process.poll() is not None:
            self.report("Failed" if self.process.returncode else "Succeeded", False)
            return True
        if time.monotonic() - self.stopping_since > self.spec["terminationGracePeriodSeconds"]:
            raise AssertionError(f"{self.folder.name} has not stopped in time")
        return not self.hook and self.process.poll() is not None

    def kill(self):
        for process in filter(None, (self.process, self.hook, self.network)):
            process.kill()
            process.wait()


class PodRunner(threading.Thread):
    def __init__(self, plane, folder):
        super().__init__(daemon=True)
        self.plane = plane
        self.folder = Path(folder)
        self.images = {}
        self.pods = {}  # by uid
        self.numbers = itertools.count()
        self.failure = None
        self.ending = threading.Event()
        ip("link", "add", "pods", "up", "address", "02:00:00:00:00:01", "type", "bridge")
        ip("address", "add", f"{GATEWAY}/16", "dev", "pods")

    def add_image(self, name, *programs):
        folder = self.images[name] = self.folder / f"image-{len(list(self.folder.glob('image-*')))}"
        folder.mkdir()
        for path in (ROOT / "deploy/docker/entrypoint.sh", ROOT / "deploy/docker/kvorum.conf", *programs):
            shutil.copy(path, folder)
        return folder

    def dns(self, namespace):
        folder = self.folder / f"dns-{namespace}"
        folder.mkdir(exist_ok=True)
        return folder

    def volume(self, namespace, name):
        claim = self.plane.request("GET", f"/api/v1/namespaces/{namespace}/persistentvolumeclaims/{name}")
        folder = self.folder / f"volume-{claim['metadata']['uid']}"
        folder.mkdir(exist_ok=True)
        shutil.chown(folder, 999, 999)
        return folder

    def of(self, namespace):
        """The pods of StatefulSets, by name."""
        return {pod.meta["name"]: pod for pod in list(self.pods.values())
                if pod.meta["namespace"] == namespace and "subdomain" in pod.spec}

    def of_job(self, namespace, app):
        """The pods with this label `app`, the newest last."""
        return [pod for pod in list(self.pods.values())
                if pod.meta["namespace"] == namespace and pod.meta.get("labels", {}).get("app") == app]

    def publish_names(self, namespace):
        lines = []
        for name, pod in self.of(namespace).items():
            service = pod.spec["subdomain"]
            domain = f"{service}.{namespace}.svc.cluster.local"
            lines.append(f"{pod.address} {name}.{domain} {name}.{domain}. {name}.{service} {domain}\n")
        (self.dns(namespace) / "draft").write_text("".join(lines))
        (self.dns(namespace) / "draft").rename(self.dns(namespace) / "hosts")

    def has_claims(self, pod):
        """A pod stays pending while one of its claims is missing or is being deleted."""
        base = f"/api/v1/namespaces/{pod['metadata']['namespace']}/persistentvolumeclaims"
        claims = [self.plane.request("GET", f"{base}/{volume['persistentVolumeClaim']['claimName']}")
                  for volume in pod["spec"].get("volumes", []) if "persistentVolumeClaim" in volume]
        return all(claim and "deletionTimestamp" not in claim["metadata"] for claim in claims)

    def remove(self, uid):
        pod = self.pods.pop(uid)
        pod.kill()
        self.publish_names(pod.meta["namespace"])
        return pod

    def step(self):
        listed = {pod["metadata"]["uid"]: pod for pod in self.plane.request("GET", "/api/v1/pods")["items"]}
        for uid in set(self.pods) - set(listed):
            self.remove(uid)
        for uid, wanted in listed.items():
            deleted = "deletionTimestamp" in wanted["metadata"]
            if uid not in self.pods:
                if not deleted and self.has_claims(wanted):
                    pod = self.pods[uid] = Pod(self, wanted, next(self.numbers))
                    self.plane.request("POST", f"{pod.path}/binding",
                                       {"metadata": {"name": pod.meta["name"]}, "target": {"name": "machine"}})
                    self.publish_names(pod.meta["namespace"])
            elif not deleted:
                self.pods[uid].tend()
            elif self.pods[uid].terminate():
                # As with a kubelet, the pod is gone before kubectl can see that.
                self.plane.request("DELETE", self.remove(uid).path,
                                   {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def run(self):
        try:
            while not self.ending.wait(0.5):
                self.step()
        except Exception as failure:  # the test shows it
            self.failure = failure
            self.ending.wait()
        for pod in self.pods.values():
            pod.kill()

    def stop(self):
        self.ending.set()
        self.join()
