# SPDX-License-Identifier: Apache-2.0
"""helm_test.py <bin folder> [unittest options]

Installs the Helm chart and the plain manifest on a real Kubernetes control plane (control_plane.py), and
runs their pods as real processes (pod_runner.py). A client writes all the time. Only helm and kubectl are
used to change anything. Without root, only the rendering is tested.
"""
import base64
import contextlib
import random
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
import firewall  # noqa: E402
from control_plane import ControlPlane, find_programs  # noqa: E402
from kvorum_cluster import VERSION, Client, ReplyError, wait_until  # noqa: E402
from kvorum_manual import code_block, recipe  # noqa: E402
from kvorum_releases import COMMITS, NEWEST  # noqa: E402
from kvorum_tls import Authority  # noqa: E402
from pod_runner import GATEWAY, PodRunner  # noqa: E402
from released_programs import released_program  # noqa: E402

BIN = None
CHART = ROOT / "deploy/helm/kvorum"
MANIFEST = ROOT / "deploy/kubernetes/kvorum.yaml"
PROXY_PORT = 6479
PATIENCE_S = 240


def setUpModule():
    if missing := find_programs(ROOT / "build/kubernetes"):
        raise unittest.SkipTest(f"not installed, and no micromamba to get them: {', '.join(missing)}")


def output_of(*words, text=None):
    return subprocess.run(list(map(str, words)), input=text, capture_output=True, text=True, check=True).stdout


class Rendering(unittest.TestCase):
    def test_the_plain_manifest_is_the_rendered_chart(self):
        self.assertEqual(MANIFEST.read_text(), output_of(ROOT / "scripts/manifest"))

    def test_wrong_values_are_refused(self):
        for values in ("replicas=4", "replica=3", "backup.enabled=true", "podLabels.a=1", "tls=null", "shards=0",
                       "shards=33", "shards=2,replicas=1", "shards=2,tls.existingSecret=tls,tls.caKey="):
            with self.subTest(values), self.assertRaises(subprocess.CalledProcessError):
                output_of("helm", "template", CHART, "--set", values)

    def test_a_copy_of_the_chart_renders_unless_it_lacks_a_file(self):
        copy = shutil.copytree(CHART, Path(self.enterContext(tempfile.TemporaryDirectory()), "chart"), symlinks=True)
        for value, name in (("prometheusRule", "rules.yml"), ("dashboard", "dashboard.json")):
            render = ("helm", "template", copy, f"--set={value}.enabled=true")
            self.assertIn("kvorum_raft_", output_of(*render))
            (copy / "files" / name).unlink()
            self.assertRaises(subprocess.CalledProcessError, output_of, *render)

    def test_only_client_certificates_and_backups_need_a_ca(self):
        render = ("helm", "template", CHART, "--set=tls.existingSecret=tls,backup.existingClaim=backups")
        self.assertIn("/ca.crt", output_of(*render, "--set=tls.caKey=null"))
        self.assertNotIn("CA_CERT", output_of(*render, "--set=tls.caKey="))
        for value in ("tls.authClients", "backup.enabled"):
            self.assertRaises(subprocess.CalledProcessError, output_of, *render, f"--set=tls.caKey=,{value}=true")

    def test_one_value_turns_the_audit_log_on(self):
        self.assertRegex(output_of("helm", "template", CHART, "--set=auditLevel=write"),
                         r"KVORUM_AUDIT_FILE, value: stderr}\s+- {name: KVORUM_AUDIT_LEVEL, value: write}")
        self.assertRaises(subprocess.CalledProcessError, output_of, "helm", "template", CHART, "--set=auditLevel=on")

    def test_shards_change_nothing_in_the_first_statefulset(self):
        render = ("helm", "template", CHART, "--show-only=templates/statefulset.yaml")
        self.assertTrue(output_of(*render, "--set=shards=32").startswith(output_of(*render).rstrip()))
        self.assertNotIn("kind: Job", output_of("helm", "template", CHART))

    def test_alerts_see_only_their_release(self):
        rendered = output_of("helm", "template", "cache", CHART, "-n", "shop", "--set", "prometheusRule.enabled=true",
                             "--show-only", "templates/monitoring.yaml")
        rules = rendered[rendered.index("spec:\n") + len("spec:\n"):]
        expressions = " ".join(re.findall(r"^ +expr: (.*(?:\n {8}.*)*)", rules, re.M))
        expressions = expressions.replace("on (job, instance) up", "")  # limited by the other operand
        selectors = re.findall(r"\b(?:kvorum_\w+|process_\w+|up)\b(\{.*?[,}])?", expressions)
        self.assertGreater(len(selectors), 50)
        self.assertEqual({selector[:-1] for selector in selectors}, {'{job="shop/cache-kvorum"'})
        self.assertIn("SUCCESS", output_of("promtool", "check", "rules", "/dev/stdin", text=rules))


class Writer(threading.Thread):
    """Adds numbers to the test's sets, through any ready pod, as through the Service."""

    def __init__(self, test):
        super().__init__(daemon=True)
        self.test = test
        self.acknowledged = set()
        self.errors = 0
        self.longest_pause = 0.0
        self.ending = threading.Event()

    def run(self):
        last, number = time.monotonic(), 0
        while not self.ending.wait(0.02):
            number += 1
            try:
                with self.test.connect() as client:
                    client("SADD", random.choice(self.test.sets), number)
            except (OSError, ReplyError, IndexError):
                self.errors += 1
                continue
            self.acknowledged.add(str(number).encode())
            self.longest_pause = max(self.longest_pause, time.monotonic() - last)
            last = time.monotonic()


class Lifecycle(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if why_not := firewall.enter_private_network():
            raise unittest.SkipTest(why_not)
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.plane = cls.enterClassContext(ControlPlane(cls.folder, GATEWAY))
        cls.runner = PodRunner(cls.plane, cls.folder)
        cls.runner.add_image(f"kvorum:{VERSION}", BIN / "kvorum-server", BIN / "kvorum-tool",
                             *BIN.glob("../lib/kvorum/*"))
        cls.plane.start()
        cls.runner.start()
        cls.addClassCleanup(cls.runner.stop)

    def setUp(self):
        self.namespace = f"test-{random.getrandbits(32):x}"
        self.kubectl("create", "namespace", self.namespace)
        self.kubectl("label", "namespace", self.namespace, "pod-security.kubernetes.io/enforce=restricted")
        self.addCleanup(self.kubectl, "delete", "statefulset,job", "--all")
        self.sets = ["written"]
        self.tls = self.password = self.writer = None

    def kubectl(self, *words, text=None):
        return self.plane.run("kubectl", self.namespace, *words, text=text)

    def helm(self, *values, config=""):
        self.plane.run("helm", self.namespace, "upgrade", "--install", "kvorum", CHART, "--reuse-values",
                       *(f"--set={value}" for value in values), *([f"--set-literal=config={config}"] if config else []))

    def pods(self):
        return self.runner.of(self.namespace)

    def use_tls(self):
        """Creates the Secret `tls`."""
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        domain = f"kvorum-nodes.{self.namespace}.svc.cluster.local"
        pair = authority.issue("kvorum", f"DNS:{domain},DNS:*.{domain}")
        self.kubectl("create", "secret", "generic", "tls", f"--from-file=tls.crt={pair.cert}",
                     f"--from-file=tls.key={pair.key}", f"--from-file=ca.crt={authority.cert}")
        self.tls = ssl.create_default_context(cafile=authority.cert)
        self.tls.check_hostname = False
        self.tls.load_cert_chain(*pair)

    def connect(self, pod=None):
        pod = pod or random.choice([pod for pod in self.pods().values() if pod.ready])
        client = Client(PROXY_PORT, pod.address, tls=self.tls)
        client("AUTH", self.password)
        return client

    def ask(self, *command):
        with self.connect() as client:
            return client(*command)

    def members(self):
        """Memberships by id."""
        rows = (dict(zip(row[::2], row[1::2], strict=True)) for row in self.ask("RAFT", "NODES"))
        return {row[b"id"]: row[b"membership"].decode() for row in rows}

    def wait_for(self, condition, what, patience=PATIENCE_S):
        def check():
            if self.runner.failure:
                raise AssertionError("a pod could not be run") from self.runner.failure
            return condition()
        try:
            return wait_until(check, what, patience, 0.5)
        except (TimeoutError, AssertionError):
            for name, pod in self.pods().items():
                print(f"---- {name}: {pod.probe()[1]}\n{(pod.folder / 'log').read_text()[-3000:]}", file=sys.stderr)
            print(f"---- the Job\n{self.job_log()}", file=sys.stderr)
            raise

    def settle(self, voters, learners=0):
        def rolled_out():
            found = self.plane.request("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/kvorum")
            status, pods = found["status"], self.pods().values()
            return (status.get("observedGeneration") == found["metadata"]["generation"]
                    and status.get("updatedReplicas") == len(pods) == voters and all(pod.ready for pod in pods))
        self.wait_for(rolled_out, f"{voters} ready pods")
        self.read_password()
        wanted = ["learner"] * learners + ["voter"] * voters
        self.wait_for(lambda: sorted(self.members().values()) == wanted, f"the members {wanted}")
        self.start_writer()

    def read_password(self):
        self.password = self.password or base64.b64decode(
            self.kubectl("get", "secret", "kvorum", "-o", "jsonpath={.data.password}"))

    def start_writer(self):
        if not self.writer:
            self.writer = Writer(self)
            self.writer.start()
            self.addCleanup(self.writer.ending.set)

    def create_backup_claim(self):
        self.plane.request("POST", f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims", {
            "metadata": {"name": "backups"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})

    def lose_volume(self, ordinal):
        name = f"kvorum-{ordinal}"
        before, old_ids = self.pods()[name], set(self.members())
        self.kubectl("delete", "pvc", f"data-{name}", "--wait=false")
        self.kubectl("delete", "pod", name, "--force", "--grace-period=0")
        self.wait_for(lambda: self.pods().get(name, before) is not before, f"another {name}")
        self.settle(len(old_ids))
        self.assertEqual(len(set(self.members()) - old_ids), 1)

    def check_writes(self):
        self.writer.ending.set()
        self.writer.join()
        self.assertGreater(len(self.writer.acknowledged), 100)
        for pod in self.pods().values():
            with self.connect(pod) as client:
                found = {number for name in self.sets for number in client("SMEMBERS", name)}
            self.assertEqual(self.writer.acknowledged - found, set())
        print(f"{len(self.writer.acknowledged)} writes, {self.writer.errors} errors, longest pause "
              f"{self.writer.longest_pause:.1f} s", file=sys.stderr)

    def test_the_pages_of_the_manual(self):
        self.runner.images[f"registry.example/kvorum:{VERSION}"] = self.runner.images[f"kvorum:{VERSION}"]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "deploy").symlink_to(ROOT / "deploy")
        (folder / "kvorum.conf").write_text("timeout 70\n")
        (folder / "restore.yaml").write_text(code_block("recover/kubernetes.md", "yaml"))

        def follow(part, heading):
            return [self.plane.shell(self.namespace, line, folder) for line in recipe(f"{part}/kubernetes.md", heading)]

        _, self.password = follow("operate", "Install")
        self.assertTrue(self.password)
        self.settle(3)
        follow("operate", "Upgrade")
        self.settle(3)
        self.assertEqual(self.ask("CONFIG", "GET", "timeout")[1], b"70")
        follow("recover", "A lost volume")
        self.wait_for(lambda: 2 not in self.members(), "the removal of node 2")
        self.settle(3)
        follow("operate", "Scale")
        self.settle(5)
        self.check_writes()
        follow("recover", "A lost majority")
        self.settle(3)
        self.check_writes()

    def test_update_lost_volumes_and_scaling(self):
        self.helm("networkPolicy.enabled=true", "dashboard.enabled=true")
        self.settle(3)
        self.helm(config='maxmemory-policy volatile-lru\nrename-command FLUSHALL ""\n')
        self.settle(3)
        self.assertEqual(self.ask("CONFIG", "GET", "maxmemory-policy")[1], b"volatile-lru")
        self.assertRaisesRegex(ReplyError, "unknown command", self.ask, "FLUSHALL")
        for ordinal in (1, 2, 3):
            self.lose_volume(ordinal)
        seeds = self.pods()
        self.helm("replicas=5")
        self.settle(5)
        ids = set(self.members())
        self.helm("replicas=3")
        self.settle(3, learners=2)
        self.helm("replicas=5")
        self.settle(5)
        self.assertEqual(set(self.members()), ids)
        self.assertLessEqual(seeds.items(), self.pods().items(), "scaling restarts nothing")
        # The restarts also show that the three have a quorum of their own.
        self.helm("replicas=3", config="cluster-forget-after 3\n")
        self.settle(3)
        self.helm("replicas=5")
        self.settle(5)
        self.assertEqual(len(set(self.members()) - ids), 2)
        self.assertRaisesRegex(RuntimeError, "cannot go back to 1", self.helm, "replicas=1")
        self.check_writes()

    def test_one_node_with_tls_and_backups_grows_to_three(self):
        self.use_tls()
        self.create_backup_claim()
        self.helm("replicas=1", "tls.existingSecret=tls", "tls.authClients=true", "backup.enabled=true",
                  "backup.existingClaim=backups", "backup.keep=1")
        self.settle(1)
        self.helm("replicas=3")
        self.settle(3)
        backups = self.runner.volume(self.namespace, "backups")
        (backups / "kvorum.20200101T000000Z.snap").touch()
        self.kubectl("create", "job", "now", "--from=cronjob/kvorum-backup")
        self.kubectl("wait", "job/now", "--for=condition=Complete", "--timeout=90s")
        (backup,) = backups.iterdir()
        self.assertIn(" 1 keys", output_of(BIN / "kvorum-tool", "export", backup, self.folder / "dump.rdb"))
        self.lose_volume(1)
        self.check_writes()

    def test_an_upgrade_keeps_the_quorum_while_a_pod_is_down(self):
        self.helm()
        self.settle(3)
        with self.unready(1):
            self.assertRaisesRegex(RuntimeError, "not ready: kvorum-1", self.helm, config="timeout 70\n")
            self.helm("dashboard.enabled=true")
            self.plane.run("helm", self.namespace, "upgrade", "kvorum", CHART, "--dry-run=server",
                           "--set=config=timeout 70,allowUnsafeRollout=true")
        self.settle(3)
        with self.unready(3):
            self.helm(config="timeout 70\n")
        self.settle(3)
        self.assertEqual(self.ask("CONFIG", "GET", "timeout")[1], b"70")
        self.check_writes()

    @contextlib.contextmanager
    def unready(self, ordinal):
        pod = self.pods()[f"kvorum-{ordinal}"]
        pod.process.send_signal(signal.SIGSTOP)
        try:
            self.wait_for(lambda: not pod.ready, "a failed probe")
            yield
        finally:
            pod.process.send_signal(signal.SIGCONT)

    def test_helm_takes_the_replicas_back_from_kubectl(self):
        self.helm("replicas=5")
        self.settle(5)
        self.kubectl("scale", "statefulset/kvorum", "--replicas=3")
        self.settle(3, learners=2)
        self.assertRaisesRegex(RuntimeError, "conflict", self.helm)
        self.plane.run("helm", self.namespace, "upgrade", "kvorum", CHART, "--reuse-values", "--force-conflicts")
        self.settle(5)

    def test_the_backup_job_logs_in_as_its_own_user(self):
        self.kubectl("create", "secret", "generic", "saver", "--from-literal=password=another")
        self.create_backup_claim()
        self.helm("replicas=1", "backup.enabled=true", "backup.existingClaim=backups", "backup.user=saver",
                  "backup.existingSecret=saver")
        self.settle(1)
        self.ask("ACL", "SETUSER", "saver", "on", ">another", "+raft|backup", "+raft|nodes", "%R~*")
        self.writer.ending.set()
        self.writer.join()
        self.ask("ACL", "SETUSER", "default", "off")
        self.kubectl("create", "job", "now", "--from=cronjob/kvorum-backup")
        self.kubectl("wait", "job/now", "--for=condition=Complete", "--timeout=90s")
        (backup,) = self.runner.volume(self.namespace, "backups").iterdir()
        output_of(BIN / "kvorum-tool", "verify", backup)

    def test_tls_with_a_secret_that_has_no_ca(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()))
        pair = authority.issue("kvorum", "DNS:kvorum")
        self.kubectl("create", "secret", "tls", "tls", f"--cert={pair.cert}", f"--key={pair.key}")
        self.tls = ssl.create_default_context(cafile=authority.cert)
        self.tls.check_hostname = False
        self.helm("replicas=1", "tls.existingSecret=tls", "tls.caKey=")
        self.settle(1)
        self.assertEqual(self.ask("SET", "key", "value"), "OK")

    def add_released_image(self):
        """Adds the image of the newest release. Returns a folder with that release's deploy/."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(f"git -C {ROOT} archive {NEWEST} deploy | tar -x -C {folder}", shell=True, check=True)
        name = re.search(r'image: "(.*)"', (folder / MANIFEST.relative_to(ROOT)).read_text())[1]
        docker = folder / "deploy/docker"
        image = self.runner.add_image(name, docker / "entrypoint.sh", docker / "kvorum.conf")
        for program in "kvorum-server", "kvorum-tool":
            shutil.copy(released_program(NEWEST, program, folder), image / program)
        return folder

    def test_volumes_of_the_released_manifest_go_on_working(self):
        released = self.add_released_image()
        self.kubectl("create", "secret", "generic", "kvorum", "--from-literal=password=a password",
                     "--from-literal=cluster-secret=0123456789abcdef")
        self.kubectl("apply", "-f", released / MANIFEST.relative_to(ROOT))
        self.settle(3)
        self.kubectl("apply", "-f", MANIFEST)
        self.settle(3)
        self.assertEqual(set(self.members()), {1, 2, 3})
        self.lose_volume(2)
        self.check_writes()

    # ---- several shards -------------------------------------------------------------------------

    def job_log(self):
        pods = self.runner.of_job(self.namespace, "kvorum-scale")
        return (pods[-1].folder / "log").read_text() if pods else ""

    def shards(self):
        """The rows of RAFT SHARDS, by the name of the StatefulSet."""
        rows = (dict(zip(row[::2], row[1::2], strict=True)) for row in self.ask("RAFT", "SHARDS"))
        return {re.match(r"(.*?)-\d\.", row[b"address"].decode())[1]: row for row in rows}

    def settle_shards(self, count, patience=PATIENCE_S):
        """Waits until the Job, if there is one, is complete, and so many shards have slots and ready pods."""
        names = ["kvorum", *(f"kvorum-s{number}" for number in range(2, count + 1))]

        def is_complete():
            jobs = self.plane.request("GET", f"/apis/batch/v1/namespaces/{self.namespace}/jobs")["items"]
            ends = [{one["type"] for one in job["status"].get("conditions", [])} for job in jobs]
            self.assertFalse(any("Failed" in end for end in ends), "a Job has failed")
            return all("Complete" in end for end in ends)
        self.wait_for(is_complete, "the end of the Job", patience)
        wanted = {f"{name}-{ordinal}" for name in names for ordinal in (1, 2, 3)}
        self.wait_for(lambda: {name for name, pod in self.pods().items() if pod.ready} == wanted, "the ready pods")
        self.read_password()
        self.assertEqual(sorted(name for name, row in self.shards().items() if row[b"slots"]), names)
        self.start_writer()

    def follow(self, page, heading, folder, edit=lambda line: line):
        """Runs a section of the manual."""
        for line in map(edit, recipe(page, heading)):
            self.run_line(line, folder)

    def run_line(self, line: str, folder: Path) -> None:
        """There is no kubelet, so the runner stands in for `kubectl exec`."""
        for command in re.split(r" *&&\s*", line.strip()):
            if found := re.fullmatch(r"kubectl (?:-n \S+ )?exec (\S+) -- (.*)", command):
                if code := self.pods()[found[1]].execute(shlex.split(found[2])).wait(60):
                    raise subprocess.CalledProcessError(code, command)
            else:
                self.plane.shell(self.namespace, command, folder)

    def back_up(self):
        name = f"backup-{random.getrandbits(32):x}"
        self.kubectl("create", "job", name, "--from=cronjob/kvorum-backup")
        self.kubectl("wait", f"job/{name}", "--for=condition=Complete", "--timeout=120s")
        return max(self.runner.volume(self.namespace, "backups").iterdir())

    def settle_release(self, shards: int, version: str) -> None:
        def has_rolled_out() -> bool:
            images = [pod.container["image"] for pod in self.pods().values() if pod.ready]
            return images == [f"kvorum:{version}"] * 3 * shards
        self.wait_for(has_rolled_out, f"the pods of {version}")
        self.settle_shards(shards)

    def feature_levels(self) -> set[int]:
        levels = set()
        for pod in self.pods().values():
            with self.connect(pod) as client:
                info = client("RAFT", "INFO")
            levels.add(info[info.index(b"feature_level") + 1])
        return levels

    def upgrade_and_roll_back(self, shards: int) -> None:
        """The modules are off, as in every cluster that was upgraded to the previous release."""
        folder = self.add_released_image()
        chart = folder / CHART.relative_to(ROOT)
        (old,) = re.findall(r'^appVersion: "?([\d.]+)', (chart / "Chart.yaml").read_text(), re.M)
        home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (home / "deploy").symlink_to(ROOT / "deploy")
        self.sets = [f"written:{number}" for number in range(64)]
        self.plane.run("helm", self.namespace, "install", "kvorum", chart, *[f"--set=shards={shards}"] * (shards > 1),
                       "--set-literal=config=builtin-modules no\n")
        self.settle_release(shards, old)
        self.assertRaisesRegex(ReplyError, "builtin-modules|unknown command", self.ask, "JSON.SET", "a", "$", "1")

        def upgrade() -> None:
            self.follow("upgrading.md", "Upgrade on Kubernetes", home,
                        lambda line: line.replace("--reuse-values", "--reuse-values --set config="))
            self.settle_release(shards, VERSION)
            self.assertEqual(self.feature_levels(), {COMMITS[NEWEST]})
        upgrade()
        self.assertEqual(self.ask("JSON.SET", "a", "$", "1"), "OK")
        self.plane.run("helm", self.namespace, "rollback", "kvorum")
        self.settle_release(shards, old)
        self.assertEqual(self.ask("JSON.GET", "a"), b"1")
        upgrade()
        self.follow("upgrading.md", "Finalize on Kubernetes", home)
        self.wait_for(lambda: self.feature_levels() == {COMMITS[NEWEST] + 1}, "the new feature level")
        self.check_writes()

    def test_the_previous_release_is_upgraded_and_rolled_back(self) -> None:
        self.upgrade_and_roll_back(1)

    def test_the_previous_release_with_shards_is_upgraded_and_rolled_back(self) -> None:
        self.upgrade_and_roll_back(2)

    def test_an_upgraded_release_grows_to_three_shards_and_shrinks_to_two(self):
        folder = self.add_released_image()
        self.use_tls()
        self.sets = [f"written:{number}" for number in range(64)]
        # At this rate, each migration takes some seconds.
        self.plane.run("helm", self.namespace, "install", "kvorum", folder / "deploy/helm/kvorum",
                       "--set=tls.existingSecret=tls,tls.authClients=true,networkPolicy.enabled=true",
                       "--set-literal=config=snapshot-rate 1mb\n")
        self.settle(3)
        with self.connect() as client:
            client.pipeline([("SET", f"ballast:{number}", random.randbytes(10_000)) for number in range(3_000)])
        self.helm()
        self.settle(3)
        first = self.pods()

        self.helm("shards=3")
        self.wait_for(lambda: "to watch its clients' requests" in self.job_log(), "the Job's pause")
        self.wait_for(lambda: "waiting for slots" in self.job_log(), "a migration", 900)
        self.kubectl("delete", "pod", "-l", "app=kvorum-scale")
        self.settle_shards(3)
        self.assertLessEqual(first.items(), self.pods().items(), "scaling restarts nothing")

        self.helm("shards=2")
        self.wait_for(lambda: re.search("Draining.*waiting for slots", self.job_log(), re.S), "the drain")
        notes = self.plane.run("helm", self.namespace, "get", "notes", "kvorum")
        cleanup = re.findall(r"kubectl \S+ \S+ exec .*delete pvc [^\n]*", notes, re.S)[0]
        with self.assertRaisesRegex(subprocess.CalledProcessError, "RAFT SHARDS"):
            self.run_line(cleanup, folder)
        self.plane.run("helm", self.namespace, "rollback", "kvorum")
        self.settle_shards(3)

        self.helm("shards=2")
        self.settle_shards(2)
        self.assertIn("kvorum-shard in (3)", self.plane.run("helm", self.namespace, "get", "notes", "kvorum"))
        options = "--tls --cacert /etc/kvorum-tls/ca.crt --tls-verify ca --cert /etc/kvorum-tls/tls.crt"
        self.follow("operate/kubernetes.md", "Clean up after a shrink", folder,
                    lambda line: line.replace(" 127.0.0.1", f" {options} --key /etc/kvorum-tls/tls.key 127.0.0.1"))
        self.run_line(cleanup, folder)
        self.assertEqual(len(self.kubectl("get", "pvc", "-o", "name").split()), 6)
        self.assertEqual(self.ask("DBSIZE"), 3_000 + len(self.sets))
        self.check_writes()

    def test_a_new_release_with_shards_heals_and_is_restored(self):
        self.runner.images[f"registry.example/kvorum:{VERSION}"] = self.runner.images[f"kvorum:{VERSION}"]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "deploy").symlink_to(ROOT / "deploy")
        self.sets = [f"written:{number}" for number in range(64)]
        self.create_backup_claim()
        backups = ("backup.enabled=true", "backup.existingClaim=backups", "backup.keep=1")
        self.helm("shards=2", *backups)
        self.settle_shards(2)
        self.follow("operate/kubernetes.md", "Add or remove shards", folder)
        self.settle_shards(3)
        before = self.pods()["kvorum-s2-2"]
        self.kubectl("delete", "pvc", "data-kvorum-s2-2", "--wait=false")
        self.kubectl("delete", "pod", "kvorum-s2-2", "--force", "--grace-period=0")
        self.wait_for(lambda: self.pods().get("kvorum-s2-2", before) is not before, "another pod")
        self.settle_shards(3)

        # Somebody forgets --reuse-values.
        self.assertIn("set `shards` again", self.plane.run("helm", self.namespace, "upgrade", "kvorum", CHART,
                                                           f"--set={','.join(backups)}"))
        self.settle_shards(3)
        self.check_writes()
        old = self.runner.volume(self.namespace, "backups") / "kvorum.20200101T000000Z.snap"
        old.touch()
        backup = self.back_up()
        self.assertEqual((backup.suffix, list(backup.parent.iterdir())), (".shards", [backup]))
        self.helm("shards=3")
        self.settle_shards(3)

        shards = self.shards()
        cluster_id = re.search(r"cluster-id (\d+)", (backup / "manifest").read_text())[1]

        def restore(number, node_id, with_slots, lines):
            name = "kvorum" if number == 1 else f"kvorum-s{number}"
            words = ["kvorum-tool", "restore", f"/old/{backup.name}", "/data", str(node_id), "--members", str(node_id),
                     "--cluster-id", cluster_id, "--shard", shards[name][b"group"].decode()]
            words += ["--slots", shards[name][b"slots"].decode().replace(" ", ",")] * with_slots
            text = re.sub(r"command: .*", f"command: {words}", code_block("recover/kubernetes.md", "yaml"))
            text = text.replace("data-kvorum-3", "backups").replace("data-kvorum-1", f"data-{name}-1")
            labels = "app: kvorum" + f', kvorum-shard: "{number}"' * (number > 1)
            (folder / "restore.yaml").write_text(text.replace("app: kvorum", labels))
            selector = f"kvorum-shard={number}" if number > 1 else "'!kvorum-shard'"
            for line in recipe("recover/kubernetes.md", "A lost shard")[lines]:
                self.plane.shell(self.namespace, line.replace("kvorum-s2", name).replace("kvorum-shard=2", selector),
                                 folder)

        stopping, starting = slice(3), slice(3, None)
        restore(2, 10_002, True, stopping)
        self.kubectl("create", "job", "partial", "--from=cronjob/kvorum-backup")
        self.wait_for(lambda: self.kubectl("get", "job/partial", "-o", "jsonpath={.status.failed}"), "a failed backup")
        self.kubectl("delete", "job/partial")
        self.assertEqual([path for path in backup.parent.iterdir() if ".draft" not in path.name], [backup])
        restore(2, 10_002, True, starting)
        self.settle_shards(3)
        self.check_writes()
        for lines in stopping, starting:
            for number in 1, 2, 3:
                restore(number, 30_000 + number, False, lines)
        self.settle_shards(3)
        self.check_writes()


if __name__ == "__main__":
    BIN = Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
