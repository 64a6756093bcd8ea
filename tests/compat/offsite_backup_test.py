# SPDX-License-Identifier: Apache-2.0
"""offsite_backup_test.py <bin folder> [unittest options]

The manual's recipe for restic, and the commands of the Helm chart's backup job, against a local repository
and a local S3 server. It needs restic. It skips the S3 cases without SeaweedFS's `weed`, and the chart's
without `helm`; conda-forge has both.
"""
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
from kvorum_cluster import die_with_parent, free_port, wait_until  # noqa: E402
from kvorum_groups import Groups  # noqa: E402
from kvorum_manual import recipe  # noqa: E402

BIN = Path(sys.argv.pop(1)).resolve()


class LocalRepository(unittest.TestCase):
    def repository(self):
        return {"RESTIC_REPOSITORY": str(self.folder / "repository")}

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "backup", "backups", "archive":
            (self.folder / name).mkdir()
        self.variables = dict(os.environ, PATH=f"{BIN}:{os.environ['PATH']}", RESTIC_PASSWORD="secret",
                              RESTIC_CACHE_DIR=str(self.folder / "cache"), **self.repository())
        wait_until(lambda: self.run_script("restic init").returncode == 0, "a new repository", pause=1)

    def start(self, shards):
        options = ("--archive-dir", self.folder / "archive", "--archive-interval", 100)
        self.cluster = self.enterContext(Groups(BIN / "kvorum-server", first=shards, size=1, options=options))
        self.cluster.settle(shards)
        for key in "ab":
            self.cluster.ask(1, "SET", key, 1, proxy=True)
        self.address = f"127.0.0.1:{self.cluster.nodes[1].port}"

    def run_script(self, script, **variables):
        script = re.sub(r"(?<![\w/])/(?=backup|archive|restored)", f"{self.folder}/", script)
        return subprocess.run(["sh", "-ec", script], env=self.variables | variables, capture_output=True, text=True,
                              timeout=120, check=False)

    def counted_backups(self):
        return [self.cluster.info(number)["last_backup_ms"] != 0 for number in self.cluster.nodes]

    def test_the_recipe(self):
        self.start(shards=2)
        wait_until(lambda: self.run_script("kvorum-tool verify /archive").stdout.count(" 1 keys") == 2, "the archive")
        upload = "\n".join(recipe("operate/back-up.md", "Copy backups to other storage"))
        upload = upload.replace("kv1.example:6379", self.address)
        self.assertNotEqual(self.run_script(upload, RESTIC_PASSWORD="wrong").returncode, 0)
        self.assertEqual(self.counted_backups(), [False, False])
        done = self.run_script(upload)
        self.assertEqual((done.returncode, self.counted_backups()), (0, [True, True]), done.stderr)
        self.cluster.kill_all()
        for name in "backup", "archive":
            shutil.rmtree(self.folder / name)
        done = self.run_script("\n".join(recipe("operate/back-up.md", "Get a backup back from restic")))
        self.assertEqual((done.returncode, done.stdout.count(": 1 keys at index")), (0, 4), done.stdout + done.stderr)

    def run_the_job_of_the_chart(self, shards):
        """The chart does not know the number of shards."""
        self.start(shards)
        rendered = subprocess.check_output(
            ["helm", "template", ROOT / "deploy/helm/kvorum", "--show-only", "templates/backup.yaml",
             "--set=backup.enabled=true,backup.existingClaim=claim,backup.restic.existingSecret=restic"], text=True)
        scripts = [textwrap.dedent(found[1]) for found in re.findall(r"^( +)- \|\n((?:\1  .*\n)+)", rendered, re.M)]
        self.assertEqual(len(scripts), 3)
        job = "".join(scripts).replace("$$", "$")
        pod = {"SOURCE": self.address, "PREFIX": "kvorum"}
        self.assertNotEqual(self.run_script(job, RESTIC_PASSWORD="wrong", **pod).returncode, 0)
        self.assertEqual(self.counted_backups(), [False] * shards)
        time.sleep(1)  # a backup's name has the second
        done = self.run_script(job, **pod)
        self.assertEqual((done.returncode, self.counted_backups()), (0, [True] * shards), done.stderr)

    @unittest.skipUnless(shutil.which("helm"), "helm is not installed")
    def test_the_job_of_the_chart_with_several_shards(self):
        self.run_the_job_of_the_chart(shards=2)
        done = self.run_script("restic restore latest --target /restored; "
                               "kvorum-tool verify $(find /restored -name '*.shards')")
        self.assertEqual((done.returncode, done.stdout.count(" 1 keys")), (0, 2), done.stdout + done.stderr)

    @unittest.skipUnless(shutil.which("helm"), "helm is not installed")
    def test_the_job_of_the_chart(self):
        self.run_the_job_of_the_chart(shards=1)
        self.assertIn(" 2 keys", self.run_script("restic dump latest kvorum.snap | kvorum-tool verify -").stdout)


@unittest.skipUnless(shutil.which("weed"), "SeaweedFS is not installed")
class S3Repository(LocalRepository):
    def repository(self):
        ports = {f"{part}.port{kind}": free_port() for part in ("master", "volume", "filer", "s3")
                 for kind in ("", ".grpc")}
        (self.folder / "s3").mkdir()
        keys = {"AWS_ACCESS_KEY_ID": "kvorum", "AWS_SECRET_ACCESS_KEY": "secret"}
        server = subprocess.Popen(
            ["weed", "server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-dir=.", "-master.volumeSizeLimitMB=16",
             "-volume.max=32", *(f"-{name}={port}" for name, port in ports.items())],
            cwd=self.folder / "s3", env=os.environ | keys, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        wait_until(lambda: socket.create_connection(("127.0.0.1", ports["s3.port"])), "the S3 server", 120).close()
        return {"RESTIC_REPOSITORY": f"s3:http://127.0.0.1:{ports['s3.port']}/kvorum", **keys}


if __name__ == "__main__":
    unittest.main(verbosity=2)
