#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs frameworks through a follower's proxy port of a cluster with two shards.

    sharded.py build/release/bin/kvorum-server [framework ...]

Each case gets a new cluster. If its program prints READY, the leader of the remote shard, which the
follower is no member of, gets kill -9. README.md in this folder has the results.
"""
import argparse
import dataclasses
import os
import sys
import tempfile

import run
from kvorum_groups import SLOTS, Groups, key_in

SPLIT = "proxy-split-commands"
SPLIT_MULTI = "proxy-split-transactions"
CROSSSLOT = "Keys in request don't hash to the same slot"
# Hash tags, by the shard that they select. The client's node is a member of the local one.
TAGS = {"local": key_in(0, SLOTS // 2 - 1, "app"), "remote": key_in(SLOTS // 2, SLOTS - 1, "app")}

# Programs that run.py does not run, each with its environment.
PROGRAMS = {
    "connect-redis": (run.node("libraries/node", "connect_redis.js"), {}),
    "django": (run.python("django_calls.py"), {"CACHE_BACKEND": "django.core.cache.backends.redis.RedisCache"}),
    "django-redis-calls": (run.python("django_calls.py"), {"CACHE_BACKEND": "django_redis.cache.RedisCache"}),
    "rq": (run.python("rq_jobs.py"), {}),
}


@dataclasses.dataclass(frozen=True)
class Case:
    program: str
    split: bool = False  # proxy-split-commands
    split_multi: bool = False  # proxy-split-transactions
    tag: str = ""  # a key of TAGS: the program gets that hash tag in KEY_PREFIX
    need_split: tuple[str, ...] = ()  # calls that must fail with an error that names proxy-split-commands
    need_split_multi: tuple[str, ...] = ()  # the same for proxy-split-transactions
    unsupported: bool = False  # the framework itself uses several slots at once, and must report CROSSSLOT
    spread: bool = False  # the program must leave keys in both shards

    def settings(self) -> list[str]:
        return [SPLIT] * self.split + [SPLIT_MULTI] * self.split_multi

    def __str__(self) -> str:
        setup = self.settings() + [f"{self.tag} hash tag"] * bool(self.tag)
        return f"{self.program:20}{', '.join(setup) or 'defaults':47}"


DJANGO_MULTI_KEY = ("get_many", "delete_many", "clear")
CASES = [
    Case("connect-redis", spread=True, need_split=("all", "clear")),
    Case("connect-redis", spread=True, split=True),
    Case("django", spread=True, need_split=DJANGO_MULTI_KEY, need_split_multi=("set_many",)),
    Case("django", spread=True, split=True, split_multi=True),
    Case("django", split=True, tag="remote"),
    Case("django-redis-calls", spread=True, need_split=DJANGO_MULTI_KEY,
         need_split_multi=("set_many", "delete_pattern")),
    Case("django-redis-calls", spread=True, split=True, split_multi=True),
    Case("django-redis-calls", split=True, tag="remote"),
    Case("django-redis"),
    *(Case(program, split=True, unsupported=True) for program in ("bullmq", "celery")),
    *(Case(program, tag=tag) for program in ("bullmq", "celery", "laravel") for tag in TAGS),
    Case("rate-limiter", spread=True),
    Case("redis-py-lock"),
    Case("redlock"),
    Case("rq", split=True, unsupported=True),
    Case("sidekiq", split=True, unsupported=True),  # the jobs of its single queue run, but each heartbeat fails
]


def find_fault(case: Case, code: int, lines: list[str], errors: str, sizes: dict[str, int]) -> str | None:
    """`sizes`: the number of keys in each shard after the run."""
    if case.unsupported:
        return None if CROSSSLOT in errors else "expected CROSSSLOT"
    if code != 0 or not lines or not lines[-1].startswith("DONE "):
        return f"exit code {code}"
    refused = dict(line.removeprefix("REFUSED ").split(": ", 1) for line in lines if line.startswith("REFUSED "))
    expected = dict.fromkeys(case.need_split, SPLIT) | dict.fromkeys(case.need_split_multi, SPLIT_MULTI)
    if refused.keys() != expected.keys() or any(text not in refused[call] for call, text in expected.items()):
        return f"expected the errors {expected}, got {refused}"
    # The programs count errors and continue, because a failover may cause some. It never causes this one.
    if CROSSSLOT in errors:
        return "the program got CROSSSLOT"
    used = {shard for shard, size in sizes.items() if size}
    if (case.spread and used != set(TAGS)) or (case.tag and used != {case.tag}):
        return f"keys by shard: {sizes}"
    return None


def run_case(case: Case, command: list[str], environment: dict[str, str], server: str) -> bool:
    options = [word for setting in case.settings() for word in (f"--{setting}", "yes")]
    if case.tag:
        environment = environment | {"KEY_PREFIX": f"{{{TAGS[case.tag]}}}"}
    with Groups(server, first=2, options=options, patient=False) as cluster, tempfile.TemporaryFile("w+") as stderr:
        local, remote = cluster.settle(2)
        follower = next(number for number in (1, 2, 3) if number != local)
        code, lines = run.run_program([*command, "plain", str(cluster.nodes[follower].proxy_port)],
                                      lambda: cluster.kill(cluster.leader_of(remote)),
                                      env=os.environ | environment, stderr=stderr)
        sizes = {shard: cluster.ask(leader, "DBSIZE") for shard, leader in zip(TAGS, cluster.settle(2), strict=True)}
        stderr.seek(0)
        errors = stderr.read()
    fault = find_fault(case, code, lines, errors, sizes)
    result = "must report CROSSSLOT" if case.unsupported else lines[-1] if lines else "no output"
    if refused := case.need_split + case.need_split_multi:
        result += "; must be refused: " + " ".join(refused)
    print(f"{'FAILED' if fault else 'ok':7} {case}{result}", flush=True)
    if fault:
        print(fault, errors[-2000:], sep="\n", flush=True)
    return not fault


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server")
    parser.add_argument("frameworks", nargs="*")
    arguments = parser.parse_args()
    known = list(dict.fromkeys(case.program for case in CASES))
    if not set(arguments.frameworks) <= set(known):
        parser.error("the frameworks are " + ", ".join(known))
    failed = 0
    with tempfile.TemporaryDirectory(prefix="kvorum-compat-") as scratch:
        for name in arguments.frameworks or known:
            program, environment = PROGRAMS.get(name) or (run.LIBRARIES[name], {})
            command = run.prepare_program(program, scratch)
            failed += sum(not run_case(case, command, environment, arguments.server)
                          for case in CASES if case.program == name)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
