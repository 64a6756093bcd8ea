# SPDX-License-Identifier: Apache-2.0
"""slow_scrapes_test.py

The alerts and the dashboard's marks with one scrape a minute, which is the default of Prometheus.
"""
import re
import unittest

from kvorum_prometheus import DEPLOY, dashboard, evaluate_offline, filled_in


def samples_of(notation: str) -> list[str]:
    """Expands promtool's 'start+stepxcount'."""
    samples = []
    for word in notation.split():
        if repeated := re.fullmatch(r"(-?[\d.e]+)([-+][\d.e]+)?x(\d+)", word):
            start, step = float(repeated[1]), float(repeated[2] or 0)
            samples += [repr(start + step * i) for i in range(int(repeated[3]) + 1)]
        else:
            samples += ["_"] * int(word[2:]) if word.startswith("_x") else [word]
    return samples


def every_fourth(samples: list[str]) -> str:
    """A series that has ended since the last scrape is marked as stale."""
    return " ".join("stale" if sample == "_" and "stale" in samples[max(0, i - 3):i] else sample
                    for i, sample in enumerate([*samples, "_", "_", "_"]) if i % 4 == 0)


class SlowScrapes(unittest.TestCase):
    def test_each_alert_of_the_rules_tests_still_fires(self):
        tests = []
        for case in (DEPLOY / "prometheus/rules_test.yml").read_text().split("\n  - name: ")[1:]:
            if "interval: 15s" not in case:
                continue
            series = {name: samples_of(values) for name, values in re.findall(r"series: '(.*)', values: '(.*)'", case)}
            end = f"{15 * max(map(len, series.values()), default=0) + 120}s"
            checks = [{"expr": f'group(last_over_time(ALERTS{{alertname="{name}",alertstate="firing"}}[1d]))',
                       "eval_time": end, "exp_samples": [{"labels": "{}", "value": 1}]}
                      for name in set(re.findall(r"labels: '\w*\{[^']*alertname=\"(\w+)\"", case))]
            tests.append({"name": case.split("\n")[0], "interval": "1m", "promql_expr_test": checks,
                          "input_series": [{"series": name, "values": every_fourth(samples)}
                                           for name, samples in series.items()]})
        self.assertGreater(sum(len(test["promql_expr_test"]) for test in tests), 40)
        self.assertEqual(evaluate_offline(tests), "")

    def test_no_window_of_a_rule_needs_faster_scrapes(self):
        for rule in (DEPLOY / "prometheus/rules.yml").read_text().split("- alert: ")[1:]:
            for count, unit in re.findall(r"\[(\d+)([sm])\]", rule):
                self.assertTrue(int(count) * (60 if unit == "m" else 1) >= 150 or "irate(" in rule, rule)

    def test_each_election_is_marked_once(self):
        (annotation,) = dashboard()["annotations"]["list"]
        self.assertIn("{{instance}}", annotation["titleFormat"])
        node = '{job="kvorum",instance="a"}'
        # The node wins in minute 3, and again after its restart in minute 6.
        series = [{"series": "kvorum_raft_elections_won_total" + node, "values": "0 0 0 1 1 1 1 1"},
                  {"series": "process_start_time_seconds" + node, "values": "-99 -99 -99 -99 -99 -99 310 310"}]
        checks = [{"expr": f"count({filled_in(annotation['expr'])}) or vector(0)", "eval_time": f"{minute}m30s",
                   "exp_samples": [{"labels": "{}", "value": int(minute in (3, 6))}]} for minute in range(8)]
        self.assertEqual(evaluate_offline([{"interval": "1m", "input_series": series, "promql_expr_test": checks}]), "")


if __name__ == "__main__":
    unittest.main(verbosity=2)
