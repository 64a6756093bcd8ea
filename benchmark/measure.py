# SPDX-License-Identifier: Apache-2.0
"""Two load generators, and one result of one system: throughput, latency, CPU, errors."""
import hashlib
import json
import os
import subprocess

from peers import System, ask

VALUE_BYTES = 64
LARGE_VALUE_BYTES = 1024


class Shape:
    """One kind of load. `base`: whether it is compared as a write or as a read."""

    def __init__(self, name, title, base, generator, *argv):
        self.name = name
        self.title = title
        self.base = base
        self.generator = generator
        self.argv = argv


def shapes(rate):
    bench, redis = "kvorum-bench", "redis-benchmark"
    zipfian = ("--distribution", "zipfian")
    large = ("--value-size", LARGE_VALUE_BYTES, "--keys", 10000)
    return [
        Shape("set-1", "SET, 1 client", "write", bench, "--clients", 1),
        Shape("set-50", "SET, 50 clients", "write", bench, "--clients", 50),
        Shape("set-50x16", "SET, 50 clients, pipeline 16", "write", bench, "--clients", 50, "--pipeline", 16),
        Shape("set-256", "SET, 256 clients", "write", bench, "--clients", 256),
        Shape("set-256x16", "SET, 256 clients, pipeline 16", "write", bench, "--clients", 256, "--pipeline", 16),
        Shape("mixed-50", "half GET, half SET, 50 clients, zipfian", "write", bench, "--clients", 50,
              "--reads", 0.5, *zipfian),
        Shape("get-50", "GET, 50 clients", "read", bench, "--clients", 50, "--reads", 1),
        Shape("get-50x16", "GET, 50 clients, pipeline 16", "read", bench, "--clients", 50, "--reads", 1,
              "--pipeline", 16),
        Shape("open-set", f"SET, open loop, {rate:,} a second", "write", bench, "--clients", 50,
              "--rate", rate),
        Shape("rb-set-50", "SET, 50 clients", "write", redis, "-t", "set", "-c", 50),
        Shape("rb-get-50", "GET, 50 clients", "read", redis, "-t", "get", "-c", 50),
        # Last and with few keys, because the loads before it measure short values.
        Shape("set-1k-50", "SET of 1 KiB, 50 clients", "write", bench, "--clients", 50, *large),
        Shape("set-1k-50x16", "SET of 1 KiB, 50 clients, pipeline 16", "write", bench, "--clients", 50, *large,
              "--pipeline", 16),
    ]


def few_readers() -> list[Shape]:
    """With so few clients, the round trip of a read decides."""
    return [Shape(f"get-{clients}", title, "read", "kvorum-bench", "--clients", clients, "--reads", 1)
            for clients, title in ((1, "GET, 1 client"), (8, "GET, 8 clients"))]


def cache_values() -> list[Shape]:
    """Pages and fragments. They replace the short values of the first keys."""
    def shape(name: str, title: str, base: str, size: int, keys: int, clients: int = 50) -> Shape:
        return Shape(name, title, base, "kvorum-bench", "--clients", clients, "--value-size", size,
                     "--keys", keys, *(("--reads", 1) if base == "read" else ()))
    return [
        shape("get-200-1", "GET of 200 bytes, 1 client", "read", 200, 10000, clients=1),
        shape("set-16k", "SET of 16 KB, 50 clients", "write", 16000, 2000),
        shape("set-100k", "SET of 100 KB, 50 clients", "write", 100000, 500),
        shape("get-100k", "GET of 100 KB, 50 clients", "read", 100000, 500),
    ]


class Script(Shape):
    """Calls a script by redis-benchmark, each time with a random key. The server already knows the
    script, as with every client library."""

    def __init__(self, name, title, text, *arguments, requests=None):
        sha = hashlib.sha1(text.encode()).hexdigest()
        super().__init__(name, title, "write", "redis-benchmark", "-c", 50, "evalsha", sha, 1,
                         "key:__rand_int__", *arguments)
        self.text = text
        self.requests = requests


def scripts():
    """For in_turn.py only: the roofline and etcd run no scripts."""
    return [
        Script("script-get", "script of a GET, 50 clients", "return redis.call('GET', KEYS[1])", "x"),
        Script("script-get-set", "script of a GET and a SET, 50 clients",
               "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old",
               "x" * VALUE_BYTES),
        Script("script-limiter", "rate limiter (a sorted set), 50 clients", """
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local key = 'limit:' .. KEYS[1]
redis.call('ZREMRANGEBYSCORE', key, 0, now - ARGV[1] * 1000000)
if redis.call('ZCARD', key) >= tonumber(ARGV[2]) then return 0 end
redis.call('ZADD', key, now, now)
redis.call('EXPIRE', key, ARGV[1])
return 1""", 10, 5),
        Script("script-1000", "script of 1,000 SETs, 50 clients",
               "for i = 1, 1000 do redis.call('SET', KEYS[1] .. i % 10, i) end return 1", requests=500),
    ]


def in_rounds():
    """What takes several commands or connections."""
    def shape(name, title, base, *argv):
        return Shape(name, title, base, "kvorum-rounds", "--kind", name, *argv)
    return [
        shape("transaction", "MULTI with ten SETs, 50 clients", "write", "--groups", 50),
        shape("queue", "LPUSH to a client that waits in BRPOP, 50 pairs", "write", "--groups", 50),
        shape("channel", "PUBLISH to 100 subscribers", "read", "--groups", 1, "--subscribers", 100),
    ]


def pipelines() -> list[Shape]:
    """What applications send: mixed pipelines, and writes that change nothing."""
    def shape(name: str, base: str, commands: str, clients: int, times: int = 1) -> Shape:
        title = f"{times} x ({commands.replace(';', ', ').replace(value, 'v')}), {clients} at once"
        return Shape(name, title, base, "kvorum-rounds", "--kind", "pipeline", "--commands", commands,
                     "--times", times, "--groups", clients)
    value = "v" * VALUE_BYTES
    present = sampled_keys(1, 1)[0]
    return [
        shape("get-set", "write", f"GET k;SET k {value}", 1, 50),
        shape("set-ping", "write", f"SET k {value};PING", 1, 50),
        shape("set-publish", "write", f"SET k {value};PUBLISH c m", 1, 50),
        shape("plain-get", "read", f"GET {present}", 10),
        shape("two-gets", "read", f"GET {present};GET {present}", 10),
        shape("mget", "read", f"MGET {' '.join([present] * 5)}", 10),
        shape("watch-get", "read", f"WATCH {present};GET {present};UNWATCH", 10),
        shape("read-only-multi", "read", f"MULTI;GET {present};GET {present};EXEC", 10),
        shape("empty-pop", "read", "RPOP none", 10),
        shape("failing-set-nx", "read", f"SET {present} v NX", 10),
    ]


def cpu_since(system: System, before: list[float]) -> list[float]:
    return [now - then for now, then in zip(system.cpu_seconds_each(), before, strict=False)]


def cpu_figures(seconds: list[float], requests: int) -> dict[str, float]:
    """Microseconds for a request: of all processes, and of the busiest one."""
    return {"cpu": sum(seconds) / max(1, requests) * 1e6, "cpu_most": max(seconds) / max(1, requests) * 1e6}


class Measure:
    def __init__(self, bin_folder, keys, duration_s, requests):
        self.bench = os.path.join(os.path.abspath(bin_folder), "kvorum-bench")
        self.rounds_program = os.path.join(os.path.abspath(bin_folder), "kvorum-rounds")
        self.keys = keys
        self.duration_s = duration_s
        self.requests = requests

    def run_bench(self, system, *argv):
        usual = [("--keys", self.keys), ("--value-size", VALUE_BYTES)]
        argv = [self.bench, "--port", system.port, "--json", *argv]
        for option, value in usual:
            if option not in argv:
                argv += [option, value]
        done = subprocess.run([str(word) for word in argv], capture_output=True, text=True)
        if not done.stdout:
            raise RuntimeError(f"kvorum-bench: {done.stderr.strip()}")
        return json.loads(done.stdout)

    def fill(self, system):
        """Writes each key once, so that reads find values and the server is warm. A command that
        must follow writes is sent once, behind all of them."""
        result = self.run_bench(system, "--fill", "--pipeline", 16)
        if result["completed"] != self.keys:
            raise RuntimeError(f"could not fill: {result['errors']}, {result['unanswered']} not answered")

    def figure(self, system, shape):
        """None if the system cannot get this load. Only kvorum-bench sends a command behind a write,
        and a command that blocks its connection makes a pipeline useless. The roofline knows only
        SET and GET. Only redis-benchmark speaks TLS."""
        if system.tls_ports and shape.generator != "redis-benchmark":
            return None
        if system.after and (shape.generator != "kvorum-bench" or "--pipeline" in shape.argv):
            return None
        if shape.generator == "kvorum-rounds":
            return self.run_rounds(system, shape) if system.knows_all else None
        if shape.generator == "redis-benchmark":
            return self.redis_benchmark(system, shape)
        after = ["--after", system.after] if system.after else []
        if shape.base == "read" and "--value-size" in shape.argv:
            self.run_bench(system, "--fill", "--pipeline", 16, *shape.argv[:shape.argv.index("--reads")])
        cpu = system.cpu_seconds_each()
        result = self.run_bench(system, "--duration", self.duration_s, *shape.argv, *after)
        cpu = cpu_since(system, cpu)
        failed = dict(result["errors"])
        for what in ("late", "unanswered", "misses"):
            if result[what]:
                failed[what] = result[what]
        latencies = result["reads"] if "--reads" in shape.argv and shape.base == "read" else result["writes"]
        return {"per_s": result["per_s"], "p50": latencies["p50_us"], "p99": latencies["p99_us"],
                "p99.9": latencies["p99.9_us"], **cpu_figures(cpu, result["completed"]),
                "failed": failed}

    def run_rounds(self, system, shape):
        cpu = system.cpu_seconds_each()
        argv = [self.rounds_program, "--port", system.port, "--duration", self.duration_s, "--value-size", VALUE_BYTES,
                *shape.argv]
        done = subprocess.run([str(word) for word in argv], capture_output=True, text=True)
        cpu = cpu_since(system, cpu)
        if done.returncode != 0:
            raise RuntimeError(done.stderr.strip())
        result = json.loads(done.stdout)
        return {"per_s": result["per_s"], "p50": result["p50_us"], "p99": result["p99_us"],
                "p99.9": result["p99.9_us"], **cpu_figures(cpu, result["completed"]), "failed": {}}

    def redis_benchmark(self, system, shape):
        requests = self.requests
        if isinstance(shape, Script):
            ask(system.port, "SCRIPT", "LOAD", shape.text)
            requests = shape.requests or requests
        cpu = system.cpu_seconds_each()
        port = [system.port]
        if system.tls_ports:
            port = [system.tls_ports[system.port], "--tls", "--cacert", system.authority.cert]
        argv = ["redis-benchmark", "-p", *port, "-d", VALUE_BYTES, "-r", self.keys, "-n", requests,
                "--csv", *shape.argv]
        done = subprocess.run([str(word) for word in argv], capture_output=True, text=True)
        cpu = cpu_since(system, cpu)
        fields = [field.strip('"') for field in done.stdout.strip().splitlines()[-1:][0].split(",")] \
            if done.stdout.strip() else []
        if len(fields) < 8 or fields[1] == "rps":  # its output after an error reply
            return {"per_s": 0.0, "p50": 0.0, "p99": 0.0, "p99.9": None, "cpu": 0.0,
                    "failed": {(done.stderr or done.stdout).strip()[:80]: 1}}
        # test, rps, avg, min, p50, p95, p99, max; latencies in milliseconds. The test may have
        # commas.
        per_s, _, _, p50, _, p99, _ = (float(field) for field in fields[-7:])
        return {"per_s": per_s, "p50": p50 * 1000, "p99": p99 * 1000, "p99.9": None,
                **cpu_figures(cpu, requests), "failed": {}}


def sampled_keys(keys, count):
    """Keys spelled as by both generators, evenly spread."""
    count = min(count, keys)
    return [f"key:{i * keys // count:012d}" for i in range(count)]
