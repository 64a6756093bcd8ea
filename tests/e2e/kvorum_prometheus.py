# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus with the project's rules, and the queries of the dashboard."""
import json
import math
import pathlib
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request

from kvorum_cluster import die_with_parent, free_port

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"
# A slow disk or a sanitizer may trigger these rules. They are evaluated, but may fire.
SAY_HOW_FAST_THE_MACHINE_IS = {"KvorumFsyncSlow", "KvorumCommitSlow", "KvorumLeaderSick"}


class Prometheus:
    def __init__(self, cluster, interval="1s"):
        self.port = free_port()
        folder = pathlib.Path(cluster.folder, "prometheus")
        folder.mkdir()
        targets = [f"127.0.0.1:{node.metrics_port}" for node in cluster.nodes.values()]
        config = {
            "global": {"scrape_interval": interval, "evaluation_interval": interval},
            "rule_files": [str(DEPLOY / "prometheus/rules.yml")],
            "scrape_configs": [{"job_name": "kvorum", "static_configs": [{"targets": targets}]}],
        }
        # The file is JSON, which is also YAML.
        (folder / "prometheus.yml").write_text(json.dumps(config))
        with open(folder / "prometheus.log", "wb") as log:
            self.process = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
                 f"--web.listen-address=127.0.0.1:{self.port}", "--web.enable-admin-api"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, preexec_fn=die_with_parent)

    def end(self):
        self.process.kill()
        self.process.wait()

    def api(self, path, method="GET", **parameters):
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}?" + urllib.parse.urlencode(parameters)
        try:
            with urllib.request.urlopen(urllib.request.Request(url, method=method), timeout=10) as reply:
                return json.loads(reply.read() or "null")
        except urllib.error.HTTPError as error:
            if error.code == 503:
                raise ConnectionError("Prometheus has not started yet") from error
            return json.load(error)

    def query(self, expression, **at):
        """The samples of an instant query, without NaN."""
        reply = self.api("query", query=expression, **at)
        if reply["status"] != "success":
            raise ValueError(f"{reply['error']}: {expression}")
        return [s for s in reply["data"]["result"] if not math.isnan(float(s["value"][1]))]

    def scraped(self, nodes, times):
        try:
            return len(self.query(f'sum_over_time(up{{job="kvorum"}}[5m]) >= {times}')) == nodes
        except OSError:
            return False  # it does not listen yet

    def alerts(self):
        """Those that are pending or firing."""
        return self.api("alerts")["data"]["alerts"]

    def forget_events(self):
        """Deletes the history of counters and start times, which alerts would remember for minutes."""
        names = '{__name__=~"kvorum_.*_total|process_start_time_seconds"}'
        self.api("admin/tsdb/delete_series", "POST", **{"match[]": names})


def evaluate_offline(tests):
    """Runs groups of promtool's unit tests with the project's rules. Returns its complaints, or ""."""
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"rule_files": [str(DEPLOY / "prometheus/rules.yml")], "evaluation_interval": "15s",
                   "tests": tests}, file)
        file.flush()
        done = subprocess.run(["promtool", "test", "rules", file.name], capture_output=True, text=True, check=False)
    return done.stdout + done.stderr if done.returncode else ""


def dashboard():
    return json.loads((DEPLOY / "grafana/dashboards/kvorum.json").read_text())


def panel_queries(**variables):
    """(panel, expression), with values for Grafana's variables."""
    for panel in dashboard()["panels"]:
        for target in panel.get("targets", []):
            yield panel["title"], filled_in(target["expr"], **variables)


def filled_in(expression, window="30s", shard=".+"):
    for name, value in (("$__rate_interval", window), ("$__interval_ms", "60000"), ("$__interval", "1m"),
                        ("$cluster", "kvorum"), ("$shard", shard), ("$node", ".+")):
        expression = expression.replace(name, value)
    assert "$" not in expression, f"a variable that this test does not know: {expression}"
    return expression
